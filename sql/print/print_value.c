/* Names, constants and casts. */
#include <ctype.h>

#include "expr/numeric/currency.h"
#include "expr/text/collation.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/user_type.h"
#include "sql/print/print_int.h"
#include "sql/routine/domains.h"
#include "sql/routine/literal_input.h"

const char *
sql_print_ident(struct arena *a, struct str name)
{
	struct buf b;

	buf_init(&b, a);
	ex_put_ident(&b, name);
	return buf_cstr(&b);
}

const char *
sql_print_literal(struct arena *a, struct str text)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, '\'');
	for (size_t i = 0; i < text.len; i++) {
		if (text.p[i] == '\'')
			buf_u8(&b, '\'');
		buf_u8(&b, (uint8_t)text.p[i]);
	}
	buf_u8(&b, '\'');
	return buf_cstr(&b);
}

/* The keywords CHARACTER and BIT alone imply a length of one. */
const char *
sql_print_type(struct arena *a, uint32_t type, int32_t typmod)
{
	uint32_t elem = ex_type_elem(type), base = elem ? elem : type;

	if (typmod >= 0 || (base != EX_BPCHAR && base != EX_BIT))
		return ex_type_format(a, type, typmod);
	return arena_printf(a, "%s%s",
	    base == EX_BIT ? "\"bit\"" : sql_print_ident(a, STR("bpchar")),
	    elem ? "[]" : "");
}

/* ---- constants ---- */

/* Whether the text, without quotes and label, is read as a value of the type.
 */
static bool
stands_alone(uint32_t type, const char *text)
{
	if (type == EX_INT4)
		return text[0] != '-';
	return type == EX_NUMERIC && isdigit((unsigned char)text[0]) &&
	       strchr(text, '.');
}

/* The value as the session writes it. The stored settings read the literal, and
 * its notes resolve enum labels and relation names. NULL if that fails. */
static const char *
normalized(
    struct sql_printer *p, const char *text, uint32_t type, int32_t typmod)
{
	struct buf b;
	struct val v;

	if (sql_literal_read(&p->bind, type, typmod, str_c(text), &v))
		return NULL;
	if (type == EX_BOOL)
		return v.u.b ? "true" : "false";
	buf_init(&b, p->arena);
	ex_out_literal(&b, p->session->ex, v);
	return buf_cstr(&b);
}

/* `text` is NULL for NULL. */
static struct sql_phrase *
typed_constant(
    struct sql_printer *p, const char *text, uint32_t type, int32_t typmod)
{
	const char *normal = text ? normalized(p, text, type, typmod) : NULL;
	struct sql_phrase *bare, *x;
	bool alone;

	text = normal ? normal : text;
	alone = normal && (type == EX_BOOL || stands_alone(type, text));
	bare = sql_phrase(p, SQL_FORM_CONSTANT, "%s",
	    !text   ? "NULL"
	    : alone ? text
		    : sql_print_literal(p->arena, str_c(text)));
	x = alone ? bare
		  : sql_phrase(p, SQL_FORM_CONSTANT, "%p::%s", bare,
			sql_print_type(p->arena, type, -1));
	x->unlabeled = bare;
	x->value.type = type;
	return x;
}

static struct sql_phrase *
untyped_constant(struct sql_printer *p, const char *text)
{
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_CONSTANT, "%s",
	    text ? sql_print_literal(p->arena, str_c(text)) : "NULL::unknown");

	x->untyped = true;
	x->literal = text;
	x->value.type = EX_UNKNOWN;
	return x;
}

/* The binder may have replaced the text (sql_domain_input). */
static const char *
literal_text(struct sql_printer *p, const struct sql_expr *e)
{
	const struct sql_traced_type *t = sql_traced_type(p->trace, e);

	return t && t->bound->node == EX_CONST && t->bound->type == EX_UNKNOWN
		   ? arena_cstr(p->arena, t->bound->u.con.u.s)
		   : e->u.text;
}

struct sql_phrase *
sql_print_constant(struct sql_printer *p, const struct sql_expr *e)
{
	switch (e->kind) {
	case SQL_E_BOOL:
		return typed_constant(p, e->u.boolean ? "t" : "f", EX_BOOL, -1);
	case SQL_E_INT:
		return typed_constant(p,
		    arena_printf(p->arena, "%lld", (long long)e->u.integer),
		    e->u.integer == (int32_t)e->u.integer ? EX_INT4 : EX_INT8,
		    -1);
	case SQL_E_NUMERIC:
		return typed_constant(p, e->u.text, EX_NUMERIC, -1);
	case SQL_E_BITS:
		return typed_constant(p, e->u.text, EX_BIT, -1);
	default:
		return untyped_constant(
		    p, e->kind == SQL_E_STRING ? literal_text(p, e) : NULL);
	}
}

/* ---- casts ---- */

static bool
is_concrete(uint32_t type)
{
	return type && type != EX_ANY && type != EX_UNKNOWN &&
	       !ex_type_is_polymorphic(type);
}

struct sql_phrase *
sql_print_collated(
    struct sql_printer *p, struct sql_phrase *x, const char *collation)
{
	struct sql_phrase *typed = sql_print_settled(p, x, EX_TEXT);
	struct sql_phrase *whole = sql_phrase_enclosed(
	    p, sql_phrase(p, SQL_FORM_OTHER, "%p COLLATE %s",
		   sql_phrase_operand(p, typed, SQL_FORM_OTHER, 0), collation));

