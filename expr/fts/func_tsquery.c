/* Functions that make, combine and examine queries. */
#include "base/guard.h"
#include "expr/fts/fts_int.h"
#include "expr/fts/terms.h"

static struct err *
give(const struct ex_ctx *ctx, const struct ts_query *q, struct val *out)
{
	out->null = false;
	return ex_ts_query_bytes(ctx->arena, q, &out->u.s);
}

static struct err *
to_query(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    enum ts_syntax syntax, struct val *out)
{
	struct ts_config config;
	struct ts_reader reader;

	TRY(ex_ts_call_config(ctx, &args, &n, &config));
	ex_ts_reader_init(&reader, ctx, &config);
	out->null = false;
	return ex_ts_query_in(
	    ctx->arena, ctx->env, &reader, syntax, args[0].u.s, &out->u.s);
}

BODY(to_standard)
{
	return to_query(ctx, args, n, TS_STANDARD, out);
}

BODY(to_plain)
{
	return to_query(ctx, args, n, TS_PLAIN, out);
}

BODY(to_phrase)
{
	return to_query(ctx, args, n, TS_SEQUENCE, out);
}

BODY(to_web)
{
	return to_query(ctx, args, n, TS_WEB, out);
}

/* An empty operand leaves the other one as it is. */
static struct err *
apply(const struct ex_ctx *ctx, const struct val *operands, uint32_t n,
    struct ts_node op, struct val *out)
{
	struct ts_query all = {NULL, 0, 0};
	bool complete = true;

	for (uint32_t i = 0; i < n; i++) {
		struct ts_query q = ex_ts_query(ctx->arena, operands[i].u.s);

		complete = complete && q.n;
		for (uint32_t j = 0; j < q.n; j++)
			ex_ts_push(ctx->arena, &all, q.nodes[j]);
	}
	if (complete)
		ex_ts_push(ctx->arena, &all, op);
	return give(ctx, &all, out);
}

BODY(query_and)
{
	return apply(ctx, args, n, (struct ts_node){.kind = TS_AND}, out);
}

BODY(query_or)
{
	return apply(ctx, args, n, (struct ts_node){.kind = TS_OR}, out);
}

BODY(query_not)
{
	return apply(ctx, args, n, (struct ts_node){.kind = TS_NOT}, out);
}

BODY(query_phrase)
{
	int64_t distance = n > 2 ? args[2].u.i : 1;

	if (distance < 0 || distance > TS_DISTANCE_MAX)
		return ex_ts_bad_distance(ctx->arena);
	return apply(ctx, args, 2,
	    (struct ts_node){.kind = TS_PHRASE, .distance = (uint32_t)distance},
	    out);
}

BODY(numnode)
{
	UNUSED(n);
	ex_set_int(out, ex_ts_query(ctx->arena, args[0].u.s).n);
	return NULL;
}

/* The part of a query that an index can look up; "T" if there is none. */
BODY(querytree)
{
	struct ts_query q = ex_ts_query(ctx->arena, args[0].u.s);
	struct ts_query kept = {NULL, 0, 0};
	/* The number of kept nodes at the start of each pending subtree. */
	uint32_t *starts = NEW_N(ctx->arena, uint32_t, q.n + 1), depth = 0;
	struct buf b;

	UNUSED(n);
	for (const struct ts_node *node = q.nodes; node < q.nodes + q.n;
	     node++) {
		bool whole = node->kind == TS_WORD;

		if (whole) {
			starts[depth++] = kept.n;
		} else if (node->kind != TS_NOT) {
			depth--;
			whole = starts[depth - 1] < starts[depth] &&
				starts[depth] < kept.n;
		}
		if (whole)
			ex_ts_push(ctx->arena, &kept, *node);
		else if (node->kind == TS_NOT || node->kind == TS_OR)
			kept.n = starts[depth - 1];
	}
	buf_init(&b, ctx->arena);
	ex_ts_query_out(&b, &kept);
	ex_set_str(out, kept.n ? buf_view(&b) : q.n ? STR("T") : STR(""));
	return NULL;
}

