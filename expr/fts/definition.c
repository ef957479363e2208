#include "expr/fts/definition.h"

#include "base/guard.h"
#include "cluster/catalog_kind.h"
#include "cluster/options.h"
#include "expr/array/array.h"
#include "expr/extension/unaccent/unaccent.h"
#include "expr/fts/fts_int.h"
#include "expr/scalar/reg.h"
#include "expr/text/text_int.h"

#define FORMAT 1

/* ---- the options of dictionaries ---- */

static const char *const template_names[] = {
    [CL_TS_SIMPLE] = "simple dictionary",
    [CL_TS_SNOWBALL] = "Snowball",
    [CL_TS_UNACCENT] = "Unaccent"};

static uint8_t
language_number(struct str name)
{
	for (uint8_t i = 0; i < EX_LANGUAGES; i++)
		if (str_ieq(name, str_c(ex_language_at(i)->name)))
			return (uint8_t)(i + 1);
	return 0;
}

static struct err *
no_file(struct arena *a, struct str name, const char *suffix)
{
	return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "text search file \"%.*s.%s\" is not available",
			      STR_FMT(name), suffix),
	    "Only the built-in stop words and unaccent rules can be used.");
}

static struct err *
read_stop_words(struct arena *a, struct str value, struct ts_rule *r)
{
	r->stop_words = language_number(value);
	return !value.len ||
		       (r->stop_words &&
			   ex_language_at(r->stop_words - 1u)->stop_words.len)
		   ? NULL
		   : no_file(a, value, "stop");
}

static struct err *
read_language(struct arena *a, struct str value, struct ts_rule *r)
{
	r->language = language_number(value);
	return r->language ? NULL
			   : ERR(a, ERRCODE_UNDEFINED_OBJECT,
				 "no Snowball stemmer available for language "
				 "\"%.*s\" and encoding \"UTF8\"",
				 STR_FMT(value));
}

static struct err *
read_accept(struct arena *a, struct str value, struct ts_rule *r)
{
	struct val accept;

	if (ex_in(a, &ex_env_default, EX_BOOL, -1, value, &accept))
		return ERR(
		    a, ERRCODE_SYNTAX_ERROR, "accept requires a Boolean value");
	r->passes_on = !accept.u.b;
	return NULL;
}

static struct err *
read_rules(struct arena *a, struct str value, struct ts_rule *r)
{
	UNUSED(r);
	return str_eq(value, STR("unaccent")) ? NULL
					      : no_file(a, value, "rules");
}

static const struct {
	enum cl_ts_template template;
	const char *name, *title;
	bool required;
	struct err *(*read)(
	    struct arena *a, struct str value, struct ts_rule *r);
} options[] = {
    {CL_TS_SIMPLE, "stopwords", "StopWords", false, read_stop_words},
    {CL_TS_SIMPLE, "accept", "Accept", false, read_accept},
    {CL_TS_SNOWBALL, "stopwords", "StopWords", false, read_stop_words},
    {CL_TS_SNOWBALL, "language", "Language", true, read_language},
    {CL_TS_UNACCENT, "rules", "Rules", true, read_rules},
};
#define N_OPTIONS (sizeof options / sizeof *options)

struct err *
ex_ts_rule_of(
    struct arena *a, const struct cl_ts_dictionary *d, struct ts_rule *out)
{
	struct str rest = d->options, name, value;
	bool seen[N_OPTIONS] = {false};

	*out = (struct ts_rule){.template = (uint8_t)d->template};
	while (cl_options_next(&rest, &name, &value)) {
		size_t i = 0;

		while (
		    i < N_OPTIONS && (options[i].template != d->template ||
					 !str_eq(name, str_c(options[i].name))))
			i++;
		if (i == N_OPTIONS)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "unrecognized %s parameter: \"%.*s\"",
			    template_names[d->template], STR_FMT(name));
		if (seen[i])
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "multiple %s parameters", options[i].title);
		seen[i] = true;
		TRY(options[i].read(a, value, out));
	}
	for (size_t i = 0; i < N_OPTIONS; i++)
		if (options[i].template == d->template && options[i].required &&
		    !seen[i])
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "missing %s parameter", options[i].title);
	return NULL;
}

