#include "storage/txn/lock_copy.h"

#include "base/mutate.h"
#include "storage/txn/escalated.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/tablelocks.h"

void
st_copies_add(struct st_copies *c, struct cl_lock_copy x)
{
	c->list = arena_more(c->arena, c->list, c->n, &c->cap, sizeof x);
	c->list[c->n++] = x;
}

/* ---- listing ---- */

/* Iterates over the requests of all sessions. All zero at first. */
struct held_walk {
	size_t next_list;
	struct list *holders, *holder, *held;
};

static struct st_held *
next_held(struct held_walk *w, struct st_node *n)
{
	for (;;) {
		if (w->held) {
			w->held = w->held->next;
			if (w->held !=
			    &LIST_ENTRY(w->holder, struct st_holder, link)
				 ->held)
				return LIST_ENTRY(
				    w->held, struct st_held, link);
		}
		while (!w->holder || w->holder->next == w->holders) {
			if (w->next_list == ST_HOLDER_LISTS)
				return NULL;
			w->holder = w->holders =
			    &n->rowlocks->holders[w->next_list++];
		}
		w->holder = w->holder->next;
		w->held = &LIST_ENTRY(w->holder, struct st_holder, link)->held;
	}
}

struct cl_lock_copy
st_copy_for(struct st_copies *c, const struct st_lock_owner *by,
    enum st_copy_kind kind, enum cl_row_lock lock)
{
	struct str session = str_of(by->session, sizeof by->session);
	bool same = c->n && str_eq(c->list[c->n - 1].session, session);

	return (struct cl_lock_copy){
	    .session =
		same ? c->list[c->n - 1].session : arena_str(c->arena, session),
	    .age = by->age,
	    .kind = (uint8_t)kind,
	    .lock = (uint8_t)lock};
}

static const struct st_holder *
holder_of(const struct st_held *x)
{
	return (const void *)((const char *)x->req.by -
			      offsetof(struct st_holder, by));
}

/* Notes of writes are not copied, so the locks of a writer stand for them. */
struct cl_lock_copy
st_copy_of_held(
    struct st_copies *c, const struct st_held *x, enum st_copy_kind kind)
{
	const struct st_holder *h = holder_of(x);
	unsigned strength = st_held_strength(x);
	struct cl_lock_copy y =
	    st_copy_for(c, x->req.by, kind, cl_row_lock_of(strength));

	if (!st_holder_implies(h, x->use->table, CL_ROW_EXCLUSIVE) &&
	    !mutate("copied_lock_writes"))
		y.lock = (uint8_t)strength;
	return y;
}

static bool
is_selected(const struct st_held *x, uint32_t i, const struct st_tenure *t,
    const struct st_key_filter *f)
{
	return st_grant_is_valid(&x->grants[i], t) &&
	       (!f || f->has(f, x->req.wants[i].key));
}

void
st_copies_of_rows(struct st_copies *c, const struct st_tenure *t,
    const struct st_key_filter *f)
{
	struct held_walk w = {0};
	const struct st_held *x;

	while ((x = next_held(&w, t->node))) {
		if (x->req.set)
			st_escalated_list(c, x, t, f);
		for (uint32_t i = 0; i < x->req.n; i++) {
			struct cl_lock_copy y;

			if (!is_selected(x, i, t, f))
				continue;
			y = st_copy_of_held(c, x, ST_COPY_ROW);
			y.savepoint = x->savepoint;
			y.token = x->grants[i].token;
			y.key = arena_str(c->arena, x->req.wants[i].key);
			st_copies_add(c, y);
		}
	}
	st_claims_list(c, t, f);
}

void
st_copies_of_leases(struct st_copies *c, struct st_node *n)
{
	struct cl_lock_copy lease = st_copy_for(c,
	    &(struct st_lock_owner){.age = 0}, ST_COPY_LEASE, CL_ROW_KEY_SHARE);

	for (uint32_t table = 0; (lease.token = st_key_leases_next(n, &table));
	     table++) {
		lease.key = st_key_table_start(c->arena, table);
		st_copies_add(c, lease);
	}
}

void
st_copies_of_silence(struct st_copies *c, struct st_node *n)
{
	uint64_t now = world_watch_us(n->world);

	for (uint32_t i = 0, listed = c->n; i < listed; i++) {
		struct str session = c->list[i].session;
		const struct st_holder *h;

		if (i && str_eq(session, c->list[i - 1].session))
			continue;
		h = st_holder_find(n, (const uint8_t *)session.p);
		if (h && !h->n_barriers &&
		    now > h->heard_us + CL_ROWS_SILENT_US / 2 &&
		    !mutate("copy_renews_holder"))
			st_copies_add(c, st_copy_for(c, &h->by, ST_COPY_SILENCE,
					     CL_ROW_KEY_SHARE));
	}
}

