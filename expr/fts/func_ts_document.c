/* to_tsvector, and the functions that show the parser and dictionaries at work.
 */
#include "expr/array/array.h"
#include "expr/fts/fts_int.h"
#include "expr/json/json_lex.h"

/* ---- to_tsvector ---- */

enum { STRINGS = 1, NUMBERS = 2, BOOLEANS = 4, KEYS = 8 };

struct document {
	struct ts_reader reader;
	struct ts_builder builder;
	unsigned wanted; /* parts of JSON */
	struct err *err; /* from a key */
};

static struct err *
add_text(struct document *d, struct str text)
{
	struct ts_reader *r = &d->reader;
	bool any = false;

	ex_ts_reader_start(r, text);
	do {
		TRY(ex_ts_read(r));
		if (!r->lexeme.len)
			continue;
		ex_ts_add(&d->builder, r->lexeme, ts_clamp(r->count));
		any = true;
	} while (r->token.type && d->builder.bytes <= TS_BYTES_MAX);
	/* The gap keeps a phrase from spanning two values. */
	r->count += any;
	return NULL;
}

static void
add_key(void *arg, struct str key)
{
	struct document *d = arg;

	if (d->wanted & KEYS && !d->err)
		d->err = add_text(d, key);
}

static struct err *
add_scalar(void *arg, enum js_tok tok, struct str value)
{
	struct document *d = arg;

	if (d->err || tok == JS_NULL)
		return d->err;
	if (tok == JS_TRUE || tok == JS_FALSE)
		return d->wanted & BOOLEANS
			   ? add_text(
				 d, tok == JS_TRUE ? STR("true") : STR("false"))
			   : NULL;
	return d->wanted & (tok == JS_STRING ? STRINGS : NUMBERS)
		   ? add_text(d, value)
		   : NULL;
}

struct filter {
	struct arena *arena;
	unsigned wanted, arrays;
};

static void
filter_open(void *arg, bool object)
{
	UNUSED(object);
	((struct filter *)arg)->arrays++;
}

static struct err *
bad_filter(struct err *e)
{
	return err_hint(e, "Possible values are: \"string\", \"numeric\", "
			   "\"boolean\", \"key\", and \"all\".");
}

static struct err *
not_a_string(struct arena *a)
{
	return bad_filter(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "flag array element is not a string"));
}

static struct err *
filter_word(void *arg, enum js_tok tok, struct str value)
{
	static const char *const names[] = {
	    "string", "numeric", "boolean", "key", "all"};
	struct filter *f = arg;

	if (tok != JS_STRING || f->arrays > 1)
		return not_a_string(f->arena);
	for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
		if (str_ieq(value, str_c(names[i]))) {
			f->wanted |= 1u << i > KEYS ? ~0u : 1u << i;
			return NULL;
		}
	return bad_filter(ERR(f->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "wrong flag in flag array: \"%.*s\"", STR_FMT(value)));
}

static struct err *
read_filter(struct arena *a, struct str json, unsigned *wanted)
{
	struct filter f = {a, 0, 0};

	if (ts_byte(json, 0) == '{')
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "wrong flag type, only arrays and scalars are allowed");
	TRY(js_parse(a, json, true,
	    &(struct js_sink){
		.open = filter_open, .scalar = filter_word, .arg = &f}));
	*wanted = f.wanted;
	return f.arrays > 1 ? not_a_string(a) : NULL;
}

struct err *
ex_ts_to_vector(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	struct ts_config config;
	struct document d;

	TRY(ex_ts_call_config(ctx, &args, &n, &config));
	ex_ts_reader_init(&d.reader, ctx, &config);
	d.builder = (struct ts_builder){
	    .arena = ctx->arena, .positions_max = TS_POSITIONS_MAX - 1};
	d.wanted = STRINGS;
	d.err = NULL;
	if (n > 1)
		TRY(read_filter(ctx->arena, args[1].u.s, &d.wanted));
	if (args[0].type == EX_TEXT)
		TRY(add_text(&d, args[0].u.s));
	else
		TRY(js_parse(ctx->arena, args[0].u.s, true,
		    &(struct js_sink){
			.key = add_key, .scalar = add_scalar, .arg = &d}));
	TRY(d.err);
	out->null = false;
	return ex_ts_finish(&d.builder, &out->u.s);
}

/* ---- dictionaries ---- */

/* The result stays NULL if the dictionary does not recognize the word. */
BODY(lexize)
{
	struct val word = args[1];
	enum ts_verdict verdict;

	UNUSED(n);
	TRY(ex_ts_look_up(ctx, args[0], &word.u.s, &verdict));
	if (verdict == TS_UNRECOGNIZED)
		return NULL;
	return ex_array_make(ctx->arena, EX_TEXT, &word,
	    word.u.s.len || verdict == TS_FILTERED, out);
}

