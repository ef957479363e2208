#include "storage/repair/values.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/order.h"
#include "base/probe.h"
#include "cluster/row.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/repair/page.h"
#include "storage/repair/resync_int.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"

#define ROWS_MAX 16384u /* of a page */
#define APPLY_US 1000000u
#define CALL_US  10000000u

/* ---- reading ---- */

struct row {
	uint64_t version, value; /* digests; the first is the sort key */
	struct str key;          /* if the page keeps keys */
	uint16_t group;
	/* The other replicas with this version, by the bits of their ranks. */
	uint16_t agree, differ;
};
_Static_assert(CL_COPIES_MAX <= 16, "each replica has a bit");

struct page {
	struct st_check *check;
	struct str first, last; /* `last` may be empty */
	struct st_values_step step;
	struct str reached; /* the last key that was read */
	struct row *rows;
	uint32_t n, cap;
	uint64_t *applied; /* by group */
	bool keeps_keys;
};

static void
add_row(struct page *p, uint16_t group, struct str key, struct str value)
{
	struct cl_row_head h;

	if (!cl_row_head(value, &h)) {
		p->check->wrong[group] = true;
		return;
	}
	if (h.flags & CL_ROW_TOMBSTONE)
		return;
	p->rows = arena_more(
	    p->check->arena, p->rows, p->n, &p->cap, sizeof *p->rows);
	p->rows[p->n++] = (struct row){cl_row_digest(key, 0, h.stamp),
	    st_page_digest(key, value),
	    p->keeps_keys ? arena_str(p->check->arena, key) : STR_NONE,
	    .group = group};
}

/* A finding names one shard, so the rows of a page come from only one. */
static bool
leaves_shard(struct page *p, struct str key, struct str *end)
{
	const struct st_check *x = p->check;
	struct str pk = str_skip(key, CL_KEY_PREFIX);

	if (!x->shards || p->last.len)
		return false;
	if (end->len)
		return str_cmp(pk, *end) >= 0;
	*end = st_stored_shard(x->arena, x->shards, pk).end;
	p->step.rows = cl_shard_keys(x->shards, cl_shard_at(x->shards, pk));
	return false;
}

/* A page that begins a comparison concerns only the groups of its rows. */
static void
read_applied(struct kv *kv, struct page *p)
{
	const struct st_check *x = p->check;
	bool *has_rows = NEW_N(x->arena, bool, x->placement->n_slots);

	for (uint32_t i = 0; i < p->n; i++)
		has_rows[p->rows[i].group] = true;
	for (uint32_t i = 0; i < x->placement->n_slots; i++)
		if (p->last.len ? x->wanted[i] : has_rows[i])
			p->applied[i] = st_pull_read_applied(
			    kv, x->arena, st_check_gid(x, i));
}

