/* The hash table of a join. It keeps its rows in the order of insertion, both
 * overall and for each key. */
#ifndef SQL_EXEC_JOIN_TABLE_H
#define SQL_EXEC_JOIN_TABLE_H

#include "expr/val.h"

/* A single integer has no bytes, because its hash identifies it. */
struct sql_hashed_key {
	uint64_t hash;
	struct str bytes;
};

struct sql_join_row {
	union {
		struct sql_join_row *same_key; /* a circular list */
		uint64_t last_probe; /* of a row without a key: join_index.c */
	};
	struct sql_join_row *next;
	uint32_t key_len; /* the bytes follow the values */
	bool matched;
	struct val vals[];
};

struct sql_join_slot {
	uint64_t hash;
	struct sql_join_row
	    *last; /* of the key's rows; NULL: the slot is free */
};

struct sql_join_table {
	struct arena *arena, *slots_arena;
	uint32_t width;
	struct sql_join_slot *slots; /* open addressing, with linear probing */
	size_t mask, n_keys, n_rows;
	struct sql_join_row *first, *last;
};

/* A bijection that spreads every input bit over all output bits. */
static inline uint64_t
sql_hash_int(uint64_t x)
{
	x = (x ^ x >> 32) * UINT64_C(0x9e3779b97f4a7c15);
	x = (x ^ x >> 32) * UINT64_C(0x9e3779b97f4a7c15);
	return x ^ x >> 32;
}

static inline bool
sql_hashes_as_int(uint32_t type)
{
	return type == EX_INT4 || type == EX_INT8 || type == EX_INT2 ||
	       type == EX_DATE || type == EX_TIMESTAMP ||
	       type == EX_TIMESTAMPTZ;
}

/* As val_copy for n values, without a call for the most common ones. */
static inline void
sql_copy_values(
    struct arena *a, struct val *to, const struct val *from, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		to[i] = from[i];
		if (!from[i].null && !sql_hashes_as_int(from[i].type))
			to[i] = val_copy(a, from[i]);
	}
}

uint64_t sql_hash_bytes(struct str bytes);
/* Computes the key of n values, none of them NULL. Its bytes are in `b`. */
struct err *sql_hash_values(struct buf *b, const struct val *vals, uint32_t n,
    struct sql_hashed_key *out) MUST_USE;

/* Starts an empty table of rows of `width` values, which lives in `a`. */
void sql_join_table_init(
    struct sql_join_table *t, struct arena *a, uint32_t width);
/* Adds a copy of a row. A row without a key is listed, but never found. */
void sql_join_table_add(struct sql_join_table *t,
    const struct sql_hashed_key *key, const struct val *vals);

/* Returns the slot of a key, which is free if no row has the key. */
static inline struct sql_join_slot *
sql_join_table_find(
    const struct sql_join_table *t, const struct sql_hashed_key *key)
{
	for (size_t i = key->hash;; i++) {
		struct sql_join_slot *s = &t->slots[i & t->mask];

		if (!s->last ||
		    (s->hash == key->hash &&
			(!key->bytes.len ||
			    str_eq(key->bytes, str_of(s->last->vals + t->width,
						   s->last->key_len)))))
			return s;
	}
}

#endif
