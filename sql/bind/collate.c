#include "sql/bind/collate.h"

#include "base/map.h"
#include "expr/domain.h"
#include "expr/extension/citext/citext.h"
#include "expr/op.h"
#include "expr/scalar/system_types.h"
#include "expr/text/collation.h"
#include "sql/access/need.h"
#include "sql/ast/json.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/equality.h"
#include "sql/bind/locale.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"
#include "sql/routine/aggregate.h"
#include "sql/routine/call.h"

/* ---- derivation ---- */

struct ex_collation
sql_implicit_collation(struct ex_collation c)
{
	c.is_explicit = false;
	return c;
}

static uint32_t
of_column(const struct cl_column *columns, uint32_t n, const char *name)
{
	for (uint32_t i = 0; i < n; i++)
		if (!(columns[i].flags & CL_COL_DROPPED) &&
		    str_eq(columns[i].name, str_c(name)))
			return sql_column_packed_collation(&columns[i]);
	return EX_COLLATION_DEFAULT;
}

struct ex_collation
sql_declared_collation(
    const struct sql_bind *b, uint32_t type, const char *field)
{
	const struct cl_object *o =
	    ex_type_kind(type) == EX_KIND_BUILTIN
		? NULL
		: sql_type_object(b->env->catalog, type);
	struct ex_collation c = {0};

	if (!o)
		return c;
	if (!field)
		c.id = sql_column_packed_collation(&o->u.type.base);
	else if (o->kind == CL_TABLE)
		c.id =
		    of_column(o->u.table.columns, o->u.table.n_columns, field);
	else if (o->kind == CL_VIEW)
		c.id = of_column(o->u.view.columns, o->u.view.n_columns, field);
	else
		c.id = of_column(o->u.type.fields, o->u.type.n_fields, field);
	return sql_collation_unpack(c.id);
}

static struct err *
mismatch(
    struct sql_bind *b, const char *how, uint32_t x, uint32_t y, int position)
{
	struct arena *a = b->arena;

	return err_at(ERR(a, ERRCODE_COLLATION_MISMATCH,
			  "collation mismatch between %s collations \"%s\" and "
			  "\"%s\"",
			  how, sql_collation_label(a, b->env->catalog, x),
			  sql_collation_label(a, b->env->catalog, y)),
	    position);
}

static struct err *
no_conflict(struct sql_bind *b, struct ex_collation c)
{
	if (!c.rival)
		return NULL;
	return err_hint(mismatch(b, "implicit", c.id, c.rival, c.position),
	    "You can choose the collation by applying the COLLATE clause to "
	    "one or both expressions.");
}

/* The name of a collation's order; empty for byte order. */
static struct str
order_of(struct sql_bind *b, uint32_t collation)
{
	return sql_order_locale(b->arena, b->env, collation);
}

/* In place of a field's collation, these tell how the names in a record are
 * ordered where the default is a language's order. They combine by bitwise OR,
 * and are never stored. With NAMES_MIXED, ex_collation.names has the record's
 * layout if that is known. */
#define NAMES_BY_BYTES   0xfffffff1u
#define NAMES_BY_DEFAULT 0xfffffff2u
#define NAMES_MIXED      (NAMES_BY_BYTES | NAMES_BY_DEFAULT)

static bool
forbids_order(uint32_t of_field)
{
	return of_field && of_field < NAMES_BY_BYTES;
}

/* Of two collations of fields, the one that restricts a record more. */
static uint32_t
stricter(uint32_t x, uint32_t y)
{
	if (!forbids_order(y))
		return forbids_order(x) ? x : x | y;
	return !forbids_order(x) ||
		       ex_collation_class(y) > ex_collation_class(x)
		   ? y
		   : x;
}

/* A field's collation if it restricts its record, or else 0. A record's key
 * orders all fields but names by the default. */
static uint32_t
restricting(struct sql_bind *b, uint32_t type, struct ex_collation c)
{
	if (c.id && !ex_collation_orders_bytes(c.id))
		return c.id;
	if ((!c.id && !sql_is_name_type(type)) || !order_of(b, 0).len)
		return 0;
	if (!sql_is_name_type(type))
		return c.id;
	return !c.id && c.is_default ? NAMES_BY_DEFAULT : NAMES_BY_BYTES;
}

static bool
same_layout(const char *x, const char *y)
{
	return x == y || (x && y && strcmp(x, y) == 0);
}

/* Combines what is known of the fields of two records of one type. */
static void
merge_fields(struct ex_collation *into, struct ex_collation c)
{
	if (!c.of_field)
		return;
	if (!into->of_field)
		into->names = c.names;
	else if (!same_layout(into->names, c.names))
		into->names = NULL;
	into->of_field = stricter(into->of_field, c.of_field);
}

