/* The built-in text search configurations and dictionaries, and the token types
 * of the default parser. */
#ifndef EXPR_FTS_CONFIG_H
#define EXPR_FTS_CONFIG_H

#include "expr/fts/stem.h"
#include "expr/type.h"

#define TS_PARSER_OID        3722u
#define TS_SIMPLE_TEMPLATE   3727u
#define TS_SNOWBALL_TEMPLATE 13150u
/* Members of the extension unaccent. */
#define TS_UNACCENT_TEMPLATE   13300u
#define TS_UNACCENT_DICTIONARY 13301u

/* PostgreSQL's numbers, which ts_parse and pg_ts_config_map show. */
enum ts_token_type {
	TS_END,
	TS_ASCIIWORD,
	TS_LETTERS,
	TS_NUMWORD,
	TS_EMAIL,
	TS_URL,
	TS_HOST,
	TS_SFLOAT,
	TS_VERSION,
	TS_NUMPART,
	TS_PART,
	TS_ASCIIPART,
	TS_BLANK,
	TS_TAG,
	TS_PROTOCOL,
	TS_NUMHWORD,
	TS_ASCIIHWORD,
	TS_HWORD,
	TS_URL_PATH,
	TS_FILE,
	TS_FLOAT,
	TS_INT,
	TS_UINT,
	TS_ENTITY,
	TS_TOKEN_TYPES
};

struct ts_dictionary {
	uint32_t oid;                       /* 0: none */
	const struct ex_language *language; /* NULL: `simple` */
};

/* Each configuration has one dictionary of its own, and shares its name. */
struct ts_config {
	uint32_t oid;
	const char *name;
	struct ts_dictionary words, ascii_words;
	/* If not NULL, these replace the two: the rules for each token type
	 * (definition.h). */
	const struct str *rules;
};

/* The n-th configuration; false past the end. */
bool ex_ts_config_at(size_t n, struct ts_config *out);
/* The dictionary for a type of token; none if such tokens are not indexed. */
struct ts_dictionary ex_ts_dictionary_for(
    const struct ts_config *c, enum ts_token_type type);

/* Reads a regconfig or regdictionary, which `type` says; 42704. */
struct err *ex_ts_find(struct arena *a, const struct ex_env *env, uint32_t type,
    struct str text, uint32_t *oid);
/* The OID of a built-in configuration or dictionary, or 0. */
uint32_t ex_ts_builtin(uint32_t type, struct str name);
/* The token type with this alias; TS_END if there is none. */
enum ts_token_type ex_ts_token_type(struct str alias);
/* The name of a regconfig or regdictionary; NULL if there is none. */
const char *ex_ts_name(struct arena *a, uint32_t type, uint32_t oid);

#endif
