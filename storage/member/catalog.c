#include "storage/member/catalog.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/mutate.h"
#include "base/priority.h"
#include "cluster/catalog_build.h"
#include "cluster/event_log.h"
#include "cluster/key.h"
#include "expr/text/compiled_rules.h"
#include "storage/engine/checksums.h"
#include "storage/engine/damage.h"
#include "storage/engine/kv.h"
#include "storage/member/join.h"
#include "storage/member/mirrored.h"
#include "storage/member/witness.h"
#include "storage/raft/config.h"
#include "storage/rows/counts.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/liveness.h"
#include "storage/runtime/merger.h"

#define PAGE_BYTES      (2u << 20)
#define WAIT_MAX_US     30000000u
#define PAGED_MAX       64u
#define PAGED_US        10000000u /* between the requests for two pages */
#define BURST_US        20000u    /* at most, between the changes of a burst */
#define POLL_PAUSE_US   10000u
#define DECODED_AT_ONCE 256u /* objects */

/* A snapshot of several pages is kept for the requests that follow the first,
 * so that a fetch ends however often the catalog changes. */
struct st_paged_catalog {
	struct cl_catalog *snap; /* NULL: the slot is free */
	bool alone;              /* from st_witness_alone */
	uint64_t until_us;
};

static void
paged_expire(struct st_catalog_state *c, uint64_t now_us)
{
	for (uint32_t i = 0; i < PAGED_MAX; i++)
		if (c->paged[i].snap && c->paged[i].until_us <= now_us) {
			cl_catalog_unref(c->paged[i].snap);
			c->paged[i].snap = NULL;
		}
}

static struct st_paged_catalog *
paged_find(struct st_node *n, uint64_t version, bool alone)
{
	for (uint32_t i = 0; version && i < PAGED_MAX; i++) {
		struct st_paged_catalog *p = &n->catalog.paged[i];

		if (p->snap && p->alone == alone &&
		    cl_catalog_version(p->snap) == version)
			return p;
	}
	return NULL;
}

/* Evicts nothing: without a free slot, the newest fetch may start again. */
static void
paged_keep(struct st_node *n, struct cl_catalog *c, bool alone)
{
	struct st_paged_catalog *p =
	    paged_find(n, cl_catalog_version(c), alone);

	for (uint32_t i = 0; !p && i < PAGED_MAX; i++)
		if (!n->catalog.paged[i].snap) {
			p = &n->catalog.paged[i];
			p->snap = cl_catalog_ref(c);
			p->alone = alone;
		}
	if (p)
		p->until_us = world_mono_us(n->world) + PAGED_US;
}

static void
drop_ev(void *arg)
{
	struct st_catalog_state *c = arg;

	paged_expire(c, WORLD_FOREVER);
	cl_catalog_unref(c->snap);
	c->snap = NULL;
}

void
st_catalog_init(struct st_node *n)
{
	n->catalog.snap = cl_catalog_new();
	n->catalog.paged = NEW_N(n->arena, struct st_paged_catalog, PAGED_MAX);
	cond_init(&n->catalog.changed, n->world);
	cond_init(&n->catalog.wanted, n->world);
	arena_cleanup(n->arena, drop_ev, &n->catalog);
}

static uint64_t
newest_of(const struct cl_catalog *c, enum cl_kind kind)
{
	const struct cl_object *o;
	uint64_t max = 0;
	size_t at = 0;

	while ((o = cl_each(c, kind, &at)))
		if (o->version > max)
			max = o->version;
	return max;
}

static uint32_t
placements_gone(const struct cl_catalog *c)
{
	const struct cl_object *counter = cl_find(c, CL_COUNTER, 0);
	uint32_t gone = counter ? counter->u.counter.next_placement : 0;
	size_t at = 0;

	while (cl_each(c, CL_PLACEMENT, &at))
		gone--;
	return gone;
}

