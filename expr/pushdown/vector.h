/* A vector: the decoded values of one column in consecutive rows. */
#ifndef EXPR_PUSHDOWN_VECTOR_H
#define EXPR_PUSHDOWN_VECTOR_H

#include "expr/val.h"

#define EX_DICTIONARY_MAX 256u

/* It has exactly one of `ints`, `codes` and `payloads`. */
struct ex_vector {
	uint32_t type;
	const bool *nulls; /* NULL: no row is NULL, or there are codes */
	/* For the types of ex_is_int_ordered. The bounds ignore NULLs. */
	const int64_t *ints;
	int64_t min, max;
	/* For other columns with few values, of which NULL may be one. */
	const uint8_t *codes;
	const struct val *dictionary;
	uint32_t n_dictionary;
	const struct str *payloads; /* the bytes of each val.u */
};

/* The vector shares the bytes that the values point to. */
const struct ex_vector *ex_vector_new(
    struct arena *a, uint32_t type, const struct val *vals, uint32_t n);

static inline void
ex_vector_get(const struct ex_vector *v, uint32_t row, struct val *out)
{
	if (v->codes) {
		*out = v->dictionary[v->codes[row]];
		return;
	}
	out->type = v->type;
	out->null = v->nulls && v->nulls[row];
	if (v->ints)
		out->u.i = v->ints[row];
	else
		out->u.s = v->payloads[row];
}

#endif
