#include "storage/txn/escalated.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/shape.h"
#include "cluster/shards.h"

/* In the label of a hash: the key had a row. The other bits name the groups
 * that may own the key, so that a leader passes on few hashes of other groups.
 */
#define LABEL_ROW       (UINT64_C(1) << 63)
#define HASHES_PER_COPY 1000u

struct cover {
	struct list link;         /* st_held.covers, the last one used first */
	struct cl_key_range keys; /* whole keys, by str_cmp */
	struct st_row_grant grant;
};

static uint64_t
label_of(const struct st_tenure *t)
{
	return UINT64_C(1) << (t->gid.placement * 17u + t->gid.slot) % 63;
}

/* A slot beyond the last one gives the start of the next table. */
static struct str
bound_at(struct arena *a, uint32_t table, uint32_t slot, struct str pk)
{
	return st_key_of(a, table + (slot >> 16), (uint16_t)slot, pk);
}

/* Returns a range that has the key, and that the catalog gives to one group. */
static struct cl_key_range
shard_around(struct arena *a, const struct cl_catalog *c, struct str key)
{
	uint32_t table = cl_key_table(key), placement;
	uint16_t slot = cl_key_slot_of(key);
	struct cl_span slots = {slot, slot};
	struct cl_key_range rows = {STR_NONE, STR_NONE};
	const struct cl_placement *p = cl_catalog_rows_of(c, table, &placement)
					   ? cl_catalog_placement(c, placement)
					   : NULL;

	if (cl_key_is_ordered(key)) {
		const struct cl_shards *m = cl_shards_of(c, table);
		struct str pk = str_skip(key, CL_KEY_PREFIX);
		struct cl_key_range shard =
		    cl_shard_keys(m, cl_shard_at(m, pk));

		if (cl_ranges_have(&shard, 1, pk))
			rows = shard;
	} else if (p && cl_slot_group(p, slot) < p->n_slots) {
		struct cl_span group = cl_group_span(p, cl_slot_group(p, slot));

		if (cl_span_has(group, slot))
			slots = group;
	}
	return (struct cl_key_range){
	    bound_at(a, table, slots.first, rows.start),
	    bound_at(
		a, table, slots.last + (rows.end.len ? 0u : 1u), rows.end)};
}

/* Moves the keys of the first shard from *rest to *piece. */
static bool
next_piece(struct arena *a, const struct st_tenure *t,
    struct cl_key_range *rest, struct cl_key_range *piece)
{
	if (str_cmp(rest->start, rest->end) >= 0)
		return false;
	*piece = cl_range_intersection(
	    *rest, shard_around(a, t->node->catalog.snap, rest->start));
	ASSERT(str_cmp(piece->end, rest->start) > 0);
	rest->start = piece->end;
	return true;
}

/* ---- covers ---- */

static void
add_cover(
    struct st_held *x, struct cl_key_range keys, struct st_row_grant grant)
{
	struct arena *a = cl_key_set_arena(x->req.set);
	struct cover *c = NEW(a, struct cover);

	c->keys.start = arena_str(a, keys.start);
	c->keys.end = arena_str(a, keys.end);
	c->grant = grant;
	list_push(x->covers.next, &c->link);
}

static bool
is_covered(struct st_held *x, const struct st_tenure *t, uint64_t token,
    struct str key)
{
	LIST_FOREACH(at, &x->covers)
	{
		struct cover *c = LIST_ENTRY(at, struct cover, link);

		if (c->grant.token != token ||
		    !st_grant_is_valid(&c->grant, t) ||
		    !cl_ranges_have(&c->keys, 1, key))
			continue;
		list_del(at);
		list_push(x->covers.next, at);
		return true;
	}
	return false;
}

/* Iterates over the owner's key sets that have the lock; `x` is NULL at first.
 */
static struct st_held *
next_set(struct st_node *n, const struct st_lock_owner *by, struct str key,
    enum cl_row_lock lock, struct st_held *x)
{
	struct list *sets = &n->rowlocks->locks.sets;

	for (struct list *at = x ? x->req.wait.next : sets->next; at != sets;
	     at = at->next) {
		x = LIST_ENTRY(at, struct st_held, req.wait);
		if (x->use->table == cl_key_table(key) &&
		    x->req.set_lock >= lock &&
		    st_lock_same_owner(x->req.by, by) &&
		    (cl_key_set_has(x->req.set, XXH3_64bits(key.p, key.len)) ||
			cl_key_set_covers(x->req.set, key)))
			return x;
	}
	return NULL;
}

