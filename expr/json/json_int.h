/* Walking JSON text that is known to be well-formed (values of type json and
 * jsonb); on bytes that are not, functions say so and never read past the end.
 */
#ifndef EXPR_JSON_JSON_INT_H
#define EXPR_JSON_JSON_INT_H

#include "expr/expr.h"
#include "expr/json/json_func.h"
#include "expr/json/to_json.h"

/* A loop over this many items inside another one checks for cancel. */
#define JSON_LONG_LOOP 64

enum json_kind {
	JSON_BAD,
	JSON_OBJECT,
	JSON_ARRAY,
	JSON_STRING,
	JSON_NUMBER,
	JSON_BOOL,
	JSON_NULL
};

/* By the first byte that is no blank. */
enum json_kind json_kind(struct str v);
/* Without blanks around. */
struct str json_trim(struct str v);

struct json_iter {
	struct str rest;
	bool object;
	bool bad;
};
/* Over the members of an object or the elements of an array; over nothing for
 * a scalar. */
struct json_iter json_iter(struct str v);
/* *key is the raw string with its quotes (objects only); *val is trimmed. */
bool json_next(struct json_iter *it, struct str *key, struct str *val);
/* Finds a member of a jsonb value in one pass; out->p is NULL if there is none.
 * Returns false if the value is too long, or the name would need escapes. */
bool jsonb_find_member(struct str v, struct str name, struct str *out);

/* These answer for a jsonb value that has an outline (expr/outline.h), and
 * otherwise return false. out->p is NULL if there is no such part. A negative i
 * counts from the end of the array. */
bool jsonb_outline_element(struct str v, int64_t i, struct str *out);
bool jsonb_outline_member(
    struct arena *a, struct str v, struct str name, struct str *out);
bool jsonb_outline_quoted_member(
    struct arena *a, struct str v, struct str key, struct str *out);
bool jsonb_outline_length(struct str v, int64_t *out);

/* The text of a raw string; false when malformed. */
bool json_unquote(struct arena *a, struct str raw, struct str *out);

/* The steps of '{a,0,"b c"}'; 22P02 when malformed. */
struct json_path {
	struct str *step;
	uint32_t n;
};
struct err *json_path_parse(
    struct arena *a, struct str text, struct json_path *path);
/* A step that is an array's index. */
bool json_path_index(struct str step, int64_t *i);
/* As json_path_index, also after white space and a plus sign. */
bool ex_json_subscript(struct str step, int64_t *i);
/* The path of n texts or integers. The step of a NULL has p NULL. */
struct json_path ex_json_steps(
    struct arena *a, const struct val *values, uint32_t n);
/* The path of a text[], or of its text form. With `flat`, an array of several
 * dimensions is 2202E. */
struct err *ex_json_path_of(
    struct arena *a, struct val v, bool flat, struct json_path *path);

/* "object", "number" and so on. */
const char *ex_json_kind_name(enum json_kind kind);
bool ex_json_is_container(struct str v);
/* The number of members or elements. */
int64_t ex_json_length(struct str v);
/* As json_unquote, with the error that PostgreSQL gives. */
struct err *ex_json_unquote(struct arena *a, struct str raw, struct str *out);
/* Finds the last member of that name; out->p is NULL if there is none. */
struct err *ex_json_member(
    struct arena *a, struct str v, struct str name, struct str *out);
/* Sets *out, a typed NULL, to a part unless part.p is NULL. As text, a string
 * loses its quotes and null stays NULL. */
struct err *ex_json_part(struct arena *a, struct str part, struct val *out);
/* Sets *out to the JSON text in b, made canonical if out is a jsonb. */
struct err *ex_json_result(
    const struct ex_ctx *ctx, const struct buf *b, struct val *out);
/* Converts an array or object to f's array or record type. On entry *v is the
 * old value, or NULL. f->name is for hints, and may be NULL. */
struct err *ex_json_container(const struct ex_ctx *ctx,
    const struct ex_field *f, struct str json, struct val *v);

#endif
