/* The steps of ALTER TABLE: edits, the list of constraint changes, and the
 * rewrite. */
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/routine/event.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/rebind.h"
#include "gateway/txn/temp.h"
#include "sql/bind/modify/series_rules.h"

/* ---- steps ---- */

static struct err *
dropped_meanwhile(struct arena *a)
{
	return ERR(a, ERRCODE_UNDEFINED_TABLE,
	    "the table was dropped while the statement ran");
}

struct err *
gw_alter_refresh(struct gw_alter_run *x, uint32_t id)
{
	struct cl_catalog *now =
	    gw_catalog_retain(gw_temp_newest(&x->p->stmt), x->a);
	const struct cl_table *t = cl_catalog_table(now, id);

	if (!t)
		return dropped_meanwhile(x->a);
	x->p->env.catalog = now;
	x->t = t;
	return NULL;
}

struct err *
gw_alter_atomic(struct gw_alter_run *x)
{
	return cl_id_is_temp(x->t->id) ? NULL
				       : gw_pending_begin(&x->p->stmt, x->a);
}

/* The rewrite's transaction still holds the writers, and a failure undoes it.
 */
static struct err *
validate_postponed(struct gw_alter_run *x, const struct gw_rewrite *r)
{
	const struct cl_table *t = x->t;

	for (uint32_t i = 0; i < t->n_checks; i++) {
		struct gw_alter_check check = {
		    .table = t->id, .check = t->checks[i], .env = &x->p->env};
		struct gw_alteration step = {&gw_alter_validate_check, &check};

		if (!gw_rewrite_postpones(r, &t->checks[i]))
			continue;
		TRY(gw_check_row_constants(x->p, CL_TABLE, t->id));
		TRY(gw_ddl_alter_table(&x->p->stmt, x->a, t->id, &step, 1));
		TRY(gw_alter_refresh(x, t->id));
	}
	return NULL;
}

struct err *
gw_alter_flush(struct gw_alter_run *x)
{
	struct gw_rewrite *rewrite = x->rewrite;
	uint32_t id = x->t->id, n = x->n;

	x->rewrite = NULL;
	x->n = 0;
	if (rewrite && gw_rewrite_wanted(rewrite)) {
		TRY(sql_series_refuse(x->a, x->t, "rewriting the table"));
		TRY(gw_events_rewrite(x->p, x->t, x->rewrite_reasons));
		x->rewrite_reasons = 0;
		TRY(gw_rewrite_run(&x->p->stmt, rewrite, &id));
		TRY(gw_alter_refresh(x, id));
		TRY(validate_postponed(x, rewrite));
	}
	if (rewrite && gw_rewrite_left_stale(rewrite)) {
		rewrite = gw_rewrite_new(x->a, &x->p->env, x->t);
		gw_rewrite_rebind(rewrite);
		TRY(gw_rewrite_run(&x->p->stmt, rewrite, &id));
		TRY(gw_alter_refresh(x, id));
	}
	if (!n)
		return NULL;
	TRY(gw_ddl_alter_table(&x->p->stmt, x->a, id, x->list, n));
	if (x->cascaded)
		gw_session_notice(x->p->session, x->cascaded);
	x->cascaded = NULL;
	/* Outside a transaction the change is complete, whatever follows it. */
	(void)gw_alter_refresh(x, id);
	return NULL;
}

struct err *
gw_alter_rewrite(struct gw_alter_run *x)
{
	if (x->rewrite)
		return NULL;
	TRY(gw_alter_flush(x));
	x->rewrite = gw_rewrite_new(x->a, &x->p->env, x->t);
	return NULL;
}

void
gw_alter_append(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	x->cmds = arena_more(x->a, x->cmds, x->n_cmds, &x->cmds_cap,
	    sizeof(const struct sql_alter_cmd *));
	x->cmds[x->n_cmds++] = cmd;
}

/* ---- edits ---- */

struct editing {
	struct gw_edit e;
	gw_editor *edit;
	bool of_column;
};