/* ---- from the catalog to definitions ---- */

static const struct cl_catalog *
catalog_of(const struct ex_env *env, uint32_t *database)
{
	return env && env->names && env->names->text_objects
		   ? env->names->text_objects->catalog(env, database)
		   : NULL;
}

const struct cl_catalog *
ex_ts_catalog(const struct ex_env *env)
{
	return catalog_of(env, &(uint32_t){0});
}

static struct err *
unknown(struct arena *a, const struct cl_catalog *c, enum cl_kind kind,
    uint32_t oid)
{
	struct err *e = ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "cache lookup failed for %s %u", cl_kind_name(kind), oid);

	return c ? e
		 : err_hint(e,
		       "An index that is older than the object needs REINDEX.");
}

static struct err *
find_rule(struct arena *a, const struct cl_catalog *c, uint32_t oid,
    struct ts_rule *out)
{
	const struct cl_object *o =
	    c ? cl_find(c, CL_TS_DICTIONARY, oid) : NULL;
	struct ts_config builtin;

	if (o)
		return ex_ts_rule_of(a, &o->u.ts_dictionary, out);
	*out = (struct ts_rule){.template = CL_TS_UNACCENT};
	if (oid == TS_UNACCENT_DICTIONARY)
		return NULL;
	for (uint8_t i = 0; ex_ts_config_at(i, &builtin); i++)
		if (builtin.words.oid == oid) {
			*out = (struct ts_rule){
			    i ? CL_TS_SNOWBALL : CL_TS_SIMPLE, i, i, false};
			return NULL;
		}
	return unknown(a, c, CL_TS_DICTIONARY, oid);
}

struct err *
ex_ts_mappings(struct arena *a, const struct cl_catalog *c, uint32_t oid,
    struct cl_ts_config *out)
{
	const struct cl_object *o = c ? cl_find(c, CL_TS_CONFIG, oid) : NULL;
	struct cl_ts_mapping *list;
	struct ts_config builtin;

	out->n_mappings = o ? o->u.ts_config.n_mappings : 0;
	out->mappings = list = NEW_N(
	    a, struct cl_ts_mapping, o ? out->n_mappings + 1 : TS_TOKEN_TYPES);
	for (uint32_t i = 0; o && i < out->n_mappings; i++)
		list[i] = o->u.ts_config.mappings[i];
	if (o)
		return NULL;
	if (ex_ts_config(a, oid, &builtin))
		return unknown(a, c, CL_TS_CONFIG, oid);
	for (enum ts_token_type t = TS_END; t < TS_TOKEN_TYPES; t++) {
		uint32_t dictionary = ex_ts_dictionary_for(&builtin, t).oid;

		if (dictionary)
			list[out->n_mappings++] =
			    (struct cl_ts_mapping){t, dictionary};
	}
	return NULL;
}

static struct err *
define_config(
    struct arena *a, const struct cl_catalog *c, uint32_t oid, struct str *out)
{
	struct cl_ts_config config;
	struct ts_rule *rules;
	struct buf b;

	TRY(ex_ts_mappings(a, c, oid, &config));
	rules = NEW_N(a, struct ts_rule, config.n_mappings + 1);
	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	for (uint32_t t = TS_END + 1; t < TS_TOKEN_TYPES; t++) {
		size_t n = 0;

		for (uint32_t i = 0; i < config.n_mappings; i++)
			if (config.mappings[i].token == t)
				TRY(find_rule(a, c,
				    config.mappings[i].dictionary,
				    &rules[n++]));
		buf_lenstr(&b, str_of(rules, n * sizeof *rules));
	}
	*out = buf_view(&b);
	return NULL;
}

