#include "storage/txn/key_leases.h"

#include <xxhash.h>

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "storage/raft/lease.h"
#include "storage/txn/propose.h"
#include "storage/txn/tablelocks.h"
#include "storage/txn/tenure.h"

/* Keys, and tables, with the same hash share a record. That can only cause a
 * needless wait or refusal. */
#define KEYS   32768u
#define TABLES 512u
/* A table gets no leases for so long after one of its keys was removed or
 * locked FOR UPDATE; the second value holds if that had to wait for a lease. */
#define QUIET_US      2000000u
#define LONG_QUIET_US 20000000u
/* The ordinary commit is better than a longer wait for locks. */
#define REQUEST_US 50000u
/* An entry is not begun with less of its lease left. */
#define MARGIN CL_STAMP_OF_MS(50)

struct table {
	cl_stamp end;       /* of its last lease */
	cl_stamp inherited; /* of those that other nodes have granted */
	uint64_t quiet_until_us;
};

struct st_key_leases {
	struct arena *arena;
	cl_stamp *ends; /* by key; NULL before the first lease */
	struct table tables[TABLES];
};

struct st_key_leases *
st_key_leases_new(struct arena *a)
{
	struct st_key_leases *l = NEW(a, struct st_key_leases);

	l->arena = a;
	return l;
}

static struct table *
table_of(const struct st_node *n, uint32_t id)
{
	return &n->rowlocks->leases->tables[id % TABLES];
}

static cl_stamp *
end_of(const struct st_node *n, struct str key)
{
	return &n->rowlocks->leases->ends[XXH3_64bits(key.p, key.len) % KEYS];
}

static bool
has_level(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_KEY_LEASES);
}

/* ---- granting ---- */

/* A writer that lacks a new foreign key is refused once the group has the
 * table's version. An ordinary commit brings it there. */
static bool
may_grant(const struct st_prop *p)
{
	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];
		uint32_t table = cl_key_table(c->key);

		if (world_mono_us(p->node->world) <
			table_of(p->node, table)->quiet_until_us ||
		    (c->kind == CL_COND_SCHEMA &&
			st_group_applied_schema(p->group, table) <
			    cl_schema_version(c)))
			return false;
	}
	return has_level(p->node);
}

/* Leases are not logged. They count from an applied entry, so that a successor
 * knows a bound for them. */
static void
grant(struct st_prop *p)
{
	struct st_key_leases *l = p->node->rowlocks->leases;
	cl_stamp end = p->group->applied_stamp + CL_KEY_LEASE;

	if (!l->ends)
		l->ends = NEW_N(l->arena, cl_stamp, KEYS);
	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		struct str key = p->m->conds[i].key;
		struct table *t = table_of(p->node, cl_key_table(key));

		if (p->m->conds[i].kind != CL_COND_PRESENT)
			continue;
		*end_of(p->node, key) =
		    cl_stamp_max(*end_of(p->node, key), end);
		t->end = cl_stamp_max(t->end, end);
	}
	p->out->outcome = CL_APPLIED;
	p->out->stamp = end;
	p->out->index = st_tenure_token(p->group);
	metric_inc(M_NODE_KEY_LEASES);
}

/* The request locks and checks its keys as a child's commit would. */
static void
run(struct st_prop *p)
{
	const struct st_entry empty = {.kind = ST_ENTRY_EMPTY};

	if (p->group->last_stamp + CL_KEY_LEASE / 4 < st_now(p->node) &&
	    engine_writable(p->node->engine))
		(void)st_propose_entry(p->group, &empty);
	p->deadline_us = world_mono_us(p->node->world) + REQUEST_US;
	if (st_prop_lock(p) == ST_LOCKS_GRANTED && st_prop_conditions(p) &&
	    st_group_confirm(p->group, &p->ballot, p->deadline_us) &&
	    !st_prop_now(p) && may_grant(p))
		grant(p);
	st_prop_unlock(p, false);
}

struct err *
st_key_lease_serve(struct st_node *n, struct arena *a,
    const struct cl_key_lease *m, uint64_t catalog, struct cl_proposed *out)
{
	static const uint8_t none[16];
	const struct cl_propose as = {.placement = m->placement,
	    .slot = m->slot,
	    .epoch = m->epoch,
	    .session = str_of(none, sizeof none),
	    .send = 1,
	    .conds = m->conds,
	    .n_conds = m->n_conds};
	struct st_prop p = {.node = n,
	    .arena = a,
	    .m = &as,
	    .out = out,
	    .deadline_us = world_mono_us(n->world) + REQUEST_US};

	memset(out, 0, sizeof *out);
	TRY(st_prop_message(a, &as));
	for (uint32_t i = 0; i < m->n_conds; i++)
		if (m->conds[i].kind != CL_COND_SCHEMA &&
		    m->conds[i].kind != CL_COND_LOCKED &&
		    !st_cond_shares_row(&m->conds[i]))
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "malformed request for a key lease");
	if (!st_prop_open(&p, catalog))
		return NULL;
	if (!st_prop_now(&p) && may_grant(&p) &&
	    p.group->n_proposals < ST_PROPOSALS_MAX) {
		p.group->n_proposals++;
		run(&p);
		p.group->n_proposals--;
	}
	if (!out->outcome)
		*out = (struct cl_proposed){.outcome = CL_FALSE};
	return NULL;
}

/* ---- removing a key ---- */

static void
keep_quiet(const struct st_node *n, struct table *t, uint64_t us)
{
	uint64_t until = world_mono_us(n->world) + us;

	if (until > t->quiet_until_us)
		t->quiet_until_us = until;
}