/* An explicit collation prevails, and an implicit one over the default. */
static struct err *
merge(struct sql_bind *b, struct ex_collation *into, struct ex_collation c)
{
	merge_fields(into, c);
	c.of_field = into->of_field;
	c.names = into->names;
	if (into->is_explicit) {
		if (c.is_explicit && c.id != into->id)
			return mismatch(
			    b, "explicit", into->id, c.id, c.position);
	} else if (c.is_explicit || !into->id || (c.rival && !into->rival)) {
		*into = c;
	} else if (c.id && c.id != into->id && !into->rival) {
		into->rival = c.id;
		into->position = c.position;
	}
	return NULL;
}

struct err *
sql_common_collation(struct sql_bind *b, struct expr *const *es, uint32_t n,
    struct ex_collation *out)
{
	*out = (struct ex_collation){0};
	for (uint32_t i = 0; i < n; i++) {
		struct ex_collation c;

		if (!es[i])
			continue;
		c = es[i]->collation;
		if (!c.is_explicit && !c.rival)
			c.position = es[i]->position;
		TRY(merge(b, out, c));
	}
	return NULL;
}

struct err *
sql_union_collation(struct sql_bind *b, struct expr *const *es, uint32_t n,
    bool compared, struct expr *column)
{
	TRY(sql_common_collation(b, es, n, &column->collation));
	column->collation.is_explicit = false;
	return compared ? no_conflict(b, column->collation) : NULL;
}

struct expr *
sql_with_collation(struct sql_bind *b, struct expr *e, struct ex_collation c)
{
	const struct ex_collation *has = &e->collation;

	if (ex_type_is_collatable(e->type)) {
		c.of_field = 0;
		c.names = NULL;
	} else if (c.of_field && (e->type == EX_RECORD ||
				     ex_type_elem(e->type) == EX_RECORD)) {
		c = (struct ex_collation){
		    .of_field = c.of_field, .names = c.names};
	} else {
		return e;
	}
	if (has->id == c.id && has->rival == c.rival && has->names == c.names &&
	    has->of_field == c.of_field && has->is_default == c.is_default &&
	    has->is_explicit == c.is_explicit)
		return e;
	e = arena_dup(b->arena, e, sizeof *e);
	e->collation = c;
	return e;
}

struct err *
sql_bind_collate(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	struct ex_collation named = {
	    .is_explicit = true, .position = e->position};
	struct err *r;

	ASSERT(n == 1);
	TRY(sql_settle_text(c->b, args[0], out));
	r = sql_check_collation(
	    c->b->arena, c->b->env, e->u.collation, (*out)->type, &named.id);
	if (r)
		return err_at(r, e->position);
	/* A literal still takes the type of its context. */
	if (args[0]->node == EX_CONST && args[0]->type == EX_UNKNOWN) {
		*out = arena_dup(c->b->arena, args[0], sizeof **out);
		(*out)->collation = named;
	} else {
		*out = sql_with_collation(c->b, *out, named);
	}
	return NULL;
}

struct err *
sql_derive_collation(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n, struct ex_collation *out)
{
	uint32_t first = e->kind == SQL_E_CASE && e->u.cases.operand;

	*out = (struct ex_collation){0};
	if (e->kind == SQL_E_ROW || e->kind == SQL_E_COLLATE ||
	    (e->kind == SQL_E_CALL && e->u.call->within_group))
		return NULL;
	if (e->kind != SQL_E_CASE)
		return sql_common_collation(b, args, n, out);
	/* Only the results count: each THEN, and ELSE. */
	for (uint32_t i = first; i < n; i++)
		if ((i - first) % 2 || i + 1 == n)
			TRY(merge(b, out, args[i]->collation));
	return NULL;
}

/* Whether the untyped operands of e take the type of the others. */
static bool
unifies_operands(const struct sql_expr *e)
{
	switch (e->kind) {
	case SQL_E_OP:
	case SQL_E_ANY:
	case SQL_E_ALL:
		return !e->u.op.name[strspn(e->u.op.name, "<=>")];
	case SQL_E_CASE:
	case SQL_E_BETWEEN:
	case SQL_E_BETWEEN_SYMMETRIC:
	case SQL_E_COALESCE:
	case SQL_E_GREATEST:
	case SQL_E_LEAST:
	case SQL_E_NULLIF:
	case SQL_E_ARRAY:
		return true;
	default:
		return false;
	}
}

static bool
is_name_constant(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CONST && sql_is_name_type(e->type);
}

/* An expression that gateways compute is stored only as its text. */
static bool
tree_has_name(struct arena *a, struct str tree, struct str sql, bool computed)
{
	struct expr *e;

	if (computed)
		return strstr(arena_cstr(a, sql), "::name") != NULL;
	return tree.len && !ex_decode(a, tree, &e) &&
	       sql_expr_any(e, is_name_constant, NULL);
}

