/* Configurations and dictionaries: their names, and how they make lexemes. */
#include "expr/fts/fts_int.h"
#include "expr/scalar/reg.h"
#include "expr/text/text_int.h"
#include "expr/text/utf8_ctype.h"

/* Stored values hold these OIDs. Each language has two: first its dictionary's,
 * then its configuration's. */
#define SIMPLE_CONFIG     3748u
#define SIMPLE_DICTIONARY 3765u
#define FIRST_LANGUAGE    13151u
#define ENGLISH           6

static struct ts_dictionary
stemmer(size_t language)
{
	return (struct ts_dictionary){
	    FIRST_LANGUAGE + 2 * (uint32_t)language, ex_language_at(language)};
}

bool
ex_ts_config_at(size_t n, struct ts_config *out)
{
	struct ts_dictionary d = {SIMPLE_DICTIONARY, NULL};

	if (n > EX_LANGUAGES)
		return false;
	*out = (struct ts_config){SIMPLE_CONFIG, "simple", d, d, NULL};
	if (!n)
		return true;
	d = stemmer(n - 1);
	*out = (struct ts_config){d.oid + 1, d.language->name, d, d, NULL};
	if (strcmp(out->name, "russian") == 0 ||
	    strcmp(out->name, "hindi") == 0)
		out->ascii_words = stemmer(ENGLISH);
	return true;
}

struct ts_dictionary
ex_ts_dictionary_for(const struct ts_config *c, enum ts_token_type type)
{
	switch (type) {
	case TS_ASCIIWORD:
	case TS_ASCIIHWORD:
	case TS_ASCIIPART:
		return c->ascii_words;
	case TS_LETTERS:
	case TS_HWORD:
	case TS_PART:
		return c->words;
	case TS_END:
	case TS_BLANK:
	case TS_TAG:
	case TS_PROTOCOL:
	case TS_ENTITY:
		return (struct ts_dictionary){0, NULL};
	default:
		return (struct ts_dictionary){SIMPLE_DICTIONARY, NULL};
	}
}

struct err *
ex_ts_config(struct arena *a, int64_t oid, struct ts_config *out)
{
	size_t n =
	    oid > FIRST_LANGUAGE ? (size_t)(oid - FIRST_LANGUAGE + 1) / 2 : 0;

	if (ex_ts_config_at(n, out) && out->oid == oid)
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "cache lookup failed for text search configuration %u",
	    (unsigned)oid);
}

/* ---- names ---- */

const char *
ex_ts_name(struct arena *a, uint32_t type, uint32_t oid)
{
	struct ts_config c;

	for (size_t i = 0; ex_ts_config_at(i, &c); i++) {
		if (oid != (type == EX_REGCONFIG ? c.oid : c.words.oid))
			continue;
		return type == EX_REGCONFIG || !c.words.language
			   ? c.name
			   : arena_printf(a, "%s_stem", c.name);
	}
	return NULL;
}

uint32_t
ex_ts_builtin(uint32_t type, struct str name)
{
	struct ts_config c;

	for (size_t i = 0; ex_ts_config_at(i, &c); i++) {
		struct str own = str_c(c.name);
		bool is_stemmer = type != EX_REGCONFIG && c.words.language;

		if (str_has_prefix(name, own) &&
		    str_eq(str_skip(name, own.len),
			is_stemmer ? STR("_stem") : STR_NONE))
			return type == EX_REGCONFIG ? c.oid : c.words.oid;
	}
	return 0;
}

/* The usual spellings need no session. */
static uint32_t
oid_of_plain(struct arena *a, uint32_t type, struct str text)
{
	char *lower = arena_cstr(a, text);

	for (char *p = lower; *p; p++)
		*p = ex_lower(*p);
	text = str_c(lower);
	if (str_has_prefix(text, STR("pg_catalog.")))
		text = str_skip(text, STR("pg_catalog.").len);
	return ex_ts_builtin(type, text);
}

struct err *
ex_ts_find(struct arena *a, const struct ex_env *env, uint32_t type,
    struct str text, uint32_t *oid)
{
	if (env && env->names && env->names->text_objects)
		return env->names->text_objects->find(env, a, type, text, oid);
	if ((*oid = oid_of_plain(a, type, text)) != 0)
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "text search %s \"%.*s\" does not exist",
	    type == EX_REGCONFIG ? "configuration" : "dictionary",
	    STR_FMT(text));
}