static void
read_job(struct kv *kv, void *arg)
{
	struct page *p = arg;
	struct st_check *x = p->check;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v, shard_end = STR_NONE;
	struct buf reached;
	bool spent = false;

	p->n = 0;
	p->step.next = STR_NONE;
	buf_init(&reached, x->arena);
	st_check_begin(x, kv);
	for (bool more = kv_seek(c, p->first, &k, &v);
	     more && st_check_within(k, x->table) &&
	     (!p->last.len || cl_key_cmp(k, p->last) <= 0);) {
		int group = st_check_group(x, k);

		if (spent || (group >= 0 && leaves_shard(p, k, &shard_end))) {
			p->step.next = arena_str(x->arena, k);
			break;
		}
		spent = st_check_spend(x, k, v) || x->rows == ROWS_MAX;
		if (group < 0) {
			more = st_check_skip(x, c, &k, &v);
			continue;
		}
		add_row(p, (uint16_t)group, k, v);
		buf_set(&reached, k);
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
	p->reached = buf_view(&reached);
	read_applied(kv, p);
}

static struct page
read_page(
    struct st_check *x, struct str first, struct str last, bool keeps_keys)
{
	struct page p = {x, first, last, .keeps_keys = keeps_keys,
	    .applied = NEW_N(x->arena, uint64_t, x->placement->n_slots)};

	engine_run_slow(
	    x->node->engine, ST_LANE_SCRUB, ENGINE_READ, read_job, &p);
	ASSERT(p.n <= ROWS_MAX);
	return p;
}

/* Returns false unless the replica is complete and applies that index in time.
 */
static bool
await_applied(const struct st_check *x, struct cl_log_index at, uint64_t until)
{
	enum cl_refusal why;
	struct st_group *g =
	    st_group_open(x->node, st_check_gid(x, at.group), 0, until, &why);

	while (g && st_group_complete(g) && g->raft->applied < at.index)
		if (cond_wait(&g->changed, until) != WAKE_EVENT)
			return false;
	return g && st_group_complete(g);
}

/* ---- answering ---- */

static void
answer(struct st_check *x, struct arena *a, const struct cl_values_get *m,
    struct cl_values *out)
{
	uint64_t until = world_mono_us(x->node->world) + APPLY_US;
	uint32_t groups = x->placement->n_slots;
	bool *asked = NEW_N(x->arena, bool, groups);
	struct buf digests;
	struct page p;

	for (uint32_t i = 0; i < m->n_groups; i++) {
		struct cl_log_index at = m->groups[i];

		if (at.group < groups && x->wanted[at.group])
			asked[at.group] = await_applied(x, at, until);
	}
	x->wanted = asked;
	p = read_page(x, m->first, m->last, false);
	buf_init(&digests, a);
	for (uint32_t i = 0; i < p.n; i++) {
		buf_le64(&digests, p.rows[i].version);
		buf_le64(&digests, p.rows[i].value);
	}
	out->digests = buf_view(&digests);
	out->next = arena_str(a, p.step.next);
	out->groups = NEW_N(a, struct cl_log_index, groups);
	for (uint32_t i = 0; i < groups; i++)
		if (x->wanted[i])
			out->groups[out->n_groups++] =
			    (struct cl_log_index){(uint16_t)i, p.applied[i]};
}

struct err *
st_values_serve(struct st_node *n, struct arena *a,
    const struct cl_values_get *m, uint64_t catalog, struct cl_values *out)
{
	struct cur key = cur_of(m->first);
	uint32_t table = cur_be32(&key);
	struct st_scratch *s;
	struct st_check x;

	memset(out, 0, sizeof *out);
	if (!st_check_within(m->first, table) ||
	    !st_check_within(m->last, table))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed range of a comparison");
	if (n->state != ST_NODE_SERVING ||
	    !st_catalog_wait(n, catalog, world_mono_us(n->world) + APPLY_US))
		return NULL;
	s = st_scratch_new(n, "values");
	x = (struct st_check){
	    n, s->arena, .catalog = st_catalog_pin(n, s->arena)};
	if (st_check_open(&x, table, NULL) && x.placement->id == m->placement)
		answer(&x, a, m, out);
	st_scratch_free(s);
	return NULL;
}

/* ---- asking ---- */

/* The poll of one group. Its sets of replicas are like those of a row. */
struct poll {
	uint16_t self, asked, answered;
	bool open;        /* a row still lacks a majority */
	uint64_t applied; /* the highest index at which a replica was read */
};

struct comparison {
	struct st_check *check;
	struct page own; /* sorted by version */
	struct poll *polls;
	/* The other replicas first apply as much as this one had. */
	bool aligned;
};

static struct row *
find_row(const struct comparison *c, uint64_t version)
{
	return bsearch(&(struct row){.version = version}, c->own.rows, c->own.n,
	    sizeof *c->own.rows, order_u64);
}

static uint32_t
replicas_of(const struct comparison *c, uint32_t group)
{
	return c->check->placement->slots[group].n;
}

static uint16_t
bit_of(const struct comparison *c, uint32_t group, uint32_t member)
{
	const struct cl_slot_map *map = &c->check->placement->slots[group];

	for (uint32_t i = 0; i < map->n; i++)
		if (map->members[i] == member)
			return (uint16_t)(1u << i);
	return 0;
}

static uint32_t
count_of(unsigned replicas)
{
	return (uint32_t)__builtin_popcount(replicas);
}

static bool
has_majority(const struct comparison *c, const struct row *r)
{
	return 2 * (count_of(r->agree) + 1) > replicas_of(c, r->group);
}

static void
take_digests(struct comparison *c, uint32_t member, struct str digests)
{
	struct cur in = cur_of(digests);

	while (in.left >= 2 * sizeof(uint64_t)) {
		struct row *r = find_row(c, cur_le64(&in));
		uint64_t value = cur_le64(&in);

		if (r && (r->value == value || mutate("values_not_compared")))
			r->agree |= bit_of(c, r->group, member);
		else if (r)
			r->differ |= bit_of(c, r->group, member);
	}
}

/* Keeps those groups in the request that the reply covers. Both lists ascend.
 */
static void
keep_answered(
    struct comparison *c, struct cl_values_get *m, const struct cl_values *in)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < m->n_groups && n < in->n_groups; i++) {
		struct poll *p = &c->polls[m->groups[i].group];

		if (in->groups[n].group != m->groups[i].group)
			continue;
		if (in->groups[n].index > p->applied)
			p->applied = in->groups[n].index;
		m->groups[n++] = m->groups[i];
	}
	m->n_groups = n;
}