static bool
is_former_index_on_name(struct sql_bind *b, const struct cl_index *x)
{
	if (sql_notes_exact_types(&(struct cl_stored_sql){
		.references = x->references, .n_references = x->n_references}))
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (tree_has_name(b->arena, x->columns[i].expr,
			x->columns[i].expr_sql, x->columns[i].computed))
			return true;
	return tree_has_name(
	    b->arena, x->where, x->where_sql, x->where_computed);
}

/* A statement must still match the indexes that earlier releases have built on
 * a literal beside a computed name. Stored text cannot depend on indexes. */
static bool
may_match_former_index(struct sql_bind *b)
{
	const struct cl_index *x;

	if (b->env->stored || b->env->body)
		return false;
	for (const struct sql_need *n = b->needs; n; n = n->next)
		for (size_t at = 0;
		     n->kind == CL_TABLE && !n->system &&
		     (x = cl_index_each(b->env->catalog, n->id, &at));)
			if (is_former_index_on_name(b, x))
				return true;
	return false;
}

/* Of CASE, only the results get a common type. */
static bool
is_unified(const struct sql_expr *e, uint32_t i, uint32_t n)
{
	return e->kind != SQL_E_CASE || i + 1 == n ||
	       (i && (i - e->u.cases.operand) % 2);
}

/* The first operand that has a type gives it to the literals. ELSE is first. */
void
sql_collate_name_literals(struct sql_bind *b, const struct sql_expr *e,
    const struct sql_expr *const *operands, struct expr **args, uint32_t n)
{
	uint32_t first = 0;
	bool found = false;

	for (uint32_t i = 0; i < n; i++)
		found |= args[i] && args[i]->collation.is_default;
	if (!found || !unifies_operands(e))
		return;
	while (first + 1 < n &&
	       (args[first]->type == EX_UNKNOWN || !is_unified(e, first, n)))
		first++;
	if (e->kind == SQL_E_CASE && e->u.cases.other &&
	    args[n - 1]->type != EX_UNKNOWN)
		first = n - 1;
	if (!sql_is_name_type(args[first]->type) ||
	    !args[first]->collation.is_default ||
	    (operands[first]->n_args && operands[first]->kind != SQL_E_FIELD &&
		may_match_former_index(b)))
		return;
	for (uint32_t i = 0; i < n; i++)
		if (args[i]->type == EX_UNKNOWN && is_unified(e, i, n))
			args[i]->collation = sql_type_collation(
			    b->env, EX_NAME, args[i]->collation);
}

/* Returns false if the domain has the default collation, and so passes on that
 * of its operand. A domain over name has C, whose id is 0 under the locale C.
 */
static bool
imposes_collation(struct sql_bind *b, uint32_t domain, struct ex_collation *out)
{
	uint32_t type = sql_type_declared(b->env->catalog, domain).type;

	*out = sql_type_collation(
	    b->env, type, sql_declared_collation(b, domain, NULL));
	return out->id || (sql_is_name_type(type) && !out->is_default);
}

struct ex_collation
sql_cast_collation(
    struct sql_bind *b, const struct expr *operand, uint32_t domain)
{
	struct ex_collation own;

	return !operand->collation.is_explicit &&
		       imposes_collation(b, domain, &own)
		   ? own
		   : operand->collation;
}

/* Only a COLLATE directly below a cast prevails over the domain's collation. */
static bool
casts_collate_clause(const struct sql_expr *e)
{
	while (e->kind == SQL_E_CAST)
		e = e->args[0];
	return e->kind == SQL_E_COLLATE;
}

/* A cast always has the collation of its domain, and so has an SQL/JSON
 * construct. A call has it only if none of its arguments can have one. */
void
sql_domain_collation(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n, uint32_t domain,
    struct ex_collation *derived)
{
	struct ex_collation own = sql_declared_collation(b, domain, NULL);
	struct ex_collation imposed;

	if (e->kind == SQL_E_CAST && (!own.id || derived->is_explicit) &&
	    args[0]->domain != domain && !casts_collate_clause(e) &&
	    imposes_collation(b, domain, &imposed) &&
	    (imposed.id != derived->id || derived->rival) &&
	    sql_domain_is_exact(b->env->catalog, domain)) {
		*derived = imposed;
		return;
	}

