/* Key lists: the rows that indexes named at one moment, which a scan then reads
 * in the order of their primary keys over several slices.
 *
 * A node keeps a few lists from one page to the next. That only saves work: a
 * page whose list is gone collects the remaining keys again. */
#include <endian.h>

#include "base/key_sort.h"
#include "storage/read/scan_prefetch.h"

#define KEPT_MAX       8u
#define KEPT_BYTES_MAX (32u << 20)
#define KEPT_US        10000000u
/* What a resume key holds besides the primary key. */
#define RESUME_ROOM 32u

struct st_scan_lists {
	struct st_scan_list kept[KEPT_MAX];
};

static struct str
pk_of(struct str key)
{
	return str_of(key.p + CL_KEY_PREFIX, key.len - CL_KEY_PREFIX);
}

/* A partial list is a heap with the highest key on top, until it is sorted. */
static void
sift_down(struct st_scan_list *l, uint32_t at)
{
	struct str *keys = l->keys, key = keys[at];

	for (uint32_t kid; (kid = 2 * at + 1) < l->n; at = kid) {
		if (kid + 1 < l->n &&
		    str_cmp(pk_of(keys[kid + 1]), pk_of(keys[kid])) > 0)
			kid++;
		if (str_cmp(pk_of(keys[kid]), pk_of(key)) <= 0)
			break;
		keys[at] = keys[kid];
	}
	keys[at] = key;
}

static void
heapify(struct st_scan_list *l)
{
	for (uint32_t i = l->n / 2; i-- > 0;)
		sift_down(l, i);
}

static void
drop(void *arg)
{
	struct st_scan_list *l = arg;

	arena_free(l->arena);
	*l = (struct st_scan_list){.arena = NULL};
}

static struct str
position(const struct st_scan *s)
{
	return s->at.begun ? s->at.key : STR_NONE;
}

bool
st_scan_list_goes_on(const struct st_scan *s)
{
	const struct st_scan_list *l = s->list;

	return l->arena && l->sorted && l->walk == s->at.slot &&
	       (!l->stamp || (s->index && l->stamp == s->as_of.stamp)) &&
	       str_eq(l->done, position(s));
}

void
st_scan_list_begin(struct st_scan *s, uint32_t max)
{
	struct st_scan_list *l = s->list;

	ASSERT(!l->divided);
	drop(l);
	l->arena = arena_new(NULL, "key list");
	l->walk = s->at.slot;
	l->max = max;
	l->stamp = s->index && !s->differs ? s->as_of.stamp : 0;
	l->done = arena_str(l->arena, position(s));
}

/* In a list with a stamp, each row key is followed by the lengths of its
 * entry's key and value, and then by their bytes. */
static struct str
row_key(const struct st_scan *s, uint16_t slot, struct str pk,
    const struct cl_row *entry)
{
	size_t len = CL_KEY_PREFIX + pk.len;
	uint32_t lens[2] = {
	    (uint32_t)entry->key.len, (uint32_t)entry->value.len};
	uint8_t *key = arena_alloc_raw(s->list->arena,
	    len + (s->list->stamp ? sizeof lens + lens[0] + lens[1] : 0));
	uint32_t table = htobe32(s->m->table);

	slot = htobe16(slot);
	memcpy(key, &table, sizeof table);
	memcpy(key + sizeof table, &slot, sizeof slot);
	memcpy(key + CL_KEY_PREFIX, pk.p, pk.len);
	if (s->list->stamp) {
		uint8_t *bytes = key + len + sizeof lens;

		memcpy(key + len, lens, sizeof lens);
		memcpy(bytes, entry->key.p, lens[0]);
		memcpy(bytes + lens[0], entry->value.p, lens[1]);
	}
	return str_of(key, len);
}

static struct cl_row
listed_entry(struct str key)
{
	uint32_t lens[2];
	const char *bytes = key.p + key.len + sizeof lens;

	memcpy(lens, key.p + key.len, sizeof lens);
	return (struct cl_row){
	    str_of(bytes, lens[0]), str_of(bytes + lens[0], lens[1])};
}

