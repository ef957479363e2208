#include "gateway/txn/key_leases.h"

#include <xxhash.h>

#include "cluster/locks.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/worker.h"

#define LEASES  4096u
#define TABLES  64u
#define KEY_MAX 51u
/* A table is referenced often if so many commits need it within a period. A
 * refusal holds for as long. */
#define OFTEN     8u
#define PERIOD_US 1000000u
/* Of one part. */
#define KEYS_MAX 64u
/* A lease with less time left is not used. */
#define MARGIN CL_STAMP_OF_MS(120)

struct lease {
	cl_stamp end;
	uint64_t token;   /* of the row locks that its leader was granting */
	uint32_t version; /* of the table */
	uint8_t len;
	char key[KEY_MAX];
};

struct demand {
	uint32_t table;
	uint32_t commits, before; /* in this period, and in the previous one */
	uint64_t period;
	uint64_t refused_until_us;
};

/* Both arrays are indexed by a hash, and a collision evicts. */
struct gw_key_leases {
	struct lease *leases; /* NULL before the first one */
	struct demand tables[TABLES];
};

struct request {
	struct gw_errand errand;
	struct cl_key_lease m;
	size_t part;
};

static struct gw_key_leases *
cache_of(struct gw_worker *w)
{
	if (!w->key_leases)
		w->key_leases = NEW(w->world->arena, struct gw_key_leases);
	return w->key_leases;
}

static struct lease *
lease_of(struct gw_worker *w, struct str key)
{
	struct gw_key_leases *all = cache_of(w);

	if (!all->leases)
		all->leases = NEW_N(w->world->arena, struct lease, LEASES);
	return &all->leases[XXH3_64bits(key.p, key.len) % LEASES];
}

static struct demand *
demand_of(struct gw_worker *w, uint32_t table)
{
	struct demand *d = &cache_of(w)->tables[table % TABLES];

	if (d->table != table)
		*d = (struct demand){.table = table};
	return d;
}

/* Counts one commit that needs the table. */
static bool
is_in_demand(struct gw_worker *w, uint32_t table)
{
	uint64_t now = world_mono_us(w->world), period = now / PERIOD_US;
	struct demand *d = demand_of(w, table);

	if (d->period != period) {
		d->before = d->period + 1 == period ? d->commits : 0;
		d->commits = 0;
		d->period = period;
	}
	return (++d->commits >= OFTEN || d->before >= OFTEN) &&
	       now >= d->refused_until_us;
}

/* The rows of unique indexes and of partitions can pass to another table
 * without a new version of the children. */
static bool
has_leases(const struct gw_stmt *s, const struct cl_table *t)
{
	return t->version && !t->index && !t->partitioning.parent &&
	       !cl_id_is_temp(t->id) &&
	       !cl_find(gw_catalog_now(s->worker->catalog), CL_HOLD, t->id);
}

static bool
suits(struct gw_stmt *s, const struct gw_commit_part *p)
{
	uint32_t n = p->msg.n_conds - p->n_schemas, keys = 0;
	bool wanted = true;

	if (p->msg.n_writes || !n)
		return false;
	for (uint32_t i = p->n_schemas; i < p->msg.n_conds; i++)
		keys += p->msg.conds[i].kind != CL_COND_LOCKED;
	if (keys > KEYS_MAX)
		return false;
	/* A lease does not protect the unique values of a row, and its request
	 * waits for row locks. */
	for (uint32_t i = 0; i < n; i++)
		if (p->asked[i]->cond != GW_IF_PRESENT || p->asked[i]->stamp ||
		    p->asked[i]->unlocked ||
		    p->msg.conds[p->n_schemas + i].key.len > KEY_MAX ||
		    !has_leases(s, p->asked[i]->table->t))
			return false;
	for (uint32_t i = 0; i < p->n_schemas; i++)
		wanted &= is_in_demand(s->worker, p->tables[i]->t->id);
	return wanted;
}

/* Returns when the first lease of the part ends, or 0 if one is missing. Raises
 * what the session has seen, so that a child is committed after its parent. */
static cl_stamp
cached_end(struct gw_stmt *s, const struct gw_commit_part *p)
{
	cl_stamp end = UINT64_MAX;

	for (uint32_t i = p->n_schemas; i < p->msg.n_conds; i++) {
		struct str key = p->msg.conds[i].key;
		const struct lease *l = lease_of(s->worker, key);

		if (!str_eq(key, str_of(l->key, l->len)) ||
		    l->version != p->asked[i - p->n_schemas]->table->t->version)
			return 0;
		/* Only the leader can verify a lock from another tenure. */
		if (p->msg.conds[i].kind == CL_COND_LOCKED &&
		    (p->msg.conds[i].arg & ~CL_TOKEN_STRENGTH) != l->token)
			return 0;
		gw_stmt_saw(s, l->end - CL_KEY_LEASE);
		end = l->end < end ? l->end : end;
	}
	return end;
}

