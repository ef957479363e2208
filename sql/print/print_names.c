/* The names of FROM items and their columns, and references to them.
 *
 * The binder sees each relation under the names that it had when the text was
 * stored. The printed text uses the current ones and qualifies every column, so
 * items get names that are unique in their scope. */
#include "base/utf8.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"
#include "sql/print/print_int.h"

/* PostgreSQL's limit on the bytes of an identifier. */
#define NAME_BYTES_MAX 63

struct sql_shown_item *
sql_print_shown(struct sql_printer *p, const struct sql_item *it)
{
	uintptr_t key = (uintptr_t)it;
	struct sql_shown_item *x = map_get(p->items, MAP_KEY(&key));

	if (x)
		return x;
	x = NEW(p->arena, struct sql_shown_item);
	x->name = x->written = it->name;
	x->columns = NEW_N(p->arena, const char *, it->n_cols + 1);
	for (uint32_t i = 0; i < it->n_cols; i++)
		x->columns[i] = it->cols[i].name;
	map_put(p->items, MAP_KEY(&key), x);
	return x;
}

/* ---- names ---- */

static bool
is_listed(const char *const *names, uint32_t n, const char *name)
{
	for (uint32_t i = 0; i < n; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

bool
sql_print_is_cte(const struct sql_printer *p, const char *name)
{
	return is_listed(p->ctes, p->n_ctes, name);
}

static const char *
numbered(struct arena *a, const char *name, uint32_t k)
{
	const char *suffix = arena_printf(a, "_%u", k);
	struct str kept =
	    utf8_clip(str_c(name), NAME_BYTES_MAX - strlen(suffix));

	return arena_printf(a, "%.*s%s", STR_FMT(kept), suffix);
}

static bool
has_column(const struct sql_query *q, const char *name)
{
	for (uint32_t i = 0; i < q->items.n; i++)
		for (uint32_t k = 0; k < q->items.list[i]->n_cols; k++)
			if (strcmp(q->items.list[i]->cols[k].name, name) == 0)
				return true;
	return false;
}

/* Whether some columns of q are matched or referred to by name alone: those of
 * USING, and those of a join with an alias. */
static bool
depends_on_names(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->items.n; i++) {
		const struct sql_item *it = q->items.list[i];

		if (!it->rel &&
		    (it->name || (it->n_cols && it->cols[0].merged)))
			return true;
	}
	return false;
}

static const struct cl_object *
relation_of(const struct sql_printer *p, const struct sql_rel *r)
{
	const struct cl_catalog *c = p->session->catalog;

	if (r && r->kind == SQL_REL_TABLE)
		return cl_find(c, CL_TABLE, r->table->id);
	return r && r->kind == SQL_REL_QUERY ? sql_type_object(c, r->row_type)
					     : NULL;
}

static const struct cl_object *
sequence_of(const struct sql_printer *p, const struct sql_from *f,
    const struct sql_rel *r)
{
	const struct cl_reference *note =
	    f->kind == SQL_FROM_TABLE && r->kind == SQL_REL_QUERY && !r->cte
		? sql_stored_find(p->bind.env->stored, false, &f->u.table.name)
		: NULL;

	return note && note->kind == CL_SEQUENCE
		   ? sql_stored_relation(p->session->catalog, note)
		   : NULL;
}

static void
list_column(struct sql_printer *p, struct sql_shown_item *x, const char *name,
    uint32_t seen)
{
	x->all =
	    arena_more(p->arena, x->all, x->n_all, &x->all_cap, sizeof *x->all);
	x->all[x->n_all++] = (struct sql_shown_column){name, seen};
}

/* Gives the listed columns of an item distinct names. The first `kept` keep the
 * names that the binder saw, where those are distinct. The item gets a list of
 * aliases if any name differs from the listed one. */
static void
choose_names(struct sql_printer *p, const struct sql_query *q,
    const struct sql_item *it, uint32_t kept)
{
	struct sql_shown_item *x = sql_print_shown(p, it);
	struct map *taken = map_new(p->arena);

	x->aliases = NEW_N(p->arena, const char *, x->n_all + 1);
	for (uint32_t i = 0; i < x->n_all; i++) {
		struct sql_shown_column *c = &x->all[i];
		bool seen = c->seen != SQL_COLUMN_LATER;
		const char *wanted =
		    c->seen < kept ? it->cols[c->seen].name : c->name;
		const char *name = wanted;

		for (uint32_t k = 1;
		     map_get(taken, str_c(name)) ||
		     (kept && (!seen || k > 1) && has_column(q, name));
		     k++)
			name = numbered(p->arena, wanted, k);
		map_put(taken, str_c(name), x);
		if (strcmp(name, c->name) != 0)
			x->n_aliases = x->n_all;
		x->aliases[i] = c->name = name;
		if (seen)
			x->columns[c->seen] = name;
	}
}

static void
name_columns(struct sql_printer *p, const struct sql_query *q,
    const struct sql_item *it, const struct cl_object *o, uint32_t kept)
{
	bool table = o->kind == CL_TABLE;
	const struct cl_column *now =
	    table ? o->u.table.columns : o->u.view.columns;
	uint32_t n = table ? o->u.table.n_columns : o->u.view.n_columns, at = 0;

	for (uint32_t i = 0; i < n; i++) {
		bool seen = at < it->n_cols &&
			    (!table || it->rel->cols[at].id == now[i].id);

		if (sql_column_visible(&now[i]))
			list_column(p, sql_print_shown(p, it),
			    arena_cstr(p->arena, now[i].name),
			    seen ? at++ : SQL_COLUMN_LATER);
	}
	choose_names(p, q, it, kept);
}

/* Lists the columns of a subquery or of functions, whose row types may have
 * gained fields. */
static void
list_results(struct sql_printer *p, const struct sql_item *it)
{
	struct sql_shown_item *x = sql_print_shown(p, it);
	uint32_t at = 0;

	for (uint32_t i = 0; i < it->rel->n_calls; i++) {
		const struct sql_rel_call *c = &it->rel->calls[i];
		struct ex_user_type now = {0};
		uint32_t k = 0;

		for (; k < (c->shape ? c->shape->n - it->rel->n_later : 1);
		     k++, at++)
			list_column(p, x, it->cols[at].name, at);
		if (c->shape)
			(void)ex_user_type(p->arena, c->call->type, &now);
		for (; k < now.shape.n; k++)
			list_column(
			    p, x, now.shape.fields[k].name, SQL_COLUMN_LATER);
	}
	for (; at < it->n_cols; at++)
		list_column(p, x, it->cols[at].name, at);
}

static void
name_relation(
    struct sql_printer *p, struct sql_shown_item *x, const struct cl_object *o)
{
	const struct cl_object *schema;
	struct str name;
	uint32_t parent;

	(void)cl_object_name(o, &parent, &name);
	x->own_name = arena_cstr(p->arena, name);
	x->relation =
	    sql_object_name(p->arena, p->session->catalog, p->session, o);
	schema = cl_find(p->session->catalog, CL_SCHEMA, parent);
	if (schema && is_listed(p->ctes, p->n_ctes, x->own_name))
		x->relation = arena_printf(p->arena, "%s.%s",
		    sql_print_ident(p->arena, schema->u.schema.name),
		    sql_print_ident(p->arena, name));
}

static bool
is_in_scope(const struct sql_printer *p, const char *name)
{
	for (uint32_t i = 0; i < p->n_scope; i++)
		if (strcmp(p->scope[i]->name, name) == 0)
			return true;
	return false;
}

static void
claim_name(struct sql_printer *p, struct sql_shown_item *x)
{
	const char *wanted = x->name;

	for (uint32_t k = 1; is_in_scope(p, x->name); k++)
		x->name = numbered(p->arena, wanted, k);
	p->scope = arena_more(p->arena, p->scope, p->n_scope, &p->scope_cap,
	    sizeof(const struct sql_shown_item *));
	p->scope[p->n_scope++] = x;
}

void
sql_print_policy_scope(struct sql_printer *p, const struct sql_query *q)
{
	const struct sql_item *it = q->items.list[0];
	const struct cl_object *o = relation_of(p, it->rel);
	struct sql_shown_item *x = sql_print_shown(p, it);

	p->policy = q;
	name_relation(p, x, o);
	name_columns(p, q, it, o, 0);
	x->name = x->own_name;
	claim_name(p, x);
}

void
sql_print_rule_scope(struct sql_printer *p, const struct cl_object *o)
{
	static const char *const names[] = {"old", "new"};

	p->ruled = o;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		struct sql_shown_item *x = NEW(p->arena, struct sql_shown_item);

		x->name = x->written = names[i];
		claim_name(p, x);
	}
}