struct err *
ex_ts_definition(const struct ex_ctx *ctx, struct val v, struct str *out)
{
	struct ts_rule *rule;

	if (v.type == EX_BYTEA) {
		*out = v.u.s;
		return NULL;
	}
	if (v.type == EX_REGCONFIG)
		return define_config(
		    ctx->arena, ex_ts_catalog(ctx->env), (uint32_t)v.u.i, out);
	rule = NEW(ctx->arena, struct ts_rule);
	*out = str_of(rule, sizeof *rule);
	return find_rule(
	    ctx->arena, ex_ts_catalog(ctx->env), (uint32_t)v.u.i, rule);
}

/* ---- folding ---- */

static struct err *
malformed(struct arena *a)
{
	return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
	    "invalid text search definition");
}

struct err *
ex_ts_choose(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	struct ex_array oids = ex_array_open(args[1]),
			definitions = ex_array_open(args[2]);
	struct val oid;

	UNUSED(n);
	if (args[0].type != EX_REGCONFIG && args[0].type != EX_REGDICTIONARY)
		return malformed(ctx->arena);
	while (ex_array_next(&oids, &oid) && ex_array_next(&definitions, out))
		if (!oid.null && oid.u.i == args[0].u.i)
			return NULL;
	out->null = false;
	return ex_ts_definition(ctx, args[0], &out->u.s);
}

/* Chooses among all objects of the database. *out stays NULL if it has none. */
static struct err *
choice_of(const struct ex_ctx *ctx, struct expr *oid, struct expr **out)
{
	enum cl_kind kind =
	    oid->type == EX_REGCONFIG ? CL_TS_CONFIG : CL_TS_DICTIONARY;
	uint32_t database = 0, n = 0;
	const struct cl_catalog *c = catalog_of(ctx->env, &database);
	size_t most = c ? cl_kind_count(c, kind) : 0;
	struct arena *a = ctx->arena;
	struct val *oids = NEW_N(a, struct val, 2 * most + 1),
		   *definitions = oids + most, array;
	const struct cl_object *o;
	struct expr **args;

	for (size_t at = 0; most && (o = cl_each(c, kind, &at));) {
		if (cl_id_is_temp(o->id) || !cl_object_shown_in(c, o, database))
			continue;
		oids[n] = val_int(oid->type, o->id);
		definitions[n] = val_str(EX_BYTEA, STR_NONE);
		TRY(ex_ts_definition(ctx, oids[n], &definitions[n].u.s));
		n++;
	}
	if (!n)
		return NULL;
	args = NEW_N(a, struct expr *, 3);
	args[0] = oid;
	TRY(ex_array_make(a, oid->type, oids, n, &array));
	args[1] = ex_const(a, array);
	TRY(ex_array_make(a, EX_BYTEA, definitions, n, &array));
	args[2] = ex_const(a, array);
	*out = ex_call(a, ex_func(EX_FN_TS_DEFINITION), args, 3);
	return NULL;
}

/* After an error the call stays as it is, and fails if it runs. */
struct expr *
ex_ts_define_call(const struct ex_ctx *ctx, struct expr *call)
{
	const struct ex_func *variant =
	    call->u.func->stored
		? NULL
		: ex_func(EX_FN_DEFINED(ex_plain_id(call->u.func)));
	struct expr *oid = call->args[0], *definition = NULL;
	struct str bytes;

	if (!variant || variant->args[0] != EX_BYTEA)
		return call;
	if (oid->node != EX_CONST) {
		if (choice_of(ctx, oid, &definition))
			return call;
	} else if (!oid->u.con.null && oid->u.con.u.i >= CL_ID_FIRST &&
		   !ex_ts_definition(ctx, oid->u.con, &bytes)) {
		definition = ex_const(ctx->arena, val_str(EX_BYTEA, bytes));
	}
	if (!definition)
		return call;
	call = arena_dup(ctx->arena, call, sizeof *call);
	call->args = arena_dup(
	    ctx->arena, call->args, call->n_args * sizeof(struct expr *));
	call->args[0] = definition;
	call->u.func =
	    ex_is_turkic_variant(call->u.func) ? ex_turkic_variant(variant)
	    : ex_is_utf8_variant(call->u.func) ? ex_utf8_variant(variant)
					       : variant;
	return call;
}

