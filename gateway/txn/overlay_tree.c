#include "gateway/txn/overlay_tree.h"

#include <endian.h>

#define FANOUT    32u
#define SLOTS_MIN 4u
/* Of a key, in a slot. */
#define PREFIX_BYTES 12u

/* The table id and the start of the key as one 128-bit number. Most comparisons
 * end here, and do not touch the change, which may be on disk. */
struct prefix {
	uint64_t high, low;
};

/* In an inner node, the change only supplies the least key of a child. */
struct slot {
	struct prefix prefix;
	const struct gw_row_change *change;
};

/* Totals over a subtree. */
struct totals {
	size_t count[GW_TREE_SETS];
	size_t bytes;
};

struct gw_overlay_node {
	uint64_t turn; /* in which it was made */
	struct totals totals;
	struct gw_overlay_node **children; /* NULL in a leaf */
	uint32_t n, cap;
	struct slot slots[];
};

struct probe {
	struct prefix prefix;
	struct str key;
};

/* ---- comparing ---- */

static struct probe
probe_of(uint32_t table, struct str key)
{
	const uint8_t *bytes = (const uint8_t *)key.p;
	struct prefix p = {(uint64_t)table << 32, 0};

	/* Bytes that were copied to memory would stall a wider load. */
	for (size_t i = 0; i < key.len && i < sizeof table; i++)
		p.high |= (uint64_t)bytes[i] << 8 * (sizeof table - 1 - i);
	if (key.len >= PREFIX_BYTES) {
		memcpy(&p.low, bytes + sizeof table, sizeof p.low);
		p.low = be64toh(p.low);
	} else {
		for (size_t i = sizeof table; i < key.len; i++)
			p.low |= (uint64_t)bytes[i]
				 << 8 * (PREFIX_BYTES - 1 - i);
	}
	return (struct probe){p, key};
}

static inline int
compare(const struct probe *p, const struct slot *s)
{
	if (p->prefix.high != s->prefix.high)
		return p->prefix.high < s->prefix.high ? -1 : 1;
	if (p->prefix.low != s->prefix.low)
		return p->prefix.low < s->prefix.low ? -1 : 1;
	return str_cmp(p->key, s->change->key);
}

/* Returns the first slot that is not below the key; *equal says whether it has
 * the key. The last slot is tried first, because loads often ascend. */
static uint32_t
search(const struct gw_overlay_node *n, const struct probe *p, bool *equal)
{
	uint32_t lo = 0, hi = n->n, mid = hi - 1;

	*equal = false;
	for (; lo < hi; mid = lo + (hi - lo) / 2) {
		int r = compare(p, &n->slots[mid]);

		if (r == 0) {
			*equal = true;
			return mid;
		}
		if (r < 0)
			hi = mid;
		else
			lo = mid + 1;
	}
	return lo;
}

/* The child of an inner node in which the key is or would be. */
static uint32_t
child_for(const struct gw_overlay_node *n, const struct probe *p)
{
	bool equal;
	uint32_t i = search(n, p, &equal);

	return equal || !i ? i : i - 1;
}

/* ---- totals ---- */

static bool
in_set(const struct gw_row_change *c, enum gw_tree_set set)
{
	return set == GW_TREE_ALL ||
	       (set == GW_TREE_WRITES ? !c->idle : c->value.len > 0);
}

static struct totals
totals_of(const struct gw_row_change *c)
{
	return (struct totals){
	    {1, !c->idle, c->value.len > 0}, gw_change_bytes(c)};
}

static void
add_totals(struct totals *to, struct totals t)
{
	for (int i = 0; i < GW_TREE_SETS; i++)
		to->count[i] += t.count[i];
	to->bytes += t.bytes;
}

static void
subtract_totals(struct totals *from, struct totals t)
{
	for (int i = 0; i < GW_TREE_SETS; i++)
		from->count[i] -= t.count[i];
	from->bytes -= t.bytes;
}

size_t
gw_tree_count(const struct gw_overlay_node *root, enum gw_tree_set set)
{
	return root ? root->totals.count[set] : 0;
}

size_t
gw_tree_bytes(const struct gw_overlay_node *root)
{
	return root ? root->totals.bytes : 0;
}

/* ---- putting ---- */

struct putting {
	struct arena *pool;
	uint64_t turn;
	struct probe probe;
	struct slot slot;
	struct totals totals; /* of the new change */
	const struct gw_row_change *old;
	struct gw_overlay_node *split; /* the new right sibling of a node */
};