static void
list_rival(struct st_copies *c, struct str hash, const struct st_lock_owner *by,
    uint8_t strongest)
{
	struct cl_lock_copy y;

	if (!strongest)
		return;
	y = st_copy_for(
	    c, by, ST_COPY_RIVAL, (enum cl_row_lock)(strongest - 1));
	memcpy(&y.token, hash.p, sizeof y.token);
	st_copies_add(c, y);
}

void
st_copies_of_rivals(struct st_copies *c, const struct st_tenure *t)
{
	static const struct st_lock_owner unknown;
	struct str hash;
	size_t at = 0;
	void *value;

	c->lost = t->lost;
	while (t->rivals && map_next(t->rivals, &at, &hash, &value)) {
		const struct st_rivals *r = value;

		list_rival(c, hash, &r->first, r->of_first);
		list_rival(c, hash, &unknown, r->of_others);
	}
}

static struct st_held **
find_waiters(struct st_node *n, struct arena *a, uint32_t *count)
{
	struct st_held **all = NULL, *x;
	struct held_walk w = {0};
	uint32_t cap = 0;

	*count = 0;
	while ((x = next_held(&w, n))) {
		if (!x->req.n_blocked)
			continue;
		all =
		    arena_more(a, all, *count, &cap, sizeof(struct st_held *));
		all[(*count)++] = x;
	}
	return all;
}

static void
remove_covered(struct map *keys, const struct cl_lock_copy *cover)
{
	struct cl_key_range range;
	struct str key;
	size_t at = 0;
	void *value;

	(void)st_cover_parse(cover->key, &range);
	while (map_next(keys, &at, &key, &value))
		if (cl_ranges_have(&range, 1, key))
			map_del(keys, key);
}

/* A request that waits for long has one row. */
void
st_copies_of_waiters(struct st_copies *c, struct st_node *n, bool leave)
{
	struct map *staying = map_new(c->arena);
	uint32_t count;
	struct st_held **all = find_waiters(n, c->arena, &count);

	for (uint32_t i = 0; i < count; i++)
		map_put(staying, all[i]->req.wants->key, all[i]);
	for (uint32_t i = 0; i < c->n && map_count(staying); i++)
		if (c->list[i].kind == ST_COPY_ROW)
			map_del(staying, c->list[i].key);
		else if (c->list[i].kind == ST_COPY_COVER)
			remove_covered(staying, &c->list[i]);
	for (uint32_t i = 0; i < count; i++) {
		const struct st_lock_req *r = &all[i]->req;
		struct cl_lock_copy y;

		if (r->n > 1 || map_get(staying, r->wants->key))
			continue;
		y = st_copy_of_held(c, all[i], ST_COPY_WAITER);
		y.savepoint = all[i]->savepoint;
		y.token = world_mono_us(n->world) - r->since_us;
		y.key = arena_str(c->arena, r->wants->key);
		st_copies_add(c, y);
		if (leave)
			st_held_dismiss(n, all[i]);
	}
}

void
st_dismiss_waiters(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "waiters");
	uint32_t count;
	struct st_held **all = find_waiters(n, a, &count);

	for (uint32_t i = 0; i < count; i++)
		st_held_dismiss(n, all[i]);
	cond_broadcast(&n->rowlocks->barrier_removed);
	arena_free(a);
}

/* ---- installing ---- */

bool
st_copy_is_sound(const struct cl_lock_copy *x)
{
	struct cl_key_range keys;

	if (x->session.len != 16 || cl_row_lock_of(x->lock) > CL_ROW_UPDATE)
		return false;
	switch (x->kind) {
	case ST_COPY_ROW:
	case ST_COPY_BOUND:
	case ST_COPY_WAITER:
	case ST_COPY_CLAIM:
		return x->age && x->key.len >= CL_KEY_PREFIX;
	case ST_COPY_HASHES:
		return x->age &&
		       x->key.len % sizeof(uint64_t) == sizeof(uint32_t);
	case ST_COPY_COVER:
		return x->age && st_cover_parse(x->key, &keys);
	default:
		return x->kind <= ST_COPY_SILENCE && x->lock <= CL_ROW_UPDATE;
	}
}

