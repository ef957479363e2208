/* Lists the statements that rules make of a data change. */
#include <stdlib.h>

#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "sql/bind/change.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/stored.h"
#include "sql/rewrite/stored_target.h"
#include "sql/rewrite/target.h"

/* Rules that each have two actions on the next table double the products. */
#define PRODUCTS_MAX 4096u

/* The rules of one relation for one statement. */
struct firing {
	const struct firing *outer;
	const struct sql_product *product;
	const struct cl_object *relation;
	struct sql_rule *rules; /* by name */
	uint32_t n;
	uint32_t depth;
	bool replaces, diverts; /* INSTEAD without WHERE, and with it */
	bool has_actions;
	bool has_update_rule;
};

struct expansion {
	struct sql_bind *b;
	struct sql_products *out;
};

static const struct sql_name *
target_of(const struct sql_stmt *s)
{
	switch (s->kind) {
	case SQL_STMT_INSERT:
		return &s->u.insert->table;
	case SQL_STMT_UPDATE:
		return &s->u.update->table;
	case SQL_STMT_DELETE:
		return &s->u.del->table;
	case SQL_STMT_MERGE:
		return &s->u.merge->table;
	default:
		return NULL;
	}
}

struct sql_targets
sql_returning_of(const struct sql_stmt *s)
{
	switch (s->kind) {
	case SQL_STMT_INSERT:
		return s->u.insert->returning;
	case SQL_STMT_UPDATE:
		return s->u.update->returning;
	case SQL_STMT_DELETE:
		return s->u.del->returning;
	default:
		return (struct sql_targets){0};
	}
}

static const char *
verb_of(const struct sql_stmt *s)
{
	return s->kind == SQL_STMT_INSERT ? "INSERT" : sql_tag(s);
}

/* ---- the rules of a relation ---- */

struct err *
sql_parse_rule(struct arena *a, const struct cl_catalog *c,
    const struct cl_rule *stored, struct sql_rule *out)
{
	struct sql_stmt *stmts;
	size_t n;

	TRY(sql_parse(a, stored->definition.text, &stmts, &n));
	*out = (struct sql_rule){
	    .relation = cl_relation_by_oid(c, stored->relation),
	    .stored = stored};
	if (n != 1 || stmts[0].kind != SQL_STMT_RULE || !out->relation)
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "malformed definition of rule \"%.*s\"",
		    STR_FMT(stored->name));
	out->tree = stmts[0].u.rule;
	return NULL;
}

static int
by_name(const void *x, const void *y)
{
	return str_cmp(((const struct sql_rule *)x)->stored->name,
	    ((const struct sql_rule *)y)->stored->name);
}

static struct err *
refuse_merge(struct arena *a, const struct cl_object *o)
{
	return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "cannot execute MERGE on relation \"%.*s\"",
			      STR_FMT(cl_object_label(o))),
	    "MERGE is not supported for relations with rules.");
}

static struct err *
find_rules(struct sql_bind *b, struct firing *f)
{
	const struct cl_catalog *c = b->env->catalog;
	const enum sql_stmt_kind kind = f->product->stmt->kind;
	const struct cl_rule *r;
	uint32_t cap = 0;
	size_t at = 0;

	while ((r = cl_rule_each(c, cl_object_oid(f->relation), &at))) {
		f->has_update_rule |= r->event == CL_TRIGGER_UPDATE;
		if (!cl_rule_is_enabled(r, b->env->replica))
			continue;
		if (kind == SQL_STMT_MERGE)
			return refuse_merge(b->arena, f->relation);
		if (r->event != sql_event_of(kind))
			continue;
		f->rules = arena_more(
		    b->arena, f->rules, f->n, &cap, sizeof *f->rules);
		TRY(sql_parse_rule(b->arena, c, r, &f->rules[f->n]));
		f->has_actions |= f->rules[f->n++].tree->n_actions > 0;
		f->replaces |= r->instead && !r->conditional;
		f->diverts |= r->instead && r->conditional;
	}
	if (f->n)
		qsort(f->rules, f->n, sizeof *f->rules, by_name);
	return NULL;
}

/* The relation that the change goes on to, or NULL. A view that cannot take the
 * change is reported when the change is bound. */