static struct err *
find_column(struct gw_edit *e)
{
	const struct cl_column *c =
	    cl_table_column(e->table, str_c(e->cmd->name));

	if (!c)
		return gw_column_missing(
		    e->a, e->table->name, e->cmd->name, "alter");
	e->column = &e->columns[c - e->table->columns];
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct editing *x = arg;
	struct gw_edit *e = &x->e;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_TABLE, e->run->t->id);
	struct cl_object o;

	if (!old) {
		ch->stmt->stale = cl_table_replaced(ch->catalog, e->run->t);
		return dropped_meanwhile(ch->arena);
	}
	TRY(gw_inherit_check_known(ch, &old->u.table));
	o = *old;
	*e = (struct gw_edit){e->run, e->cmd, e->arg, ch->arena, ch,
	    e->run->p->env, .table = &o.u.table,
	    .columns =
		NEW_N(ch->own, struct cl_column, o.u.table.n_columns + 1)};
	e->env.catalog = ch->catalog;
	memcpy(e->columns, o.u.table.columns,
	    o.u.table.n_columns * sizeof *e->columns);
	o.u.table.columns = e->columns;
	if (!cl_id_is_temp(o.id))
		TRY(cl_ddl_need(ch->ddl, CL_FEATURE_TRANSACTIONAL_DDL));
	if (x->of_column)
		TRY(find_column(e));
	TRY(x->edit(e));
	ch->nothing = e->unchanged;
	if (e->unchanged)
		return gw_rebind_unchanged(ch, o.id);
	/* The partition of ATTACH or DETACH decides whom the parent waits for.
	 */
	if (!e->cmd || !e->cmd->partition)
		ch->altered = o.id;
	o.u.table.version += !e->cosmetic;
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* An error of the level check lives in the memory of the try. */
static struct err *
decide_ev(struct gw_change *ch, void *arg)
{
	const struct editing *x = arg;
	struct gw_pinned_table pin = {.table = x->e.run->t->id};
	struct err *e;

	/* An edit may evaluate a default or a partition's bound. */
	gw_change_pin(ch->stmt, &pin);
	e = decide(ch, arg);
	gw_change_unpin(ch->stmt, &pin);
	return e ? err_copy(ch->arena, e) : NULL;
}

static struct err *
run_edit(struct editing *x)
{
	struct gw_alter_run *run = x->e.run;

	TRY(gw_alter_flush(run));
	TRY(gw_change_run(&run->p->stmt, run->a, decide_ev, x));
	if (x->e.notice)
		gw_session_notice(run->p->session, x->e.notice);
	(void)gw_alter_refresh(run, run->t->id);
	return NULL;
}

struct err *
gw_alter_edit(struct gw_alter_run *x, const struct sql_alter_cmd *cmd,
    gw_editor *edit, void *arg)
{
	return run_edit(
	    &(struct editing){{.run = x, .cmd = cmd, .arg = arg}, edit, false});
}

struct err *
gw_alter_edit_column(struct gw_alter_run *x, const struct sql_alter_cmd *cmd,
    gw_editor *edit, void *arg)
{
	return run_edit(
	    &(struct editing){{.run = x, .cmd = cmd, .arg = arg}, edit, true});
}

struct err *
gw_edit_skip(struct gw_edit *e, const char *sqlstate, const struct err *why)
{
	e->notice = ERR(e->a, sqlstate, "%s, skipping", why->message);
	e->notice->severity = ERR_NOTICE;
	e->unchanged = true;
	return NULL;
}

/* ---- names ---- */

bool
gw_is_system_column(const char *name)
{
	static const char *const names[] = {
	    "tableoid", "cmax", "xmax", "cmin", "xmin", "ctid"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

struct err *
gw_column_error(struct arena *a, const char *sqlstate, struct str relation,
    const char *column, const char *what)
{
	return ERR(a, sqlstate, "column \"%s\" of relation \"%.*s\" %s", column,
	    STR_FMT(relation), what);
}

struct err *
gw_column_missing(
    struct arena *a, struct str relation, const char *column, const char *verb)
{
	if (gw_is_system_column(column))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot %s system column \"%s\"", verb, column);
	return gw_column_error(
	    a, ERRCODE_UNDEFINED_COLUMN, relation, column, "does not exist");
}

/* An open table may have reserved the name for a write that was rolled back. */
struct err *
gw_edit_claim_name(struct gw_edit *e, const char *name)
{
	if (cl_table_column(e->table, str_c(name)))
		return gw_column_error(e->a, ERRCODE_DUPLICATE_COLUMN,
		    e->table->name, name, "already exists");
	if (gw_is_system_column(name))
		return ERR(e->a, ERRCODE_DUPLICATE_COLUMN,
		    "column name \"%s\" conflicts with a system column name",
		    name);
	for (uint32_t i = 0; e->table->open && i < e->table->n_columns; i++)
		if (e->columns[i].flags & CL_COL_SEEN &&
		    str_eq(e->columns[i].name, str_c(name)))
			e->columns[i].flags |= CL_COL_DROPPED;
	return NULL;
}

/* ---- row types ---- */

static struct err *
stored_in(
    struct arena *a, const struct cl_object *o, const struct gw_dependency *d)
{
	const struct cl_table *t = &d->object->u.table;
	bool table = o->kind == CL_TABLE;

	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot alter %s \"%.*s\" because column \"%.*s.%.*s\" uses %s",
	    cl_kind_name(o->kind),
	    STR_FMT(table ? o->u.table.name : o->u.type.name), STR_FMT(t->name),
	    STR_FMT(t->columns[d->index].name), table ? "its row type" : "it");
}

struct err *
gw_row_type_unstored(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	struct gw_depend_walk *w = gw_depend_walk(a, c, o);
	const struct gw_dependency *d;

	while ((d = gw_depend_next(w))) {
		if (!d->type || d->in_sql)
			continue;
		if (d->object->kind != CL_TABLE)
			gw_depend_follow(w, d->object);
		else if (d->part == CL_SUB_COLUMN)
			return stored_in(a, o, d);
	}
	return NULL;
}