/* Takes over the reference. */
static void
set(struct st_node *n, struct cl_catalog *c)
{
	const struct cl_catalog *last_view =
	    n->witness ? n->catalog.snap : NULL;
	const struct cl_object *own;
	bool removed = placements_gone(c) != placements_gone(n->catalog.snap);
	uint64_t slots, members;
	bool missed;

	ASSERT(cl_catalog_version(c) >= cl_catalog_version(n->catalog.snap));
	own = cl_find(c, CL_MEMBER, n->id.member);
	n->witness = own && own->u.member.witness && !n->id.rebuilds;
	if (n->witness)
		c = st_witness_view(n, last_view, c);
	missed = n->witness && st_witness_misses_arrival(n, c);
	st_dropped_note(n, n->catalog.snap, c);
	ex_rules_follow(c, cl_catalog_version(n->catalog.snap));
	cl_catalog_unref(n->catalog.snap);
	n->catalog.snap = c;
	if (n->engine && n->engine->checksums &&
	    st_catalog_has_level(n, CL_FEATURE_ROW_CHECKSUMS))
		st_checksums_enable(n->engine->checksums);
	st_merger_configure(n);
	slots = newest_of(c, CL_PLACEMENT);
	members = newest_of(c, CL_MEMBER);
	n->catalog.burst_until_us = 0;
	if (n->catalog.slots_version != slots ||
	    n->catalog.members_version != members)
		st_config_follow(n);
	else
		n->catalog.burst_until_us = world_mono_us(n->world) + BURST_US;
	n->catalog.slots_version = slots;
	n->catalog.members_version = members;
	/* Whoever waits for an entry of theirs would wait for ever. */
	if (removed)
		(void)n->hooks->retire_groups(n);
	if (n->witness)
		st_mirrored_catalog(n, removed || missed);
	LOG(n->world, LOG_TRACE, "catalog", "version", "version=%" PRIu64,
	    cl_catalog_version(c));
	cond_broadcast(&n->catalog.changed);
	cond_broadcast(&n->wakeup);
	n->hooks->wake_backfills(n);
}

bool
st_catalog_takes_part(struct st_node *n)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);
	const struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);

	if (!n->catalog.holds)
		return false;
	if (!p || !p->n_slots || !g || !st_group_loaded(g) || n->id.rebuilds ||
	    mutate("former_voter_believed"))
		return true;
	/* Of the snapshot and the log the newer one knows. */
	return g->raft->last >= cl_catalog_version(n->catalog.snap) ||
	       cl_slot_has(&p->slots[0], n->id.member);
}

static void
held_job(struct kv *kv, void *arg)
{
	bool *held = arg;
	uint8_t key[1 + ST_GID_LEN] = {'G', 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
	struct str v;

	*held = kv_get(kv, KV_META, str_of(key, sizeof key), &v);
	key[0] = 'P';
	*held |= kv_get(kv, KV_META, str_of(key, sizeof key), &v);
}

void
st_catalog_held(struct st_node *n)
{
	bool held = false;

	engine_run(n->engine, ST_LANE_META, ENGINE_READ, held_job, &held);
	n->catalog.holds = held || n->id.founder;
}

void
st_catalog_pace_polls(struct st_node *n)
{
	if (st_catalog_in_burst(n) && !n->catalog.n_waiting && !n->n_leading &&
	    !n->witness)
		(void)cond_wait(&n->catalog.wanted,
		    world_mono_us(n->world) + POLL_PAUSE_US);
}

/* ---- from rows ---- */

struct piece {
	struct piece *next;
	struct str key, value;
};

struct rows_job {
	struct arena *arena;
	struct piece *rows;
	/* No checksum reveals a row whose key has left the table. A catalog
	 * without it would count its object as dropped, and purge the data. */
	int64_t missing;
};

static void
rows_job(struct kv *kv, void *arg)
{
	struct rows_job *j = arg;
	struct piece **tail = &j->rows;
	struct buf prefix;
	struct kv_cur *c;
	struct str k, v;
	bool more;

	j->rows = NULL;
	j->missing =
	    st_count_sum(kv, CL_TABLE_OBJECTS, (struct cl_span){0, 0}).rows;
	buf_init(&prefix, j->arena);
	cl_key_prefix(&prefix, CL_TABLE_OBJECTS, 0);
	c = kv_open(kv, KV_ROWS);
	more = kv_seek(c, buf_view(&prefix), &k, &v);
	while (more && str_has_prefix(k, buf_view(&prefix))) {
		struct piece *p = NEW(j->arena, struct piece);
		struct cl_row_head h;

		kv_need_row(kv, v);
		j->missing -=
		    cl_row_head(v, &h) && !(h.flags & CL_ROW_TOMBSTONE);
		p->key = arena_str(j->arena, k);
		p->value = arena_str(j->arena, v);
		*tail = p;
		tail = &p->next;
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
}

/* Whether the node has by another way got a catalog as new as `c`. */
static bool
is_overtaken(const struct st_node *n, const struct cl_catalog *c)
{
	return cl_catalog_version(c) <= cl_catalog_version(n->catalog.snap);
}

/* It yields, because a large catalog takes seconds. */
static struct err *
add_rows(struct st_node *n, struct cl_catalog *c, struct arena *a,
    const struct rows_job *j)
{
	struct arena *row = arena_new(a, "catalog row");
	struct cl_object o;

	if (j->missing > 0 && !mutate("catalog_rows_uncounted"))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "a row of the catalog is corrupt or missing");
	for (const struct piece *p = j->rows; p && !is_overtaken(n, c);
	     p = p->next) {
		arena_reset(row);
		TRY(cl_object_row_read(row, p->key, p->value, &o));
		/* Only the newest change's number is kept on disk; who has an
		 * older snapshot gets a whole one. */
		o.version = cl_catalog_version(c);
		if (!o.deleted)
			cl_catalog_add(c, &(const struct cl_object *){&o}, 1);
		(void)priority_poll(world_mono_us(n->world));
	}
	return NULL;
}

struct err *
st_catalog_rebuild(struct st_node *n, struct arena *a, struct st_group *g)
{
	struct st_scratch *s;
	struct rows_job j;
	struct cl_catalog *c;
	struct err *e;

	if (g->catalog_version <= cl_catalog_version(n->catalog.snap))
		return NULL;
	s = st_scratch_new(n, "catalog");
	j = (struct rows_job){.arena = s->arena};
	/* Without a catalog the node cannot ask for a snapshot. */
	if ((engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, rows_job,
		 &j) == ENGINE_CORRUPT ||
		j.missing > 0) &&
	    n->engine->damage)
		n->engine->damage->abandon(n->engine->damage,
		    "a row of the catalog is corrupt or missing");
	c = cl_catalog_derive(NULL, g->catalog_version);
	cl_catalog_keep(c, s->arena);
	e = add_rows(n, c, s->arena, &j);
	if (!e && !is_overtaken(n, c))
		set(n, cl_catalog_ref(c));
	e = e ? err_copy(a, e) : NULL;
	st_scratch_free(s);
	return e;
}