void
sql_print_name_target(
    struct sql_printer *p, const struct sql_name *name, const char *alias)
{
	struct sql_shown_item *x = NEW(p->arena, struct sql_shown_item);

	p->changed = sql_stored_relation(p->session->catalog,
	    sql_stored_find(p->bind.env->stored, false, name));
	name_relation(p, x, p->changed);
	x->written = alias ? alias : name->name;
	x->name = alias ? alias : x->own_name;
	claim_name(p, x);
	p->target = x;
}

/* ---- joins ---- */

/* The position of a column, or n_cols. */
static uint32_t
column_named(const struct sql_item *it, const char *name)
{
	uint32_t i = 0;

	while (i < it->n_cols && strcmp(it->cols[i].name, name) != 0)
		i++;
	return i;
}

static bool
has_type_of(const struct sql_item_col *col, const struct expr *merged)
{
	struct sql_rel_col c = col->merged ? sql_column_like("", col->merged, 0)
					   : col->rel->cols[col->col];

	return c.type == merged->type && c.typmod == merged->typmod &&
	       c.collation.id == merged->collation.id;
}

static void
list_merged(struct sql_printer *p, const struct sql_from *f,
    const struct sql_item *const side[2], const struct sql_item *it,
    const char *name)
{
	struct sql_shown_item *x = sql_print_shown(p, it);
	uint32_t at = x->n_all;

	list_column(p, x, name, at);
	for (int i = 0; i < 2 && !x->using_alias && !x->sources[at].item; i++) {
		const struct sql_item_col *col =
		    &side[i]->cols[column_named(side[i], name)];

		if ((f->u.join.join == SQL_JOIN_INNER ||
			f->u.join.join ==
			    (i ? SQL_JOIN_RIGHT : SQL_JOIN_LEFT)) &&
		    has_type_of(col, it->cols[at].merged))
			x->sources[at] = (struct sql_traced_column){
			    .item = side[i], .col = col};
	}
}