	if (own.id && e->kind == SQL_E_CALL && sql_json_of(e) &&
	    sql_json_of(e)->type &&
	    sql_domain_is_exact(b->env->catalog, domain)) {
		*derived = own;
		return;
	}
	if (!own.id || derived->is_explicit ||
	    (e->kind != SQL_E_CAST && e->kind != SQL_E_CALL))
		return;
	for (uint32_t i = 0; e->kind == SQL_E_CALL && i < n; i++)
		if (args[i] && (args[i]->type == EX_UNKNOWN ||
				   ex_type_is_collatable(args[i]->type)))
			return;
	*derived = own;
}

struct err *
sql_argument_collation(
    struct sql_bind *b, const struct expr *call, struct ex_collation *derived)
{
	struct ex_collation all = {0};
	bool cast = false;

	if (call->node != EX_CALL || !call->u.func->stored ||
	    derived->is_explicit)
		return NULL;
	for (uint32_t i = 0; i < call->n_args; i++) {
		const struct expr *arg = call->args[i];
		struct ex_collation own = {0};

		if (ex_is_domain_cast(arg) &&
		    sql_routine_is_exact(sql_callable_of(call)->routine)) {
			cast = true;
		} else if (ex_is_domain_cast(arg)) {
			if (sql_domain_is_exact(b->env->catalog, arg->domain))
				own = sql_declared_collation(
				    b, arg->domain, NULL);
			arg = arg->args[0];
		}
		cast |= own.id != 0;
		TRY(merge(b, &all, own.id ? own : arg->collation));
	}
	if (cast && !all.rival)
		*derived = all;
	return NULL;
}

/* ---- records ---- */

static bool
holds_records(uint32_t type)
{
	return ex_type_is_record(type) || ex_type_is_record(ex_type_elem(type));
}

/* Types whose fields have yet to be looked at. */
struct field_search {
	struct sql_bind *b;
	struct map *seen;
	uint32_t *types;
	uint32_t n_types, types_cap;
};

static void
search_type(struct field_search *s, uint32_t type)
{
	if (!holds_records(type) || map_get(s->seen, MAP_KEY(&type)))
		return;
	map_put(s->seen, MAP_KEY(&type), s);
	s->types = arena_more(
	    s->b->arena, s->types, s->n_types, &s->types_cap, sizeof *s->types);
	s->types[s->n_types++] = type;
}

static uint32_t
fields_of(const struct cl_object *o, const struct cl_column **out)
{
	*out = NULL;
	if (!o)
		return 0;
	if (o->kind == CL_TABLE) {
		*out = o->u.table.columns;
		return o->u.table.n_columns;
	}
	*out = o->kind == CL_VIEW ? o->u.view.columns : o->u.type.fields;
	return o->kind == CL_VIEW ? o->u.view.n_columns : o->u.type.n_fields;
}

uint32_t
sql_field_collation(struct sql_bind *b, const struct expr *e)
{
	struct field_search s = {.b = b};
	uint32_t found = e->collation.of_field;

	if (forbids_order(found) || !holds_records(e->type))
		return found;
	if (ex_type_kind(e->type) != EX_KIND_BUILTIN)
		found = 0;
	s.seen = map_new(b->arena);
	search_type(&s, e->type);
	while (s.n_types) {
		const struct cl_column *fields;
		uint32_t n = fields_of(
		    sql_type_object(b->env->catalog, s.types[--s.n_types]),
		    &fields);

		for (uint32_t i = 0; i < n; i++) {
			if (!sql_column_visible(&fields[i]))
				continue;
			found = stricter(
			    found, restricting(b, fields[i].type,
				       sql_column_collation(&fields[i])));
			search_type(&s, fields[i].type);
		}
	}
	return found;
}

/* Types can nest so that their layout has an exponential length. */
#define LAYOUT_MAX       (64u << 10)
#define LAYOUT_DEPTH_MAX 64

/* Appends the layout of a field or record. Returns false if it is unknown. */
static bool
put_layout(struct sql_bind *b, const struct expr *e, int depth, struct buf *out)
{
	uint32_t names = stricter(
	    sql_field_collation(b, e), restricting(b, e->type, e->collation));
	const struct cl_column *fields;
	uint32_t n;

	if (names != NAMES_MIXED) {
		buf_u8(out, names == NAMES_BY_DEFAULT ? EX_LAYOUT_LOCALE
			    : names == NAMES_BY_BYTES ? EX_LAYOUT_BYTES
						      : EX_LAYOUT_OTHER);
		return true;
	}
	if (out->len > LAYOUT_MAX || depth > LAYOUT_DEPTH_MAX)
		return false;
	n = fields_of(sql_type_object(b->env->catalog, e->type), &fields);
	if (!n) {
		buf_str(out, str_c(e->collation.names));
		return e->collation.names != NULL;
	}
	buf_u8(out, EX_LAYOUT_OPEN);
	for (const struct cl_column *c = fields; c < fields + n; c++)
		if (sql_column_visible(c) &&
		    !put_layout(b,
			&(struct expr){.type = c->type,
			    .collation = sql_column_collation(c)},
			depth + 1, out))
			return false;
	buf_u8(out, EX_LAYOUT_CLOSE);
	return true;
}

