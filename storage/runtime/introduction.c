#include "storage/runtime/introduction.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/engine/damage.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/life_int.h"

/* ---- addresses ---- */

struct str
st_member_addr(const struct st_node *n, uint32_t member)
{
	const struct cl_object *o = cl_find(n->catalog.snap, CL_MEMBER, member);
	const struct st_known *k = st_known_find(n, member);

	if (!o)
		return STR("");
	return k && k->announced.incarnation > o->u.member.incarnation &&
		       !mutate("announced_address_ignored")
		   ? k->announced.addr
		   : o->u.member.addr;
}

void
st_announced_note(struct st_node *n, const struct cl_member_address *m)
{
	struct cl_member_address *known;

	if (!m->member || m->member == n->id.member || !m->addr.len)
		return;
	known = &st_known(n, m->member)->announced;
	if (m->incarnation <= known->incarnation)
		return;
	known->incarnation = m->incarnation;
	if (!str_eq(known->addr, m->addr))
		known->addr = arena_str(n->arena, m->addr);
}

struct cl_addresses
st_announced(const struct st_node *n, struct arena *a, bool tentative)
{
	struct cl_addresses out = {.members = NEW_N(a, struct cl_member_address,
				       map_count(n->lives->known) + 1)};
	void *v;

	for (size_t at = 0; map_next(n->lives->known, &at, NULL, &v);) {
		const struct st_known *k = v;
		struct cl_member_address m = k->announced;

		if (tentative && k->greeted_from.len)
			m.addr = k->greeted_from;
		if (m.addr.len && out.n_members < CL_OBJECTS_MAX &&
		    !st_life_removed(n, k->announced.member))
			out.members[out.n_members++] = m;
	}
	return out;
}

/* Below the feature level there is no roster, but the membership file has some
 * of the addresses. */
static const struct st_membership *
membership(const struct st_node *n)
{
	static const struct st_membership none;

	return n->engine->damage && !n->lives->has_roster
		   ? &n->engine->damage->own
		   : &none;
}

struct str
st_former_addr(const struct st_node *n)
{
	const struct st_known *k = st_known_find(n, n->id.member);

	return k && k->stored_addr.len ? k->stored_addr : membership(n)->addr;
}

struct str
st_former_peers(const struct st_node *n, struct arena *a)
{
	struct buf b;
	void *v;

	buf_init(&b, a);
	buf_str(&b, membership(n)->seeds);
	for (size_t at = 0; map_next(n->lives->known, &at, NULL, &v);) {
		const struct st_known *k = v;

		if (k->stored_addr.len && k->announced.member != n->id.member)
			buf_printf(&b, "%s%.*s", b.len ? "," : "",
			    STR_FMT(k->stored_addr));
	}
	return buf_view(&b);
}

/* ---- verdicts ---- */

struct err *
st_twin_check(struct st_node *n, struct arena *a, struct str addr,
    const struct cl_welcome *w)
{
	struct err *e;

	if (!n->id.known || w->id != n->id.member ||
	    str_eq(w->life, str_of(n->life, ST_LIFE)))
		return NULL;
	e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "member %u is already running at %.*s, on another " ST_LIFE_COPY,
	    w->id, STR_FMT(addr));
	/* The process at the member's recorded address keeps its place. */
	if (n->state == ST_NODE_STARTING && str_eq(addr, st_former_addr(n)) &&
	    !mutate("twin_ignored"))
		st_life_refused(n, e->message);
	return e;
}

bool
st_introduces(const struct st_node *n, uint32_t member, uint32_t level)
{
	return st_life_begun(n) && member && member != n->id.member &&
	       level >= CL_FEATURE_GENERATIONS &&
	       n->conf.level >= CL_FEATURE_GENERATIONS;
}

struct cl_introduce
st_introduction(const struct st_node *n, struct arena *a, uint32_t to)
{
	const struct cl_process seen = st_known_process(n, to);

	return (struct cl_introduce){.addr = n->lives->addr,
	    .tentative = !n->introduced || n->outdated,
	    .lineage = n->lives->lineage.processes,
	    .n_lineage = n->lives->lineage.n,
	    .seen_incarnation = seen.incarnation,
	    .seen_life = arena_str(a, seen.life),
	    .seen_generation = seen.generation};
}