/* Asks a node for all groups whose polls are open and that it has. */
static void
ask(struct comparison *c, uint32_t member)
{
	const struct st_check *x = c->check;
	struct st_node *n = x->node;
	struct cl_values_get m = {x->placement->id, c->own.first,
	    c->own.reached,
	    .groups =
		NEW_N(x->arena, struct cl_log_index, x->placement->n_slots)};

	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		if (!c->polls[i].open || !bit_of(c, i, member))
			continue;
		c->polls[i].asked |= bit_of(c, i, member);
		m.groups[m.n_groups++] = (struct cl_log_index){
		    (uint16_t)i, c->aligned ? c->own.applied[i] : 0};
	}
	while (m.n_groups && m.first.len) {
		const struct cl_values *in;
		struct st_reply_msg reply;

		if (!st_link_alive(n, member) ||
		    st_member_call(n, x->arena, member, CL_MSG_VALUES_GET, &m,
			world_mono_us(n->world) + CALL_US, &reply) ||
		    reply.kind != CL_MSG_VALUES)
			return;
		in = reply.msg;
		/* The other node may have read by a newer catalog. */
		if ((in->next.len && cl_key_cmp(in->next, m.first) <= 0) ||
		    !st_catalog_wait(
			n, reply.catalog, world_mono_us(n->world) + APPLY_US))
			return;
		take_digests(c, member, in->digests);
		keep_answered(c, &m, in);
		m.first = in->next;
	}
	for (uint32_t i = 0; i < m.n_groups; i++)
		c->polls[m.groups[i].group].answered |=
		    bit_of(c, m.groups[i].group, member);
}

/* Returns the next node to ask, or 0. Each replica begins with its successor,
 * which spreads the work. */
static uint32_t
next_to_ask(struct comparison *c)
{
	const struct cl_placement *p = c->check->placement;

	for (uint32_t i = 0; i < p->n_slots; i++)
		c->polls[i].open = false;
	for (const struct row *r = c->own.rows; r < c->own.rows + c->own.n; r++)
		c->polls[r->group].open |= !has_majority(c, r);
	for (uint32_t i = 0; i < p->n_slots; i++)
		for (uint32_t k = 1; c->polls[i].open && k < p->slots[i].n;
		     k++) {
			uint32_t rank = (count_of(c->polls[i].self - 1u) + k) %
					p->slots[i].n;

			if (!(c->polls[i].asked >> rank & 1))
				return p->slots[i].members[rank];
		}
	return 0;
}