static const struct cl_object *
relation_below(struct sql_bind *b, const struct firing *f)
{
	const struct cl_view *v = &f->relation->u.view;
	const uint32_t event = sql_event_of(f->product->stmt->kind);

	if (f->relation->kind != CL_VIEW || f->replaces ||
	    sql_instead_events(b->env->catalog, v) & (event ? event : ~0u))
		return NULL;
	return sql_view_below(b->arena, b->env, v);
}

/* ---- refusals ---- */

static struct err *
check_recursion(struct arena *a, const struct firing *f)
{
	for (const struct firing *x = f->outer; x; x = x->outer)
		if (x->relation == f->relation &&
		    x->product->stmt->kind == f->product->stmt->kind)
			return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
			    "infinite recursion detected in rules for "
			    "relation \"%.*s\"",
			    STR_FMT(cl_object_label(f->relation)));
	if (f->depth < SQL_QUERY_DEPTH_MAX)
		return NULL;
	return ERR(
	    a, ERRCODE_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
}

static bool
lists_results(const struct sql_rule *r, uint32_t action)
{
	return sql_returning_of(r->tree->actions[action]).n > 0;
}

static struct err *
check_returning(struct arena *a, const struct firing *f)
{
	const char *verb = verb_of(f->product->stmt);
	uint32_t lists = 0;

	if (!f->product->returns || !(f->replaces || f->diverts))
		return NULL;
	for (const struct sql_rule *r = f->rules; r < f->rules + f->n; r++)
		for (uint32_t i = 0; i < r->tree->n_actions; i++)
			lists += lists_results(r, i);
	if (lists > 1)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot have RETURNING lists in multiple rules");
	if (lists)
		return NULL;
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot perform %s RETURNING on relation \"%.*s\"",
			    verb, STR_FMT(cl_object_label(f->relation))),
	    "You need an unconditional ON %s DO INSTEAD rule with a RETURNING "
	    "clause.",
	    verb);
}

static struct err *
check_statement(struct sql_bind *b, const struct firing *f, bool goes_on)
{
	const struct sql_stmt *s = f->product->stmt;
	const struct cl_view *v = &f->relation->u.view;
	const uint32_t event = sql_event_of(s->kind);

	if (f->relation->kind == CL_VIEW && f->diverts && !f->replaces &&
	    !(sql_instead_events(b->env->catalog, v) & event))
		return sql_not_updatable(b->arena, s->kind, event, v,
		    "Views with conditional DO INSTEAD rules are not "
		    "automatically updatable.");
	TRY(check_returning(b->arena, f));
	if (s->kind == SQL_STMT_INSERT && !goes_on &&
	    s->u.insert->conflict.action != SQL_CONFLICT_NONE &&
	    (f->has_actions || f->has_update_rule))
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "INSERT with ON CONFLICT clause cannot be used with table "
		    "that has INSERT or UPDATE rules");
	return NULL;
}

/* ---- products ---- */

static struct err *expand(struct expansion *x, struct firing f);

static struct err *
add_product(struct expansion *x, const struct sql_product *p)
{
	struct sql_products *all = x->out;
	struct arena *a = x->b->arena;

	if (all->n == PRODUCTS_MAX)
		return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "rules rewrite the statement into more than %u statements",
		    PRODUCTS_MAX);
	all->items = arena_more(a, all->items, all->n, &all->cap, sizeof *p);
	all->items[all->n++] = *p;
	return arena_check(a);
}

/* A target that does not resolve is reported when the product is bound. */
static struct err *
expand_product(struct expansion *x, const struct firing *outer,
    const struct sql_product *p)
{
	const struct sql_name *name = target_of(p->stmt);
	const struct sql_env *env = x->b->env;
	struct firing f = {.outer = outer, .product = p};

	if (env->ex->breathe)
		TRY(env->ex->breathe(env->ex->arg, x->b->arena));
	if (p->rule)
		env = sql_stored_env(
		    x->b->arena, env, &p->rule->stored->definition);
	if (!name || sql_find_relation(x->b->arena, env, name, &f.relation))
		return add_product(x, p);
	return expand(x, f);
}