static bool
is_disowned_by_most(const struct st_node *n)
{
	uint32_t others = 0, disowning = 0;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_MEMBER, &at));) {
		const struct st_known *k = st_known_find(n, o->id);

		others += o->id != n->id.member;
		disowning += k && k->disowns;
	}
	return disowning * 2 > others;
}

/* Copies that have met each other take the originals for diverged. So that
 * verdict counts only if the peer's own directory is current, and one peer
 * among several cannot stop a serving node with it. */
static bool
must_yield(struct st_node *n, uint32_t member, enum st_descent own,
    enum st_descent theirs)
{
	struct st_known *k = st_known(n, member);

	if (own == ST_STALE)
		return true;
	if (theirs != ST_DESCENDS && !mutate("copy_is_believed"))
		return false;
	k->disowns = own == ST_DIVERGED;
	return k->disowns &&
	       (n->state == ST_NODE_STARTING || is_disowned_by_most(n));
}

static void
accept_process(struct st_node *n, uint32_t member, const struct cl_process *p,
    struct str addr)
{
	struct str before = st_member_addr(n, member);

	/* The previous process may only be frozen on its machine. */
	if (before.len && !str_eq(before, addr))
		st_conns_close_before(n, member, p->incarnation);
	st_life_met(n, member, p->incarnation, p->life);
	st_announced_note(
	    n, &(struct cl_member_address){member, p->incarnation, addr});
}

struct err *
st_introduction_take(struct st_node *n, struct arena *a, uint32_t member,
    const struct cl_introduce *m)
{
	const struct cl_process seen_there = {
	    m->seen_incarnation, m->seen_life, m->seen_generation};
	const struct cl_process seen_here = st_known_process(n, member);
	enum st_descent own, theirs;
	struct st_known *k;
	struct err *e = NULL;

	if (!m->n_lineage || m->lineage[m->n_lineage - 1].life.len != ST_LIFE)
		return ERR(
		    a, ERRCODE_PROTOCOL_VIOLATION, "malformed INTRODUCE");
	own = st_lineage_check(n->lives->lineage, &seen_there);
	theirs = st_lineage_check(
	    (struct st_lineage){m->lineage, m->n_lineage}, &seen_here);
	if (own != ST_DESCENDS)
		e = st_life_outdated(a, n->id.member, member, own, &seen_there);
	if (must_yield(n, member, own, theirs) && e)
		st_life_refused(n, e->message);
	else if (theirs != ST_DESCENDS)
		e = st_life_outdated(
		    a, member, n->id.member, theirs, &seen_here);
	if (e)
		return e;
	k = st_known(n, member);
	if (!str_eq(k->greeted_from, m->addr))
		k->greeted_from = arena_str(n->arena, m->addr);
	if (m->tentative || !n->introduced || n->outdated)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "member %u is starting",
		    m->tentative ? member : n->id.member);
	accept_process(n, member, &m->lineage[m->n_lineage - 1], m->addr);
	return NULL;
}

bool
st_is_in_doubt(const struct st_node *n)
{
	const struct st_whereabouts *was = &n->lives->former;
	uint32_t answered = 0, silent = 0;
	void *v;

	if (!st_has_moved(n) || mutate("silence_admits_copy"))
		return false;
	/* This member would have seen the original run on after the copy. */
	for (uint32_t i = 0; i < was->n_contacts; i++) {
		const struct st_known *k = st_known_find(n, was->contacts[i]);

		if (k && k->greeted_from.len)
			return false;
	}
	for (size_t at = 0; map_next(n->lives->known, &at, NULL, &v);) {
		const struct st_known *k = v;

		if (k->greeted_from.len)
			answered++;
		else if (k->announced.member != n->id.member)
			silent += k->stored_addr.len > 0;
	}
	/* The original and the silent members may have been a majority. */
	return silent && silent + 1 > answered;
}