static bool
is_merged(const struct sql_from *f, const struct sql_item *const side[2],
    const char *name)
{
	if (!f->u.join.natural)
		return is_listed(
		    f->u.join.using_columns, f->u.join.n_using, name);
	return column_named(side[0], name) < side[0]->n_cols &&
	       column_named(side[1], name) < side[1]->n_cols;
}

/* A join has its merged columns, and then the others of each side. */
static void
list_joined(struct sql_printer *p, const struct sql_from *f,
    const struct sql_item *const side[2], const struct sql_item *it)
{
	struct sql_shown_item *x = sql_print_shown(p, it);
	uint32_t at;

	x->sources = NEW_N(p->arena, struct sql_traced_column, it->n_cols + 1);
	for (uint32_t i = 0; i < f->u.join.n_using; i++)
		list_merged(p, f, side, it, f->u.join.using_columns[i]);
	for (uint32_t i = 0; f->u.join.natural && i < side[0]->n_cols; i++)
		if (is_merged(f, side, side[0]->cols[i].name))
			list_merged(p, f, side, it, side[0]->cols[i].name);
	at = x->n_all;
	for (int i = 0; i < 2; i++) {
		const struct sql_shown_item *s = sql_print_shown(p, side[i]);

		for (uint32_t k = 0; k < s->n_all; k++) {
			struct sql_shown_column c = s->all[k];

			if (c.seen == SQL_COLUMN_LATER) {
				list_column(p, x, c.name, c.seen);
			} else if (!is_merged(
				       f, side, side[i]->cols[c.seen].name)) {
				x->sources[at] =
				    (struct sql_traced_column){.item = side[i],
					.col = &side[i]->cols[c.seen]};
				list_column(p, x, c.name, at++);
			}
		}
	}
	ASSERT(at == it->n_cols);
}

static void
set_using_alias(
    struct sql_printer *p, struct sql_shown_item *join, const char *name)
{
	join->using_alias = name;
	sql_phrase_add(p, join->after_using, " AS %i", name);
}

static const struct sql_item *name_item(struct sql_printer *p,
    const struct sql_query *q, const struct sql_from *f, uint32_t *at);