static void
take_listed_entry(struct st_scan *s, struct kv *kv, struct str key)
{
	struct cl_row entry = listed_entry(key);

	st_scan_take(s, kv, entry.key, entry.value);
}

static int
offer(
    struct st_scan *s, uint16_t slot, struct str pk, const struct cl_row *entry)
{
	struct st_scan_list *l = s->list;

	if (str_cmp(pk, l->done) <= 0)
		return -1;
	if (l->partial && str_cmp(pk, pk_of(l->keys[0])) > 0)
		return 1;
	if (!st_scan_asks_for(s, slot) || !st_scan_owns(s, pk))
		return 0;
	if (l->partial) {
		l->keys[0] = row_key(s, slot, pk, entry);
		sift_down(l, 0);
		return 0;
	}
	l->keys = arena_more(l->arena, l->keys, l->n, &l->cap, sizeof *l->keys);
	l->keys[l->n++] = row_key(s, slot, pk, entry);
	l->partial = l->n == l->max;
	if (l->partial)
		heapify(l);
	return 0;
}

int
st_scan_list_offer(struct st_scan *s, uint16_t slot, struct str pk)
{
	ASSERT(!s->list->stamp);
	return offer(s, slot, pk, &(struct cl_row){STR_NONE, STR_NONE});
}

int
st_scan_list_offer_entry(
    struct st_scan *s, const struct cl_row *entry, struct str pk)
{
	return offer(s, cl_key_slot_of(entry->key), pk, entry);
}

/* Sorts row keys by what follows their prefixes. */
static void
sort_row_keys(struct arena *parent, struct str *keys, uint32_t n)
{
	struct sort_item *items;
	struct arena *a;

	if (n < 2)
		return;
	a = arena_new(parent, "key sort");
	items = arena_alloc_raw(a, n * sizeof *items);
	for (uint32_t i = 0; i < n; i++) {
		struct str rest = str_skip(keys[i], CL_KEY_PREFIX);

		items[i] = (struct sort_item){
		    0, rest.p, (uint32_t)rest.len, (uint32_t)keys[i].len};
	}
	(void)key_sort(a, items, n, NULL, NULL);
	for (const struct sort_item *x = items; x < items + n; x++)
		*keys++ = str_of(x->key + x->len - x->payload, x->payload);
	arena_free(a);
}

static void
prefetch_rows(struct kv *kv, struct st_scan *s)
{
	struct st_scan_list *l = s->list;
	uint32_t depth = st_scan_prefetch_depth(s);

	for (; l->prefetched < depth && l->prefetched < l->n; l->prefetched++) {
		struct str key = l->keys[l->prefetched];
		struct cl_row entry =
		    l->stamp ? listed_entry(key) : (struct cl_row){0};

		if (!l->stamp ||
		    st_scan_entry_needs_row(s, entry.key, entry.value))
			kv_prefetch(kv, KV_ROWS, key);
	}
}

bool
st_scan_list_take(struct kv *kv, struct st_scan_slice *sl,
    const struct ex_index *index, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct st_scan_list *l = s->list;
	bool fresh = !l->sorted; /* of this transaction */
	struct str key = STR_NONE, row;
	struct kv *below = st_view_below(kv);
	bool ends = false;

	if (fresh)
		sort_row_keys(l->arena, l->keys, l->n);
	l->sorted = true;
	if (sl->probes && !l->partial && l->n > 4 * ST_SCAN_SECTION_KEYS)
		sl->rows_max = ST_SCAN_PROBE_ROWS;
	while (l->n && !ends) {
		key = *l->keys++;
		l->n--;
		l->prefetched -= l->prefetched > 0;
		if (kv_is_disk_bound(below))
			prefetch_rows(below, s);
		if (str_eq(pk_of(key), l->done))
			continue;
		l->done = pk_of(key);
		if (l->stamp)
			take_listed_entry(s, kv, key);
		else if (!kv_get(kv, KV_ROWS, key, &row))
			s->astray +=
			    index && fresh && !kv_failed(kv) && !s->differs;
		else if (index)
			st_scan_take_if(s, kv, index, key, row);
		else
			st_scan_take(s, kv, key, row);
		ends = st_scan_slice_ends(sl, ++*looked);
	}
	if ((!ends || (l->divided && !l->n)) && !l->partial)
		return true;
	st_scan_stand_at(s, s->at.slot, key);
	if (!l->n && l->partial)
		drop(l);
	return false;
}