static struct err *
apply_entry(struct st_node *n, struct arena *a, const struct st_entry *e)
{
	const struct cl_object **objects =
	    NEW_N(a, const struct cl_object *, e->n_writes + 1);
	size_t count = 0;

	for (uint32_t i = 0; i < e->n_writes; i++) {
		const struct cl_write *w = &e->writes[i];
		struct cl_object *o = NEW(a, struct cl_object);
		enum cl_kind kind;
		uint32_t id;

		if (!cl_object_key_read(w->key, &kind, &id))
			continue;
		if (w->kind == CL_WRITE_DELETE)
			*o = (struct cl_object){.kind = kind,
			    .id = id,
			    .stamp = e->stamp,
			    .deleted = true};
		else
			TRY(cl_object_row_read(a, w->key, w->value, o));
		o->version = e->index;
		objects[count++] = o;
	}
	if (count)
		set(n, cl_catalog_apply(
			   n->catalog.snap, e->index, objects, count));
	return NULL;
}

/* Every replica logs them, so that the loss of a gateway or a leader loses no
 * line. */
static void
log_events(struct st_node *n, const struct st_entry *e)
{
	for (uint32_t i = 0; i < e->n_writes; i++)
		if (e->writes[i].kind == CL_WRITE_PUT)
			cl_event_row_to_log(
			    n->world, e->writes[i].key, e->writes[i].value);
}

void
st_catalog_applied(struct st_node *n, struct st_group *g, uint64_t upto)
{
	struct arena *a = arena_new(n->arena, "catalog");

	for (uint64_t i = g->raft->applied + 1; i <= upto; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;
		struct err *err;

		if (e->kind != ST_ENTRY_PROPOSAL || e->op.outcome != CL_APPLIED)
			continue;
		log_events(n, e);
		if (e->index <= cl_catalog_version(n->catalog.snap))
			continue;
		err = apply_entry(n, a, e);
		/* Proposals to the catalog are checked before they are
		 * appended. */
		if (err)
			LOG(n->world, LOG_ERROR, "catalog", "malformed",
			    "index=%" PRIu64 " error=\"%s\"", e->index,
			    err->message);
	}
	arena_free(a);
}

/* ---- between nodes ---- */