	whole->collated = x->untyped ? x : x->collated;
	whole->collation = collation;
	return whole;
}

struct sql_phrase *
sql_print_settled_as(
    struct sql_printer *p, struct sql_phrase *x, uint32_t type, int32_t typmod)
{
	if (x->collated && is_concrete(type)) {
		struct sql_phrase *typed =
		    sql_print_settled_as(p, x->collated, type, typmod);

		if (ex_type_is_collatable(type))
			typed = sql_print_collated(p, typed, x->collation);
		typed->value =
		    (struct sql_traced_type){.type = type, .typmod = -1};
		return typed;
	}
	if (!x->untyped || !is_concrete(type))
		return x;
	return typed_constant(
	    p, x->literal, type, type == EX_INTERVAL ? typmod : -1);
}

struct sql_phrase *
sql_print_settled(struct sql_printer *p, struct sql_phrase *x, uint32_t type)
{
	return sql_print_settled_as(p, x, type, -1);
}

/* ROW(...) cast to a composite type: the fields are cast one by one. */
static struct sql_phrase *
typed_row(struct sql_printer *p, const struct sql_phrase *row, uint32_t type)
{
	uint32_t written = 0;
	const bool *dropped =
	    sql_written_fields(p->arena, p->bind.env->stored, type, &written);
	struct sql_phrases fields = {0};
	struct ex_user_type t = {0};
	struct sql_phrase *bare, *x;

	(void)ex_user_type(p->arena, type, &t);
	for (uint32_t i = 0; i < row->n_fields; i++)
		if (i >= written || !dropped[i])
			sql_phrases_add(p, &fields,
			    sql_print_coerced(p, row->fields[i],
				fields.n < t.shape.n
				    ? t.shape.fields[fields.n].type
				    : 0));
	while (fields.n < t.shape.n)
		sql_phrases_add(
		    p, &fields, sql_phrase(p, SQL_FORM_CONSTANT, "NULL"));
	bare = sql_phrase(p, SQL_FORM_ATOM, "ROW(%l)", fields.items, fields.n);
	x = sql_phrase(p, SQL_FORM_ATOM, "%p::%s", bare,
	    sql_print_type(p->arena, type, -1));
	x->unlabeled = bare;
	x->value.type = type;
	return x;
}

uint32_t
sql_print_array_below(const struct sql_printer *p, uint32_t domain)
{
	return sql_array_below(p->session->catalog, domain);
}

struct sql_phrase *
sql_print_read_as(
    struct sql_printer *p, struct sql_phrase *x, struct sql_traced_type to)
{
	/* The fields of an interval decide what its literal means. */
	if (to.domain && to.type == EX_INTERVAL)
		to.typmod =
		    sql_type_declared(p->session->catalog, to.domain).typmod;
	to.domain = sql_print_array_below(p, to.domain);
	return x->untyped && to.domain
		   ? sql_print_cast(p, x, to)
		   : sql_print_settled_as(p, x, to.type, to.typmod);
}

struct sql_phrase *
sql_print_cast(
    struct sql_printer *p, struct sql_phrase *x, struct sql_traced_type to)
{
	struct sql_phrase *cast;
	bool untyped = x->untyped,
	     literal = untyped && to.domain & EX_USER_ARRAY;

	x = literal ? sql_print_settled(p, x, to.type)
		    : sql_print_read_as(p, x, to);
	if (untyped && to.domain && to.type == EX_INTERVAL)
		x = sql_print_cast(p, x,
		    (struct sql_traced_type){.type = to.type,
			.typmod =
			    sql_type_declared(p->session->catalog, to.domain)
				.typmod});
	if (x->fields && to.type != EX_RECORD && ex_type_is_record(to.type))
		x = typed_row(p, x, to.type);
	if (x->value.type == to.type && x->value.domain == to.domain &&
	    (to.domain || x->value.typmod == to.typmod) &&
	    x->form != SQL_FORM_WHOLE_ROW)
		return x;
	if (x->unlabeled && x->value.type == to.type && (!to.domain || literal))
		x = x->unlabeled;
	else if (x->form != SQL_FORM_WHOLE_ROW || x->value.type != to.type)
		x = sql_phrase_enclosed(
		    p, sql_phrase_operand(p, x, SQL_FORM_CAST, 0));
	cast = sql_phrase(p, SQL_FORM_CAST, "%p::%s", x,
	    to.domain ? sql_print_type(p->arena, to.domain, -1)
		      : sql_print_type(p->arena, to.type, to.typmod));
	cast->value = to;
	return cast;
}

struct sql_phrase *
sql_print_coerced(struct sql_printer *p, struct sql_phrase *x, uint32_t type)
{
	struct sql_traced_type to = {.type = type, .typmod = -1};
	uint32_t from = x->value.type;

	if (x->untyped || x->collated)
		return sql_print_settled(p, x, type);
	if (!is_concrete(type) || !is_concrete(from) ||
	    (from == type && !x->value.domain) ||
	    (from != type && ex_type_passes_as(from, type)))
		return x;
	return sql_print_cast(p, x, to);
}

bool
sql_print_passes_domain(const struct sql_printer *p, const struct sql_expr *e,
    const struct sql_phrase *x)
{
	const struct sql_traced_type *t = sql_traced_type(p->trace, e);

	return t && t->domain &&
	       !((t->domain ^ x->value.domain) & ~EX_USER_ARRAY);
}