static struct gw_overlay_node *
node_new(const struct putting *p, uint32_t cap, bool inner)
{
	struct gw_overlay_node *n =
	    arena_alloc_raw(p->pool, sizeof *n + cap * sizeof(struct slot));

	*n = (struct gw_overlay_node){.turn = p->turn, .cap = cap};
	if (inner)
		n->children = arena_alloc_raw(
		    p->pool, cap * sizeof(struct gw_overlay_node *));
	return n;
}

static void
copy_slots(struct gw_overlay_node *to, uint32_t at,
    const struct gw_overlay_node *from, uint32_t first, uint32_t count)
{
	memmove(&to->slots[at], &from->slots[first], count * sizeof *to->slots);
	if (to->children)
		memmove(&to->children[at], &from->children[first],
		    count * sizeof(struct gw_overlay_node *));
}

/* Returns n or a copy that may be changed, with a free slot unless it has
 * FANOUT. Small trees have small nodes. */
static struct gw_overlay_node *
node_own(const struct putting *p, struct gw_overlay_node *n)
{
	struct gw_overlay_node *copy;

	if (n->turn == p->turn && (n->n < n->cap || n->cap == FANOUT))
		return n;
	copy = node_new(
	    p, n->n < FANOUT / 2 ? 2 * n->n + 1 : FANOUT, n->children != NULL);
	copy->totals = n->totals;
	copy->n = n->n;
	copy_slots(copy, 0, n, 0, n->n);
	return copy;
}

static void
place(struct gw_overlay_node *n, uint32_t at, struct slot slot,
    struct gw_overlay_node *child)
{
	copy_slots(n, at + 1, n, at, n->n++ - at);
	n->slots[at] = slot;
	if (n->children)
		n->children[at] = child;
}

/* Inserts a slot that n's totals already include, and splits n if it is full.
 * Appending to a leaf leaves it full. */
static void
insert(struct putting *p, struct gw_overlay_node *n, uint32_t at,
    struct slot slot, struct gw_overlay_node *child)
{
	uint32_t stay = at == FANOUT && !child ? FANOUT : FANOUT / 2;
	struct gw_overlay_node *right;

	p->split = NULL;
	if (n->n < FANOUT) {
		place(n, at, slot, child);
		return;
	}
	right = p->split = node_new(p, FANOUT, child != NULL);
	right->n = FANOUT - stay;
	copy_slots(right, 0, n, stay, right->n);
	n->n = stay;
	if (at < stay)
		place(n, at, slot, child);
	else
		place(right, at - stay, slot, child);
	for (uint32_t i = 0; i < right->n; i++)
		add_totals(
		    &right->totals, child ? right->children[i]->totals
					  : totals_of(right->slots[i].change));
	subtract_totals(&n->totals, right->totals);
}

static void
account(const struct putting *p, struct gw_overlay_node *n)
{
	add_totals(&n->totals, p->totals);
	if (p->old)
		subtract_totals(&n->totals, totals_of(p->old));
}

/* Recurses as deep as the tree is: five levels for a million keys. */
static struct gw_overlay_node *
put(struct putting *p, struct gw_overlay_node *n)
{
	bool equal;
	uint32_t i;

	n = node_own(p, n);
	if (n->children) {
		i = child_for(n, &p->probe);
		n->children[i] = put(p, n->children[i]);
		n->slots[i] = n->children[i]->slots[0];
		account(p, n);
		if (p->split)
			insert(p, n, i + 1, p->split->slots[0], p->split);
		return n;
	}
	i = search(n, &p->probe, &equal);
	if (equal) {
		p->old = n->slots[i].change;
		n->slots[i] = p->slot;
	}
	account(p, n);
	if (!equal)
		insert(p, n, i, p->slot, NULL);
	return n;
}

struct gw_overlay_node *
gw_tree_put(struct arena *pool, uint64_t turn, struct gw_overlay_node *root,
    const struct gw_row_change *c)
{
	struct probe probe = probe_of(c->table->t->id, c->key);
	struct putting p = {.pool = pool,
	    .turn = turn,
	    .probe = probe,
	    .slot = {probe.prefix, c},
	    .totals = totals_of(c)};
	struct gw_overlay_node *top;

	root = put(&p, root ? root : node_new(&p, SLOTS_MIN, false));
	if (!p.split)
		return root;
	top = node_new(&p, SLOTS_MIN, true);
	place(top, 0, root->slots[0], root);
	place(top, 1, p.split->slots[0], p.split);
	top->totals = root->totals;
	add_totals(&top->totals, p.split->totals);
	return top;
}

