/* The pending state of DETACH PARTITION CONCURRENTLY. A first transaction marks
 * the partition, which hides it from new snapshots of its parent. The statement
 * then waits without any lock for the transactions that may still use it, and
 * detaches it in a second transaction. The mark outlasts a cancel or a crash,
 * so rows that have left the parent never return to it. */
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/schema/affected.h"
#include "gateway/schema/pending_int.h"
#include "sql/bind/compatibility.h"

#define BAD_STATE ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE

static struct err *
hint_finalize(struct err *e)
{
	return err_hint(e, "Complete the detach with ALTER TABLE ... DETACH "
			   "PARTITION ... FINALIZE.");
}

static bool
has_default(const struct cl_catalog *c, const struct cl_table *parent)
{
	const struct cl_table *t;

	for (size_t at = 0; (t = cl_child_each(c, parent, &at));)
		if (sql_part_is_default(t))
			return true;
	return false;
}

/* A default partition would take the rows of a hidden one, and a block cannot
 * commit the mark. A program of 0.5.0 may rely on a cancel undoing it all. */
bool
gw_detach_may_pend(struct gw_alter_run *x)
{
	struct gw_portal *p = x->p;

	return gw_has_level(&p->stmt, CL_FEATURE_PENDING_DETACH) &&
	       p->stmt.pending->manner == GW_DDL_CONCURRENT &&
	       !cl_id_is_temp(x->t->id) && !gw_pending_active(&p->stmt) &&
	       p->stmt.alone && gw_pending_awaits_users(&p->stmt) &&
	       !sql_written_for(x->a, &p->env, SQL_RELEASE_11) &&
	       !has_default(p->env.catalog, x->t);
}

/* ---- the mark ---- */

struct marking {
	const struct cl_table *parent;
	uint32_t table; /* its id */
};

static struct err *
check_no_sibling_pends(struct gw_change *ch, const struct marking *m)
{
	const struct cl_object *schema =
	    cl_find(ch->catalog, CL_SCHEMA, m->parent->schema);
	const struct cl_table *t;

	for (size_t at = 0;
	     schema && (t = cl_child_each(ch->catalog, m->parent, &at));)
		if (t->partitioning.detach_pending && t->id != m->table)
			return hint_finalize(ERR(ch->arena, BAD_STATE,
			    "partition \"%.*s\" already pending detach in "
			    "partitioned table \"%.*s.%.*s\"",
			    STR_FMT(t->name), STR_FMT(schema->u.schema.name),
			    STR_FMT(m->parent->name)));
	return NULL;
}

/* The parent's definition stays, so AS OF can still read earlier times. */
static struct err *
set_mark(struct gw_change *ch, void *arg)
{
	const struct marking *m = arg;
	const struct cl_table *t;
	struct cl_object o;

	TRY(gw_partition_find(ch, m->parent, m->table, &t));
	TRY(check_no_sibling_pends(ch, m));
	o = *cl_ddl_find(ch->ddl, CL_TABLE, t->id);
	o.u.table.partitioning.detach_pending = true;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* Foreign key checks find no parents in a marked partition, so none of its rows
 * may be referenced. */
static struct err *
mark(struct gw_alter_run *x, const struct cl_table *t)
{
	struct gw_portal *p = x->p;
	struct err *e;

	TRY(gw_alter_atomic(x));
	p->stmt.pending->manner = GW_DDL_PASSIVE;
	e = gw_change_run(
	    &p->stmt, x->a, set_mark, &(struct marking){x->t, t->id});
	p->stmt.pending->manner = GW_DDL_CONCURRENT;
	TRY(e);
	TRY(gw_partition_refresh(p, cl_table_oid(x->t), &x->t));
	TRY(gw_partition_refresh(p, cl_table_oid(t), &t));
	return gw_referenced_detach(p, x->t, p->env.catalog, t);
}

static struct err *
commit_mark(struct gw_alter_run *x, const struct cl_table *t)
{
	struct gw_rowlocks *locks = gw_rowlocks_of(&x->p->stmt);
	uint32_t unlocked = gw_rowlocks_savepoint(locks);

	TRY(mark(x, t));
	TRY(gw_pending_commit_alone(&x->p->stmt, x->a, NULL));
	gw_rowlocks_back(locks, unlocked);
	return NULL;
}

/* ---- the waits ---- */

/* A snapshot of a referencing table may have children of the partition's rows,
 * and may yet look for their parents. */
static struct err *
await_users_of_parent(struct gw_alter_run *x)
{
	const struct cl_catalog *c = x->p->env.catalog;
	struct gw_user_wait w = {.stmt = &x->p->stmt, .arena = x->a};
	const struct cl_foreign *f;

	gw_affected_by_rule(&w, c, x->t, GW_RULE_LOCKS_ACCESS_EXCLUSIVE);
	for (size_t at = 0; (f = cl_foreign_to_rows(c, x->t->id, &at));)
		gw_affected_by_rule(
		    &w, c, cl_catalog_table(c, f->table), GW_RULE_LOSES_CHILD);
	return gw_users_await(&w);
}

struct err *
gw_detach_pend(struct gw_alter_run *x, const struct cl_table **t)
{
	uint32_t parent = cl_table_oid(x->t), oid = cl_table_oid(*t);

	if ((*t)->partitioning.parent != parent ||
	    !(*t)->partitioning.detach_pending)
		TRY(commit_mark(x, *t));
	TRY(await_users_of_parent(x));
	TRY(gw_partition_refresh(x->p, parent, &x->t));
	return gw_partition_refresh(x->p, oid, t);
}

struct err *
gw_detach_resume(struct gw_alter_run *x, const struct cl_table **t)
{
	struct gw_stmt *s = &x->p->stmt;
	struct gw_user_wait w = {
	    .stmt = s, .arena = x->a, .until_us = gw_pending_wait_limit(s)};
	uint32_t parent = cl_table_oid(x->t), oid = cl_table_oid(*t);

	if ((*t)->partitioning.parent != parent)
		return NULL;
	if (!(*t)->partitioning.detach_pending)
		return err_detail(
		    ERR(x->a, BAD_STATE,
			"cannot complete detaching partition \"%.*s\"",
			STR_FMT((*t)->name)),
		    "No DETACH CONCURRENTLY of it is pending.");
	if (gw_pending_awaits_users(s))
		gw_users_add(
		    &w, oid, GW_RULE_LOCKS_ACCESS_EXCLUSIVE, GW_READERS);
	TRY(gw_users_await(&w));
	TRY(gw_partition_refresh(x->p, parent, &x->t));
	return gw_partition_refresh(x->p, oid, t);
}

/* ---- other changes ---- */

/* A change of the parent's columns must reach the partition, which older
 * snapshots still read. So one that would destroy values there is refused. */
struct err *
gw_detach_check_alter(struct gw_alter_run *x)
{
	uint32_t n = 1;
	const struct cl_table *const *all = &x->t;

	for (uint32_t i = 0; i < x->n_cmds && all == &x->t; i++)
		if (x->cmds[i]->kind == SQL_ALTER_DROP_COLUMN ||
		    x->cmds[i]->kind == SQL_ALTER_COLUMN_TYPE)
			all =
			    sql_part_tables(x->a, x->p->env.catalog, x->t, &n);
	for (uint32_t i = 0; i < n; i++)
		if (all[i]->partitioning.detach_pending)
			return hint_finalize(ERR(x->a, BAD_STATE,
			    "cannot alter partition \"%.*s\" with an "
			    "incomplete detach",
			    STR_FMT(all[i]->name)));
	return NULL;
}
