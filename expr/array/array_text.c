/* The text form of arrays: [1:2]={a,"b c"}. */
#include <ctype.h>

#include "base/guard.h"
#include "expr/array/array_int.h"
#include "expr/array/delimiter.h"
#include "expr/extension/extension.h"
#include "expr/geometry/shape.h"
#include "expr/routines.h"

char
ex_array_delimiter(uint32_t element_type)
{
	if (element_type == EX_GEOMETRY || element_type == EX_GEOGRAPHY)
		return ':';
	return element_type == EX_BOX ? ';' : ',';
}

/* ---- input ---- */

struct reader {
	struct arena *arena;
	struct str whole; /* for messages */
	struct str rest;
	struct ex_dims dims; /* as found; a length of 0 is not known yet */
	enum ex_null_word null_word;
	char delimiter;
	bool takes_empty, has_empty; /* sub-arrays, as PostgreSQL 17 does */
	int depth;
	int32_t count[EX_DIMS_MAX]; /* members of each open level */
	struct buf texts;           /* the elements, as items of type text */
	struct buf element;
};

static struct err *
malformed(const struct reader *r, const char *detail)
{
	return err_detail(
	    ERR(r->arena, ERRCODE_INVALID_TEXT_REPRESENTATION,
		"malformed array literal: \"%.*s\"", STR_FMT(r->whole)),
	    "%s", detail);
}

/* The next character, or 0 at the end. */
static char
peek(const struct reader *r)
{
	return r->rest.len ? r->rest.p[0] : 0;
}

static bool
accept(struct reader *r, char c)
{
	if (peek(r) != c)
		return false;
	r->rest = str_skip(r->rest, 1);
	return true;
}

static void
skip_space(struct reader *r)
{
	while (isspace((unsigned char)peek(r))) {
		guard_poll();
		r->rest = str_skip(r->rest, 1);
	}
}

/* The error for the next character, which cannot stand here. */
static struct err *
unexpected(const struct reader *r)
{
	char c = peek(r);

	if (!c)
		return malformed(r, "Unexpected end of input.");
	if (!strchr("{},\\", c))
		return malformed(r, "Unexpected array element.");
	return malformed(
	    r, arena_printf(r->arena, "Unexpected \"%c\" character.", c));
}

static struct err *
read_bound(struct reader *r, const char *missing, int64_t *out)
{
	bool negative = peek(r) == '-';
	size_t before = r->rest.len;

	if (!accept(r, '-'))
		(void)accept(r, '+');
	for (*out = 0; isdigit((unsigned char)peek(r));
	     r->rest = str_skip(r->rest, 1))
		if (*out <= UINT32_MAX)
			*out = *out * 10 + (peek(r) - '0');
	if (r->rest.len == before)
		return malformed(r, missing);
	if (negative)
		*out = -*out;
	if (*out < INT32_MIN || *out > INT32_MAX)
		return ERR(r->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "array bound is out of integer range");
	return NULL;
}

/* Reads "[1:2][3]", if the text starts so. */
static struct err *
read_dims(struct reader *r, struct ex_dims *dims)
{
	for (skip_space(r); accept(r, '['); skip_space(r)) {
		int64_t lower = 1, upper;

		if (dims->n == EX_DIMS_MAX)
			return ex_dims_too_many(r->arena, dims->n + 1);
		TRY(read_bound(r,
		    "\"[\" must introduce explicitly-specified array "
		    "dimensions.",
		    &upper));
		if (accept(r, ':')) {
			lower = upper;
			TRY(read_bound(
			    r, "Missing array dimension value.", &upper));
		}
		if (!accept(r, ']'))
			return malformed(
			    r, "Missing \"]\" after array dimensions.");
		if (upper < lower)
			return ERR(r->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
			    "upper bound cannot be less than lower bound");
		dims->lower[dims->n] = (int32_t)lower;
		dims->length[dims->n++] = upper - lower < INT32_MAX
					      ? (int32_t)(upper - lower + 1)
					      : -1;
	}
	return NULL;
}

/* Copies one character, or the one after a backslash. */
static struct err *
copy_char(struct reader *r)
{
	(void)accept(r, '\\');
	if (!peek(r))
		return unexpected(r);
	buf_u8(&r->element, (uint8_t)peek(r));
	r->rest = str_skip(r->rest, 1);
	return NULL;
}

static struct err *
read_element(struct reader *r)
{
	struct val v = {.type = EX_TEXT};
	bool literal = accept(r, '"');
	size_t len = 0;

	r->element.len = 0;
	if (literal) {
		while (!accept(r, '"')) {
			guard_poll();
			TRY(copy_char(r));
		}
		len = r->element.len;
	} else {
		while (peek(r) && peek(r) != r->delimiter &&
		       !strchr("{}\"", peek(r))) {
			bool space = isspace((unsigned char)peek(r));

			guard_poll();
			literal |= peek(r) == '\\';
			TRY(copy_char(r));
			if (!space)
				len = r->element.len;
		}
	}
	v.u.s = str_of(r->element.p, len);
	v.null = !literal && r->null_word != EX_NULL_IS_TEXT &&
		 str_ieq(v.u.s, STR("NULL"));
	if (v.null && r->null_word == EX_NULL_IS_REFUSED)
		return err_hint(
		    ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"an array literal in a definition cannot contain an "
			"unquoted NULL while array_nulls is off"),
		    "Put the word in double quotes, or turn array_nulls on.");
	ex_item_put(&r->texts, v);
	return NULL;
}

