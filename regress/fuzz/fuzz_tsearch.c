/* Text search. An input is a query, a newline and a document. Each is tried as
 * text and as the binary and stored form of both types. */
#include "expr/fts/definition.h"
#include "expr/fts/terms.h"
#include "expr/func.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum {
	TO_TSVECTOR = 3745,
	TO_TSQUERY = 3746,
	WEBSEARCH = 5007,
	RANK = 3706,
	RANK_CD = 3710,
	HEADLINE = 3743,
	REWRITE = 3684,
	QUERYTREE = 3673,
	CONCAT = 3625,
	LEXIZE = 3723,
	ENGLISH = 13164
};

/* A call that takes long counts as cancelled. */
static struct err *
breathe(void *arg, struct arena *a)
{
	(void)arg;
	return ERR(a, ERRCODE_QUERY_CANCELED, "enough");
}

/* Every form of a value gives the same value back. */
static void
check_forms(struct arena *a, struct val v)
{
	struct buf text, wire, key;
	struct val back = {.type = v.type};
	struct cur c;

	buf_init(&text, a);
	wire = key = text;
	ex_out(&text, &ex_env_default, v);
	ex_send(&wire, v);
	ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC, v);
	ASSERT(ex_type(v.type)->row_dec(a, v.u.s, &back));
	ASSERT(!ex_recv(a, v.type, -1, buf_view(&wire), &back));
	ASSERT(str_eq(back.u.s, v.u.s));
	ASSERT(!ex_in(a, &ex_env_default, v.type, -1, buf_view(&text), &back));
	/* The text of a query does not show how a chain of & or | is nested. */
	ASSERT(v.type == EX_TSQUERY ? back.u.s.len == v.u.s.len
				    : str_eq(back.u.s, v.u.s));
	c = cur_of(buf_view(&key));
	ASSERT(ex_key_get(&c, CL_KEY_ASC, a, v.type, &back));
	ASSERT(ex_type(v.type)->cmp(v, back) == 0);
}

/* NULL if the call fails. */
static struct val
call(const struct ex_ctx *ctx, uint32_t id, const struct val *args)
{
	const struct ex_func *f = ex_func(id);
	struct val out = val_null(f->ret);

	if (f->fn(ctx, args, f->n_args, &out))
		return val_null(f->ret);
	if (f->ret == EX_TSVECTOR || f->ret == EX_TSQUERY)
		check_forms(ctx->arena, out);
	return out;
}
#define CALL(id, ...) call(ctx, id, (const struct val[]){__VA_ARGS__})

static bool
has_terms(const struct ex_terms *terms, const struct ex_term_query *q)
{
	for (uint32_t i = 0; i < q->n_args; i++)
		if (has_terms(terms, &q->args[i]) == (q->op == EX_TERM_OR))
			return q->op == EX_TERM_OR;
	for (uint32_t i = 0; i < terms->n; i++)
		if ((q->op == EX_TERM_IS &&
			str_eq(terms->list[i].bytes, q->term)) ||
		    (q->op == EX_TERM_PREFIX &&
			str_has_prefix(terms->list[i].bytes, q->term)))
			return true;
	return q->op == EX_TERM_ANY || q->op == EX_TERM_AND;
}

/* An index must not miss a document that matches. */
static void
try_pair(const struct ex_ctx *ctx, struct val vector, struct val query)
{
	struct ex_terms terms = ex_tsvector_terms(ctx->arena, vector);
	struct ex_term_query needed = ex_tsquery_terms(ctx->arena, query, 0);
	struct val matches = CALL(EX_FN_TS_MATCH_VQ, vector, query);

	ASSERT(matches.null || !matches.u.b || has_terms(&terms, &needed));
	CALL(RANK, vector, query);
	CALL(RANK_CD, vector, query);
}

/* Adds the values that the bytes are a form of, and returns their number. */
static size_t
read_forms(struct arena *a, uint32_t type, struct str bytes, struct val *out)
{
	size_t n = !ex_in(a, &ex_env_default, type, -1, bytes, out);

	n += !ex_recv(a, type, -1, bytes, &out[n]);
	out[n] = (struct val){.type = type};
	n += ex_type(type)->row_dec(a, bytes, &out[n]);
	for (size_t i = 0; i < n; i++)
		check_forms(a, out[i]);
	return n;
}

static void
try_all(const struct ex_ctx *ctx, struct str query, struct str document)
{
	struct val queries[5], vectors[4],
	    config = val_int(EX_REGCONFIG, ENGLISH);
	size_t n_queries = read_forms(ctx->arena, EX_TSQUERY, query, queries);
	size_t n_vectors =
	    read_forms(ctx->arena, EX_TSVECTOR, document, vectors);
	struct val text =
	    val_str(EX_TEXT, str_utf8(document, NULL) ? document : STR(""));
	struct val words =
	    val_str(EX_TEXT, str_utf8(query, NULL) ? query : STR(""));

	/* The query's bytes also serve as a definition. */
	CALL(EX_FN_DEFINED(TO_TSVECTOR), val_str(EX_BYTEA, query), text);
	CALL(EX_FN_DEFINED(LEXIZE), val_str(EX_BYTEA, query), text);
	CALL(LEXIZE, val_int(EX_REGDICTIONARY, TS_UNACCENT_DICTIONARY), text);
	vectors[n_vectors] = CALL(TO_TSVECTOR, config, text);
	n_vectors += !vectors[n_vectors].null;
	queries[n_queries] = CALL(TO_TSQUERY, config, words);
	n_queries += !queries[n_queries].null;
	queries[n_queries] = CALL(WEBSEARCH, config, words);
	n_queries += !queries[n_queries].null;
	for (size_t i = 0; i < n_vectors; i++)
		CALL(CONCAT, vectors[0], vectors[i]);
	for (size_t i = 0; i < n_queries; i++) {
		for (size_t j = 0; j < n_vectors; j++)
			try_pair(ctx, vectors[j], queries[i]);
		CALL(QUERYTREE, queries[i]);
		CALL(REWRITE, queries[0], queries[i], queries[n_queries - 1]);
		CALL(HEADLINE, config, text, queries[i], words);
		CALL(HEADLINE, config, text, queries[i],
		    val_str(EX_TEXT, STR("MinWords=1,MaxWords=3")));
		CALL(HEADLINE, config, text, queries[i],
		    val_str(
			EX_TEXT, STR("MinWords=1,MaxWords=2,MaxFragments=3")));
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
	struct ex_env env = ex_env_default;
	struct ex_ctx ctx = {.env = &env};
	struct str query;

	if (!end)
		return 0;
	query = str_of(data, (size_t)(end - data));
	env.breathe = breathe;
	ctx.arena = arena_new(NULL, "fuzz");
	try_all(&ctx, query, str_skip(str_of(data, size), query.len + 1));
	arena_free(ctx.arena);
	return 0;
}