void
sql_note_field_collations(struct sql_bind *b, struct expr *row)
{
	struct buf layout;

	for (uint32_t i = 0; i < row->n_args; i++) {
		const struct expr *field = row->args[i];

		row->collation.of_field = stricter(row->collation.of_field,
		    stricter(sql_field_collation(b, field),
			restricting(b, field->type, field->collation)));
	}
	if (row->collation.of_field != NAMES_MIXED)
		return;
	buf_init(&layout, b->arena);
	buf_u8(&layout, EX_LAYOUT_OPEN);
	for (uint32_t i = 0; i < row->n_args; i++)
		if (!put_layout(b, row->args[i], 1, &layout))
			return;
	buf_u8(&layout, EX_LAYOUT_CLOSE);
	row->collation.names = buf_cstr(&layout);
}

/* Every release has ordered such records, so this is no error. */
static void
warn_of_undetermined_names(struct sql_bind *b)
{
	struct err *w = ERR(b->arena, ERRCODE_INDETERMINATE_COLLATION,
	    "could not determine which collation to use for a field of a "
	    "record");

	w->severity = ERR_WARNING;
	if (b->env->notice)
		b->env->notice(b->env->notice_arg,
		    err_detail(w,
			"All fields of type name are ordered by their bytes."));
}

/* The order of a record would ignore the collation of a field. */
static struct err *
check_record_order(struct sql_bind *b, const struct expr *e)
{
	uint32_t id = sql_field_collation(b, e);

	if (!forbids_order(id))
		return NULL;
	return err_hint(
	    err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		       "ordering records that have a field with collation "
		       "\"%s\" is not supported",
		       sql_collation_label(b->arena, b->env->catalog, id)),
		e->position),
	    "Compare or sort by the individual fields.");
}

/* ---- keys ---- */

/* Calls a function of ICU, which takes a built-in collation by its number. */
static struct expr *
with_number(struct sql_bind *b, uint32_t func, uint32_t type, struct expr *e,
    uint32_t collation)
{
	struct expr *args[2] = {
	    e, ex_const(b->arena, val_int(EX_INT4, collation))};
	struct str locale;

	if (collation && !cl_collation_id(collation) &&
	    !ex_collation_is_recent(collation) &&
	    !(func == EX_FN_COLLATION_KEY &&
		cl_order_is_built_in(order_of(b, collation))))
		return sql_call_of(b, func, type, args, 2, e->position);
	if (func == EX_FN_COLLATION_KEY) {
		locale = order_of(b, collation);
	} else if (collation) {
		struct cl_collation c =
		    sql_collation(b->arena, b->env->catalog, collation);

		locale = sql_collation_case(&c);
	} else {
		locale = cl_locale_case(sql_locale(b->env));
	}
	args[1] =
	    ex_const(b->arena, val_str(EX_TEXT, arena_str(b->arena, locale)));
	return sql_call_of(
	    b, EX_FN_WITH_LOCALE(func), type, args, 2, e->position);
}

/* Whether keys of that type may go to nodes and into indexes. A key is longer
 * than a name may be. */
static bool
keys_travel(const struct sql_bind *b, uint32_t type)
{
	return cl_has_level(b->env->catalog, CL_FEATURE_LOCALES) &&
	       type != EX_NAME && type != EX_NAME_ARRAY;
}

/* The collation for key_of, under which these values are compared. It has a
 * layout only if some of their names are in the default order. */
static struct ex_collation
key_collation(
    struct sql_bind *b, struct expr *const *es, uint32_t n, uint32_t derived)
{
	struct ex_collation all = {.id = derived};

	for (uint32_t i = 0; i < n; i++) {
		struct ex_collation own = {0};
		struct buf layout;

		if (!es[i] || !holds_records(es[i]->type))
			continue;
		own.of_field = sql_field_collation(b, es[i]);
		buf_init(&layout, b->arena);
		if (own.of_field > NAMES_BY_BYTES &&
		    put_layout(b, es[i], 0, &layout))
			own.names = buf_cstr(&layout);
		merge_fields(&all, own);
	}
	if (all.of_field == NAMES_MIXED && !all.names)
		warn_of_undetermined_names(b);
	return all;
}

static struct expr *
text_constant(struct sql_bind *b, struct str s)
{
	return ex_const(b->arena, val_str(EX_TEXT, arena_str(b->arena, s)));
}