bool
st_escalated_grant(const struct st_granting *x, uint32_t i, struct st_tenure *t)
{
	struct str key = x->points[i].key;
	uint64_t token = x->grants[i].token;
	bool has_row = i >= x->read->n_rows || x->read->rows[i].value.len;
	bool found = false;

	if (key.len < CL_KEY_PREFIX || mutate("escalated_unverified"))
		return false;
	/* All such sets, because ROLLBACK TO may leave any one of them. */
	for (struct st_held *own = NULL;
	     (own = next_set(
		  x->node, x->by, key, st_granting_strength(x, i), own));) {
		struct cl_key_set *set = own->req.set;
		uint64_t *label =
		    cl_key_set_label(set, XXH3_64bits(key.p, key.len));

		if (label)
			*label |= label_of(t) | (has_row ? LABEL_ROW : 0);
		if (!is_covered(own, t, token, key))
			add_cover(own,
			    shard_around(cl_key_set_arena(set),
				x->node->catalog.snap, key),
			    (struct st_row_grant){t, t->generation, token});
		found = true;
	}
	return found;
}

bool
st_escalated_proves(const struct st_tenure *t, const struct st_lock_owner *by,
    const struct cl_cond *c)
{
	enum cl_row_lock lock = (enum cl_row_lock)(c->arg & CL_TOKEN_STRENGTH);
	struct st_held *x = NULL;

	while ((x = next_set(t->node, by, c->key, lock, x)))
		if (is_covered(x, t, c->arg & ~CL_TOKEN_STRENGTH, c->key))
			return true;
	return false;
}

void
st_escalated_revoke(const struct st_held *x)
{
	LIST_FOREACH(at, &x->covers)
	{
		st_grant_revoke(&LIST_ENTRY(at, struct cover, link)->grant);
	}
}

void
st_escalated_invalidate(
    struct st_held *x, const struct st_tenure *t, const struct st_key_filter *f)
{
	struct arena *a = arena_new(t->node->arena, "covers");

	ASSERT(!f || f->by_shard);
	LIST_FOREACH_SAFE(at, &x->covers)
	{
		struct cover *c = LIST_ENTRY(at, struct cover, link);
		struct cl_key_range rest = c->keys, piece;

		if (!st_grant_is_valid(&c->grant, t))
			continue;
		while (next_piece(a, t, &rest, &piece)) {
			if (f && !f->has(f, piece.start))
				continue;
			if (!str_eq(c->keys.start, piece.start))
				add_cover(x,
				    (struct cl_key_range){
					c->keys.start, piece.start},
				    c->grant);
			c->keys.start =
			    arena_str(cl_key_set_arena(x->req.set), piece.end);
		}
		if (str_eq(c->keys.start, c->keys.end))
			list_del(at);
	}
	arena_free(a);
}

/* ---- listing ---- */

bool
st_cover_parse(struct str key, struct cl_key_range *out)
{
	struct cur c = cur_of(key);
	uint32_t table = cur_be32(&c);

	out->start = cur_lenstr(&c);
	out->end = cur_lenstr(&c);
	return out->start.len >= CL_KEY_PREFIX &&
	       out->end.len >= CL_KEY_PREFIX && table < UINT32_MAX - 1 &&
	       cl_key_table(out->start) == table &&
	       cl_key_table(out->end) - table <= 1;
}

/* Returns whether the filter has selected any keys. */
static bool
list_cover(struct st_copies *c, const struct st_held *x, const struct cover *of,
    const struct st_key_filter *f)
{
	struct cl_lock_copy y = st_copy_of_held(c, x, ST_COPY_COVER);
	struct cl_key_range rest = of->keys, piece;
	uint32_t before = c->n;

	y.savepoint = x->savepoint;
	y.token = of->grant.token;
	while (next_piece(c->arena, of->grant.tenure, &rest, &piece)) {
		struct buf b;

		if (f && f->by_shard && !f->has(f, piece.start))
			continue;
		buf_init(&b, c->arena);
		buf_be32(&b, x->use->table);
		buf_lenstr(&b, piece.start);
		buf_lenstr(&b, piece.end);
		y.key = buf_view(&b);
		st_copies_add(c, y);
	}
	return c->n > before;
}

