/* pg_trgm: its functions, operators and operator classes. */
#include <stdlib.h>

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/extension/extension.h"
#include "expr/extension/pg_trgm/trigram.h"

static enum ex_trgm_measure
measure_of(const struct expr *call)
{
	return (enum ex_trgm_measure)(call->u.func->id % 10);
}

/* ---- thresholds ---- */

/* Reads the threshold, after setting it if `value` is not NULL. */
static struct err *
threshold(const struct ex_ctx *ctx, enum ex_trgm_measure m, const char *value,
    double *out)
{
	struct ex_setting s = {.value = value, .set = value != NULL};

	s.name = m == EX_TRGM_WHOLE ? "pg_trgm.similarity_threshold"
		 : m < EX_TRGM_STRICT
		     ? "pg_trgm.word_similarity_threshold"
		     : "pg_trgm.strict_word_similarity_threshold";
	*out = 0;
	if (!ctx->env || !ctx->env->setting)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s cannot be used in this context", s.name);
	TRY(ctx->env->setting(ctx->env->arg, ctx->arena, &s));
	ASSERT(s.value);
	*out = strtod(s.value, NULL);
	return NULL;
}

/* show_limit() and set_limit(value) */
BODY(limit)
{
	struct buf text;
	double value;

	buf_init(&text, ctx->arena);
	if (n)
		ex_out(&text, &ex_env_default, args[0]);
	TRY(threshold(ctx, EX_TRGM_WHOLE, n ? buf_cstr(&text) : NULL, &value));
	ex_set_double(out, (double)(float)value);
	return NULL;
}

static struct expr *
with_threshold(const struct ex_ctx *ctx, struct expr *call)
{
	struct expr *args[3] = {call->args[0], call->args[1]};
	double value;

	if (threshold(ctx, measure_of(call), NULL, &value))
		return call;
	args[2] = ex_const(ctx->arena, val_double(EX_FLOAT8, value));
	return ex_call(ctx->arena,
	    ex_func(EX_TRGM_ID(REACHES, measure_of(call))),
	    arena_dup(ctx->arena, args, sizeof args), 3);
}

/* ---- similarity ---- */

/* The trigrams of a constant are computed once for each call site. */
static struct ex_trigram_set
set_of(const struct ex_ctx *ctx, const struct val *args, uint32_t i)
{
	struct cached {
		struct str text;
		struct ex_trigram_set set;
	} * c;
	struct str text = args[i].u.s;
	struct arena *a;

	c = (struct cached *)ex_site_state(ctx, 2 * sizeof *c, &a) + i;
	if (!c->set.codes && ctx->call->args[i]->node == EX_CONST)
		*c = (struct cached){
		    arena_str(a, text), ex_trigram_set_of(a, text)};
	return c->set.codes && str_eq(c->text, text)
		   ? c->set
		   : ex_trigram_set_of(ctx->arena, text);
}

static float
measure(const struct ex_ctx *ctx, const struct val *args)
{
	enum ex_trgm_measure m = measure_of(ctx->call);
	uint32_t sought = ex_trgm_sought(m);
	struct ex_trigram_set x = set_of(ctx, args, sought);

	if (m == EX_TRGM_WHOLE)
		return ex_similarity(x, set_of(ctx, args, 1));
	return ex_word_similarity(
	    ctx->arena, x, args[!sought].u.s, m >= EX_TRGM_STRICT);
}

BODY(similarity)
{
	UNUSED(n);
	ex_set_double(out, (double)measure(ctx, args));
	return NULL;
}

BODY(distance)
{
	UNUSED(n);
	ex_set_double(out, (double)(1 - measure(ctx, args)));
	return NULL;
}

BODY(reaches)
{
	double least = n > 2 ? args[2].u.d : 0;

	if (n == 2)
		TRY(threshold(ctx, measure_of(ctx->call), NULL, &least));
	ex_set_bool(out, (double)measure(ctx, args) >= least);
	return NULL;
}

/* ---- show_trgm ---- */

/* PostgreSQL on x86 compares the bytes as signed numbers. */
static int
as_shown(const void *x, const void *y)
{
	return (int)(*(const uint32_t *)x ^ 0x808080) -
	       (int)(*(const uint32_t *)y ^ 0x808080);
}

static void
put_trigram(struct buf *b, uint32_t code)
{
	const uint8_t bytes[3] = {
	    (uint8_t)(code >> 16), (uint8_t)(code >> 8), (uint8_t)code};
	bool printable = true;

	for (size_t i = 0; i < sizeof bytes; i++)
		printable &=
		    bytes[i] == ' ' ||
		    (bytes[i] < 0x80 && ex_trigram_char(bytes[i]) != ' ');
	if (printable)
		buf_put(b, bytes, sizeof bytes);
	else
		buf_printf(b, "0x%06x", code);
}