/* Returns whether a row without a majority has another value elsewhere. */
static bool
poll_replicas(struct comparison *c)
{
	struct st_check *x = c->check;
	struct row *end = c->own.rows + c->own.n;
	bool disputed = false;
	uint32_t member;

	for (uint32_t i = 0; i < x->placement->n_slots; i++)
		c->polls[i] =
		    (struct poll){.self = bit_of(c, i, x->node->id.member)};
	for (struct row *r = c->own.rows; r < end; r++)
		r->agree = r->differ = 0;
	while ((member = next_to_ask(c)))
		ask(c, member);
	for (const struct row *r = c->own.rows; r < end; r++) {
		const struct poll *p = &c->polls[r->group];

		ASSERT(p->self && !((r->agree | r->differ) & p->self));
		if (has_majority(c, r))
			continue;
		disputed |= r->differ != 0;
		/* A verdict needs every vote, and a comparison at least one. */
		x->postponed |=
		    r->differ ? p->answered != p->asked : !p->answered;
	}
	return disputed;
}

static bool
is_tie(const struct row *r)
{
	return count_of(r->agree) + 1 == count_of(r->differ);
}

/* Of two equal parties, the one without the group's preferred leader reports
 * the tie. */
static bool
is_outvoted(const struct comparison *c, const struct row *r)
{
	unsigned own = r->agree | c->polls[r->group].self;

	if (!is_tie(r))
		return count_of(own) < count_of(r->differ);
	return __builtin_ctz(r->differ) < __builtin_ctz(own);
}

/* The parts of a large transaction can write one version twice. So a row is
 * wrong only if it is unchanged once this replica has applied as much as the
 * others had. */
static void
confirm(struct comparison *c)
{
	struct st_check *x = c->check;
	uint64_t until = world_mono_us(x->node->world) + APPLY_US;
	struct st_check again = *x;
	struct str from = c->own.first;
	struct st_values_step *out = &c->own.step;
	uint32_t ties = 0;

	for (uint32_t i = 0; i < x->placement->n_slots; i++)
		x->postponed |=
		    c->polls[i].open &&
		    !await_applied(x,
			(struct cl_log_index){(uint16_t)i, c->polls[i].applied},
			until);
	again.wrong = NEW_N(x->arena, bool, x->placement->n_slots);
	while (from.len && !x->postponed) {
		struct page p = read_page(&again, from, c->own.reached, true);

		for (uint32_t i = 0; i < p.n; i++) {
			const struct row *r = find_row(c, p.rows[i].version);

			if (!r || r->value != p.rows[i].value ||
			    !is_outvoted(c, r))
				continue;
			CODE_PROBE("value_outvoted", true);
			if (!is_tie(r) || mutate("scrub_breaks_ties"))
				x->wrong[r->group] = true;
			else if (ties++ < ST_TIES_LISTED)
				out->tied[out->n_tied++] = p.rows[i].key;
		}
		from = p.step.next;
	}
	if (!ties)
		return;
	metric_inc(M_NODE_SCRUB_DIFFERENCES);
	LOG(x->node->world, LOG_ERROR, "scrub", "undecided", "table=%u rows=%u",
	    x->table, ties);
}

struct st_values_step
st_values_compare(struct st_check *x, struct str from)
{
	struct comparison c = {.check = x};

	if (!st_check_within(from, x->table))
		from = st_check_first_key(x, x->table);
	c.own = read_page(x, from, STR_NONE, false);
	if (!c.own.n)
		return c.own.step;
	qsort(c.own.rows, c.own.n, sizeof *c.own.rows, order_u64);
	c.polls = NEW_N(x->arena, struct poll, x->placement->n_slots);
	if (poll_replicas(&c) && !x->postponed) {
		c.aligned = true;
		if (poll_replicas(&c) && !x->postponed)
			confirm(&c);
	}
	for (uint32_t i = 0; i < x->placement->n_slots; i++)
		x->postponed |= c.polls[i].open && st_check_is_outdated(x, i);
	return c.own.step;
}