/* Leaves *at at the join's own item. */
static void
name_sides(struct sql_printer *p, const struct sql_query *q,
    const struct sql_from *f, uint32_t *at)
{
	struct sql_shown_item *alias = NULL, *x;
	const struct sql_item *side[2];

	side[0] = name_item(p, q, f->u.join.left, at);
	side[1] = name_item(p, q, f->u.join.right, at);
	if (f->u.join.using_alias)
		alias = sql_print_shown(p, q->items.list[(*at)++]);
	x = sql_print_shown(p, q->items.list[*at]);
	x->after_using = sql_phrase(p, SQL_FORM_ATOM, "");
	if (alias) {
		claim_name(p, alias);
		set_using_alias(p, x, alias->name);
	}
	list_joined(p, f, side, q->items.list[*at]);
}

/* ---- the list ---- */

/* The binder lists the items of FROM in post-order; *at follows it.
 * SQL_RELS_MAX bounds the recursion. */
static const struct sql_item *
name_item(struct sql_printer *p, const struct sql_query *q,
    const struct sql_from *f, uint32_t *at)
{
	const struct sql_item *it;
	const struct cl_object *o;
	struct sql_shown_item *x;

	if (f->kind == SQL_FROM_JOIN)
		name_sides(p, q, f, at);
	ASSERT(*at < q->items.n);
	it = q->items.list[(*at)++];
	if (!it->name)
		return it;
	x = sql_print_shown(p, it);
	o = relation_of(p, it->rel);
	if (o) {
		name_columns(p, q, it, o,
		    depends_on_names(q) ? SQL_COLUMN_LATER
					: f->alias.n_columns);
	} else {
		if (it->rel)
			list_results(p, it);
		x->n_aliases =
		    f->kind == SQL_FROM_FUNCTION && !sql_print_names_columns(f)
			? x->n_all
			: f->alias.n_columns;
		choose_names(p, q, it, SQL_COLUMN_LATER);
		o = sequence_of(p, f, it->rel);
	}
	if (o)
		name_relation(p, x, o);
	if (o && !f->alias.name)
		x->name = x->own_name;
	x->query = q;
	claim_name(p, x);
	return it;
}

void
sql_print_name_items(struct sql_printer *p, struct sql_from_list from)
{
	for (uint32_t i = 0; i < from.n; i++)
		(void)name_item(p, from.q, from.items[i], &from.first);
}

/* ---- references ---- */

const char *
sql_print_item_name(const struct sql_printer *p, const char *name)
{
	for (uint32_t i = p->n_scope; i-- > 0;)
		if (strcmp(p->scope[i]->written, name) == 0)
			return p->scope[i]->name;
	return name;
}

static bool
names_any_item(const struct sql_printer *p, const char *name)
{
	struct str key;
	size_t at = 0;
	void *next;

	while (map_next(p->trace->queries, &at, &key, &next)) {
		const struct sql_query *q = next;

		for (uint32_t i = 0; i < q->items.n; i++)
			if (str_eq(str_c(q->items.list[i]->name), str_c(name)))
				return true;
	}
	return is_in_scope(p, name);
}

static bool
is_ambiguous(const struct sql_query *q, const char *name)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->items.n; i++) {
		const struct sql_item *it = q->items.list[i];

		for (uint32_t k = 0; !it->covered && k < it->n_cols; k++)
			n += strcmp(it->cols[k].name, name) == 0;
	}
	return n > 1;
}

/* Returns the qualifier of a column that USING computes, or NULL. The join gets
 * an alias if the bare name could mean another column. */
static const char *
using_qualifier(struct sql_printer *p, struct sql_shown_item *join,
    const struct sql_traced_column *c)
{
	if (c->query == p->bare && !is_ambiguous(c->query, c->col->name))
		return join->using_alias;
	while (!join->using_alias) {
		const char *name =
		    numbered(p->arena, "merged", ++p->n_using_aliases);

		if (!names_any_item(p, name))
			set_using_alias(p, join, name);
	}
	return join->using_alias;
}

/* A change has an item for its target in each clause, and one for EXCLUDED.
 * These get their names at the first reference, and so do OLD and NEW. */
static void
name_if_target(struct sql_printer *p, const struct sql_traced_column *c)
{
	struct sql_shown_item *x = sql_print_shown(p, c->item);

	if (c->item->of_rule && !x->aliases)
		name_columns(p, c->query, c->item, p->ruled, 0);
	if (!p->target || x->aliases || !c->item->rel ||
	    (c->item->rel->kind != SQL_REL_TABLE && !c->item->rel->row_type))
		return;
	name_columns(p, c->query, c->item, p->changed, 0);
	if (c->item == c->query->items.list[0] && !c->item->side)
		x->name = p->target->name;
}

