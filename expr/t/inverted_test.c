/* The formats of terms and of requests to inverted indexes. */
#include "expr/array/array.h"
#include "expr/inverted/gin.h"
#include "expr/inverted/request.h"
#include "regress/lib/cu.h"

static struct str
encoded(struct arena *a, struct ex_term_query q)
{
	struct buf b;

	buf_init(&b, a);
	ex_term_request_encode(
	    &b, &(struct ex_term_request){EX_TERM_CANDIDATES, .query = q});
	return buf_view(&b);
}

static void
a_request_keeps_its_format(void)
{
	const struct str golden = STR("\1\1\0\4\2\2\1\2ab\3\0\1c");
	struct arena *a = arena_new(NULL, "test");
	struct ex_term_query args[] = {{EX_TERM_IS, 1, .term = STR("ab")},
	    {EX_TERM_PREFIX, 0, .term = STR("c")}};
	struct ex_term_request r;

	CHECK(
	    str_eq(encoded(a, ex_term_combine(EX_TERM_AND, args, 2)), golden));
	MUST(!ex_term_request_decode(a, golden, &r));
	CHECK(str_eq(encoded(a, r.query), golden));
	for (size_t n = 0; n < golden.len; n++)
		CHECK(
		    ex_term_request_decode(a, str_of(golden.p, n), &r) != NULL);
	CHECK(err_is(ex_term_request_decode(a, STR("\2\1\0\0"), &r),
	    ERRCODE_FEATURE_NOT_SUPPORTED));
	arena_free(a);
}

static void
a_query_beyond_the_limits_is_weakened(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, 2000);
	struct ex_term_query q = {EX_TERM_OR, .args = args, .n_args = 2000};
	struct ex_term_request r;

	for (int i = 0; i < 2000; i++)
		args[i] = (struct ex_term_query){EX_TERM_IS, .term = STR("t")};
	CHECK(ex_term_limit(a, &q).op == EX_TERM_ANY);
	q.op = EX_TERM_AND;
	CHECK(ex_term_request_decode(a, encoded(a, q), &r) != NULL);
	MUST(!ex_term_request_decode(a, encoded(a, ex_term_limit(a, &q)), &r));
	CHECK(r.query.n_args == EX_TERM_NODES_MAX - 1);
	for (int i = 0; i < 100; i += 2)
		args[i] =
		    (struct ex_term_query){i % 4 ? EX_TERM_OR : EX_TERM_AND,
			.args = &args[i + 1], .n_args = 2};
	MUST(
	    !ex_term_request_decode(a, encoded(a, ex_term_limit(a, args)), &r));
	CHECK(r.query.op == EX_TERM_AND);
	arena_free(a);
}

static void
check_hex(struct arena *a, struct str bytes, const char *want)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < bytes.len; i++)
		buf_printf(&b, "%02x", (uint8_t)bytes.p[i]);
	CHECK_STR(buf_cstr(&b), want);
}

static void
terms_keep_their_format(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_index_column c = {.type = EX_JSONB};
	struct val seven = val_int(EX_INT4, 7), v;
	struct ex_terms t;
	struct buf b;

	buf_init(&b, a);
	ex_term_key(
	    &b, &(struct ex_term_query){EX_TERM_IS, 2, .term = STR("\0\1\2")});
	check_hex(a, buf_view(&b), "02010101020200");
	b.len = 0;
	ex_term_key(&b, &(struct ex_term_query){EX_TERM_IS,
			    .term = str_c(arena_printf(a, "%060d", 1))});
	check_hex(
	    a, str_skip(buf_view(&b), EX_TERM_KEPT), "3001021e582f0f08d66100");
	MUST(!ex_gin_terms(
	    a, &c, val_str(EX_JSONB, STR("{\"a\": [1.50]}")), &t));
	MUST(t.n == 2);
	check_hex(a, t.list[0].bytes, "4b61");
	check_hex(a, t.list[1].bytes, "5060e9d64b3fd6529f");
	MUST(!ex_array_make(a, EX_INT4, &seven, 1, &v));
	c.type = v.type;
	MUST(!ex_gin_terms(a, &c, v, &t) && t.n == 1);
	check_hex(a, t.list[0].bytes, "408107");
	arena_free(a);
}

CU_MAIN("inverted", {"a_request_keeps_its_format", a_request_keeps_its_format},
    {"a_query_beyond_the_limits_is_weakened",
	a_query_beyond_the_limits_is_weakened},
    {"terms_keep_their_format", terms_keep_their_format})
