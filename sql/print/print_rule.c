#include "sql/print/print_rule.h"

#include "cluster/catalog_kind.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/print/print_int.h"

/* The indentation of a rule's condition. */
#define STEP 8

static struct sql_phrase *
action(struct sql_printer *p, const struct sql_stmt *s)
{
	struct sql_phrase *x;

	if (s->kind != SQL_STMT_NOTIFY)
		return sql_print_statement(p, s, false);
	x = sql_phrase(p, SQL_FORM_ATOM, "\n NOTIFY %i", s->u.notify.channel);
	if (s->u.notify.payload)
		sql_phrase_add(p, x, ", %s",
		    sql_print_literal(p->arena, str_c(s->u.notify.payload)));
	return x;
}

static void
add_actions(struct sql_printer *p, struct sql_phrase *x,
    const struct sql_rule_stmt *tree)
{
	const bool several = tree->n_actions > 1;

	sql_phrase_add(p, x, tree->instead ? " DO INSTEAD" : " DO");
	if (tree->n_actions != 1)
		sql_phrase_add(p, x, several ? " (" : " NOTHING");
	else if (tree->actions[0]->kind != SQL_STMT_NOTIFY)
		sql_phrase_add(p, x, " ");
	for (uint32_t i = 0; i < tree->n_actions; i++)
		sql_phrase_add(p, x, several ? "%p;\n" : "%p",
		    action(p, tree->actions[i]));
	sql_phrase_add(p, x, several ? ");" : ";");
}

static struct sql_phrase *
condition(struct sql_printer *p, const struct sql_expr *where)
{
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_ATOM, "");

	x->is_query = true;
	sql_phrase_indent(p, x, STEP);
	sql_phrase_add(p, x, "%p",
	    sql_print_settled(p, sql_print_expr(p, where), EX_BOOL));
	return x;
}

static const char *
relation_name(const struct sql_printer *p, const struct cl_object *o)
{
	const struct cl_catalog *c = p->session->catalog;

	if (p->pretty)
		return sql_object_name(p->arena, c, p->session, o);
	return arena_printf(p->arena, "%s.%s",
	    sql_print_ident(
		p->arena, sql_schema_name(c, cl_object_parent_id(o))),
	    sql_print_ident(p->arena, cl_object_label(o)));
}

static struct err *
print_rule(struct sql_printer *p, const struct cl_rule *stored,
    sql_rule_binder *bind, bool only_condition, struct str *out)
{
	struct sql_phrase *x;
	struct sql_rule r;

	TRY(bind(&p->bind, stored, &r));
	sql_print_rule_scope(p, r.relation);
	if (only_condition)
		return sql_phrase_text(p, condition(p, r.tree->where), out);
	x = sql_phrase(p, SQL_FORM_ATOM, "CREATE RULE %i AS\n    ON %s TO %s",
	    arena_cstr(p->arena, stored->name),
	    r.tree->event == SQL_STMT_INSERT   ? "INSERT"
	    : r.tree->event == SQL_STMT_UPDATE ? "UPDATE"
					       : "DELETE",
	    relation_name(p, r.relation));
	if (r.tree->where)
		sql_phrase_add(
		    p, x, "\n   WHERE %p", condition(p, r.tree->where));
	add_actions(p, x, r.tree);
	return sql_phrase_text(p, x, out);
}

struct err *
sql_print_rule(const struct sql_print *how, const struct cl_rule *r,
    sql_rule_binder *bind, bool only_condition, struct str *out)
{
	struct sql_printer p = sql_print_start(how, &r->definition);

	ASSERT(r->conditional || !only_condition);
	return sql_print_finish(
	    how, &p, print_rule(&p, r, bind, only_condition, out), out);
}