BODY(current_config)
{
	UNUSED(args);
	UNUSED(n);
	return ex_ts_current_config(ctx, out);
}

/* ---- the parser ---- */

static const struct {
	const char *alias, *description;
} token_types[TS_TOKEN_TYPES] = {
    [TS_ASCIIWORD] = {"asciiword", "Word, all ASCII"},
    [TS_LETTERS] = {"word", "Word, all letters"},
    [TS_NUMWORD] = {"numword", "Word, letters and digits"},
    [TS_EMAIL] = {"email", "Email address"},
    [TS_URL] = {"url", "URL"},
    [TS_HOST] = {"host", "Host"},
    [TS_SFLOAT] = {"sfloat", "Scientific notation"},
    [TS_VERSION] = {"version", "Version number"},
    [TS_NUMPART] = {"hword_numpart",
	"Hyphenated word part, letters and digits"},
    [TS_PART] = {"hword_part", "Hyphenated word part, all letters"},
    [TS_ASCIIPART] = {"hword_asciipart", "Hyphenated word part, all ASCII"},
    [TS_BLANK] = {"blank", "Space symbols"},
    [TS_TAG] = {"tag", "XML tag"},
    [TS_PROTOCOL] = {"protocol", "Protocol head"},
    [TS_NUMHWORD] = {"numhword", "Hyphenated word, letters and digits"},
    [TS_ASCIIHWORD] = {"asciihword", "Hyphenated word, all ASCII"},
    [TS_HWORD] = {"hword", "Hyphenated word, all letters"},
    [TS_URL_PATH] = {"url_path", "URL path"},
    [TS_FILE] = {"file", "File or path name"},
    [TS_FLOAT] = {"float", "Decimal notation"},
    [TS_INT] = {"int", "Signed integer"},
    [TS_UINT] = {"uint", "Unsigned integer"},
    [TS_ENTITY] = {"entity", "XML entity"},
};

enum ts_token_type
ex_ts_token_type(struct str alias)
{
	for (enum ts_token_type t = TS_ASCIIWORD; t < TS_TOKEN_TYPES; t++)
		if (str_eq(alias, str_c(token_types[t].alias)))
			return t;
	return TS_END;
}

static void
describe_type(enum ts_token_type type, struct val *out)
{
	ex_set_str(&out[0], str_c(token_types[type].alias));
	ex_set_str(&out[1], str_c(token_types[type].description));
}

static struct err *
check_parser(struct arena *a, struct val v)
{
	if (v.type == EX_OID)
		return v.u.i == TS_PARSER_OID ? NULL
					      : ERR(a, ERRCODE_UNDEFINED_OBJECT,
						    "cache lookup failed for "
						    "text search parser %u",
						    (unsigned)v.u.i);
	if (str_ieq(v.u.s, STR("default")) ||
	    str_ieq(v.u.s, STR("pg_catalog.default")) ||
	    str_eq(v.u.s, STR("\"default\"")))
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "text search parser \"%.*s\" does not exist", STR_FMT(v.u.s));
}

struct listing {
	struct ts_parser parser;
	struct cl_ts_config config;
	enum ts_token_type type;
};

SET_OPEN(parser_open)
{
	struct listing *l = *state = NEW(ctx->arena, struct listing);

	if (n > 1)
		l->parser.text = args[1].u.s;
	l->parser.utf8 = ex_call_is_utf8(ctx);
	return check_parser(ctx->arena, args[0]);
}

SET_NEXT(type_next)
{
	struct listing *l = state;

	UNUSED(ctx);
	if ((*done = l->type + 1 == TS_TOKEN_TYPES))
		return NULL;
	ex_set_int(&out[0], ++l->type);
	describe_type(l->type, &out[1]);
	return NULL;
}

SET_NEXT(token_next)
{
	struct listing *l = state;
	struct ts_token t;

	TRY(ex_ts_token(&l->parser, &(struct ts_effort){.ctx = ctx}, &t));
	*done = !t.type;
	ex_set_int(&out[0], t.type);
	ex_set_str(&out[1], t.text);
	return NULL;
}

SET_OPEN(debug_open)
{
	struct listing *l = *state = NEW(ctx->arena, struct listing);
	struct val config = args[0];

	if (n == 1)
		TRY(ex_ts_current_config(ctx, &config));
	l->parser.text = args[n - 1].u.s;
	l->parser.utf8 = ex_call_is_utf8(ctx);
	return ex_ts_mappings(ctx->arena, ex_ts_catalog(ctx->env),
	    (uint32_t)config.u.i, &l->config);
}

