#include "sql/exec/spill/hasher.h"

#include <xxhash.h>

#include "sql/exec/exec_int.h"
#include "sql/exec/spill/store.h"

#define SLOTS_MIN      16u
#define PARTITIONS_MIN 4u
#define PARTITIONS_MAX 64u
#define PARTITION_COST 65536u /* twice the write buffer */

/* Followed by the caller's bytes, then the key. */
struct entry {
	struct entry *next;
	size_t key_len;
};
_Static_assert(sizeof(struct entry) % 16 == 0, "entries must be aligned");

struct slot {
	uint64_t hash;
	struct entry *entry;
};

struct partition {
	struct partition *next;
	struct sql_store *store;
	uint32_t depth;
};

struct sql_hasher {
	struct sql_temp *temp;
	struct arena *arena;
	struct arena *table; /* entries, and in a child the slots */
	struct arena *slots_arena;
	size_t size;
	uint32_t width;
	struct slot *slots; /* open addressing, linear probing */
	size_t n_slots, n;
	struct entry *first, **last;
	bool full;
	uint32_t depth; /* seeds the hash, so that a partition splits again */
	uint32_t n_out;
	struct sql_store *out[PARTITIONS_MAX];
	struct partition *pending; /* a stack, which bounds their number */
	struct sql_store *in;
	struct sql_reader *reader;
	struct buf record;
	struct val *row;
};

static void
resize(struct sql_hasher *h, size_t n_slots)
{
	struct arena *a = arena_new(h->table, "hash slots");
	struct slot *slots = NEW_N(a, struct slot, n_slots);

	for (size_t i = 0; i < h->n_slots; i++) {
		size_t k = h->slots[i].hash & (n_slots - 1);

		if (!h->slots[i].entry)
			continue;
		while (slots[k].entry)
			k = (k + 1) & (n_slots - 1);
		slots[k] = h->slots[i];
	}
	arena_free(h->slots_arena);
	h->slots_arena = a;
	h->slots = slots;
	h->n_slots = n_slots;
}

static void
clear(struct sql_hasher *h)
{
	arena_reset(h->table);
	h->slots_arena = NULL;
	h->n_slots = h->n = 0;
	h->first = NULL;
	h->last = &h->first;
	h->full = false;
	resize(h, SLOTS_MIN);
}

struct sql_hasher *
sql_hasher_new(struct sql_exec *x, size_t size, uint32_t width)
{
	struct arena *a = arena_new(x->work, "hash table");
	struct sql_hasher *h = NEW(a, struct sql_hasher);
	size_t n_out;

	h->temp = sql_temp_of(x);
	h->arena = a;
	h->table = arena_new(a, "hash entries");
	h->size = size;
	h->width = width;
	h->row = NEW_N(a, struct val, width + 1);
	n_out = sql_temp_work_mem(h->temp) / PARTITION_COST;
	h->n_out = n_out < PARTITIONS_MIN   ? PARTITIONS_MIN
		   : n_out > PARTITIONS_MAX ? PARTITIONS_MAX
					    : (uint32_t)n_out;
	buf_init(&h->record, a);
	clear(h);
	return h;
}

void
sql_hasher_free(struct sql_hasher *h)
{
	if (h)
		arena_free(h->arena);
}

struct arena *
sql_hasher_arena(const struct sql_hasher *h)
{
	return h->table;
}

static char *
key_of(const struct sql_hasher *h, struct entry *e)
{
	return (char *)(e + 1) + h->size;
}

static struct err *
defer(
    struct sql_hasher *h, uint64_t hash, struct str key, const struct val *row)
{
	struct sql_store **to = &h->out[(hash >> 32) % h->n_out];

	if (!*to)
		*to = sql_store_on_disk(h->temp, h->arena, 0);
	h->record.len = 0;
	buf_lenstr(&h->record, key);
	sql_row_pack(&h->record, row, h->width);
	return sql_store_add_bytes(*to, buf_view(&h->record));
}

static struct entry *
add(struct sql_hasher *h, struct slot *slot, uint64_t hash, struct str key)
{
	struct entry *e = arena_alloc(h->table, sizeof *e + h->size + key.len);

	e->key_len = key.len;
	if (key.len)
		memcpy(key_of(h, e), key.p, key.len);
	*h->last = e;
	h->last = &e->next;
	*slot = (struct slot){hash, e};
	if (++h->n > h->n_slots / 2)
		resize(h, 2 * h->n_slots);
	return e;
}

struct err *
sql_hasher_find(struct sql_hasher *h, struct str key, const struct val *row,
    void **entry, bool *added)
{
	uint64_t hash = XXH3_64bits_withSeed(key.p, key.len, h->depth);
	size_t mask = h->n_slots - 1, i = hash & mask;

	*added = false;
	for (struct entry *e; (e = h->slots[i].entry); i = (i + 1) & mask)
		if (h->slots[i].hash == hash &&
		    str_eq(key, str_of(key_of(h, e), e->key_len))) {
			*entry = e + 1;
			return NULL;
		}
	/* As in PostgreSQL, a hash table may take twice work_mem. */
	if (!h->full && h->n)
		h->full =
		    sql_temp_should_spill(h->temp, arena_bytes(h->table) / 2);
	if (h->full) {
		*entry = NULL;
		return defer(h, hash, key, row);
	}
	*entry = add(h, &h->slots[i], hash, key) + 1;
	*added = true;
	return sql_temp_check(h->temp, h->table);
}

void *
sql_hasher_next_entry(struct sql_hasher *h)
{
	struct entry *e = h->first;

	if (!e)
		return NULL;
	h->first = e->next;
	return e + 1;
}

struct err *
sql_hasher_next_partition(struct sql_hasher *h, bool *found)
{
	for (uint32_t i = 0; i < h->n_out; i++) {
		struct partition *p;

		if (!h->out[i])
			continue;
		TRY(sql_store_flush(h->out[i]));
		p = NEW(h->arena, struct partition);
		*p = (struct partition){h->pending, h->out[i], h->depth + 1};
		h->pending = p;
		h->out[i] = NULL;
	}
	sql_store_free(h->in);
	h->in = NULL;
	clear(h);
	*found = h->pending != NULL;
	if (!*found)
		return NULL;
	h->in = h->pending->store;
	h->depth = h->pending->depth;
	h->pending = h->pending->next;
	h->reader = sql_reader_new(h->in);
	return NULL;
}

struct err *
sql_hasher_next_row(struct sql_hasher *h, struct str *key, struct val **row)
{
	struct str record;
	struct cur c;

	*row = NULL;
	ASSERT(h->in);
	TRY(sql_reader_bytes(h->reader, &record));
	if (!record.p)
		return NULL;
	c = cur_of(record);
	*key = cur_lenstr(&c);
	if (!cur_ok(&c) ||
	    !sql_row_unpack(str_of(c.p, c.left), h->row, h->width))
		return sql_temp_corrupt(h->temp);
	*row = h->row;
	return NULL;
}