/* Needs no search while the last leaf has room, and may be changed in place.
 * The nodes above such a leaf are of the same turn. */
struct gw_overlay_node *
gw_tree_append(struct arena *pool, uint64_t turn, struct gw_overlay_node *root,
    const struct gw_row_change *c)
{
	struct gw_overlay_node *n = root;
	struct totals totals = totals_of(c);

	while (n && n->children)
		n = n->children[n->n - 1];
	if (!n || n->turn != turn || n->n == n->cap)
		return gw_tree_put(pool, turn, root, c);
	n->slots[n->n++] =
	    (struct slot){probe_of(c->table->t->id, c->key).prefix, c};
	for (n = root; n; n = n->children ? n->children[n->n - 1] : NULL)
		add_totals(&n->totals, totals);
	return root;
}

/* ---- reading ---- */

const struct gw_row_change *
gw_tree_find(const struct gw_overlay_node *n, uint32_t table, struct str key)
{
	struct probe p;
	bool equal;
	uint32_t i;

	if (!n)
		return NULL;
	p = probe_of(table, key);
	while (n->children)
		n = n->children[child_for(n, &p)];
	i = search(n, &p, &equal);
	return equal ? n->slots[i].change : NULL;
}

static const struct gw_row_change *
first_from(const struct gw_overlay_node *n, enum gw_tree_set set,
    const struct probe *p, bool above)
{
	const struct gw_row_change *c = NULL;
	bool equal;
	uint32_t i;

	if (!gw_tree_count(n, set))
		return NULL;
	if (n->children) {
		for (i = child_for(n, p); i < n->n && !c; i++)
			c = first_from(n->children[i], set, p, above);
		return c;
	}
	i = search(n, p, &equal);
	for (i += equal && above; i < n->n; i++)
		if (in_set(n->slots[i].change, set))
			return n->slots[i].change;
	return NULL;
}

const struct gw_row_change *
gw_tree_from(const struct gw_overlay_node *root, enum gw_tree_set set,
    uint32_t table, struct str key, bool above)
{
	struct probe p = probe_of(table, key);

	return first_from(root, set, &p, above);
}

static const struct gw_row_change *
last_below(const struct gw_overlay_node *n, enum gw_tree_set set,
    const struct probe *p)
{
	const struct gw_row_change *c = NULL;
	bool equal;

	if (!gw_tree_count(n, set))
		return NULL;
	for (uint32_t i = search(n, p, &equal); i > 0 && !c; i--)
		if (n->children)
			c = last_below(n->children[i - 1], set, p);
		else if (in_set(n->slots[i - 1].change, set))
			c = n->slots[i - 1].change;
	return c;
}

const struct gw_row_change *
gw_tree_below(const struct gw_overlay_node *root, enum gw_tree_set set,
    uint32_t table, struct str key)
{
	struct probe p = probe_of(table, key);

	return last_below(root, set, &p);
}

size_t
gw_tree_rank(const struct gw_overlay_node *n, uint32_t table, struct str key)
{
	struct probe p = probe_of(table, key);
	size_t before = 0;
	bool equal;

	if (!n)
		return 0;
	while (n->children) {
		uint32_t i = child_for(n, &p);

		for (uint32_t k = 0; k < i; k++)
			before += gw_tree_count(n->children[k], GW_TREE_ALL);
		n = n->children[i];
	}
	return before + search(n, &p, &equal);
}

bool
gw_tree_walk(const struct gw_overlay_node *n, enum gw_tree_set set,
    size_t first, size_t end,
    bool (*fn)(void *arg, const struct gw_row_change *c), void *arg)
{
	if (!gw_tree_count(n, set))
		return true;
	if (!n->children) {
		for (size_t i = first; i < end && i < n->n; i++)
			if (in_set(n->slots[i].change, set) &&
			    !fn(arg, n->slots[i].change))
				return false;
		return true;
	}
	for (uint32_t i = 0; i < n->n && end; i++) {
		size_t count = gw_tree_count(n->children[i], GW_TREE_ALL);

		if (first < count &&
		    !gw_tree_walk(n->children[i], set, first, end, fn, arg))
			return false;
		first -= first < count ? first : count;
		end -= end < count ? end : count;
	}
	return true;
}