/* Whether a subquery of q has brought the last item into scope. */
static bool
is_outer(const struct sql_printer *p, const struct sql_query *q)
{
	return p->n_scope && p->scope[p->n_scope - 1]->query &&
	       p->scope[p->n_scope - 1]->query != q;
}

static struct sql_phrase *
table_column(struct sql_printer *p, const struct sql_item_col *col)
{
	const struct cl_column *now =
	    cl_table_column_id(p->table, col->rel->cols[col->col].id);

	if (!p->table->name.len)
		return sql_phrase(p, SQL_FORM_COLUMN, "VALUE");
	if (p->of_trigger)
		return sql_phrase(p, SQL_FORM_COLUMN, "%i.%i", col->rel->name,
		    arena_cstr(p->arena, now->name));
	return sql_phrase(p, SQL_FORM_COLUMN, "%i",
	    now ? arena_cstr(p->arena, now->name) : col->name);
}

static struct sql_phrase *
item_column(struct sql_printer *p, const struct sql_traced_column *c)
{
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_COLUMN, "");
	struct sql_shown_item *owner = sql_print_shown(p, c->item);
	ptrdiff_t i = c->col - c->item->cols;
	const char *qualifier;

	while (!owner->name && owner->sources[i].item) {
		const struct sql_traced_column *source = &owner->sources[i];

		owner = sql_print_shown(p, source->item);
		i = source->col - source->item->cols;
	}
	qualifier = owner->name ? owner->name : using_qualifier(p, owner, c);
	/* The rows of VALUES are not an item that the text can name. */
	if (qualifier && c->query->kind != SQL_SELECT_VALUES &&
	    c->query != p->lone)
		sql_phrase_add(p, x, "%i.", qualifier);
	x->name = owner->columns[i];
	sql_phrase_add(p, x, "%i", x->name);
	return x;
}

/* A row without a named type keeps the fields that it had when the text was
 * stored. If the printed item has other columns, a subquery builds that row. */
static struct sql_phrase *
whole_row(struct sql_printer *p, const struct sql_item *it)
{
	const struct sql_shown_item *s = sql_print_shown(p, it);
	bool same = s->n_all <= it->n_cols;
	struct sql_phrase *x;
	const char *inner;

	for (uint32_t i = 0; i < it->n_cols; i++)
		same = same && strcmp(s->columns[i], it->cols[i].name) == 0;
	if (same || sql_rel_row_type(it->rel))
		return sql_phrase(p, SQL_FORM_WHOLE_ROW, "%i.*", s->name);
	inner = strcmp(s->name, "r") != 0 ? "r" : "r_1";
	x = sql_phrase(p, SQL_FORM_WHOLE_ROW,
	    "( SELECT %s.*::record FROM ( SELECT", inner);
	for (uint32_t i = 0; i < it->n_cols; i++)
		sql_phrase_add(p, x, "%s %i.%i AS %i", i ? "," : "", s->name,
		    s->columns[i], it->cols[i].name);
	if (it->nullable)
		sql_phrase_add(
		    p, x, " WHERE %i.* IS DISTINCT FROM NULL", s->name);
	sql_phrase_add(p, x, ") %s)", inner);
	x->has_query = true;
	return x;
}

struct sql_phrase *
sql_print_column(struct sql_printer *p, const struct sql_traced_column *c)
{
	const struct sql_rel *rel = c->item->rel;
	struct sql_phrase *x;

	name_if_target(p, c);
	if (!c->col && rel && rel->kind == SQL_REL_FUNCTION &&
	    rel->n_cols == 1 && !rel->calls[0].shape)
		x = sql_phrase(p, SQL_FORM_COLUMN, "%i.%i",
		    sql_print_shown(p, c->item)->name, rel->cols[0].name);
	else if (!c->col)
		x = whole_row(p, c->item);
	else if (p->table &&
		 (!p->policy || (c->query == p->policy && p->n_scope == 1)))
		x = table_column(p, c->col);
	else
		x = item_column(p, c);
	/* Neither the VALUE of a domain nor an outer query's column counts. */
	x->reads_columns =
	    (!p->table || p->table->name.len) && !is_outer(p, c->query);
	x->mixed =
	    c->col && c->col->rel && c->col->rel->cols[c->col->col].mixed;
	if (x->form == SQL_FORM_WHOLE_ROW)
		x->value.type =
		    sql_rel_row_type(rel) ? sql_rel_row_type(rel) : EX_RECORD;
	return x;
}
