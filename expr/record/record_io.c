/* The text and binary forms of records. */
#include "base/guard.h"
#include "expr/input.h"
#include "expr/record/layout.h"
#include "expr/record/record_int.h"
#include "expr/scalar/reg.h"
#include "expr/type_impl.h"

/* Composite types being read on this thread. Types can nest deeper than values
 * may, and reading recurses before it builds anything. */
#define READING (guard_state.depth[GUARD_READING])

static struct err *
describe(struct arena *a, uint32_t type, struct ex_user_type *out)
{
	if (type == EX_RECORD)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "input of anonymous composite types is not implemented");
	TRY(ex_item_room(a, 0, READING));
	return ex_user_type_get(a, type, out);
}

static struct err *
finish(struct arena *a, const struct ex_user_type *t, const struct val *values,
    struct val *out)
{
	for (uint32_t i = 0; i < t->shape.n; i++)
		TRY(ex_user_field_check(a, t, i, values[i]));
	return ex_record_make_planned(
	    a, out->type, NULL, values, t->shape.n, out);
}

/* ---- text ---- */

static struct err *
malformed(struct arena *a, struct str text, const char *detail)
{
	return err_detail(
	    ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		"malformed record literal: \"%.*s\"", STR_FMT(text)),
	    "%s", detail);
}

static bool
accept(struct cur *c, char want)
{
	if (!c->left || *c->p != (uint8_t)want)
		return false;
	(void)cur_u8(c);
	return true;
}

static bool
at_field_end(const struct cur *c)
{
	return c->left && (*c->p == ',' || *c->p == ')');
}

/* Reads a field without its quotes and escapes; false if the text ends. */
static bool
unquote(struct cur *c, struct buf *field)
{
	bool quoted = false;

	while (cur_ok(c) && (quoted || !at_field_end(c))) {
		uint8_t ch = cur_u8(c);

		guard_poll();
		if (ch == '\\')
			buf_u8(field, cur_u8(c));
		else if (ch != '"' || (quoted && accept(c, '"')))
			buf_u8(field, ch);
		else
			quoted = !quoted;
	}
	return cur_ok(c);
}

/* Reads one field. As in an assignment, a value too long for it is refused. */
static struct err *
field_in(struct arena *a, const struct ex_env *env, const struct ex_field *f,
    struct str text, struct val *out)
{
	struct err *e;

	READING++;
	e = ex_in_field(a, env, f, EX_FORMER_ARRAYS, text, out);
	READING--;
	return e;
}

struct err *
ex_record_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct cur c = cur_of(ex_trim(text));
	const bool *dropped = NULL;
	uint32_t written, next = 0;
	struct ex_user_type t;
	struct val *values;

	(void)typmod;
	TRY(describe(a, out->type, &t));
	values = NEW_N(a, struct val, t.shape.n + 1);
	if (!accept(&c, '('))
		return malformed(a, text, "Missing left parenthesis.");
	written = t.shape.n;
	if (env && env->names && env->label_arg)
		dropped = env->names->written_fields(
		    a, env->label_arg, out->type, &written);
	for (uint32_t i = 0; i < t.shape.n; i++)
		values[i] = val_null(t.shape.fields[i].type);
	for (uint32_t k = 0; k < written; k++) {
		uint32_t i = dropped && dropped[k] ? t.shape.n : next++;
		struct buf field;

		if (k > 0 && !accept(&c, ','))
			return malformed(a, text, "Too few columns.");
		if (at_field_end(&c))
			continue;
		buf_init(&field, a);
		if (!unquote(&c, &field))
			return malformed(a, text, "Unexpected end of input.");
		if (i < t.shape.n)
			TRY(field_in(a, env, &t.shape.fields[i],
			    str_c(buf_cstr(&field)), &values[i]));
	}
	if (!accept(&c, ')'))
		return malformed(a, text, "Too many columns.");
	if (c.left)
		return malformed(a, text, "Junk after right parenthesis.");
	return finish(a, &t, values, out);
}

void
ex_record_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct ex_record r = ex_record_open(ex_record_present(b->arena, v));
	struct val x;

	buf_u8(b, '(');
	for (uint32_t i = 0; ex_record_next(&r, &x); i++) {
		size_t at;

		if (i > 0)
			buf_u8(b, ',');
		if (x.null)
			continue;
		at = b->len;
		ex_out(b, env, x);
		if (ex_item_needs_quotes(str_of(b->p + at, b->len - at), "()"))
			ex_item_quote(b, at, true);
	}
	buf_u8(b, ')');
}

/* ---- binary ---- */

struct err *
ex_record_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	uint32_t n = cur_be32(&c);
	struct ex_user_type t;
	struct val *values;

	(void)typmod;
	TRY(describe(a, out->type, &t));
	if (cur_ok(&c) && n != t.shape.n)
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "wrong number of columns: %d, expected %u", (int32_t)n,
		    t.shape.n);
	values = NEW_N(a, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		const struct ex_field *f = &t.shape.fields[i];
		uint32_t given = cur_be32(&c);
		struct err *e;

		if (cur_ok(&c))
			TRY(ex_item_recv_type(a, given, f->type, i + 1));
		READING++;
		e = ex_item_recv(a, &c, f->type, f->typmod, &values[i]);
		READING--;
		TRY(e);
	}
	TRY(ex_recv_end(a, &c));
	return finish(a, &t, values, out);
}

void
ex_record_send(struct buf *b, struct val v)
{
	struct ex_record r = ex_record_open(ex_record_present(b->arena, v));
	struct val x;

	buf_be32(b, r.n);
	while (ex_record_next(&r, &x)) {
		buf_be32(b, x.type);
		ex_item_send(b, x);
	}
}