/* ---- sections ---- */

static void
pass_keys_up_to(struct st_scan_list *l, struct str pk)
{
	l->prefetched = 0;
	for (uint32_t unknown = l->n; unknown;) {
		uint32_t half = (unknown + 1) / 2;

		if (str_cmp(pk_of(l->keys[half - 1]), pk) <= 0) {
			l->done = pk_of(l->keys[half - 1]);
			l->keys += half;
			l->n -= half;
		}
		unknown -= half;
	}
}

void
st_scan_list_divide(struct st_scan *s, struct st_scan *to)
{
	ASSERT(s->list->sorted && !s->list->partial);
	s->list->divided = true;
	to->list = arena_dup(to->job, s->list, sizeof *s->list);
	pass_keys_up_to(to->list, position(to));
	s->list->n -= to->list->n;
}

void
st_scan_list_unite(struct st_scan *s, const struct st_scan_list *whole)
{
	*s->list = *whole;
	pass_keys_up_to(s->list, position(s));
}

/* ---- between pages ---- */

static void
drop_all(void *arg)
{
	struct st_scan_lists *all = arg;

	for (uint32_t i = 0; i < KEPT_MAX; i++)
		drop(&all->kept[i]);
}

void
st_scan_list_open(struct st_scan *s)
{
	struct st_scan_lists *all = s->node->scan_lists;
	uint64_t now = all ? world_mono_us(s->node->world) : 0;

	s->list = NEW(s->job, struct st_scan_list);
	arena_cleanup(s->job, drop, s->list);
	for (uint32_t i = 0; all && i < KEPT_MAX; i++) {
		struct st_scan_list *l = &all->kept[i];

		if (l->arena && l->id == s->at.list &&
		    l->table == s->m->table) {
			*s->list = *l;
			*l = (struct st_scan_list){.arena = NULL};
		} else if (l->arena && l->kept_us + KEPT_US < now) {
			drop(l);
		}
	}
	s->at.list = 0;
}

/* Drops the oldest lists until there is room for so many bytes. */
static struct st_scan_list *
make_room(struct st_scan_lists *all, size_t bytes)
{
	for (;;) {
		struct st_scan_list *vacant = NULL, *oldest = NULL;
		size_t total = bytes;

		for (struct st_scan_list *l = all->kept;
		     l < all->kept + KEPT_MAX; l++) {
			if (!l->arena) {
				vacant = l;
				continue;
			}
			total += arena_bytes(l->arena);
			if (!oldest || l->kept_us < oldest->kept_us)
				oldest = l;
		}
		if (!oldest)
			return all->kept;
		if (vacant && total <= KEPT_BYTES_MAX)
			return vacant;
		drop(oldest);
	}
}

void
st_scan_list_keep(struct st_scan *s)
{
	struct st_node *n = s->node;
	struct st_scan_list *l = s->list;

	if (!s->ranged || !st_scan_list_goes_on(s) ||
	    arena_bytes(l->arena) > KEPT_BYTES_MAX ||
	    s->at.key.len + RESUME_ROOM > CL_KEY_MAX)
		return;
	if (!n->scan_lists) {
		n->scan_lists = NEW(n->arena, struct st_scan_lists);
		arena_cleanup(n->arena, drop_all, n->scan_lists);
	}
	s->at.list = l->id = world_random_u64(n->world) | 1;
	l->table = s->m->table;
	l->kept_us = world_mono_us(n->world);
	*make_room(n->scan_lists, arena_bytes(l->arena)) = *l;
	*l = (struct st_scan_list){.arena = NULL};
}