static struct expr *
key_of(struct sql_bind *b, struct expr *e, struct ex_collation c)
{
	if (c.names) {
		struct expr *args[3] = {e, text_constant(b, order_of(b, 0)),
		    text_constant(b, str_c(c.names))};

		return sql_call_of(
		    b, EX_FN_KEY_WITH_NAMES, e->type, args, 3, e->position);
	}
	return keys_travel(b, e->type)
		   ? ex_order_key_of(b->arena, e, order_of(b, c.id))
		   : with_number(b, EX_FN_COLLATION_KEY, e->type, e, c.id);
}

struct expr *
sql_collated_value(struct sql_bind *b, struct expr *key)
{
	return sql_call_of(b,
	    keys_travel(b, key->type) ? EX_FN_ORDER_VALUE
				      : EX_FN_COLLATION_VALUE,
	    key->type, &key, 1, key->position);
}

/* The strings in it follow the default collation. */
static bool
holds_jsonb(uint32_t type)
{
	return type == EX_JSONB || ex_type_elem(type) == EX_JSONB;
}

/* Whether values of that type are ordered by their keys. */
static bool
needs_keys(struct sql_bind *b, uint32_t type, uint32_t collation)
{
	return (ex_type_is_collatable(type) || holds_records(type) ||
		   holds_jsonb(type)) &&
	       order_of(b, collation).len;
}

struct err *
sql_collated_key(struct sql_bind *b, const struct sql_order *o, struct expr **e)
{
	struct ex_collation c = (*e)->collation;

	TRY(no_conflict(b, c));
	TRY(check_record_order(b, *e));
	/* USING ~<~ asks for byte order. */
	if (!needs_keys(b, (*e)->type, c.id) ||
	    (o && o->using_op && o->using_op[0] == '~'))
		return NULL;
	if (sql_needs_equality_key(b, *e))
		return sql_equality_key(b, e);
	/* A key is longer than a name may be. */
	if ((*e)->type == EX_NAME)
		TRY(sql_coerce(b, *e, EX_TEXT, -1, EX_IMPLICIT, e));
	*e = key_of(b, *e, key_collation(b, e, 1, c.id));
	return NULL;
}

/* ---- operations ---- */

struct err *
sql_collation_determined(
    struct sql_bind *b, struct ex_collation c, const char *purpose)
{
	if (!c.rival)
		return NULL;
	return err_hint(
	    ERR(b->arena, ERRCODE_INDETERMINATE_COLLATION,
		"could not determine which collation to use for %s", purpose),
	    "Use the COLLATE clause to set the collation explicitly.");
}

bool
sql_name_listed(const char *name, const char *list)
{
	struct str rest = str_c(list);

	while (rest.len)
		if (str_eq(str_next_item(&rest), str_c(name)))
			return true;
	return false;
}

/* The operator that a function implements, or else its name. */
static const char *
operation_of(const struct ex_func *f)
{
	const struct ex_op *op = ex_op_of(f);

	return op ? op->name : f->name;
}

static struct err *
order_by_keys(struct sql_bind *b, struct ex_collation c, struct expr **e)
{
	TRY(sql_collation_determined(b, c, "string comparison"));
	if (!needs_keys(b, (*e)->args[0]->type, c.id))
		return NULL;
	c = key_collation(b, (*e)->args, (*e)->n_args, c.id);
	/* The options of array_sort are Booleans. */
	for (uint32_t i = 0; i < (*e)->n_args && (*e)->args[i]->type != EX_BOOL;
	     i++)
		(*e)->args[i] = key_of(b, (*e)->args[i], c);
	if ((*e)->type == (*e)->args[0]->type)
		*e = sql_collated_value(b, *e);
	return NULL;
}

static struct err *
compare_by_keys(struct sql_bind *b, struct expr *call)
{
	enum { BTTEXTCMP = 360 };

	if (!ex_type_elem(call->args[0]->type))
		call->u.func = ex_func(BTTEXTCMP);
	return sql_equality_keys(b, call->args, 2);
}

/* ILIKE compares the lower-case forms. */
static struct err *
fold_for_like(struct sql_bind *b, struct ex_collation c, struct expr *call)
{
	TRY(sql_collation_determined(b, c, "ILIKE"));
	if (sql_ctype(b->env, c.id) != CL_CTYPE_ICU)
		return NULL;
	for (uint32_t i = 0; i < 2; i++) {
		struct expr **arg = &call->args[i];
		uint32_t type = (*arg)->type;

		/* The trailing blanks of character(n) count in LIKE. */
		*arg = with_number(b, EX_FN_COLLATED_FOLD, type, *arg, c.id);
	}
	return NULL;
}

