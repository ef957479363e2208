/* The items of FROM. */
#include "sql/ast/json.h"
#include "sql/ast/xml.h"
#include "sql/bind/extension.h"
#include "sql/bind/from_sample.h"
#include "sql/bind/text_object.h"
#include "sql/print/print_int.h"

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
		sql_phrase_add(p, to, "%s%i %s", i ? ", " : "(",
		    defs.items[i].name,
		    t.domain ? sql_print_type(p->arena, t.domain, -1)
			     : sql_print_type(p->arena, t.type, t.typmod));
		if (defs.items[i].collation)
			sql_phrase_add(p, to, " COLLATE %s",
			    sql_stored_collation_name(p->arena, p->bind.env,
				defs.items[i].collation));
		sql_phrase_add(p, to, i + 1 == defs.n ? ")" : "");
	}
}

bool
sql_print_names_columns(const struct sql_from *f)
{
	const struct sql_expr *call = f->u.function.calls->call;

	return sql_xml_kind(call) == SQL_XML_TABLE ||
	       (sql_json_of(call) && sql_json_of(call)->kind == SQL_JSON_TABLE);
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
	if (sql_print_names_columns(f) && !f->alias.name && !x->n_aliases &&
	    !strcmp(x->name, f->u.function.calls->call->u.call->name.name))
		return;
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
				  sql_print_is_cte(p, n->name)))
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
	*at += f->u.join.using_alias != NULL;
	sql_phrase_add(
	    p, x, "%p", sql_print_shown(p, q->items.list[*at])->after_using);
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

static void
add_sample(struct sql_printer *p, struct sql_phrase *x,
    const struct sql_table_sample *s)
{
	const struct ex_extension *of = sql_sample_extension(s);
	const char *schema =
	    of ? sql_member_qualifier(p->arena, p->session, of) : NULL;

	sql_phrase_add(p, x, " TABLESAMPLE ");
	if (schema)
		sql_phrase_add(p, x, "%i.", schema);
	sql_phrase_add(p, x, "%i (%p)", s->method.name,
	    sql_print_settled(p, sql_print_expr(p, s->args.items[0]),
		sql_sample_argument_type(s)));
	if (s->seed)
		sql_phrase_add(p, x, " REPEATABLE (%p)",
		    sql_print_settled(
			p, sql_print_expr(p, s->seed), EX_FLOAT8));
}

static struct sql_phrase *
item(struct sql_printer *p, const struct sql_query *q, const struct sql_from *f,
    uint32_t *at)
{
	struct sql_phrase *x = f->kind == SQL_FROM_JOIN
				   ? join(p, q, f, at)
				   : sql_phrase(p, SQL_FORM_ATOM, "");
	const struct sql_shown_item *names =
	    sql_print_shown(p, q->items.list[(*at)++]);

	if (f->kind == SQL_FROM_TABLE) {
		add_table(p, x, f, names);
		if (f->u.table.sample)
			add_sample(p, x, f->u.table.sample);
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
    const char *keyword, struct sql_from_list from)
{
	for (uint32_t i = 0; i < from.n; i++) {
		struct sql_phrase *x =
		    item(p, from.q, from.items[i], &from.first);

		if (i) {
			sql_phrase_item(p, to, x, SQL_NEXT_FROM);
		} else {
			sql_phrase_break(p, to, -5);
			sql_phrase_add(p, to, "%s%p", keyword, x);
		}
	}
}