/* Whether every word of `part` occurs in `whole`; operators do not count. */
static bool
has_words(struct arena *a, struct val whole, struct val part)
{
	struct ts_builder words = {.arena = a};
	uint32_t before = 0;

	for (int i = 0; i < 2; i++) {
		struct ts_query q = ex_ts_query(a, i ? part.u.s : whole.u.s);

		guard_poll();
		before = words.n;
		for (uint32_t j = 0; j < q.n; j++)
			if (q.nodes[j].kind == TS_WORD)
				ex_ts_add(&words, q.nodes[j].word, 0);
	}
	return words.n == before;
}

BODY(contains)
{
	UNUSED(n);
	ex_set_bool(out, has_words(ctx->arena, args[0], args[1]));
	return NULL;
}

BODY(contained)
{
	UNUSED(n);
	ex_set_bool(out, has_words(ctx->arena, args[1], args[0]));
	return NULL;
}

/* Text is first converted with the default configuration. */
BODY(match)
{
	bool swapped = args[0].type == EX_TSQUERY, matches;
	struct val vector = args[swapped], query = args[!swapped];

	UNUSED(n);
	if (vector.type == EX_TEXT)
		TRY(ex_ts_to_vector(ctx, &args[0], 1, &vector));
	if (query.type == EX_TEXT)
		TRY(to_plain(ctx, &args[1], 1, &query));
	TRY(ex_ts_match(ctx, vector.u.s, query.u.s, &matches));
	ex_set_bool(out, matches);
	return NULL;
}

#define Q EX_TSQUERY
#define V EX_TSVECTOR
static const struct ex_func funcs[] = {
    FN_CONFIGURED(3746, 3750, "to_tsquery", to_standard, Q, EX_TEXT),
    FN_CONFIGURED(3747, 3751, "plainto_tsquery", to_plain, Q, EX_TEXT),
    FN_CONFIGURED(5006, 5001, "phraseto_tsquery", to_phrase, Q, EX_TEXT),
    FN_CONFIGURED(5007, 5009, "websearch_to_tsquery", to_web, Q, EX_TEXT),
    FN_ROBUST(3669, "tsquery_and", query_and, Q, Q, Q),
    FN_ROBUST(3670, "tsquery_or", query_or, Q, Q, Q),
    FN(3671, "tsquery_not", query_not, Q, Q),
    FN(5003, "tsquery_phrase", query_phrase, Q, Q, Q),
    FN(5004, "tsquery_phrase", query_phrase, Q, Q, Q, EX_INT4),
    FN(3672, "numnode", numnode, EX_INT4, Q),
    FN(3673, "querytree", querytree, EX_TEXT, Q),
    FN_SAFE(3691, "tsq_mcontains", contains, EX_BOOL, Q, Q),
    FN_SAFE(3692, "tsq_mcontained", contained, EX_BOOL, Q, Q),
    FN_IS(EX_ROBUST | EX_LEAKPROOF, EX_FN_TS_MATCH_VQ, "ts_match_vq", match,
	EX_BOOL, V, Q),
    FN_ROBUST(EX_FN_TS_MATCH_QV, "ts_match_qv", match, EX_BOOL, Q, V),
    /* The deprecated @@@; an operator's OID comes from its function's. */
    FN(1700007, "skaidb_ts_match_vq", match, EX_BOOL, V, Q),
    FN(1700008, "skaidb_ts_match_qv", match, EX_BOOL, Q, V),
    FN_STABLE_IS(EX_ROBUST | EX_BY_LOCALE, 3760, "ts_match_tt", match, EX_BOOL,
	EX_TEXT, EX_TEXT),
    FN_STABLE_IS(EX_ROBUST | EX_BY_LOCALE, 3761, "ts_match_tq", match, EX_BOOL,
	EX_TEXT, Q),
};
static const struct ex_op ops[] = {
    {"&&", Q, Q, 3669},
    {"||", Q, Q, 3670},
    {"!!", 0, Q, 3671},
    {"<->", Q, Q, 5003},
    {"@>", Q, Q, 3691},
    {"<@", Q, Q, 3692},
    {"@@", V, Q, EX_FN_TS_MATCH_VQ},
    {"@@", Q, V, EX_FN_TS_MATCH_QV},
    {"@@@", V, Q, 1700007},
    {"@@@", Q, V, 1700008},
    {"@@", EX_TEXT, EX_TEXT, 3760},
    {"@@", EX_TEXT, Q, 3761},
};
EX_AREA(ex_funcs_tsquery, EX_WITH(ops));
