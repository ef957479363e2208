/* The SQL/JSON path language. A value of type jsonpath is the text that was
 * written; it is parsed where it is used and printed in normalized form. */
#ifndef EXPR_JSON_JSONPATH_H
#define EXPR_JSON_JSONPATH_H

#include "expr/expr.h"

#define EX_JSONPATH  4072u
#define JP_DEPTH_MAX 150 /* of parsing and of evaluation, which recurse */
#define JP_LAST      UINT32_MAX

enum jp_kind {
	/* Predicates */
	JP_OR,
	JP_AND,
	JP_EQ,
	JP_NE,
	JP_LT,
	JP_LE,
	JP_GT,
	JP_GE,
	JP_STARTS_WITH,
	JP_LIKE_REGEX,
	JP_NOT,
	JP_IS_UNKNOWN,
	JP_EXISTS,
	/* Arithmetic */
	JP_ADD,
	JP_SUB,
	JP_MUL,
	JP_DIV,
	JP_MOD,
	JP_PLUS,
	JP_MINUS,
	/* What a path starts with */
	JP_LITERAL,
	JP_VARIABLE,
	JP_ROOT,
	JP_CURRENT,
	JP_LAST_INDEX,
	/* Accessors */
	JP_MEMBER,
	JP_ANY_MEMBER,
	JP_ELEMENTS,
	JP_ANY_ELEMENT,
	JP_DESCENDANTS,
	JP_FILTER,
	/* Methods */
	JP_TYPE,
	JP_SIZE,
	JP_ABS,
	JP_FLOOR,
	JP_CEILING,
	JP_DOUBLE,
	JP_KEYVALUE,
	JP_DATETIME,
	/* Methods of CL_FEATURE_NEWER_FUNCTIONS; the operands are arguments */
	JP_DATE,
	JP_TIME,
	JP_TIME_TZ,
	JP_TIMESTAMP,
	JP_TIMESTAMP_TZ,
	JP_BIGINT,
	JP_BOOLEAN,
	JP_DECIMAL,
	JP_INTEGER,
	JP_NUMBER,
	JP_STRING,
	JP_KINDS
};

struct jp_subscript {
	struct jp_node *from, *to; /* `to` is NULL for a single element */
};

struct jp_node {
	enum jp_kind kind;
	struct jp_node *left, *right; /* operands; a single one is `left` */
	struct jp_node *next;         /* the accessor or method that follows */
	/* A literal as jsonb; a name; a pattern; a template (p NULL: none). */
	struct str text;
	struct str flags; /* like_regex: the letters, in their normal order */
	struct jp_subscript *subscripts;
	uint32_t n, cap;
	uint32_t first, last; /* levels of .** */
	int height;           /* of the tree of operands */
};

struct jp_path {
	bool strict;
	struct jp_node *root;
	bool newer; /* it needs CL_FEATURE_NEWER_FUNCTIONS */
};

struct err *ex_jsonpath_parse(
    struct arena *a, struct str text, struct jp_path *out);
void ex_jsonpath_print(struct buf *b, const struct jp_path *path);
/* The spelling of an operator or method. */
const char *ex_jsonpath_name(enum jp_kind kind);
/* The flags for are.h of a like_regex node. */
unsigned ex_jsonpath_regex_flags(const struct jp_node *n);

/* ---- tokens ---- */

enum jp_token {
	JP_T_END,
	JP_T_SYMBOL,
	JP_T_WORD,
	JP_T_STRING,
	JP_T_VARIABLE,
	JP_T_NUMBER
};

struct jp_lexer {
	struct arena *arena;
	struct str rest;
	enum jp_token token;
	struct str value; /* with escapes decoded */
	struct str near;  /* what a syntax error quotes; empty: the end */
	struct err *err;  /* the first error; all later tokens are JP_T_END */
	bool spelled; /* the token is a number in a form of numeric/digits.h */
};
void ex_jsonpath_next(struct jp_lexer *l);
/* Reads a token such as 1_000 again as a word. Earlier releases took it for a
 * key, and have stored such paths. */
void ex_jsonpath_expect_key(struct jp_lexer *l);
/* Records `err`, or a syntax error of that kind at the current token. */
void ex_jsonpath_fail(struct jp_lexer *l, struct err *err);
void ex_jsonpath_refuse(struct jp_lexer *l, const char *what);

/* ---- evaluation ---- */

/* The result of .datetime(). */
struct jp_moment {
	bool has_date, has_time, has_zone;
	int64_t days;   /* since 2000-01-01 */
	int64_t us;     /* local time of day */
	int32_t offset; /* seconds east of UTC */
};

struct jp_item {
	struct str json; /* canonical text; a string for a moment */
	const struct jp_moment *moment;
};

struct jp_items {
	struct jp_item *p;
	uint32_t n, cap;
};

struct jp_variable {
	struct str name;
	struct jp_item item;
};

struct jp_query {
	const struct jp_path *path;
	struct str target, variables;     /* jsonb */
	const struct jp_variable *passed; /* further variables */
	uint32_t n_passed;
	bool silent;    /* errors about the document end the query quietly */
	bool uses_zone; /* comparisons may use the session's time zone */
	bool any;       /* the caller asks only whether there is an item */
	struct jp_items found;
	bool failed; /* an error was silenced */
};
struct err *ex_jsonpath_run(const struct ex_ctx *ctx, struct jp_query *q);
/* Parses the second argument of ctx->call: a constant once for its call site,
 * and any other each time. */
struct err *ex_jsonpath_of_call(
    const struct ex_ctx *ctx, struct str text, const struct jp_path **out);

/* Reads text by a template, or in an ISO 8601 form if template.p is NULL. */
struct err *ex_jsonpath_moment(
    struct arena *a, struct str text, struct str template, struct jp_item *out);
/* Applies a method from .date() to .timestamp_tz(). `env` is as below. */
struct err *ex_jsonpath_moment_as(struct arena *a, const struct ex_env *env,
    const struct jp_node *method, struct str text, struct jp_item *out);
/* Applies a method from .bigint() on. Only 22036 is about the document. */
struct err *ex_jsonpath_convert(
    struct arena *a, const struct jp_node *method, struct jp_item *v);
/* Whether a template has the fields TZ or OF. */
bool ex_jsonpath_names_zone(struct str template);
const char *ex_jsonpath_moment_type(const struct jp_moment *m);
/* After such a method has succeeded: warns the session of a precision above 6.
 */
void ex_jsonpath_warn_of_precision(
    struct arena *a, const struct ex_env *env, const struct jp_node *method);

/* Compares moments that both have a date or both have none. `env` is NULL if
 * the time zone must not be used; then 0A000 if it is needed. */
struct err *ex_jsonpath_moment_cmp(struct arena *a, const struct ex_env *env,
    const struct jp_moment *pair[2], int *out);

#endif