BODY(show_trgm)
{
	struct ex_trigram_set set = ex_trigram_set_of(ctx->arena, args[0].u.s);
	struct ex_array_builder array;
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	ex_array_begin(&array, ctx->arena, EX_TEXT);
	guard_sort(set.codes, set.n, sizeof *set.codes, as_shown);
	for (uint32_t i = 0; i < set.n; i++, b.len = 0) {
		guard_poll();
		put_trigram(&b, set.codes[i]);
		TRY(ex_array_add(&array, val_str(EX_TEXT, buf_view(&b))));
	}
	return ex_array_finish(&array, ctx->arena, NULL, out);
}

#define HEAD(result, m, name, body, ret, ...)                                  \
	FN_HEAD(EX_TRGM_ID(result, EX_TRGM_##m), name, ret, __VA_ARGS__),      \
	    .fn = body, .strict = true, .wants_call = true
#define NUMBER(result, m, name, body)                                          \
	{                                                                      \
		HEAD(result, m, "pg_trgm." name, body, EX_FLOAT4, EX_TEXT,     \
		    EX_TEXT)                                                   \
	}
#define TESTS(m, name)                                                         \
	{HEAD(REACHES_SETTING, m, "pg_trgm." name "_op", reaches, EX_BOOL,     \
	     EX_TEXT, EX_TEXT),                                                \
	    .volatility = EX_STABLE, .specialize = with_threshold,             \
	    .properties = EX_CHECKS_LAST},                                     \
	{                                                                      \
		HEAD(REACHES, m, "skaidb." name "_at_least", reaches, EX_BOOL, \
		    EX_TEXT, EX_TEXT, EX_FLOAT8)                               \
	}

static const struct ex_func funcs[] = {
    NUMBER(SIMILARITY, WHOLE, "similarity", similarity),
    NUMBER(SIMILARITY, WORD, "word_similarity", similarity),
    NUMBER(SIMILARITY, STRICT, "strict_word_similarity", similarity),
    NUMBER(DISTANCE, WHOLE, "similarity_dist", distance),
    NUMBER(DISTANCE, WORD, "word_similarity_dist_op", distance),
    NUMBER(
	DISTANCE, WORD_FLIPPED, "word_similarity_dist_commutator_op", distance),
    NUMBER(DISTANCE, STRICT, "strict_word_similarity_dist_op", distance),
    NUMBER(DISTANCE, STRICT_FLIPPED,
	"strict_word_similarity_dist_commutator_op", distance),
    TESTS(WHOLE, "similarity"),
    TESTS(WORD, "word_similarity"),
    TESTS(WORD_FLIPPED, "word_similarity_commutator"),
    TESTS(STRICT, "strict_word_similarity"),
    TESTS(STRICT_FLIPPED, "strict_word_similarity_commutator"),
    FN(2030040, "pg_trgm.show_trgm", show_trgm, EX_TEXT_ARRAY, EX_TEXT),
    FN_STABLE(2030041, "pg_trgm.show_limit", limit, EX_FLOAT4),
    FN_VOLATILE_IS(EX_SETS_CONFIG, 2030042, "pg_trgm.set_limit", limit,
	EX_FLOAT4, EX_FLOAT4),
};

#define OPERATORS(m, test, distance)                                           \
	OPERATOR_LINE(test, EX_TEXT, EX_TEXT, EX_TRGM_ID(REACHES_SETTING, m)), \
	    OPERATOR_LINE(distance, EX_TEXT, EX_TEXT, EX_TRGM_ID(DISTANCE, m))

static const struct ex_op ops[] = {
    OPERATORS(EX_TRGM_WHOLE, "%", "<->"),
    OPERATORS(EX_TRGM_WORD, "<%", "<<->"),
    OPERATORS(EX_TRGM_WORD_FLIPPED, "%>", "<->>"),
    OPERATORS(EX_TRGM_STRICT, "<<%", "<<<->"),
    OPERATORS(EX_TRGM_STRICT_FLIPPED, "%>>", "<->>>"),
};

static const struct ex_opclass opclasses[] = {
    {2030090, "gin_trgm_ops", EX_GIN, EX_TEXT, .uses_icu = true,
	.terms = ex_trigram_terms, .query = ex_trigram_query},
    {2030091, "gist_trgm_ops", EX_GIST, EX_TEXT, .siglen = 1, .uses_icu = true,
	.terms = ex_trigram_terms, .query = ex_trigram_query},
};

static EX_AREA(area, EX_WITH(ops));
static const struct ex_funcs *const areas[] = {&area};
EX_EXTENSION(pg_trgm, .name = "pg_trgm", .version = "1.6",
    .comment = "trigram similarity, and indexes for LIKE", EX_WITH(areas),
    EX_WITH(opclasses));
