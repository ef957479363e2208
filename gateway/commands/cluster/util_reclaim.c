/* RECLAIM: each node removes the copies that have moved away from it. */
#include "gateway/commands/cluster/cluster.h"
#include "gateway/system/skaidb/facts.h"

#define I(name)                                                                \
	{                                                                      \
		name, EX_INT8, -1, 0, 0, 0                                     \
	}
static const struct sql_column_out columns[] = {I("nodes"), I("copies_removed"),
    I("copies_kept"), I("rows_removed"), I("bytes_removed")};
#undef I
#define N_COLUMNS (uint32_t)(sizeof columns / sizeof *columns)

const struct sql_column_out *
gw_reclaim_columns(uint32_t *n)
{
	*n = N_COLUMNS;
	return columns;
}

struct err *
gw_util_reclaim(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_name *name = &p->st->stmt->u.reclaim;
	struct gw_question q = {
	    CL_MSG_RECLAIM, CL_MSG_RECLAIMED, NULL, p->stmt.deadline_us};
	struct cl_reclaim m = {.table = 0};
	uint64_t sum[N_COLUMNS] = {0};
	const struct cl_table *t;
	struct gw_asked *all;
	struct val *v;
	uint32_t n;

	if (!gw_session_info(s).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to reclaim space of the cluster");
	if (name->name) {
		TRY(sql_find_table(p->arena, &p->env, name, &t));
		m.table = t->id;
	}
	q.msg = &m;
	all = gw_facts_ask(p->stmt.worker, p->arena, &q, &n);
	TRY(gw_stmt_check(&p->stmt, p->arena));
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_reclaimed *r = all[i].call.reply;

		if (!gw_facts_answered(&all[i], &q))
			continue;
		sum[0]++;
		sum[1] += r->groups;
		sum[2] += r->kept;
		sum[3] += r->rows;
		sum[4] += r->bytes;
	}
	p->rows = gw_rows_new(p->arena, N_COLUMNS);
	v = gw_rows_add(p->rows);
	for (uint32_t i = 0; i < N_COLUMNS; i++)
		v[i] = val_int(EX_INT8, (int64_t)sum[i]);
	return NULL;
}
