#include "gateway/session/txn/txn_route.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "sql/partition/tree.h"

/* Sets *out to the default partition of `parent`, or to NULL. */
static struct err *
find_default(const struct sql_env *env, struct arena *a,
    const struct cl_table *parent, const struct cl_table **out)
{
	struct sql_part_node *level;

	TRY(sql_part_load_level(a, env, parent, parent, NULL, &level));
	*out = level->n_bounded < level->n_children
		   ? level->children[level->n_bounded]->table
		   : NULL;
	return NULL;
}

/* AS OF SYSTEM TIME keeps a partition that is being detached. So does a block
 * with an older snapshot, as long as the DETACH waits for writers. */
static bool
predates_detach(const struct sql_env *env, struct arena *a, uint32_t id)
{
	const struct gw_session *s = env->ex->arg;
	const struct gw_portal *p = s->nesting.portal;
	const struct cl_object *o = cl_find(env->catalog, CL_HOLD, id);
	struct cl_hold h;

	if (p && p->run->snapshot && p->run->snapshot->travels)
		return true;
	return s->snapshot && s->snapshot->kept.stamp &&
	       s->snapshot->kept.stamp < o->stamp && cl_hold_read(a, o, &h) &&
	       h.passive;
}

/* A block's own catalog gives the same answer at each of its reads. The stamp
 * of the partition's definition rises with any later change, such as GRANT. */
static bool
predates_mark(const struct sql_env *env, const struct cl_table *t)
{
	const struct gw_session *s = env->ex->arg;
	const struct gw_portal *p = s->nesting.portal;
	const struct gw_snapshot *snap =
	    p && p->run->snapshot && p->run->snapshot->travels
		? p->run->snapshot
		: s->snapshot;
	const struct cl_table *was;

	if (!snap)
		return false;
	if (!snap->catalog)
		return snap->kept.stamp <
		       cl_find(env->catalog, CL_TABLE, t->id)->stamp;
	was = cl_table_by_oid(snap->catalog, cl_table_oid(t));
	return was && was->partitioning.parent &&
	       !was->partitioning.detach_pending;
}

/* A table with a default partition, which will take the same rows, keeps the
 * partition until the DETACH ends. Such a DETACH sets no mark. */
static struct err *
check_detach(
    const struct sql_env *env, struct arena *a, const struct cl_table *t)
{
	const struct cl_table *parent, *rest = NULL;
	bool marked = t->partitioning.detach_pending;

	if (!sql_part_is_leaving(a, env->catalog, t) ||
	    (marked ? predates_mark(env, t) : predates_detach(env, a, t->id)))
		return NULL;
	parent = sql_part_parent(env->catalog, t);
	if (!marked)
		TRY(find_default(env, a, parent, &rest));
	if (rest)
		return NULL;
	return err_detail(ERR(a, ERRCODE_CHECK_VIOLATION,
			      "no partition of relation \"%.*s\" found for row",
			      STR_FMT(parent->name)),
	    "Partition \"%.*s\" is being detached.", STR_FMT(t->name));
}

bool
gw_txn_hides_partition(const struct sql_env *env, struct arena *a,
    const struct cl_table *root, const struct cl_table *t)
{
	for (; t && t->id != root->id; t = sql_part_parent(env->catalog, t))
		if (check_detach(env, a, t))
			return true;
	return false;
}

/* Whether t is held passively, and no table above it is held against writers.
 * Otherwise PostgreSQL would wait before it routes any row. */
static bool
is_held_passively(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	struct cl_hold h;

	if (!cl_find(c, CL_HOLD, t->id))
		return false;
	for (; t; t = sql_part_parent(c, t))
		if (cl_hold_read(a, cl_find(c, CL_HOLD, t->id), &h) &&
		    !h.passive)
			return false;
	return true;
}

/* By the partitions that the statement began with, the rows of a new one belong
 * to the default partition, which no longer takes them. */
static struct err *
check_attach(const struct sql_env *env, struct arena *a,
    const struct cl_catalog *before, const struct cl_table *t)
{
	const struct cl_object *was =
	    cl_relation_by_oid(before, cl_table_oid(t));
	const struct cl_table *parent = sql_part_parent(before, t), *rest;
	struct sql_env then = *env;

	if ((was &&
		was->u.table.partitioning.parent == t->partitioning.parent) ||
	    !parent || !is_held_passively(a, before, parent))
		return NULL;
	then.catalog = before;
	TRY(find_default(&then, a, parent, &rest));
	if (!rest)
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_CHECK_VIOLATION,
		"new row for relation \"%.*s\" violates partition constraint",
		STR_FMT(rest->name)),
	    "Partition \"%.*s\" was attached while the statement waited.",
	    STR_FMT(t->name));
}

struct err *
gw_txn_may_route(const struct sql_env *env, struct arena *a,
    const struct cl_table *root, const struct cl_table *leaf)
{
	const struct gw_session *s = env->ex->arg;
	const struct gw_portal *p = s->nesting.portal;

	for (const struct cl_table *t = leaf; t && t->id != root->id;
	     t = sql_part_parent(env->catalog, t)) {
		TRY(check_detach(env, a, t));
		if (p && p->run->before_wait)
			TRY(check_attach(env, a, p->run->before_wait, t));
	}
	return NULL;
}