static void
remember(struct gw_stmt *s, const struct gw_commit_part *p,
    const struct cl_proposed *granted)
{
	for (uint32_t i = p->n_schemas; i < p->msg.n_conds; i++) {
		struct str key = p->msg.conds[i].key;
		struct lease *l = lease_of(s->worker, key);

		l->end = granted->stamp;
		l->token = granted->index;
		l->version = p->asked[i - p->n_schemas]->table->t->version;
		l->len = (uint8_t)key.len;
		memcpy(l->key, key.p, key.len);
	}
}

static void
note_refusal(struct gw_worker *w, const struct gw_commit_part *p)
{
	for (uint32_t i = 0; i < p->n_schemas; i++)
		demand_of(w, p->tables[i]->t->id)->refused_until_us =
		    world_mono_us(w->world) + PERIOD_US;
}

static const void *
message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_key_lease *m = &CONTAINER(e, struct request, errand)->m;

	(void)now;
	m->epoch = p->epoch;
	return m;
}

/* Asks the leaders of n parts side by side. */
static void
acquire(struct gw_stmt *s, struct arena *a, const struct gw_commit *c,
    struct request *requests, size_t n)
{
	struct gw_proposal *ps = NEW_N(a, struct gw_proposal, n);

	for (size_t i = 0; i < n; i++) {
		const struct gw_part *m = &c->parts[requests[i].part].msg;

		requests[i].errand =
		    (struct gw_errand){.kind = CL_MSG_KEY_LEASE,
			.what = "transaction",
			.message = message_ev,
			.stage = true};
		requests[i].m = (struct cl_key_lease){.placement = m->placement,
		    .slot = m->slot,
		    .conds = m->conds,
		    .n_conds = m->n_conds};
		ps[i] = (struct gw_proposal){
		    .msg = gw_part_proposal(m), .errand = &requests[i].errand};
	}
	gw_propose_run(s, a, ps, n);
	for (size_t i = 0; i < n; i++)
		if (ps[i].outcome == GW_END_APPLIED &&
		    ps[i].answer->stamp > CL_KEY_LEASE)
			remember(s, &c->parts[requests[i].part], ps[i].answer);
		else
			note_refusal(s->worker, &c->parts[requests[i].part]);
}

static bool
is_usable(const struct gw_worker *w, cl_stamp end)
{
	return end > MARGIN + gw_clock_now(gw_peers_clock(w->peers),
				  world_mono_us(w->world));
}

/* Sets which parts suit leases, and asks for the missing ones if that leaves
 * one group. The round trip would not pay otherwise. */
static void
prepare(
    struct gw_stmt *s, struct arena *a, const struct gw_commit *c, bool *suited)
{
	struct request *requests = NEW_N(a, struct request, c->n);
	size_t n = 0, others = 0;

	for (size_t i = 0; i < c->n; i++) {
		suited[i] = suits(s, &c->parts[i]);
		others += !suited[i];
		if (suited[i] &&
		    !is_usable(s->worker, cached_end(s, &c->parts[i])))
			requests[n++].part = i;
	}
	if (n && others == 1)
		acquire(s, a, c, requests, n);
}

bool
gw_key_leases_apply(struct gw_stmt *s, struct arena *a,
    const struct gw_commit *c, struct gw_commit *out)
{
	cl_stamp first_end = UINT64_MAX;
	bool *suited = NEW_N(a, bool, c->n);

	prepare(s, a, c, suited);
	*out = *c;
	out->parts = NEW_N(a, struct gw_commit_part, c->n);
	out->n = 0;
	for (size_t i = 0; i < c->n; i++) {
		cl_stamp end = suited[i] ? cached_end(s, &c->parts[i]) : 0;

		if (!is_usable(s->worker, end))
			out->parts[out->n++] = c->parts[i];
		else if (end < first_end)
			first_end = end;
	}
	/* The precondition needs a key of its group, and borrows a write's. */
	for (size_t i = 0; out->n < c->n && i < out->n; i++)
		if (out->parts[i].msg.n_writes)
			*gw_part_add_conds(a, &out->parts[i].msg, 1) =
			    (struct cl_cond){CL_COND_LEASED,
				out->parts[i].msg.writes[0].key, first_end};
	return out->n && out->n < c->n;
}