/* A lock that returns to the node takes its earlier place in the table. */
static struct st_row_grant *
place_for(struct st_tenure *t, const struct st_holder *h,
    const struct cl_lock_copy *y)
{
	const struct st_lock_want *w = NULL;

	while ((w = st_locks_next_own(
		    &t->node->rowlocks->locks, &h->by, y->key, w))) {
		struct st_row_grant *x = st_grant_of(w);

		if (x && (!x->tenure || x->tenure == t) &&
		    st_held_strength(CONTAINER(w->req, struct st_held, req)) ==
			y->lock &&
		    CONTAINER(w->req, struct st_held, req)->copied &&
		    CONTAINER(w->req, struct st_held, req)->savepoint ==
			y->savepoint)
			return x;
	}
	return NULL;
}

static void
install_rows(struct st_tenure *t, struct st_holder *h,
    const struct cl_lock_copy *list, uint32_t n)
{
	struct st_lock_want *wants = NULL;
	uint32_t missing = 0;

	for (uint32_t i = 0; i < n; i++) {
		if (place_for(t, h, &list[i]))
			continue;
		if (!wants)
			wants = NEW_N(h->arena, struct st_lock_want, n - i);
		wants[missing].lock = cl_row_lock_of(list->lock);
		wants[missing++].key = arena_str(h->arena, list[i].key);
	}
	if (missing)
		st_holder_impose(t->node, h, wants, missing, list);
	for (uint32_t i = 0; i < n; i++) {
		struct st_row_grant *x = place_for(t, h, &list[i]);

		ASSERT(x);
		*x = (struct st_row_grant){t, t->generation, list[i].token};
	}
}

/* A copy is no sign of life from a session that has locks on this node. One
 * that has only waited here gets no renewals, so its silence means nothing. */
static void
install_alike(struct st_tenure *t, const struct cl_lock_copy *list, uint32_t n)
{
	const uint8_t *session = (const uint8_t *)list->session.p;
	struct st_holder *h = st_holder_find(t->node, session);
	bool known = h && h->by.age == list->age &&
		     (h->n || h->n_barriers || mutate("idle_holder_silent"));

	if (!known && !(h = st_holder_enter(t->node, session, list->age)))
		return;
	if (list->kind == ST_COPY_ROW)
		install_rows(t, h, list, n);
	else if (list->kind == ST_COPY_WAITER)
		st_holder_reserve(t->node, h, list);
	else if (list->kind == ST_COPY_CLAIM)
		st_claims_install(t, h, list, n);
	else
		for (uint32_t i = 0; i < n; i++)
			st_escalated_install(t, h, &list[i]);
	if (!known)
		st_holder_leave(t->node, h);
}

/* The node has its own record of a holder that it heard before `begun_us`. */
static void
install_silence(
    struct st_node *n, const struct cl_lock_copy *y, uint64_t begun_us)
{
	struct st_holder *h = st_holder_find(n, (const uint8_t *)y->session.p);
	uint64_t now = world_watch_us(n->world);

	if (h && h->heard_us >= begun_us && now > CL_ROWS_SILENT_US)
		h->heard_us = now - CL_ROWS_SILENT_US / 2;
}

static bool
are_alike(const struct cl_lock_copy *x, const struct cl_lock_copy *y)
{
	return x->kind == y->kind && x->age == y->age && x->lock == y->lock &&
	       x->savepoint == y->savepoint && str_eq(x->session, y->session) &&
	       cl_key_table(x->key) == cl_key_table(y->key);
}

void
st_copies_install(const struct st_copies *c, struct st_tenure *t)
{
	uint64_t begun_us = world_watch_us(t->node->world);

	for (uint32_t at = 0, n; at < c->n; at += n) {
		const struct cl_lock_copy *y = &c->list[at];
		struct st_lock_owner by = {.age = y->age};

		n = 1;
		if (y->kind == ST_COPY_LEASE) {
			st_key_leases_inherit(
			    t->node, cl_key_table(y->key), y->token);
		} else if (y->kind == ST_COPY_SILENCE) {
			install_silence(t->node, y, begun_us);
		} else if (y->kind == ST_COPY_RIVAL) {
			memcpy(by.session, y->session.p, sizeof by.session);
			st_tenure_add_rival(
			    t, y->token, &by, (enum cl_row_lock)y->lock);
		} else {
			while (at + n < c->n && are_alike(y, y + n))
				n++;
			install_alike(t, y, n);
		}
	}
}

void
st_grants_invalidate(struct st_tenure *t, const struct st_key_filter *f)
{
	struct held_walk w = {0};
	struct st_held *x;

	while ((x = next_held(&w, t->node))) {
		if (x->req.set)
			st_escalated_invalidate(x, t, f);
		for (uint32_t i = 0; i < x->req.n; i++)
			if (is_selected(x, i, t, f))
				x->grants[i].tenure = NULL;
	}
}