/* Returns the end of the leases that this node has granted for a key that is to
 * be removed or locked. */
static cl_stamp
note_removal(const struct st_node *n, struct str key)
{
	struct table *t = table_of(n, cl_key_table(key));
	cl_stamp end = t->end ? cl_stamp_min(t->end, *end_of(n, key)) : 0;

	keep_quiet(n, t, end && end >= st_now(n) ? LONG_QUIET_US : QUIET_US);
	return mutate("key_leases_ignored") ? 0 : end;
}

/* Safety does not depend on this wait. Without it the search for children would
 * move their groups' timestamps into the future. */
static void
await_end(struct st_node *n, cl_stamp end)
{
	cl_stamp now = end ? st_now(n) : 0;

	if (end <= now)
		return;
	metric_inc(M_NODE_KEY_LEASE_WAITS);
	fiber_sleep(n->world,
	    world_mono_us(n->world) +
		(CL_STAMP_MS(cl_stamp_min(end - now, CL_KEY_LEASE)) + 1) *
		    1000);
}

cl_stamp
st_key_leases_end(
    const struct st_group *g, const struct cl_write *keys, uint32_t n)
{
	cl_stamp end = mutate("key_leases_not_inherited")
			   ? 0
			   : g->inherited_stamp + CL_KEY_LEASE;

	for (uint32_t i = 0; i < n; i++)
		end = cl_stamp_max(end, note_removal(g->node, keys[i].key));
	if (!has_level(g->node) && mutate("key_leases_need_known_level"))
		return 0;
	return g->node->conf.level >= CL_FEATURE_KEY_LEASES ? end : 0;
}

cl_stamp
st_key_leases_table_end(const struct st_group *g, uint32_t table)
{
	return cl_stamp_max(
	    st_key_leases_end(g, NULL, 0), table_of(g->node, table)->end);
}

/* A predecessor may have known of the feature level before this node. Until it
 * does too, it only waits for the bound, which older callers cannot decode. */
cl_stamp
st_key_leases_report(const struct st_node *n, cl_stamp end)
{
	return has_level(n) ? end : 0;
}

cl_stamp
st_key_leases_outlast(
    const struct st_group *g, const struct cl_write *keys, uint32_t n)
{
	struct st_node *node = g->node;
	cl_stamp end = st_key_leases_end(g, keys, n);

	await_end(node, end);
	return st_key_leases_report(node, end);
}

void
st_key_leases_await(struct st_node *n, struct str key)
{
	await_end(n, cl_stamp_max(note_removal(n, key),
			 table_of(n, cl_key_table(key))->inherited));
}

bool
st_key_leases_recent(struct st_node *n, struct str key)
{
	const struct table *t = table_of(n, cl_key_table(key));
	cl_stamp end = cl_stamp_max(
	    t->end ? cl_stamp_min(t->end, *end_of(n, key)) : 0, t->inherited);

	return end && end + CL_KEY_LEASE >= st_now(n);
}

cl_stamp
st_key_leases_next(const struct st_node *n, uint32_t *table)
{
	for (cl_stamp now = st_now(n); *table < TABLES; ++*table) {
		const struct table *t = table_of(n, *table);

		if (cl_stamp_max(t->end, t->inherited) > now)
			return cl_stamp_max(t->end, t->inherited);
	}
	return 0;
}

void
st_key_leases_inherit(struct st_node *n, uint32_t table, cl_stamp end)
{
	struct table *t = table_of(n, table);

	t->inherited = cl_stamp_max(
	    t->inherited, cl_stamp_min(end, st_now(n) + CL_KEY_LEASE));
}

void
st_key_leases_await_table(struct st_node *n, uint32_t table)
{
	struct table *t = table_of(n, table);

	if (t->end >= st_now(n))
		keep_quiet(n, t, LONG_QUIET_US);
	await_end(n, t->end);
}

/* ---- a proposal ---- */

bool
st_locks_parent_keys(const struct cl_propose *m)
{
	return !m->n_conds && m->n_writes && m->writes->kind == CL_WRITE_LOCK;
}

/* Deletes that ignore foreign keys wait too, so that no later child is
 * accepted.
 */
static cl_stamp
removals_end(const struct st_prop *p)
{
	const struct cl_propose *m = p->m;
	cl_stamp end = 0;

	if (st_locks_parent_keys(m))
		return st_key_leases_end(p->group, m->writes, m->n_writes);
	for (uint32_t i = 0; p->node->rowlocks->leases->ends && i < m->n_writes;
	     i++)
		if (m->writes[i].kind == CL_WRITE_DELETE &&
		    table_of(p->node, cl_key_table(m->writes[i].key))->end)
			end = cl_stamp_max(
			    end, note_removal(p->node, m->writes[i].key));
	return end;
}

static bool
is_leased(const struct cl_propose *m)
{
	return m->n_conds && m->conds[m->n_conds - 1].kind == CL_COND_LEASED;
}

bool
st_key_leases_hold(struct st_prop *p)
{
	const struct cl_propose *m = p->m;
	uint32_t last = m->n_conds - 1;

	await_end(p->node, removals_end(p));
	p->stamp_max = 0;
	if (!is_leased(m) || mutate("key_lease_never_ends"))
		return true;
	if (st_prop_stamp_floor(p) + MARGIN < m->conds[last].arg &&
	    cl_stamp_max(st_now(p->node), p->node->served) + MARGIN <
		m->conds[last].arg) {
		p->stamp_max = m->conds[last].arg;
		return true;
	}
	p->out->failed = last;
	return false;
}
