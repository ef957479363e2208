/* The functions behind the SQL/JSON syntax. The binder calls them directly. */
#ifndef EXPR_JSON_SQL_JSON_H
#define EXPR_JSON_SQL_JSON_H

#include "expr/func.h"

/* Each function that depends on its types has a stable twin at the next id. The
 * options are a constant integer. */
enum {
	EX_FN_JSON_OBJECT = 1063200, /* (options, {key, value}...) */
	EX_FN_JSON_ARRAY = 1063202,  /* (options, value...) */
	EX_FN_JSON_SCALAR = 1063204, /* (value) */
	/* (document, path, options, typmod, domain, {name, value}..., the
	 * defaults for ON EMPTY and ON ERROR) */
	EX_FN_JSON_PATH = 1063206,
	EX_FN_JSON_IS = 1063208,     /* (text, options) */
	EX_FN_JSON_UNIQUE = 1063209, /* (text) */
	EX_FN_JSON_TABLE = 1063210
};

/* ---- constructors and IS JSON ---- */

/* The bits of the options. They travel, and indexes store them. */
enum {
	EX_JSON_UNIQUE_KEYS = 1,
	EX_JSON_ABSENT_ON_NULL = 2,
	/* IS JSON accepts these kinds of value. */
	EX_JSON_IS_OBJECT = 4,
	EX_JSON_IS_ARRAY = 8,
	EX_JSON_IS_SCALAR = 16,
	EX_JSON_IS_ANY = 28
};

/* ---- JSON_EXISTS, JSON_QUERY and JSON_VALUE ---- */

/* The numbers of these three enums are part of the options. */
enum ex_json_task { EX_JSON_EXISTS, EX_JSON_QUERY, EX_JSON_VALUE };
enum ex_json_wrapper {
	EX_JSON_UNWRAPPED,
	EX_JSON_WRAP_SEVERAL,
	EX_JSON_WRAP_ALWAYS
};
enum ex_json_behavior {
	EX_JSON_GIVE_NULL,
	EX_JSON_GIVE_ERROR,
	EX_JSON_GIVE_TRUE,
	EX_JSON_GIVE_FALSE,
	EX_JSON_GIVE_UNKNOWN,
	EX_JSON_GIVE_ARRAY,
	EX_JSON_GIVE_OBJECT,
	/* The value has the result's type, or is a jsonb to convert. */
	EX_JSON_GIVE_DEFAULT
};
enum { EX_JSON_ON_EMPTY, EX_JSON_ON_ERROR };

static inline const char *
ex_json_behavior_name(enum ex_json_behavior how)
{
	static const char *const names[] = {"NULL", "ERROR", "TRUE", "FALSE",
	    "UNKNOWN", "EMPTY ARRAY", "EMPTY OBJECT", "DEFAULT"};

	return names[how];
}

/* How the items that a path finds become an SQL value. */
struct ex_json_output {
	enum ex_json_task task;
	enum ex_json_wrapper wrapper;
	bool omit_quotes;
	enum ex_json_behavior on[2];
	struct ex_field field; /* only a column of JSON_TABLE has a name */
	uint32_t domain;
};

#define EX_JSON_PATH_ARGS 5u /* before the variables */

/* The options of EX_FN_JSON_PATH. */
int32_t ex_json_options(const struct ex_json_output *o);

struct jp_path;
struct jp_query;

/* Gives q the variables in n / 2 pairs of a name and a value. */
struct err *ex_json_pass(const struct ex_ctx *ctx, const struct val *pairs,
    uint32_t n, struct jp_query *q);
/* Runs the query, whose target, path and variables are set. `defaults` are the
 * expressions for ON EMPTY and ON ERROR; at most one of them is evaluated. */
struct err *ex_json_extract(const struct ex_ctx *ctx,
    const struct ex_json_output *o, struct jp_query q,
    struct expr *const *defaults, struct val *out);
/* Whether the result of a path can depend on the session's time zone. `pairs`
 * are the names and values of its variables. With `as_text`, a date or time
 * that it finds depends on DateStyle too. */
bool ex_json_path_is_mutable(const struct jp_path *path,
    struct expr *const *pairs, uint32_t n, bool as_text);

/* ---- JSON_TABLE ---- */

struct ex_json_column {
	const struct jp_path *path; /* NULL: FOR ORDINALITY */
	struct ex_json_output output;
};

/* A path that yields rows. Its own columns come before the nested ones. */
struct ex_json_rows {
	const struct jp_path *path;
	uint32_t first, n_columns;
	struct ex_json_rows *nested, *next;
};

/* The function of one JSON_TABLE. Its call has a shape, and these arguments:
 * the document, the two defaults of each column, and {name, value}... */
struct ex_json_table {
	struct ex_func func; /* a copy of ex_json_table_func */
	struct ex_json_column *columns;
	struct ex_json_rows rows;
	bool fails; /* ERROR ON ERROR */
};
extern const struct ex_func ex_json_table_func;

#endif
