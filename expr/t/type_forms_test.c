/* The stored forms of timetz, network addresses, bit strings, money, point,
 * ranges, tsvector and tsquery: golden bytes, key order, and decoders on
 * altered bytes. */
#include <stdio.h>

#include "expr/datetime/datetime.h"
#include "expr/t/type_case.h"
#include "regress/lib/cu.h"

/* The key is ascending and untagged.  These bytes never change. */
static const struct form {
	const char *type, *text, *row, *key;
} forms[] = {
#include "expr/t/type_forms_golden.def"
};
#define N_FORMS (sizeof forms / sizeof *forms)

static struct val
value(struct arena *a, const char *type, const char *text)
{
	struct val v;

	MUST(!case_in(a, &ex_env_default, type, str_c(text), &v));
	return v;
}

static const char *
hex(const struct buf *bytes)
{
	struct buf b;

	buf_init(&b, bytes->arena);
	for (size_t i = 0; i < bytes->len; i++)
		buf_printf(&b, "%02x", (unsigned)bytes->p[i]);
	return buf_cstr(&b);
}

struct encoded {
	struct buf text, wire, row, key;
};

static struct encoded
encode(struct arena *a, struct val v)
{
	const struct ex_type *t = ex_type(v.type);
	struct encoded e;

	buf_init(&e.text, a);
	e.wire = e.row = e.key = e.text;
	ex_out(&e.text, &ex_env_default, v);
	ex_send(&e.wire, v);
	t->row_enc(&e.row, v);
	if (t->key_enc)
		ex_key_put(&e.key, CL_TAG_NONE, CL_KEY_ASC, v);
	return e;
}

static void
rows_and_keys_have_their_golden_bytes(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (const struct form *f = forms; f < forms + N_FORMS; f++) {
		struct encoded e = encode(a, value(a, f->type, f->text));
		bool same = strcmp(hex(&e.row), f->row) == 0 &&
			    strcmp(hex(&e.key), f->key) == 0;

		if (!same)
			printf("\nGOT {\"%s\", \"%s\", \"%s\", \"%s\"},\n",
			    f->type, f->text, hex(&e.row), hex(&e.key));
		CHECK(same);
		CHECK_STR(buf_cstr(&e.text), f->text);
	}
	arena_free(a);
}

static void
check_ascending(const char *type, const char *const *texts)
{
	struct case_rank ranks[16];
	size_t n = 0;

	for (; texts[n]; n++)
		ranks[n] = (struct case_rank){(int)n, texts[n]};
	CHECK(case_order(ex_type_by_name(str_c(type))->oid, ranks, n) == 0);
}
#define ASCENDING(type, ...)                                                   \
	check_ascending(type, (const char *const[]){__VA_ARGS__, NULL})

static void
keys_sort_as_values_do(void)
{
	ASCENDING("timetz", "00:00+15", "12:00+02", "10:00+00", "09:00-01",
	    "10:00:00.000001+00", "24:00-15");
	ASCENDING("inet", "0.0.0.0/0", "255.0.0.0/0", "10.0.0.1/7",
	    "10.0.0.0/8", "10.9.0.0/8", "10.0.0.0/9", "10.0.0.0",
	    "10.128.0.0/9", "255.255.255.255", "::/0", "::1", "8000::/1");
	ASCENDING("varbit", "", "0", "00", "0000", "00000", "000000000",
	    "00000001", "0001", "01", "1", "10", "11111", "111111111");
	ASCENDING(
	    "macaddr8", "0000000000000000", "000000000001", "ff00000000000000");
	ASCENDING(
	    "tsvector", "", "a", "b", "ab", "a:2", "a:1A", "a:1", "b:1", "a b");
	ASCENDING("tsquery", "", "a", "ab", "!a", "a <2> b", "a <-> b", "a | b",
	    "a & b");
	ASCENDING("money", "-92233720368547758.08", "-0.01", "0", "$1,000");
	ASCENDING("numrange", "empty", "(,1)", "(,1]", "(,)", "[1,1]", "[1,2)",
	    "[1,2]", "[1,Infinity]", "[1,)", "(1,2)", "[1.5,2)");
	ASCENDING("int4multirange", "{}", "{(,1)}", "{[1,2)}", "{[1,2),[3,4)}",
	    "{[1,2),[3,)}", "{[1,3)}", "{[2,3)}");
}

