/* The functions that the binder puts in the place of match(), search(), score()
 * and highlight(). They need neither an index nor the catalog. */
#include "expr/func_define.h"
#include "expr/search/search_row.h"

/* skaidb.search_compile(query without text, text) */
BODY(compile)
{
	struct ex_search *s;

	UNUSED(n);
	TRY(ex_search_decode(ctx->arena, args[0].u.s, &s));
	s->text = args[1].u.s;
	TRY(ex_search_compile(ctx->arena, s));
	ex_set_str(out, ex_search_encode(ctx->arena, s));
	return NULL;
}

static struct err *
bad_arguments(const struct ex_ctx *ctx)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "the arguments do not fit the compiled search query");
}

/* Opens the query in the first argument; a constant one only once. */
static struct err *
open_query(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct ex_matcher **out)
{
	struct ex_matcher *own = NULL, **kept = &own;
	struct arena *a = ctx->arena;

	if (ctx->call && ctx->call->args[0]->node == EX_CONST)
		kept = ex_site_state(ctx, sizeof *kept, &a);
	if (!*kept) {
		struct err *e = ex_matcher_open(a, args[0].u.s, kept);

		if (e)
			return err_copy(ctx->arena, e);
	}
	*out = *kept;
	return (*out)->query->n_fields + 1 == n ? NULL : bad_arguments(ctx);
}

struct verdict {
	bool unknown, matches;
	double score;
};

static struct err *
judge(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct verdict *out)
{
	const struct ex_search *s;
	struct ex_matcher *matcher = NULL;
	struct ex_matching m;
	bool *phrases = NULL;

	*out = (struct verdict){.unknown = args[0].null};
	if (out->unknown)
		return NULL;
	TRY(open_query(ctx, args, n, &matcher));
	s = matcher->query;
	out->unknown = s->form != EX_SEARCH_SYNTAX && args[1].null;
	m = ex_matching_begin(ctx, matcher, false);
	for (uint32_t i = 0; i < s->n_fields; i++)
		TRY(ex_matching_read(&m, i, args[1 + i]));
	if (s->has_phrases)
		phrases = NEW_N(ctx->arena, bool, s->n_nodes);
	for (uint32_t at = 0; phrases && at < s->n_nodes; at++) {
		uint32_t from = 0;

		if (s->nodes[at].op == EX_SEARCH_PHRASE)
			TRY(ex_matching_phrase(&m, at, &from, &phrases[at]));
	}
	out->matches = ex_search_rank(s, m.hits, phrases, &out->score);
	return NULL;
}

/* skaidb.search_match(query, field...) */
BODY(match)
{
	struct verdict v;

	TRY(judge(ctx, args, n, &v));
	if (!v.unknown)
		ex_set_bool(out, v.matches);
	return NULL;
}

/* skaidb.search_score(query, field...): 0 for a row that does not match. */
BODY(score)
{
	struct verdict v;

	TRY(judge(ctx, args, n, &v));
	ex_set_double(out, v.score);
	return NULL;
}

/* skaidb.search_highlight(text, length, start tag, end tag, {query, field}) */
BODY(highlight)
{
	struct ex_marks marks = {.list = NULL};
	struct ex_snippet_style style;
	struct str snippet;

	for (uint32_t i = 0; i < 4; i++)
		if (args[i].null)
			return NULL;
	if (args[1].u.i < 1)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the length of highlight() must be greater than zero");
	for (uint32_t i = 4; i < n; i += 2) {
		const struct val *query = &args[i], *field = query + 1;
		struct ex_matcher *m;

		if (i + 1 == n || query->type != EX_BYTEA ||
		    field->type != EX_INT4)
			return bad_arguments(ctx);
		if (query->null || field->null)
			continue;
		TRY(ex_matcher_open(ctx->arena, query->u.s, &m));
		if (field->u.i < 0 || field->u.i >= m->query->n_fields)
			return bad_arguments(ctx);
		TRY(ex_marks_add(
		    ctx, m, (uint32_t)field->u.i, args[0], &marks));
	}
	style = (struct ex_snippet_style){
	    (uint32_t)args[1].u.i, args[2].u.s, args[3].u.s};
	TRY(ex_snippet(ctx, args[0].u.s, &marks, &style, &snippet));
	ex_set_str(out, snippet);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(EX_FN_SEARCH_COMPILE, "skaidb.search_compile", compile, EX_BYTEA,
	EX_BYTEA, EX_TEXT),
    {FN_HEAD(
	 EX_FN_SEARCH_MATCH, "skaidb.search_match", EX_BOOL, EX_BYTEA, EX_ANY),
	.properties = EX_ROBUST | EX_LEAKPROOF, .fn = match, .variadic = true,
	.wants_call = true},
    {FN_HEAD(EX_FN_SEARCH_SCORE, "skaidb.search_score", EX_FLOAT8, EX_BYTEA,
	 EX_ANY),
	.fn = score, .variadic = true, .wants_call = true},
    FN_VARIADIC(EX_FN_SEARCH_HIGHLIGHT, "skaidb.search_highlight", highlight,
	EX_IMMUTABLE, EX_TEXT, EX_TEXT, EX_INT4, EX_TEXT, EX_TEXT, EX_ANY),
};

EX_FUNCS(ex_funcs_search);
