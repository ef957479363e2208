#include "expr/pushdown/vector.h"

#include "expr/pushdown/filter.h"
#include "expr/pushdown/keymap.h"

static void
set_ints(
    struct arena *a, struct ex_vector *v, const struct val *vals, uint32_t n)
{
	int64_t *ints = NEW_N(a, int64_t, n);

	v->min = INT64_MAX;
	v->max = INT64_MIN;
	for (uint32_t i = 0; i < n; i++) {
		if (vals[i].null)
			continue;
		ints[i] = vals[i].u.i;
		v->min = ints[i] < v->min ? ints[i] : v->min;
		v->max = ints[i] > v->max ? ints[i] : v->max;
	}
	v->ints = ints;
}

/* Values are told apart by their bytes, so that 1.0 and 1.00 both survive. */
static void
try_codes(
    struct arena *a, struct ex_vector *v, const struct val *vals, uint32_t n)
{
	struct arena *scratch = arena_new(a, "dictionary");
	struct ex_keymap *seen = ex_keymap_new(
	    scratch, (const uint32_t[]){EX_BYTEA}, 1, EX_DICTIONARY_MAX);
	struct val *words = NEW_N(scratch, struct val, EX_DICTIONARY_MAX);
	uint8_t *codes = NEW_N(scratch, uint8_t, n);
	bool has_bytes = val_has_bytes(v->type);
	uint32_t i, n_words = 0;

	for (i = 0; i < n; i++) {
		struct val bytes = vals[i];
		uint32_t code;

		if (!has_bytes)
			bytes.u.s = str_of(&vals[i].u, sizeof vals[i].u);
		code = ex_keymap_add(seen, &bytes);
		if (code == EX_DICTIONARY_MAX)
			break;
		if (code == n_words)
			words[n_words++] = vals[i];
		codes[i] = (uint8_t)code;
	}
	if (i == n) {
		v->codes = arena_dup(a, codes, n);
		v->dictionary = arena_dup(a, words, n_words * sizeof *words);
		v->n_dictionary = n_words;
	}
	arena_free(scratch);
}

const struct ex_vector *
ex_vector_new(
    struct arena *a, uint32_t type, const struct val *vals, uint32_t n)
{
	struct ex_vector *v = NEW(a, struct ex_vector);
	struct str *payloads = NULL;
	bool *nulls = NULL;

	ASSERT(n > 0);
	v->type = type;
	(ex_is_int_ordered(type) ? set_ints : try_codes)(a, v, vals, n);
	if (v->codes)
		return v;
	if (!v->ints)
		v->payloads = payloads = NEW_N(a, struct str, n);
	for (uint32_t i = 0; i < n; i++) {
		if (vals[i].null && !nulls)
			v->nulls = nulls = NEW_N(a, bool, n);
		if (vals[i].null)
			nulls[i] = true;
		else if (payloads)
			payloads[i] = vals[i].u.s;
	}
	return v;
}