SET_NEXT(debug_next)
{
	struct listing *l = state;
	struct ex_array_builder dictionaries;
	struct ts_token t;

	TRY(ex_ts_token(&l->parser, &(struct ts_effort){.ctx = ctx}, &t));
	if ((*done = !t.type))
		return NULL;
	describe_type(t.type, out);
	ex_set_str(&out[2], t.text);
	ex_array_begin(&dictionaries, ctx->arena, EX_REGDICTIONARY);
	for (uint32_t i = 0; i < l->config.n_mappings; i++) {
		const struct cl_ts_mapping *m = &l->config.mappings[i];
		struct val call[2] = {
		    val_int(EX_REGDICTIONARY, m->dictionary), out[2]};

		if (m->token != t.type)
			continue;
		TRY(ex_array_add(&dictionaries, call[0]));
		if (!out[5].null)
			continue;
		TRY(lexize(ctx, call, 2, &out[5]));
		if (!out[5].null)
			out[4] = call[0];
	}
	return ex_array_finish(&dictionaries, ctx->arena, NULL, &out[3]);
}

static const struct ex_set types = {parser_open, type_next, NULL};
static const struct ex_set tokens = {parser_open, token_next, NULL};
static const struct ex_set debug = {debug_open, debug_next, NULL};

#define TYPE_ROWS                                                              \
	.set = &types, .strict = true,                                         \
	FN_COLUMNS({"tokid", EX_INT4, -1}, {"alias", EX_TEXT, -1},             \
	    {"description", EX_TEXT, -1})
#define TOKEN_ROWS                                                             \
	.set = &tokens, .strict = true, .properties = EX_BY_LOCALE,            \
	FN_COLUMNS({"tokid", EX_INT4, -1}, {"token", EX_TEXT, -1})
#define DEBUG_ROWS                                                             \
	.set = &debug, .strict = true, .properties = EX_BY_LOCALE,             \
	.volatility = EX_STABLE,                                               \
	FN_COLUMNS({"alias", EX_TEXT, -1}, {"description", EX_TEXT, -1},       \
	    {"token", EX_TEXT, -1},                                            \
	    {"dictionaries", EX_REGDICTIONARY_ARRAY, -1},                      \
	    {"dictionary", EX_REGDICTIONARY, -1},                              \
	    {"lexemes", EX_TEXT_ARRAY, -1})
#define BYTEA_ARRAY 1001u
#define V           EX_TSVECTOR
static const struct ex_func funcs[] = {
    FN_CONFIGURED_IS(EX_LENGTH_LIMIT, 3745, 3749, "to_tsvector",
	ex_ts_to_vector, V, EX_TEXT),
    FN_CONFIGURED_IS(EX_LENGTH_LIMIT, 4211, 4209, "to_tsvector",
	ex_ts_to_vector, V, EX_JSONB),
    FN_CONFIGURED_IS(
	EX_ROBUST, 4212, 4210, "to_tsvector", ex_ts_to_vector, V, EX_JSON),
    FN_CONFIGURED(4214, 4213, "jsonb_to_tsvector", ex_ts_to_vector, V, EX_JSONB,
	EX_JSONB),
    FN_CONFIGURED(
	4216, 4215, "json_to_tsvector", ex_ts_to_vector, V, EX_JSON, EX_JSONB),
    FN_IS(EX_BY_LOCALE, 3723, "ts_lexize", lexize, EX_TEXT_ARRAY,
	EX_REGDICTIONARY, EX_TEXT),
    FN_IS(EX_BY_LOCALE, EX_FN_DEFINED(3723), "skaidb_ts_lexize", lexize,
	EX_TEXT_ARRAY, EX_BYTEA, EX_TEXT),
    FN(EX_FN_TS_DEFINITION, "skaidb_ts_definition", ex_ts_choose, EX_BYTEA,
	EX_ANYELEMENT, EX_ANYARRAY, BYTEA_ARRAY),
    FN_STABLE(3759, "get_current_ts_config", current_config, EX_REGCONFIG),
    {FN_HEAD(3713, "ts_token_type", EX_RECORD, EX_OID), TYPE_ROWS,
	FN_NAMES("parser_oid")},
    {FN_HEAD(3714, "ts_token_type", EX_RECORD, EX_TEXT), TYPE_ROWS,
	FN_NAMES("parser_name"), .volatility = EX_STABLE},
    {FN_HEAD(3715, "ts_parse", EX_RECORD, EX_OID, EX_TEXT), TOKEN_ROWS,
	FN_NAMES("parser_oid", "txt")},
    {FN_HEAD(3716, "ts_parse", EX_RECORD, EX_TEXT, EX_TEXT), TOKEN_ROWS,
	FN_NAMES("parser_name", "txt"), .volatility = EX_STABLE},
    {FN_HEAD(6183, "ts_debug", EX_RECORD, EX_REGCONFIG, EX_TEXT), DEBUG_ROWS,
	FN_NAMES("config", "document")},
    {FN_HEAD(6184, "ts_debug", EX_RECORD, EX_TEXT), DEBUG_ROWS,
	FN_NAMES("document")},
};
EX_FUNCS(ex_funcs_ts_document);
