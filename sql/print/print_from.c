/* FROM, and the names of its items and their columns.
 *
 * The binder sees each relation under the names that it had when the text was
 * stored. The printed text uses the current ones and qualifies every column, so
 * items get names that are unique in their scope. */
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"
#include "sql/print/print_int.h"

/* PostgreSQL's limit on the bytes of an identifier. */
#define NAME_BYTES_MAX 63

static struct sql_shown_item *
shown(struct sql_printer *p, const struct sql_item *it)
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

static const char *
numbered(struct arena *a, const char *name, uint32_t k)
{
	const char *suffix = arena_printf(a, "_%u", k);
	size_t len = strnlen(name, NAME_BYTES_MAX - strlen(suffix));

	while (len && ((uint8_t)name[len] & 0xc0) == 0x80)
		len--;
	return arena_printf(a, "%.*s%s", (int)len, name, suffix);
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

/* Names the columns of a table or view. The first `kept` keep the names that
 * the binder saw, through a list of aliases if those have changed. */
static void
name_columns(struct sql_printer *p, const struct sql_query *q,
    const struct sql_item *it, const struct cl_object *o, uint32_t kept)
{
	bool table = o->kind == CL_TABLE, needed = false;
	const struct cl_column *now =
	    table ? o->u.table.columns : o->u.view.columns;
	uint32_t n = table ? o->u.table.n_columns : o->u.view.n_columns;
	struct sql_shown_item *x = shown(p, it);
	uint32_t at = 0;

	x->aliases = NEW_N(p->arena, const char *, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		bool seen = at < it->n_cols &&
			    (!table || it->rel->cols[at].id == now[i].id);
		const char *own = arena_cstr(p->arena, now[i].name),
			   *name = own;

		if (!sql_column_visible(&now[i]))
			continue;
		if (seen && at < kept)
			name = it->cols[at].name;
		else
			for (uint32_t k = 1;
			     kept &&
			     ((!seen && has_column(q, name)) ||
				 is_listed(x->aliases, x->n_aliases, name));
			     k++)
				name = numbered(p->arena, own, k);
		if (seen)
			x->columns[at++] = name;
		needed |= strcmp(name, own) != 0;
		x->aliases[x->n_aliases++] = name;
	}
	if (!needed)
		x->n_aliases = 0;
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
	struct sql_shown_item *x = shown(p, it);

	p->policy = q;
	name_relation(p, x, o);
	name_columns(p, q, it, o, 0);
	x->name = x->own_name;
	claim_name(p, x);
}

/* The binder lists the items of FROM in post-order; *at follows it. */
static void
name_item(struct sql_printer *p, const struct sql_query *q,
    const struct sql_from *f, uint32_t *at)
{
	const struct sql_item *it;
	const struct cl_object *o;
	struct sql_shown_item *x;

	if (f->kind == SQL_FROM_JOIN) {
		name_item(p, q, f->u.join.left, at);
		name_item(p, q, f->u.join.right, at);
		if (f->u.join.using_alias)
			claim_name(p, shown(p, q->items.list[(*at)++]));
	}
	ASSERT(*at < q->items.n);
	it = q->items.list[(*at)++];
	x = shown(p, it);
	o = relation_of(p, it->rel);
	if (o) {
		name_relation(p, x, o);
		name_columns(p, q, it, o,
		    depends_on_names(q) ? it->n_cols : f->alias.n_columns);
		x->name = f->alias.name ? f->alias.name : x->own_name;
	} else if (f->kind == SQL_FROM_FUNCTION) {
		x->aliases = x->columns;
		x->n_aliases = it->n_cols;
	} else {
		o = sequence_of(p, f, it->rel);
		if (o)
			name_relation(p, x, o);
		if (o && !f->alias.name)
			x->name = x->own_name;
		x->aliases = f->alias.columns;
		x->n_aliases = f->alias.n_columns;
	}
	if (x->name)
		claim_name(p, x);
}

/* SQL_RELS_MAX bounds the recursion over joins, here and below. */
void
sql_print_name_items(struct sql_printer *p, const struct sql_select *s,
    const struct sql_query *q)
{
	uint32_t at = 0;

	for (uint32_t i = 0; i < s->n_from; i++)
		name_item(p, q, s->from[i], &at);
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

struct sql_column_use
sql_print_use(const struct sql_printer *p, const struct sql_traced_column *c)
{
	const struct sql_rel *r = c->col ? c->col->rel : NULL;
	const struct cl_object *o = relation_of(p, r);

	if (!r || !o)
		return (struct sql_column_use){0, 0};
	return (struct sql_column_use){o->id,
	    o->kind == CL_TABLE ? r->cols[c->col->col].id : c->col->col + 1};
}

static bool
same_column(const struct sql_item_col *x, const struct sql_item_col *y)
{
	return x->merged == y->merged && x->rel == y->rel && x->col == y->col;
}

/* The item with a name that has the column; NULL for a column of USING that has
 * only its own name. */
static const struct sql_item *
owner_of(const struct sql_traced_column *c, uint32_t *index)
{
	const struct sql_items *items = &c->query->items;
	struct sql_item_col col = *c->col;
	const struct sql_rel_col *source;
	const struct sql_rel *rel;

	*index = (uint32_t)(c->col - c->item->cols);
	if (c->item->name)
		return c->item;
	for (int pass = 0; pass < 2; pass++) {
		for (uint32_t i = 0; i < items->n; i++) {
			const struct sql_item *it = items->list[i];

			for (*index = 0;
			     it->name && !it->renamed && *index < it->n_cols;
			     ++*index)
				if (same_column(&it->cols[*index], &col))
					return it;
		}
		if (!col.merged || col.merged->node != EX_COLUMN ||
		    !sql_query_column(
			c->query, col.merged->u.col, &rel, &source) ||
		    source->type != col.merged->type)
			break;
		col = (struct sql_item_col){.rel = (void *)(uintptr_t)rel,
		    .col = (uint32_t)(source - rel->cols)};
	}
	return NULL;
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
	uint32_t i;
	const struct sql_item *owner = owner_of(c, &i);

	x->name = owner ? shown(p, owner)->columns[i] : c->col->name;
	if (owner)
		sql_phrase_add(p, x, "%i.", shown(p, owner)->name);
	sql_phrase_add(p, x, "%i", x->name);
	return x;
}

struct sql_phrase *
sql_print_column(struct sql_printer *p, const struct sql_traced_column *c)
{
	const struct sql_rel *rel = c->item->rel;
	struct sql_phrase *x;

	if (!c->col && rel && rel->kind == SQL_REL_FUNCTION &&
	    rel->n_cols == 1 && !rel->calls[0].shape)
		x = sql_phrase(p, SQL_FORM_COLUMN, "%i.%i",
		    shown(p, c->item)->name, rel->cols[0].name);
	else if (!c->col)
		x = sql_phrase(
		    p, SQL_FORM_WHOLE_ROW, "%i.*", shown(p, c->item)->name);
	else if (p->table &&
		 (!p->policy || (c->query == p->policy && p->n_scope == 1)))
		x = table_column(p, c->col);
	else
		x = item_column(p, c);
	x->reads_columns = true;
	return x;
}

/* ---- items ---- */

static void
add_names(struct sql_printer *p, struct sql_phrase *to,
    const char *const *names, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		sql_phrase_add(p, to, "%s%i%s", i ? ", " : "(", names[i],
		    i + 1 == n ? ")" : "");
}

static void
add_definitions(
    struct sql_printer *p, struct sql_phrase *to, struct sql_field_defs defs)
{
	for (uint32_t i = 0; i < defs.n && !p->failure; i++) {
		struct sql_declared t;

		p->failure = sql_type_find(
		    p->arena, p->bind.env, defs.items[i].type, &t);
		sql_phrase_add(p, to, "%s%i %s%s", i ? ", " : "(",
		    defs.items[i].name,
		    t.domain ? sql_print_type(p->arena, t.domain, -1)
			     : sql_print_type(p->arena, t.type, t.typmod),
		    i + 1 == defs.n ? ")" : "");
	}
}

static void
add_function(struct sql_printer *p, struct sql_phrase *to,
    const struct sql_from *f, const struct sql_shown_item *x)
{
	bool list = f->u.function.rows_from;

	for (uint32_t i = 0; i < f->u.function.n_calls; i++) {
		const struct sql_from_call *c = &f->u.function.calls[i];
		struct sql_phrase *call = sql_print_expr(p, c->call);

		/* Only CAST may stand here, not :: and not a bare operand. */
		if (c->call->kind == SQL_E_CAST)
			call =
			    sql_phrase(p, SQL_FORM_CALL, "CAST(%p AS %s)", call,
				sql_print_type(p->arena, call->value.type,
				    call->value.typmod));
		sql_phrase_add(p, to, "%s%p%s",
		    i                                   ? ", "
		    : list                              ? "ROWS FROM("
		    : call->reads_columns || f->lateral ? "LATERAL "
							: "",
		    call, c->defs.n ? " AS " : "");
		add_definitions(p, to, c->defs);
	}
	sql_phrase_add(p, to, "%s%s %i", list ? ")" : "",
	    f->u.function.ordinality ? " WITH ORDINALITY" : "", x->name);
	if (f->u.function.defs.n)
		add_definitions(p, to, f->u.function.defs);
	else
		add_names(p, to, x->aliases, x->n_aliases);
}

static void
add_table(struct sql_printer *p, struct sql_phrase *to,
    const struct sql_from *f, const struct sql_shown_item *x)
{
	const struct sql_name *n = &f->u.table.name;

	sql_phrase_add(p, to, f->u.table.only ? "ONLY " : "");
	if (x->relation)
		sql_phrase_add(p, to, "%s", x->relation);
	else if (n->schema && (strcmp(n->schema, "pg_catalog") != 0 ||
				  is_listed(p->ctes, p->n_ctes, n->name)))
		sql_phrase_add(p, to, "%i.%i", n->schema, n->name);
	else
		sql_phrase_add(p, to, "%i", n->name);
	if (f->alias.name || x->n_aliases ||
	    strcmp(x->name, x->relation ? x->own_name : n->name) != 0)
		sql_phrase_add(p, to, " %i", x->name);
	add_names(p, to, x->aliases, x->n_aliases);
}

/* The columns that a join merges come first among its own. */
static uint32_t
natural_columns(const struct sql_item *left, const struct sql_item *right,
    const char **names)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < left->n_cols; i++)
		for (uint32_t k = 0; k < right->n_cols; k++)
			if (!strcmp(left->cols[i].name, right->cols[k].name)) {
				names[n++] = left->cols[i].name;
				break;
			}
	return n;
}