static void
list_hashes(struct st_copies *c, const struct st_held *x, uint64_t group)
{
	struct cl_lock_copy y = st_copy_of_held(c, x, ST_COPY_HASHES);
	uint32_t room = 0;
	struct buf b;

	for (uint32_t i = 0; i < cl_key_set_count(x->req.set); i++) {
		const struct cl_hashed_key *k = cl_key_set_at(x->req.set, i);
		bool has_row = k->label & LABEL_ROW;

		if (!(k->label & group))
			continue;
		if (!room || k->savepoint != y.savepoint ||
		    has_row != y.token) {
			room = HASHES_PER_COPY;
			y.savepoint = k->savepoint;
			y.token = has_row;
			st_copies_add(c, y);
			buf_init(&b, c->arena);
			buf_be32(&b, x->use->table);
		}
		room--;
		buf_be64(&b, k->hash);
		c->list[c->n - 1].key = buf_view(&b);
	}
}

void
st_escalated_list(struct st_copies *c, const struct st_held *x,
    const struct st_tenure *t, const struct st_key_filter *f)
{
	struct cl_lock_copy y = st_copy_of_held(c, x, ST_COPY_BOUND);
	struct str bounds[2];
	bool any = false;

	LIST_FOREACH(at, &x->covers)
	{
		const struct cover *one = LIST_ENTRY(at, struct cover, link);

		any |= st_grant_is_valid(&one->grant, t) &&
		       list_cover(c, x, one, f);
	}
	if (!any)
		return;
	list_hashes(c, x, label_of(t));
	if (!cl_key_set_range(x->req.set, bounds, &y.savepoint))
		return;
	for (int i = 0; i < 2; i++) {
		y.key = arena_str(c->arena, bounds[i]);
		st_copies_add(c, y);
	}
}

/* ---- installing ---- */

/* No column of a key begins with the byte 0xff. */
static void
lock_whole_table(struct st_held *x, uint32_t savepoint)
{
	struct arena *a = cl_key_set_arena(x->req.set);

	cl_key_set_widen(
	    x->req.set, bound_at(a, x->use->table, 0, STR_NONE), savepoint);
	cl_key_set_widen(x->req.set,
	    bound_at(a, x->use->table, UINT16_MAX, STR("\xff\xff")), savepoint);
}

/* Without room for the hash of a row, only the whole table is sure to have its
 * key. An absent key then stays unlocked, as it would at a request. */
static void
install_hashes(
    struct st_tenure *t, struct st_held *x, const struct cl_lock_copy *y)
{
	struct cur c = cur_of(str_skip(y->key, sizeof(uint32_t)));
	uint64_t label = label_of(t) | (y->token ? LABEL_ROW : 0);
	struct cl_key_set *set = x->req.set;
	bool full = false;

	for (size_t n = y->key.len / sizeof(uint64_t); n > 0; n--) {
		uint32_t before = cl_key_set_count(set);
		uint64_t hash = cur_be64(&c);

		if (st_has_hash_room(t->node, 1) || cl_key_set_has(set, hash))
			*cl_key_set_add(set, hash, y->savepoint) |= label;
		else
			full = true;
		t->node->rowlocks->n_hashes += cl_key_set_count(set) - before;
	}
	if (full && y->token)
		lock_whole_table(x, y->savepoint);
}

void
st_escalated_install(
    struct st_tenure *t, struct st_holder *h, const struct cl_lock_copy *y)
{
	struct st_held *x = st_holder_set(
	    t->node, h, cl_key_table(y->key), y->lock, y->savepoint);
	struct cl_key_range keys;

	t->node->rowlocks->n_copies += !x->copied;
	x->copied = true;
	if (y->kind == ST_COPY_HASHES)
		install_hashes(t, x, y);
	else if (y->kind == ST_COPY_BOUND)
		cl_key_set_widen(x->req.set, y->key, y->savepoint);
	else if (st_cover_parse(y->key, &keys) && !mutate("covers_stay_behind"))
		add_cover(
		    x, keys, (struct st_row_grant){t, t->generation, y->token});
}