/* A copy with one byte changed, and sometimes cut short. */
static struct str
altered(const struct buf *b)
{
	uint8_t *p;

	if (!b->len)
		return STR("");
	p = arena_dup(b->arena, b->p, b->len);
	p[case_random() % b->len] ^=
	    (uint8_t)(case_random() % 2 ? case_random()
					: 1u << case_random() % 8);
	return str_of(p, case_random() % 8 ? b->len : case_random() % b->len);
}

/* Whatever a decoder accepts must survive all its forms. */
static void
check_survives(struct arena *a, struct val v)
{
	const struct ex_type *t = ex_type(v.type);
	struct encoded e = encode(a, v);
	struct cur key = cur_of(buf_view(&e.key));
	struct val back = {.type = v.type};

	MUST(t->row_dec(a, buf_view(&e.row), &back));
	CHECK(!t->cmp || t->cmp(v, back) == 0);
	if (!t->key_enc)
		return;
	MUST(ex_key_get(&key, CL_KEY_ASC, a, v.type, &back));
	CHECK(cur_done(&key) && t->cmp(v, back) == 0);
}

static void
altered_bytes_are_refused_or_give_sound_values(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < 300 * N_FORMS; i++) {
		const struct form *f = &forms[i % N_FORMS];
		struct val v = value(a, f->type, f->text),
			   got = {.type = v.type};
		struct encoded e = encode(a, v);
		struct cur key = cur_of(altered(&e.key));

		if (ex_type(v.type)->row_dec(a, altered(&e.row), &got))
			check_survives(a, got);
		if (ex_key_get(&key, CL_KEY_ASC, a, v.type, &got) && !got.null)
			check_survives(a, got);
		if (!ex_recv(a, v.type, -1, altered(&e.wire), &got))
			check_survives(a, got);
		if (!ex_in(
			a, &ex_env_default, v.type, -1, altered(&e.text), &got))
			check_survives(a, got);
		arena_reset(a);
	}
	arena_free(a);
	dt_zones_fini();
}

static void
binary_forms_are_read_back(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (const struct form *f = forms; f < forms + N_FORMS; f++) {
		struct val v = value(a, f->type, f->text);
		struct encoded e = encode(a, v);

		MUST(!ex_recv(a, v.type, -1, buf_view(&e.wire), &v));
		e = encode(a, v);
		CHECK_STR(buf_cstr(&e.text), f->text);
	}
	arena_free(a);
}

/* Earlier releases stored casts between int4 and oid without wrapping them. */
static void
unwrapped_stored_integers_are_wrapped(void)
{
	struct val oid = {.type = EX_OID}, int4 = {.type = EX_INT4};

	MUST(ex_type(EX_OID)->row_dec(NULL, STR("\x01"), &oid));
	CHECK(oid.u.i == UINT32_MAX);
	MUST(ex_type(EX_INT4)->row_dec(
	    NULL, STR("\xfe\xff\xff\xff\x1f"), &int4));
	CHECK(int4.u.i == -1);
	CHECK(
	    !ex_type(EX_OID)->row_dec(NULL, STR("\x80\x80\x80\x80\x20"), &oid));
}

CU_MAIN("type_forms",
    {"rows_and_keys_have_their_golden_bytes",
	rows_and_keys_have_their_golden_bytes},
    {"keys_sort_as_values_do", keys_sort_as_values_do},
    {"binary_forms_are_read_back", binary_forms_are_read_back},
    {"altered_bytes_are_refused_or_give_sound_values",
	altered_bytes_are_refused_or_give_sound_values},
    {"unwrapped_stored_integers_are_wrapped",
	unwrapped_stored_integers_are_wrapped})