static struct sql_phrase *item(struct sql_printer *p, const struct sql_query *q,
    const struct sql_from *f, uint32_t *at);

static struct sql_phrase *
join(struct sql_printer *p, const struct sql_query *q, const struct sql_from *f,
    uint32_t *at)
{
	static const char *const words[] = {[SQL_JOIN_INNER] = "",
	    [SQL_JOIN_LEFT] = "LEFT ",
	    [SQL_JOIN_RIGHT] = "RIGHT ",
	    [SQL_JOIN_FULL] = "FULL "};
	struct sql_phrase *x = item(p, q, f->u.join.left, at), *right;
	const struct sql_item *left = q->items.list[*at - 1];
	const char **using = f->u.join.using_columns;
	uint32_t n = f->u.join.n_using;
	bool cross;

	right = item(p, q, f->u.join.right, at);
	if (f->u.join.natural) {
		using = NEW_N(p->arena, const char *, left->n_cols + 1);
		n = natural_columns(left, q->items.list[*at - 1], using);
	}
	cross = !n && !f->u.join.on && f->u.join.join == SQL_JOIN_INNER;
	sql_phrase_break(p, x, -3);
	sql_phrase_add(p, x,
	    p->pretty && f->u.join.right->kind == SQL_FROM_JOIN &&
		    !f->u.join.right->alias.name
		? "%sJOIN (%p)"
		: "%sJOIN %p",
	    cross ? "CROSS " : words[f->u.join.join], right);
	sql_phrase_add(p, x, n ? " USING " : "");
	add_names(p, x, using, n);
	if (f->u.join.using_alias)
		sql_phrase_add(
		    p, x, " AS %i", shown(p, q->items.list[(*at)++])->name);
	if (f->u.join.on)
		sql_phrase_add(p, x, " ON %p",
		    sql_phrase_enclosed(
			p, sql_print_settled(
			       p, sql_print_expr(p, f->u.join.on), EX_BOOL)));
	else if (!n && !cross)
		sql_phrase_add(p, x, " ON TRUE");
	return p->pretty && !f->alias.name
		   ? x
		   : sql_phrase(p, SQL_FORM_ATOM, "(%p)", x);
}

