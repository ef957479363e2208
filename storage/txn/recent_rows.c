#include "storage/txn/recent_rows.h"

#include "base/cur_inline.h"
#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/txn/tablelocks.h"

/* Fewer preconditions are cheap to read. */
#define CONDS_MIN  256u
#define LIST_BYTES (512u << 10)
#define WANTED_US  1000000u

struct st_recent_rows {
	struct st_gid gid;
	uint32_t table;
	uint64_t wanted_until_us;
	uint64_t version; /* st_group_changes before the rows were read */
	struct buf list;  /* each row's key and stamp, in the scans' order */
};

struct st_recent_rows *
st_recent_rows_new(struct arena *a)
{
	struct st_recent_rows *r = NEW(a, struct st_recent_rows);

	buf_init(&r->list, a);
	return r;
}

static bool
is_for(const struct st_recent_rows *r, const struct st_group *g, uint32_t table)
{
	return r->table == table && st_gid_eq(r->gid, g->gid) &&
	       st_group_is_leader(g);
}

uint64_t
st_recent_rows_begin(const struct st_group *g, uint32_t table)
{
	const struct st_recent_rows *r = g->node->rowlocks->recent;

	return is_for(r, g, table) &&
		       world_mono_us(g->node->world) < r->wanted_until_us
		   ? st_group_changes(g, table)
		   : 0;
}

void
st_recent_rows_add(const struct st_group *g, uint32_t table, uint64_t version,
    const struct cl_row *rows, uint32_t n)
{
	struct st_recent_rows *r = g->node->rowlocks->recent;
	struct cl_row_head h;

	if (!is_for(r, g, table))
		return;
	if (version != r->version)
		r->list.len = 0;
	r->version = version;
	for (uint32_t i = 0; i < n && r->list.len < LIST_BYTES &&
			     cl_row_head(rows[i].value, &h);
	     i++) {
		buf_lenstr(&r->list, rows[i].key);
		buf_le64(&r->list, h.stamp);
	}
}

/* Both are usually in key order. Another order only fails the proof. */
static bool
has_all(struct str list, const struct cl_cond *c, const struct cl_cond *end)
{
	struct cur rest = {(const uint8_t *)list.p, list.len, false};

	for (; c < end; c++) {
		struct str key;
		cl_stamp stamp;

		if (c->kind == CL_COND_SCHEMA || c->kind == CL_COND_UNSHARED)
			continue;
		if (c->kind != CL_COND_STAMP)
			return false;
		do {
			key = cur_take_lenstr(&rest);
			stamp = cur_take_le(&rest, sizeof stamp);
		} while (!rest.bad && !str_eq(key, c->key));
		if (rest.bad || stamp != c->arg)
			return false;
	}
	return true;
}

bool
st_recent_rows_prove(const struct st_group *g, const struct cl_propose *m)
{
	struct st_recent_rows *r = g->node->rowlocks->recent;
	const struct cl_cond *middle;
	uint32_t table;
	bool proven;

	if (m->n_conds < CONDS_MIN || g->node->conf.no_shortcuts)
		return false;
	middle = &m->conds[m->n_conds / 2];
	if (middle->kind != CL_COND_STAMP)
		return false;
	table = st_table_of_key(middle->key);
	proven = is_for(r, g, table) &&
		 (r->version == st_group_changes(g, table) ||
		     mutate("recent_rows_outdated")) &&
		 has_all(buf_view(&r->list), m->conds, m->conds + m->n_conds);
	r->gid = g->gid;
	r->table = table;
	r->wanted_until_us = world_mono_us(g->node->world) + WANTED_US;
	r->list.len = 0;
	return proven;
}