struct err *
ex_ts_current_config(const struct ex_ctx *ctx, struct val *out)
{
	struct ex_setting s = {.name = "default_text_search_config"};
	const struct ex_env *env = ctx->env;
	uint32_t oid;

	if (!env || !env->setting)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "default_text_search_config cannot be used in this "
		    "context");
	TRY(env->setting(env->arg, ctx->arena, &s));
	oid = oid_of_plain(ctx->arena, EX_REGCONFIG, str_c(s.value));
	if (!oid)
		TRY(ex_ts_find(
		    ctx->arena, env, EX_REGCONFIG, str_c(s.value), &oid));
	*out = val_int(EX_REGCONFIG, oid);
	return NULL;
}

struct err *
ex_ts_call_config(const struct ex_ctx *ctx, const struct val **args,
    uint32_t *n, struct ts_config *out)
{
	struct val config = **args;
	struct str definition;

	if (config.type == EX_REGCONFIG || config.type == EX_BYTEA) {
		++*args;
		--*n;
	} else {
		TRY(ex_ts_current_config(ctx, &config));
	}
	if (config.type == EX_REGCONFIG && config.u.i < CL_ID_FIRST)
		return ex_ts_config(ctx->arena, config.u.i, out);
	TRY(ex_ts_definition(ctx, config, &definition));
	return ex_ts_config_read(ctx->arena, definition, out);
}

/* ---- lexemes ---- */

void
ex_ts_notice(const struct ex_env *env, struct err *e)
{
	e->severity = ERR_NOTICE;
	if (env && env->names && env->names->notice)
		env->names->notice(env->arg, e);
}

struct str
ex_ts_lexize(struct ts_dictionary d, struct str word, const struct ex_ctx *ctx,
    struct buf *room)
{
	bool stop = false, utf8 = ex_call_is_utf8(ctx);

	room->len = 0;
	if (utf8 && ex_is_turkic_variant(ctx->call->u.func)) {
		ex_utf8_map(room, word, ex_turkic_lower);
	} else if (utf8 && !ex_is_ascii(word)) {
		ex_utf8_map(room, word, ex_utf8_lower);
	} else {
		uint8_t *lower = buf_reserve(room, word.len + 1);

		for (size_t i = 0; i < word.len; i++)
			lower[i] = (uint8_t)ex_lower(word.p[i]);
		room->len = word.len;
	}
	word = buf_view(room);
	if (d.language)
		word = ex_stem(d.language, word, &stop);
	return stop ? STR_NONE : word;
}

void
ex_ts_reader_init(
    struct ts_reader *r, const struct ex_ctx *ctx, const struct ts_config *c)
{
	r->config = *c;
	r->effort = (struct ts_effort){.ctx = ctx};
	ex_ts_reader_start(r, STR_NONE);
	r->count = 0;
	buf_init(&r->room[0], ctx->arena);
	buf_init(&r->room[1], ctx->arena);
}

void
ex_ts_reader_start(struct ts_reader *r, struct str text)
{
	r->parser = (struct ts_parser){
	    .text = text, .utf8 = ex_call_is_utf8(r->effort.ctx)};
}

/* A word that no dictionary recognizes takes no position. */
static void
apply_rules(struct ts_reader *r)
{
	struct str word = r->token.text;
	bool known = ex_ts_apply(r->config.rules[r->token.type], &word,
			 r->effort.ctx, r->room) == TS_RECOGNIZED;

	r->lexeme = known && word.len <= TS_LEXEME_MAX ? word : STR_NONE;
	r->count += known;
}

struct err *
ex_ts_read(struct ts_reader *r)
{
	const struct ex_ctx *ctx = r->effort.ctx;
	struct ts_dictionary d;

	for (;;) {
		TRY(ex_ts_token(&r->parser, &r->effort, &r->token));
		if (r->token.text.len <= TS_LEXEME_MAX)
			break;
		ex_ts_notice(ctx->env,
		    err_detail(ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				   "word is too long to be indexed"),
			"Words longer than %d characters are ignored.",
			TS_LEXEME_MAX));
	}
	if (r->config.rules) {
		apply_rules(r);
		return NULL;
	}
	d = ex_ts_dictionary_for(&r->config, r->token.type);
	r->lexeme =
	    d.oid ? ex_ts_lexize(d, r->token.text, ctx, r->room) : STR_NONE;
	/* A lower-case letter may be longer. */
	if (r->parser.utf8 && r->lexeme.len > TS_LEXEME_MAX)
		r->lexeme = STR_NONE;
	r->count += d.oid != 0;
	return NULL;
}