static struct sql_phrase *
item(struct sql_printer *p, const struct sql_query *q, const struct sql_from *f,
    uint32_t *at)
{
	struct sql_phrase *x = f->kind == SQL_FROM_JOIN
				   ? join(p, q, f, at)
				   : sql_phrase(p, SQL_FORM_ATOM, "");
	const struct sql_shown_item *names = shown(p, q->items.list[(*at)++]);

	if (f->kind == SQL_FROM_TABLE) {
		add_table(p, x, f, names);
	} else if (f->kind == SQL_FROM_FUNCTION) {
		add_function(p, x, f, names);
	} else if (names->name) {
		if (f->kind == SQL_FROM_SUBQUERY)
			sql_phrase_add(p, x, "%s(%p)",
			    f->lateral ? "LATERAL " : "",
			    sql_print_query(
				p, f->u.subquery, (struct sql_wanted){0}));
		sql_phrase_add(p, x, " %i", names->name);
		add_names(p, x, names->aliases, names->n_aliases);
	}
	return x;
}

void
sql_print_from(struct sql_printer *p, struct sql_phrase *to,
    const struct sql_select *s, const struct sql_query *q)
{
	uint32_t at = 0;

	for (uint32_t i = 0; i < s->n_from; i++) {
		sql_phrase_add(p, to, i ? "," : "");
		sql_phrase_break(p, to, i ? -4 : -5);
		sql_phrase_add(
		    p, to, i ? "%p" : "FROM %p", item(p, q, s->from[i], &at));
	}
}
