#include "sql/rewrite/row_check.h"

#include "sql/access/need.h"
#include "sql/bind/change.h"
#include "sql/rewrite/leakproof.h"
#include "sql/rewrite/target.h"

struct restricting {
	struct sql_bind *b;
	struct sql_change *ch;
	struct sql_secured *secured; /* NULL: no policies apply */
	bool reads;                  /* the statement reads the target */
};

static struct sql_row_checks *
checks_of(struct arena *a, struct sql_change *ch)
{
	if (!ch->row_checks)
		ch->row_checks = NEW(a, struct sql_row_checks);
	return ch->row_checks;
}

/* A view's owner needs SELECT on the relation below only if the statement needs
 * it on the view. */
static bool
settle_select(struct sql_change *ch)
{
	const struct sql_view_path *p = ch->views;
	const struct sql_need *top = p && p->n ? p->levels->need : ch->need;
	bool reads = top->privileges & CL_SELECT;

	for (uint32_t k = 1; p && k <= p->n; k++) {
		struct sql_need *need = k < p->n ? p->levels[k].need : ch->need;

		need->privileges &= ~CL_SELECT;
		need->privileges |= reads ? CL_SELECT : 0;
	}
	return reads;
}

/* ---- the rows that are found ---- */

static struct err *
filter_rows(struct restricting *x)
{
	struct sql_change *ch = x->ch;
	struct arena *a = x->b->arena;
	struct expr *security = NULL, *plain = NULL;

	/* A rule reads the rows as a query does, or as FOR UPDATE does. */
	if (x->secured && ch->kind != SQL_STMT_MERGE &&
	    !(ch->is_source && ch->kind == SQL_STMT_DELETE))
		TRY(sql_policy_filter(x->b, x->secured,
		    ch->kind == SQL_STMT_UPDATE ? SQL_POLICY_UPDATE
						: SQL_POLICY_DELETE,
		    &security));
	if (x->secured && (x->reads || ch->is_source))
		TRY(sql_policy_filter(
		    x->b, x->secured, SQL_POLICY_SELECT, &security));
	for (uint32_t k = ch->views ? ch->views->n : 0; k-- > 0;) {
		const struct sql_view_level *l = &ch->views->levels[k];

		plain = sql_both(a, plain, l->where);
		if (!sql_view_has_option(l->view, STR("security_barrier")))
			continue;
		security = sql_behind(a, security, plain);
		plain = NULL;
	}
	if (!ch->joining && !sql_change_only_reads(ch)) {
		ch->query->where = sql_behind(
		    a, security, sql_both(a, plain, ch->query->where));
		return NULL;
	}
	security = ch->query->rels[0]->security =
	    sql_behind(a, security, plain);
	if (ch->joining)
		ch->joining->match =
		    sql_behind(a, security, ch->joining->match);
	return NULL;
}

/* ---- the rows that are written ---- */

/* A statement that reads the target must also be able to see the row. */
static struct err *
check_policies(struct restricting *x, struct sql_change *to,
    enum sql_checked_row row, enum sql_policy_command command, bool visible)
{
	struct sql_policy_tests *tests =
	    &checks_of(x->b->arena, to)->policies[row];

	TRY(sql_bind_policies(x->b, x->secured, command,
	    row == SQL_CHECK_INSERTED || row == SQL_CHECK_UPDATED, tests));
	return visible && x->reads ? sql_bind_policies(x->b, x->secured,
					 SQL_POLICY_SELECT, false, tests)
				   : NULL;
}

static struct err *
check_action(struct restricting *x, const struct sql_action *a)
{
	switch (a->kind) {
	case SQL_ACTION_INSERT:
		return check_policies(x, a->change, SQL_CHECK_INSERTED,
		    SQL_POLICY_INSERT, x->ch->n_returning > 0);
	case SQL_ACTION_UPDATE:
		TRY(check_policies(
		    x, a->change, SQL_CHECK_MERGED, SQL_POLICY_UPDATE, false));
		return check_policies(
		    x, a->change, SQL_CHECK_UPDATED, SQL_POLICY_UPDATE, true);
	case SQL_ACTION_DELETE:
		return check_policies(
		    x, a->change, SQL_CHECK_MERGED, SQL_POLICY_DELETE, false);
	default:
		return NULL;
	}
}

static struct err *
check_rows(struct restricting *x)
{
	struct sql_change *ch = x->ch;

	if (ch->kind == SQL_STMT_MERGE) {
		checks_of(x->b->arena, ch);
		for (uint32_t i = 0; i < ch->joining->n_actions; i++)
			TRY(check_action(x, &ch->joining->actions[i]));
	}
	if (ch->kind == SQL_STMT_INSERT)
		TRY(check_policies(
		    x, ch, SQL_CHECK_INSERTED, SQL_POLICY_INSERT, true));
	if (ch->conflict == SQL_DO_UPDATE)
		TRY(check_policies(
		    x, ch, SQL_CHECK_CONFLICTING, SQL_POLICY_UPDATE, true));
	if (ch->kind == SQL_STMT_UPDATE || ch->conflict == SQL_DO_UPDATE)
		TRY(check_policies(
		    x, ch, SQL_CHECK_UPDATED, SQL_POLICY_UPDATE, true));
	return NULL;
}

static void
add_view(struct arena *a, struct sql_policy_tests *to,
    const struct sql_view_level *l)
{
	to->items =
	    arena_more(a, to->items, to->n, &to->cap, sizeof *to->items);
	to->items[to->n++] =
	    (struct sql_policy_test){l->where, arena_cstr(a, l->view->name)};
}

/* CASCADED holds for all views below. */
static void
check_views(struct arena *a, struct sql_change *ch)
{
	const struct sql_view_path *p = ch->views;
	uint32_t cascaded = 0;

	while (cascaded < p->n &&
	       !str_eq(sql_view_check_option(p->levels[cascaded].view),
		   STR("cascaded")))
		cascaded++;
	for (uint32_t k = p->n; k-- > 0;) {
		const struct sql_view_level *l = &p->levels[k];

		if (!l->where)
			continue;
		if (ch->conflict == SQL_DO_UPDATE)
			add_view(a, &checks_of(a, ch)->conflicting, l);
		if (k >= cascaded || sql_view_check_option(l->view).len)
			add_view(a, &checks_of(a, ch)->views, l);
	}
}

struct err *
sql_restrict_change(struct sql_bind *b, struct sql_change *ch)
{
	struct restricting x = {b, ch, .reads = settle_select(ch)};

	TRY(sql_policies_apply(b, ch->table, ch->need->role, &x.secured));
	if (!x.secured && !ch->views)
		return NULL;
	if (ch->kind != SQL_STMT_INSERT)
		TRY(filter_rows(&x));
	if (ch->is_source)
		return NULL;
	if (ch->views && ch->kind == SQL_STMT_MERGE)
		for (uint32_t i = 0; i < ch->joining->n_actions; i++)
			check_views(b->arena, ch->joining->actions[i].change);
	else if (ch->views && ch->kind != SQL_STMT_DELETE)
		check_views(b->arena, ch);
	return x.secured ? check_rows(&x) : NULL;
}