static struct err *
map_case(struct sql_bind *b, struct ex_collation c, struct expr **e)
{
	const char *name = (*e)->u.func->name;
	uint32_t func = *name == 'l'   ? EX_FN_COLLATED_LOWER
			: *name == 'u' ? EX_FN_COLLATED_UPPER
				       : EX_FN_COLLATED_INITCAP;

	TRY(sql_collation_determined(
	    b, c, arena_printf(b->arena, "%s() function", name)));
	if (func == EX_FN_COLLATED_INITCAP && sql_is_unicode_fast(b->env, c.id))
		(*e)->u.func = ex_func(EX_FN_FULL_INITCAP);
	else if (sql_ctype(b->env, c.id) == CL_CTYPE_ICU)
		*e = with_number(b, func, EX_TEXT, (*e)->args[0], c.id);
	return NULL;
}

/* The provider libc has no case folding, so casefold() is lower() there. */
static struct err *
fold_case(struct sql_bind *b, struct ex_collation c, struct expr **e)
{
	const enum cl_ctype ctype = sql_ctype(b->env, c.id);
	const struct cl_collation def =
	    sql_collation(b->arena, b->env->catalog, c.id);
	const bool folds =
	    c.id ? def.icu || def.builtin
		 : sql_locale(b->env)->provider != CL_PROVIDER_LIBC;

	TRY(sql_collation_determined(b, c, "casefold() function"));
	if (folds && ctype != CL_CTYPE_ASCII)
		(*e)->u.func =
		    ex_func(ctype == CL_CTYPE_ICU ? EX_FN_FULL_CASEFOLD
						  : EX_FN_SIMPLE_CASEFOLD);
	else if (ctype == CL_CTYPE_ICU)
		*e = with_number(
		    b, EX_FN_COLLATED_LOWER, EX_TEXT, (*e)->args[0], c.id);
	else if (ctype == CL_CTYPE_UTF8)
		(*e)->u.func = ex_utf8_variant((*e)->u.func);
	return NULL;
}

static struct expr *
collation_for(struct sql_bind *b, struct ex_collation c)
{
	if (c.rival)
		return ex_const(b->arena, val_null(EX_TEXT));
	return ex_const(
	    b->arena, val_str(EX_TEXT,
			  str_c(sql_collation_name(b->arena, b->env, c.id))));
}

/* These compare their arguments, or return one of them by their order. */
static bool
follows_order(const char *op)
{
	return sql_name_listed(op,
	    "<, <=, >, >=, bttextcmp, btnamecmp, bpcharcmp, btarraycmp, "
	    "text_larger, text_smaller, bpchar_larger, bpchar_smaller, "
	    "array_larger, array_smaller, citext_cmp, citext_larger, "
	    "citext_smaller, btrecordcmp, width_bucket, array_sort, "
	    "record_larger, record_smaller");
}

static const char *
operation_of_node(const struct expr *e)
{
	return e->node == EX_CALL ? ex_member_name(operation_of(e->u.func))
				  : "<";
}

static struct err *
apply_to_records(struct sql_bind *b, struct expr **e)
{
	struct expr *call = *e;
	const char *op = operation_of_node(call);

	if (!follows_order(op))
		return call->n_args > 1 &&
			       (sql_needs_equality_key(b, call->args[0]) ||
				   sql_needs_equality_key(b, call->args[1]))
			   ? sql_equality_call(b, op, call)
			   : NULL;
	for (uint32_t i = 0; i < call->n_args; i++)
		TRY(check_record_order(b, call->args[i]));
	return order_by_keys(b, (struct ex_collation){0}, e);
}

static const char *
purpose_of(struct sql_bind *b, const char *op)
{
	if (sql_name_listed(op, "lower, upper, initcap"))
		return arena_printf(b->arena, "%s() function", op);
	return strstr(op, "~~*") ? "ILIKE" : "regular expression";
}

/* For the operations that depend on case or on classes of characters. */
static struct err *
apply_ctype(
    struct sql_bind *b, struct ex_collation c, const char *op, struct expr **e)
{
	enum cl_ctype ctype = sql_ctype(b->env, c.id);
	struct expr *call = *e;

	if (strcmp(op, "casefold") == 0 && !call->u.func->stored)
		return fold_case(b, c, e);
	if (ctype == CL_CTYPE_UTF8) {
		if (ex_utf8_variant(call->u.func) != call->u.func)
			TRY(sql_collation_determined(b, c, purpose_of(b, op)));
		call->u.func = ex_utf8_variant(call->u.func);
		return NULL;
	}
	if (sql_name_listed(op, "~~*, !~~*"))
		return c.id || !ex_is_citext(call->args[0]->type)
			   ? fold_for_like(b, c, call)
			   : NULL;
	if (sql_name_listed(op, "lower, upper, initcap"))
		return map_case(b, c, e);
	if (ex_citext_is_match(call->u.func) && ctype == CL_CTYPE_ICU)
		return strstr(op, "~~")
			   ? fold_for_like(b, c, call)
			   : sql_unsupported_at(b->arena, call->position,
				 "Unicode collations in this function of "
				 "citext");
	if (ex_unicode_variant(call->u.func)) {
		TRY(sql_collation_determined(b, c, "regular expression"));
		if (ctype == CL_CTYPE_ICU)
			call->u.func = ex_unicode_variant(call->u.func);
		if (sql_is_unicode_fast(b->env, c.id))
			call->u.func =
			    ex_func(call->u.func->id + EX_UTF8_VARIANTS);
	}
	return NULL;
}