/* ---- applying definitions ---- */

static bool
next_rule(struct str *rules, struct ts_rule *out)
{
	if (rules->len < sizeof *out)
		return false;
	memcpy(out, rules->p, sizeof *out);
	*rules = str_skip(*rules, sizeof *out);
	return true;
}

static bool
are_valid(struct str rules)
{
	struct ts_rule r;

	if (rules.len > CL_TS_MAPPINGS_MAX * sizeof r)
		return false;
	while (next_rule(&rules, &r))
		if (r.template <CL_TS_SIMPLE || r.template > CL_TS_UNACCENT ||
				r.language > EX_LANGUAGES ||
				r.stop_words > EX_LANGUAGES)
			return false;
	return !rules.len;
}

struct err *
ex_ts_config_read(struct arena *a, struct str definition, struct ts_config *out)
{
	struct str *rules = NEW_N(a, struct str, TS_TOKEN_TYPES);
	struct cur c = cur_of(definition);
	bool valid = cur_u8(&c) == FORMAT;

	for (uint32_t t = TS_END + 1; valid && t < TS_TOKEN_TYPES; t++) {
		rules[t] = cur_lenstr(&c);
		valid = are_valid(rules[t]);
	}
	*out = (struct ts_config){.rules = rules};
	return valid && cur_ok(&c) && !c.left ? NULL : malformed(a);
}

static bool
recognizes(struct ts_rule r, struct str *word, const struct ex_ctx *ctx,
    struct buf *room)
{
	struct str lower =
	    ex_ts_lexize((struct ts_dictionary){0}, *word, ctx, room);

	if (!lower.len ||
	    (r.stop_words &&
		ex_is_stop_word(ex_language_at(r.stop_words - 1u), lower)))
		*word = STR("");
	else if (r.passes_on)
		return false;
	else
		*word = r.language ? ex_stem(ex_language_at(r.language - 1u),
					 lower, NULL)
				   : lower;
	return true;
}

enum ts_verdict
ex_ts_apply(struct str rules, struct str *word, const struct ex_ctx *ctx,
    struct buf room[2])
{
	enum ts_verdict verdict = TS_UNRECOGNIZED;
	struct ts_rule r;

	room[0].len = room[1].len = 0;
	while (next_rule(&rules, &r)) {
		guard_poll();
		if (r.template != CL_TS_UNACCENT &&
		    recognizes(r, word, ctx, &room[0]))
			return TS_RECOGNIZED;
		/* A second pass would find no accents. */
		if (r.template == CL_TS_UNACCENT && verdict != TS_FILTERED &&
		    ex_unaccent(&room[1], *word)) {
			*word = buf_view(&room[1]);
			verdict = TS_FILTERED;
		}
	}
	return verdict;
}

struct err *
ex_ts_look_up(const struct ex_ctx *ctx, struct val dictionary, struct str *word,
    enum ts_verdict *out)
{
	struct buf room[2];
	struct str rule;

	TRY(ex_ts_definition(ctx, dictionary, &rule));
	if (!are_valid(rule))
		return malformed(ctx->arena);
	TRY(ex_room(ctx, word->len));
	buf_init(&room[0], ctx->arena);
	buf_init(&room[1], ctx->arena);
	*out = ex_ts_apply(rule, word, ctx, room);
	/* A stem is in the thread's cache. */
	if (*out == TS_RECOGNIZED)
		*word = arena_str(ctx->arena, *word);
	return ex_room(ctx, word->len);
}
