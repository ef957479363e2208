#include "sql/products.h"

#include "sql/access/need.h"
#include "sql/exec/exec_int.h"
#include "sql/exec/prediction.h"
#include "sql/exec/spill/store.h"
#include "sql/exec/spill/temp.h"
#include "sql/explain/explain.h"

/* ---- the description ---- */

static void
add_needs(struct arena *a, struct sql_need ***end, const struct sql_need *n)
{
	for (; n; n = n->next) {
		**end = arena_dup(a, n, sizeof *n);
		*end = &(**end)->next;
	}
}

static void
add_effects(struct sql_prepared *p, const struct sql_prepared *part)
{
	p->writes |= part->writes;
	p->locks |= part->locks;
	p->calls_volatile |= part->calls_volatile;
	p->calls_routines |= part->calls_routines;
	p->fires_triggers |= part->fires_triggers;
	p->triggers_run_sql |= part->triggers_run_sql;
	p->has_side_effects |= part->has_side_effects;
	if (!p->verb)
		p->verb = part->verb;
	p->plan->effects |= part->plan->effects;
	p->plan->settings_vary |= part->plan->settings_vary;
	p->plan->nested.system_columns |= part->plan->nested.system_columns;
	/* The statement is prepared again until none is left. */
	if (!p->n_new) {
		p->n_new = part->n_new;
		p->new_columns = part->new_columns;
	}
}

/* The client's statement, or else the last INSTEAD action of its kind. */
static const struct sql_prepared *
counted_product(const struct sql_products *all,
    const struct sql_prepared *items, enum sql_stmt_kind kind)
{
	const struct sql_prepared *found = NULL;

	for (uint32_t i = 0; i < all->n; i++) {
		const struct sql_product *p = &all->items[i];

		if (p->stmt->kind != kind)
			continue;
		if (!p->rule)
			return &items[i];
		if (p->rule->stored->instead)
			found = &items[i];
	}
	return found;
}

/* The one with the RETURNING list, or else the last query. */
static const struct sql_prepared *
shown_product(const struct sql_products *all, const struct sql_prepared *items,
    bool shows_queries)
{
	const struct sql_prepared *found = NULL;

	for (uint32_t i = 0; i < all->n; i++) {
		if (all->items[i].returns)
			return &items[i];
		if (shows_queries &&
		    all->items[i].stmt->kind == SQL_STMT_SELECT)
			found = &items[i];
	}
	return found;
}

void
sql_combine_products(struct arena *a, const struct sql_env *env,
    const struct sql_products *all, struct sql_prepared *prepared,
    const struct sql_need *target, struct sql_prepared *p)
{
	struct sql_prepared_products *x = NEW(a, struct sql_prepared_products);
	struct sql_need *needs =
	    target ? sql_need_new(a, env->catalog, target->kind, target->id)
		   : NULL;
	struct sql_need **end = needs ? &needs->next : &needs;

	*x = (struct sql_prepared_products){prepared, all->n,
	    counted_product(all, prepared, p->plan->kind),
	    shown_product(all, prepared, env->simple_query)};
	for (uint32_t i = 0; i < x->n; i++) {
		add_needs(a, &end, prepared[i].needs);
		add_effects(p, &prepared[i]);
		/* Such a query keeps the privileges of the change. */
		if (!p->verb && all->items[i].stmt->kind == SQL_STMT_SELECT &&
		    !p->plan->explain)
			p->verb = "SELECT";
	}
	p->plan->needs = p->needs = needs;
	p->plan->products = x;
	p->plan->query = NEW(a, struct sql_query);
	p->plan->n_params = p->n_params;
	p->indivisible = p->plan->writing_ctes = p->writes;
	if (!x->shown || p->plan->explain)
		return;
	p->returns_rows = true;
	p->n_columns = x->shown->n_columns;
	p->columns = x->shown->columns;
	p->collations = x->shown->collations;
}

/* ---- running ---- */

struct running {
	struct sql_node node;
	const struct sql_prepared *whole;
	struct sql_store *rows;
	struct sql_reader *reader; /* NULL before the first pull */
	uint64_t changed;
	struct buf json; /* the plans so far, for EXPLAIN in that format */
};

static bool
explains_in_json(const struct sql_prepared *p)
{
	return p->plan->explain && p->columns[0].type == EX_JSON;
}

static struct err *
add_text(struct running *r, struct str text)
{
	const struct val line = val_str(r->whole->columns[0].type, text);

	return sql_store_add(r->rows, &line);
}

/* Each plan is an array of one element, with its brackets on lines of their
 * own.
 */
static void
add_json(struct running *r, struct str plan)
{
	ASSERT(plan.len > 4);
	buf_str(&r->json, r->json.len ? STR(",\n") : STR("[\n"));
	buf_put(&r->json, plan.p + 2, plan.len - 4);
}

static struct err *
take_rows(struct running *r, struct sql_cursor *c, struct arena *a, bool shown)
{
	for (;;) {
		struct val *row;

		TRY(sql_next(c, a, &row));
		if (!row)
			return NULL;
		if (explains_in_json(r->whole))
			add_json(r, row[0].u.s);
		else if (shown)
			TRY(sql_store_add(r->rows, row));
		TRY(sql_tick(r->node.x));
	}
}

static struct err *
run_product(struct running *r, const struct sql_prepared *p)
{
	struct sql_exec *x = r->node.x;
	const struct sql_prepared_products *all = x->plan->products;
	struct arena *a = arena_new(x->arena, "product");
	struct sql_source *src =
	    x->env->next_source ? x->env->next_source(x->env, p) : x->src;
	struct sql_cursor *c;
	struct err *e = sql_open(a, x->env,
	    x->env->no_predictions ? sql_without_predictions(a, p) : p,
	    x->params, p->n_params, src, &c);

	if (!e)
		e = take_rows(r, c, a, x->plan->explain || p == all->shown);
	if (!e && p == all->counted)
		r->changed = sql_rows(c);
	sql_close(c);
	if (e)
		e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

static struct err *
run_all(struct running *r)
{
	const struct sql_plan *plan = r->node.x->plan;
	const bool in_json = explains_in_json(r->whole);

	for (uint32_t i = 0; i < plan->products->n; i++) {
		if (i && plan->explain && !in_json)
			TRY(add_text(r, STR("")));
		TRY(run_product(r, &plan->products->items[i]));
	}
	if (in_json) {
		buf_str(&r->json, r->json.len ? STR("\n]") : STR("[\n]"));
		return add_text(r, buf_view(&r->json));
	}
	return plan->explain && !plan->products->n
		   ? add_text(r, STR("Query rewrites to nothing"))
		   : NULL;
}

static struct err *
products_next(struct sql_node *n, struct val **row)
{
	struct running *r = (struct running *)(void *)n;

	if (!r->reader) {
		r->rows = sql_store_new(
		    sql_temp_of(n->x), n->x->work, r->whole->n_columns);
		r->reader = sql_reader_new(r->rows);
		buf_init(&r->json, n->x->arena);
		TRY(run_all(r));
	}
	return sql_reader_next(r->reader, row);
}

struct sql_node *
sql_products_node(struct sql_exec *x, const struct sql_prepared *p)
{
	struct running *r = sql_node_new(x, sizeof *r, NULL, products_next);

	r->whole = p;
	r->node.changed = &r->changed;
	return &r->node;
}