static struct err *
apply_to_strings(struct sql_bind *b, struct ex_collation c, struct expr **e)
{
	struct expr *call = *e;
	const char *op = operation_of_node(call);

	if (call->node != EX_CALL)
		return order_by_keys(b, c, e);
	if (!ex_collation_is_deterministic(c.id) &&
	    sql_name_listed(op, "bttextcmp, btnamecmp, bpcharcmp, btarraycmp"))
		return compare_by_keys(b, call);
	if (!c.rival && !ex_collation_is_deterministic(c.id) &&
	    strcmp(op, "array_sort") != 0)
		TRY(sql_equality_call(b, op, call));
	else if (follows_order(op))
		return order_by_keys(b, c, e);
	if (sql_name_listed(op, "=, <>"))
		return sql_collation_determined(b, c, "string comparison");
	if (call->u.func->id != EX_FN_COLLATION_FOR)
		return apply_ctype(b, c, op, e);
	if (c.id)
		*e = collation_for(b, c);
	return NULL;
}

/* With the default collation, most calls stay as they are. */
static bool
default_applies(struct sql_bind *b, const struct expr *call)
{
	return (call->node == EX_CALL &&
		   call->u.func->properties & EX_BY_COLLATION) ||
	       order_of(b, 0).len;
}

struct err *
sql_apply_collation(struct sql_bind *b, struct expr **e)
{
	struct expr *call = *e;
	struct ex_collation c;

	if (!call->n_args)
		return NULL;
	TRY(sql_common_collation(b, call->args, call->n_args, &c));
	if (holds_records(call->args[0]->type))
		return apply_to_records(b, e);
	if (holds_jsonb(call->args[0]->type) && order_of(b, 0).len &&
	    follows_order(operation_of_node(call)))
		return order_by_keys(b, (struct ex_collation){0}, e);
	if (ex_type_is_collatable(call->args[0]->type) &&
	    (c.id || default_applies(b, call)))
		TRY(apply_to_strings(b, c, e));
	if (call->node != EX_CALL || !(call->u.func->properties & EX_BY_LOCALE))
		return NULL;
	if (sql_locale(b->env)->turkic & CL_TURKIC_SEARCH)
		call->u.func = ex_turkic_variant(call->u.func);
	else if (sql_ctype(b->env, 0) != CL_CTYPE_ASCII)
		call->u.func = ex_utf8_variant(call->u.func);
	return NULL;
}

struct err *
sql_collate_aggregate(
    struct sql_bind *b, struct sql_agg_call *call, bool *keyed)
{
	bool hypothetical = call->agg->kind == EX_AGG_HYPOTHETICAL;

	*keyed = false;
	if (!hypothetical &&
	    (sql_aggregate_routine(call->agg) ||
		!sql_name_listed(ex_member_name(call->agg->name),
		    "min, max, mode, percentile_disc")))
		return NULL;
	for (uint32_t i = 0; i < call->n_args; i++) {
		struct expr *pair[2] = {
		    call->args[i], hypothetical ? call->direct[i] : NULL};
		struct ex_collation c;

		TRY(check_record_order(b, call->args[i]));
		TRY(sql_common_collation(b, pair, 2, &c));
		TRY(sql_collation_determined(b, c, "string comparison"));
		if (!needs_keys(b, pair[0]->type, c.id))
			continue;
		if (!ex_collation_is_deterministic(c.id) && hypothetical) {
			TRY(sql_equality_keys(b, pair, 2));
			call->args[i] = pair[0];
			call->direct[i] = pair[1];
			continue;
		}
		if (!ex_collation_is_deterministic(c.id) &&
		    strcmp(call->agg->name, "mode") == 0)
			return sql_unsupported_at(b->arena, call->position,
			    "nondeterministic collations in mode()");
		c = key_collation(b, pair, 2, c.id);
		call->args[i] = key_of(b, pair[0], c);
		if (hypothetical)
			call->direct[i] = key_of(b, pair[1], c);
		*keyed = !hypothetical;
	}
	return NULL;
}