static struct err *
expand_actions(struct expansion *x, const struct firing *f)
{
	for (const struct sql_rule *r = f->rules; r < f->rules + f->n; r++)
		for (uint32_t i = 0; i < r->tree->n_actions; i++) {
			const struct sql_product p = {
			    .stmt = r->tree->actions[i],
			    .rule = r,
			    .source = f->product,
			    .returns =
				f->product->returns && lists_results(r, i)};

			TRY(expand_product(
			    x, f, arena_dup(x->b->arena, &p, sizeof p)));
		}
	return NULL;
}

/* What is left of the statement itself. */
static struct err *
expand_rest(
    struct expansion *x, const struct firing *f, const struct cl_object *below)
{
	struct sql_product rest = *f->product;
	struct sql_rule *diverting;

	if (f->replaces)
		return NULL;
	if (below)
		return expand(x,
		    (struct firing){
			.outer = f, .product = f->product, .relation = below});
	rest.diverting = diverting =
	    NEW_N(x->b->arena, struct sql_rule, f->n + 1);
	for (uint32_t i = 0; i < f->n; i++)
		if (f->rules[i].stored->instead)
			diverting[rest.n_diverting++] = f->rules[i];
	return add_product(x, &rest);
}

/* The actions see the inserted rows, and the rows before an update or delete.
 */
static struct err *
expand(struct expansion *x, struct firing f)
{
	const bool inserts = f.product->stmt->kind == SQL_STMT_INSERT;
	const struct cl_object *below;

	f.depth = f.outer ? f.outer->depth + 1 : 0;
	TRY(check_recursion(x->b->arena, &f));
	TRY(find_rules(x->b, &f));
	x->out->rewritten |= f.n > 0;
	below = relation_below(x->b, &f);
	TRY(check_statement(x->b, &f, below != NULL));
	if (inserts)
		TRY(expand_rest(x, &f, below));
	TRY(expand_actions(x, &f));
	return inserts ? NULL : expand_rest(x, &f, below);
}

/* A subscription applies the rows that the publisher's rules have written. */
static bool
may_have_rules(const struct sql_bind *b, const struct sql_stmt *s)
{
	return target_of(s) && cl_kind_count(b->env->catalog, CL_RULE) &&
	       !b->env->applies && sql_needs_writable(b->env);
}

struct err *
sql_apply_rules(
    struct sql_bind *b, const struct sql_stmt *s, struct sql_products *out)
{
	const struct sql_product written = {
	    .stmt = s, .returns = sql_returning_of(s).n > 0};
	struct expansion x = {b, out};

	*out = (struct sql_products){0};
	if (!may_have_rules(b, s))
		return NULL;
	TRY(expand_product(
	    &x, NULL, arena_dup(b->arena, &written, sizeof written)));
	if (!out->rewritten)
		out->n = 0;
	if (out->n < 2 || !sql_top_with(s))
		return NULL;
	return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "WITH cannot be used in a query that is rewritten by rules into "
	    "multiple queries");
}

/* The kind of rule that keeps a change from staying a single one, or NULL. */
static const char *
obstacle(const struct sql_products *all)
{
	const struct sql_product *p = all->items;

	if (!all->n)
		return "DO INSTEAD NOTHING";
	if (all->n == 1 && !target_of(p->stmt))
		return p->stmt->kind == SQL_STMT_NOTIFY ? "DO INSTEAD NOTIFY"
							: "DO INSTEAD SELECT";
	if (all->n == 1)
		return NULL;
	for (; p < all->items + all->n; p++)
		if (p->rule && !p->rule->stored->instead)
			return "DO ALSO";
		else if (p->rule && p->rule->stored->conditional)
			return "conditional DO INSTEAD";
	return "multi-statement DO INSTEAD";
}

struct err *
sql_apply_rules_in_with(struct sql_bind *b, const struct sql_stmt *s,
    const struct sql_product **out)
{
	struct sql_products all;

	TRY(sql_apply_rules(b, s, &all));
	*out = all.rewritten ? all.items : NULL;
	if (!all.rewritten || !obstacle(&all))
		return NULL;
	return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s rules are not supported for data-modifying statements in WITH",
	    obstacle(&all));
}