struct err *
st_catalog_adopt(struct st_node *n, struct arena *a, uint64_t version,
    bool full, const struct cl_object_change *changes, size_t n_changes)
{
	struct cl_catalog *c;
	struct err *e = NULL;
	bool yielded = false;

	/* Several fibers may have fetched the same large catalog. */
	while (n->catalog.decoding)
		cond_wait_hard(&n->catalog.changed);
	/* By another way this node knows more already. */
	if (version <= cl_catalog_version(n->catalog.snap))
		return NULL;
	c = cl_catalog_derive(full ? NULL : n->catalog.snap, version);
	n->catalog.decoding = true;
	for (size_t at = 0; !e && at < n_changes; at += DECODED_AT_ONCE) {
		size_t left = n_changes - at;

		yielded |= at && priority_poll(world_mono_us(n->world));
		e = cl_catalog_add_changes(c, a, changes + at,
		    left < DECODED_AT_ONCE ? left : DECODED_AT_ONCE);
	}
	n->catalog.decoding = false;
	if (yielded)
		cond_broadcast(&n->catalog.changed);
	if (e || is_overtaken(n, c))
		cl_catalog_unref(c);
	else
		set(n, c);
	return e;
}

/* Returns false if the page is full. A page is one frame, whatever it holds. */
static bool
page_add(struct arena *a, struct cl_catalog_page *out, uint32_t *cap,
    size_t *bytes, const struct cl_object *o)
{
	struct cl_object_change change;

	if (out->n_objects == CL_OBJECTS_MAX || *bytes >= PAGE_BYTES)
		return false;
	cl_change_of(a, o, &change);
	if (out->n_objects && *bytes + change.body.len > NET_FRAME_MAX / 2)
		return false;
	out->objects =
	    arena_more(a, out->objects, out->n_objects, cap, sizeof change);
	out->objects[out->n_objects++] = change;
	*bytes += change.body.len + 32;
	return true;
}

/* One page of the snapshot's objects above `since`, behind (kind, id). */
static void
fill_page(struct arena *a, const struct cl_catalog *c, uint64_t since,
    const struct cl_catalog_get *m, struct cl_catalog_page *out)
{
	bool first = m->version != out->version;
	size_t at = first ? 0 : (size_t)m->after_id + 1, bytes = 0;
	const struct cl_object *o;
	uint32_t cap = 0;

	for (unsigned kind = first ? 0 : m->after_kind; kind <= CL_KIND_MAX;
	     kind++, at = 0)
		while (!out->more &&
		       (o = cl_catalog_next_change(c, kind, since, &at)))
			if (!out->full || !o->deleted)
				out->more = !page_add(a, out, &cap, &bytes, o);
}

struct err *
st_catalog_get(struct st_node *n, struct arena *a,
    const struct cl_catalog_get *m, bool member, struct cl_catalog_page *out)
{
	uint64_t wait = m->wait_us < WAIT_MAX_US ? m->wait_us : WAIT_MAX_US;
	const struct st_paged_catalog *kept;
	struct cl_catalog *c;
	uint64_t since = m->since;
	bool alone;

	memset(out, 0, sizeof *out);
	if (wait)
		st_catalog_await(
		    n, m->since + 1, world_mono_us(n->world) + wait);
	else if (!m->version && !(n->witness && !member))
		TRY(st_catalog_fresh(n, a, !member));
	alone = n->witness && !member;
	paged_expire(&n->catalog, world_mono_us(n->world));
	kept = paged_find(n, m->version, alone);
	if (kept)
		c = kept->snap;
	else
		c = alone ? st_witness_alone(n, a) : st_catalog_pin(n, a);
	out->version = cl_catalog_version(c);
	if (out->version == 0)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node has not received the catalog yet");
	if (since >= out->version)
		return NULL;
	out->full = since == 0 || since < cl_catalog_floor(c);
	fill_page(a, c, out->full ? 0 : since, m, out);
	if (out->more)
		paged_keep(n, c, alone);
	return NULL;
}

struct str
st_catalog_addrs(struct st_node *n, struct arena *a)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);
	const struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);
	uint32_t leader = g && st_group_loaded(g) && st_catalog_takes_part(n)
			      ? g->raft->leader
			      : 0;
	uint32_t voters = p && p->n_slots ? p->slots[0].n : 0;
	struct buf b;

	if (leader && st_link_silenced(n, leader))
		leader = 0;
	buf_init(&b, a);
	if (leader && leader != n->id.member)
		buf_str(&b, st_member_addr(n, leader));
	/* The second pass adds the voters that have fallen silent. */
	for (uint32_t i = 0; i < 2 * voters; i++) {
		uint32_t member = p->slots[0].members[i % voters];
		struct str addr = st_member_addr(n, member);

		if (member == n->id.member || member == leader || !addr.len ||
		    st_link_silenced(n, member) != (i >= voters))
			continue;
		if (b.len)
			buf_u8(&b, ',');
		buf_str(&b, addr);
	}
	return buf_view(&b);
}