static struct err *
ragged(const struct reader *r)
{
	return malformed(r, "Multidimensional arrays must have sub-arrays with "
			    "matching dimensions.");
}

/* Reads any opening braces and then one element. */
static struct err *
read_member(struct reader *r)
{
	bool empty;

	for (skip_space(r); peek(r) == '{'; skip_space(r)) {
		if (r->depth == r->dims.n && r->count[r->depth - 1] > 0)
			return unexpected(r);
		if (r->depth == EX_DIMS_MAX)
			return ex_dims_too_many(r->arena, r->depth + 1);
		(void)accept(r, '{');
		r->count[r->depth++] = 0;
	}
	empty = r->takes_empty && peek(r) == '}' && !r->count[r->depth - 1];
	if (!empty && (!peek(r) || peek(r) == '}' || peek(r) == r->delimiter))
		return unexpected(r);
	if (r->dims.n && empty != r->has_empty)
		return ragged(r);
	r->has_empty = empty;
	if (!r->dims.n)
		r->dims.n = r->depth;
	if (r->depth != r->dims.n)
		return r->count[r->depth - 1] ? unexpected(r) : ragged(r);
	if (empty)
		return NULL;
	r->count[r->depth - 1]++;
	return read_element(r);
}

/* Reads any closing braces and then, unless the array has ended, a delimiter.
 */
static struct err *
read_separator(struct reader *r)
{
	for (skip_space(r); r->depth > 0 && accept(r, '}'); skip_space(r)) {
		int32_t *length = &r->dims.length[--r->depth];

		if (*length && *length != r->count[r->depth])
			return ragged(r);
		*length = r->count[r->depth];
		if (r->depth > 0)
			r->count[r->depth - 1]++;
	}
	return r->depth == 0 || accept(r, r->delimiter) ? NULL : unexpected(r);
}

/* Reads what follows the first opening brace. */
static struct err *
read_contents(struct reader *r)
{
	skip_space(r);
	r->depth = accept(r, '}') ? 0 : 1;
	while (r->depth > 0) {
		guard_poll();
		TRY(read_member(r));
		TRY(read_separator(r));
	}
	skip_space(r);
	return r->rest.len ? malformed(r, "Junk after closing right brace.")
			   : NULL;
}

static struct err *
read_array(struct reader *r)
{
	struct str text = r->whole;
	struct ex_dims given = {0};

	TRY(read_dims(r, &given));
	if (given.n && !accept(r, '='))
		return malformed(r, "Missing \"=\" after array dimensions.");
	skip_space(r);
	if (peek(r) != '{')
		return malformed(
		    r, given.n ? "Array contents must start with \"{\"."
			       : "Array value must start with \"{\" or "
				 "dimension information.");
	r->whole = r->rest;
	(void)accept(r, '{');
	TRY(read_contents(r));
	r->whole = text;
	if (r->has_empty)
		r->dims = (struct ex_dims){0};
	for (int i = 0; i < r->dims.n; i++)
		r->dims.lower[i] = given.n ? given.lower[i] : 1;
	if (given.n && !ex_dims_equal(&given, &r->dims))
		return malformed(r,
		    "Specified array dimensions do not match array contents.");
	return NULL;
}

struct err *
ex_array_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct reader r = {.arena = a,
	    .whole = text,
	    .rest = text,
	    .delimiter = ex_array_delimiter(ex_type_elem(out->type)),
	    .takes_empty = ex_rules_version(env) >= 17,
	    .null_word = env ? env->null_word : EX_NULL_IS_NULL};
	struct ex_array_builder b;
	struct cur texts;

	buf_init(&r.texts, a);
	buf_init(&r.element, a);
	TRY(read_array(&r));
	ex_array_begin(&b, a, ex_type_elem(out->type));
	for (texts = cur_of(buf_view(&r.texts)); texts.left;) {
		struct val v;

		ex_item_get(&texts, EX_TEXT, &v);
		if (!v.null)
			TRY(ex_in(a, env, b.elem, typmod, v.u.s, &v));
		TRY(ex_array_add(&b, v));
	}
	return ex_array_finish(&b, a, &r.dims, out);
}

/* ---- output ---- */

static void
put_element(struct buf *b, const struct ex_env *env, struct val v)
{
	size_t at = b->len;
	struct str text;

	if (v.null) {
		buf_str(b, STR("NULL"));
		return;
	}
	ex_out(b, env, v);
	if (v.type == EX_BOX)
		return; /* its commas are not delimiters */
	text = str_of(b->p + at, b->len - at);
	if (ex_item_needs_quotes(text, "{}") || str_ieq(text, STR("NULL")))
		ex_item_quote(b, at, false);
}

void
ex_array_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct ex_array r = ex_array_open(v);
	int32_t at[EX_DIMS_MAX] = {0};
	int open = 0;
	bool shifted = false;
	struct val x;

	for (int i = 0; i < r.dims.n; i++)
		shifted |= r.dims.lower[i] != 1;
	if (shifted) {
		ex_dims_text(b, &r.dims);
		buf_u8(b, '=');
	}
	if (!r.n)
		buf_str(b, STR("{}"));
	while (ex_array_next(&r, &x)) {
		for (; open < r.dims.n; open++)
			buf_u8(b, '{');
		put_element(b, env, x);
		while (open > 0 && ++at[open - 1] == r.dims.length[open - 1]) {
			at[--open] = 0;
			buf_u8(b, '}');
		}
		if (open > 0)
			buf_u8(b, (uint8_t)ex_array_delimiter(x.type));
	}
}
