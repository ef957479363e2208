#include "cluster/write_block.h"

#include <lz4.h>
#include <xxhash.h>

#include "base/cur_inline.h"
#include "base/mutate.h"
#include "cluster/row.h"

#define WRITE_BYTES_MIN   3u
#define FRAMING_BYTES_MAX 11u /* of a write in the list */
#define HEADER_BYTES_MAX  19u
#define LZ4_RATIO_MAX     255u
/* A shorter series of preconditions is sent as it is. */
#define SERIES_MIN 4u

uint32_t cl_block_writes_min = CL_BLOCK_WRITES_MIN;

struct header {
	uint64_t count, size, hash;
	struct str compressed;
};

static bool
read_header(struct str block, struct header *h)
{
	struct cur c = cur_of(block);
	unsigned format = cur_u8(&c);

	h->count = cur_varint(&c);
	h->size = cur_varint(&c);
	h->hash = cur_le64(&c);
	h->compressed = str_of(c.p, c.left);
	return cur_ok(&c) && format == CL_BLOCK_FORMAT && h->count &&
	       h->count <= CL_WRITES_MAX && h->size <= CL_ENTRY_MAX &&
	       h->count <= h->size / WRITE_BYTES_MIN &&
	       block.len <= CL_VALUE_MAX &&
	       h->size <= h->compressed.len * LZ4_RATIO_MAX;
}

size_t
cl_block_size(struct str block)
{
	struct header h;

	return read_header(block, &h) ? h.size : 0;
}

/* ---- the producer ---- */

static char *
put_bytes(char *at, struct str s)
{
	size_t len = s.len;

	for (; len >= 0x80; len >>= 7)
		*at++ = (char)(len | 0x80);
	*at++ = (char)len;
	if (s.len)
		memcpy(at, s.p, s.len);
	return at + s.len;
}

/* It verifies the copy of each row, so the list's hash covers what the row's
 * own checksum did. */
static struct str
list_of(struct arena *a, const struct cl_write_set *set)
{
	const struct cl_write *end = set->writes + set->n_writes;
	size_t most = 0;
	char *list, *at;

	for (const struct cl_write *w = set->writes; w < end; w++)
		most += w->key.len + w->value.len + FRAMING_BYTES_MAX;
	if (most > CL_ENTRY_MAX)
		return STR_NONE;
	at = list = arena_alloc_raw(a, most);
	for (const struct cl_write *w = set->writes; w < end; w++) {
		char *row;

		*at++ = (char)w->kind;
		at = put_bytes(put_bytes(at, w->key), w->value);
		row = at - w->value.len;
		if (w->kind != CL_WRITE_PUT || !cl_row_is_signed(w->value))
			continue;
		if (*row != CL_ROW_FORMAT ||
		    !(cl_row_is_intact(str_of(row, w->value.len)) ||
			mutate("block_of_corrupt_row")))
			return STR_NONE;
		cl_row_set_stamp(row, 0);
	}
	return str_of(list, (size_t)(at - list));
}

/* Returns an empty string unless the block saves an eighth. */
static struct str
compress(struct arena *a, struct str list, uint32_t count)
{
	size_t room = list.len - list.len / 8;
	void *state = arena_alloc_raw(a, (size_t)LZ4_sizeofState());
	struct buf b;
	int n;

	if (room > CL_VALUE_MAX - HEADER_BYTES_MAX)
		room = CL_VALUE_MAX - HEADER_BYTES_MAX;
	buf_init(&b, a);
	(void)buf_reserve(&b, HEADER_BYTES_MAX + room);
	buf_u8(&b, CL_BLOCK_FORMAT);
	buf_varint(&b, count);
	buf_varint(&b, list.len);
	buf_le64(&b, XXH3_64bits(list.p, list.len));
	n = LZ4_compress_fast_extState(
	    state, list.p, (char *)b.p + b.len, (int)list.len, (int)room, 1);
	return n > 0 ? str_of(b.p, b.len + (size_t)n) : STR_NONE;
}

/* The number of preconditions from `c` on that equal it, except that they are
 * on the keys of the writes from `w` on. */
static uint32_t
series_at(const struct cl_write_set *set, uint32_t c, uint32_t w)
{
	const struct cl_cond *first = &set->conds[c];
	uint32_t n = 0;

	while (c + n < set->n_conds && w + n < set->n_writes &&
	       first[n].kind == first->kind && first[n].arg == first->arg &&
	       str_eq(first[n].key, set->writes[w + n].key))
		n++;
	return n;
}

static struct cl_cond
series_cond(
    struct arena *a, const struct cl_cond *first, uint32_t w, uint32_t n)
{
	struct buf key;

	buf_init(&key, a);
	buf_u8(&key, first->kind);
	buf_varint(&key, w);
	buf_varint(&key, n);
	return (struct cl_cond){CL_COND_BLOCK, buf_view(&key), first->arg};
}

/* One pass finds the series if both lists are in key order. */
static void
shorten_conds(struct arena *a, struct cl_write_set *set)
{
	struct cl_cond *out = NULL;
	uint32_t n_out = 0, cap = 0, w = 0;

	for (uint32_t c = 0; c < set->n_conds;) {
		const struct cl_cond *first = &set->conds[c];
		uint32_t n = 0;

		if (first->kind != CL_COND_SCHEMA) {
			while (w < set->n_writes &&
			       cl_key_cmp(set->writes[w].key, first->key) < 0)
				w++;
			n = series_at(set, c, w);
		}
		out = arena_more(a, out, n_out, &cap, sizeof *out);
		if (n < SERIES_MIN) {
			out[n_out++] = set->conds[c++];
			continue;
		}
		out[n_out++] = series_cond(a, first, w, n);
		c += n;
		w += n;
	}
	set->conds = out;
	set->n_conds = n_out;
}

bool
cl_block_make(struct arena *a, struct cl_write_set *set)
{
	struct str list, block;

	if (set->n_writes < cl_block_writes_min ||
	    set->n_writes > CL_WRITES_MAX || set->n_conds > CL_CONDS_MAX)
		return false;
	list = list_of(a, set);
	block = list.len ? compress(a, list, set->n_writes) : STR_NONE;
	if (!block.len)
		return false;
	shorten_conds(a, set);
	set->writes = NEW(a, struct cl_write);
	*set->writes = (struct cl_write){CL_WRITE_BLOCK, STR_NONE, block};
	set->n_writes = 1;
	return true;
}

/* ---- the replicas ---- */

static bool
decompress(struct arena *a, const struct header *h, struct str *list)
{
	char *to = arena_alloc_raw(a, h->size);

	*list = str_of(to, h->size);
	return LZ4_decompress_safe(h->compressed.p, to, (int)h->compressed.len,
		   (int)h->size) == (int)h->size;
}

static bool
read_writes(struct arena *a, uint64_t count, struct cl_block_contents *out)
{
	struct cur c = cur_of(out->list);

	out->writes = arena_alloc_raw(a, count * sizeof *out->writes);
	out->n_writes = (uint32_t)count;
	for (struct cl_write *w = out->writes; w < out->writes + count; w++) {
		w->kind = (uint8_t)cur_take_le(&c, 1);
		w->key = cur_take_lenstr(&c);
		w->value = cur_take_lenstr(&c);
		if (c.bad || w->key.len > CL_KEY_MAX ||
		    w->value.len > CL_VALUE_MAX)
			return false;
	}
	return cur_done(&c);
}

bool
cl_block_open(struct arena *a, struct str block, struct cl_block_contents *out)
{
	struct header h;

	return read_header(block, &h) && decompress(a, &h, &out->list) &&
	       read_writes(a, h.count, out);
}

/* Stores the preconditions that `c` stands for, unless `out` is NULL. Returns
 * their number, or 0 if `c` is malformed. */
static uint32_t
expand_cond(const struct cl_cond *c, const struct cl_block_contents *block,
    struct cl_cond *out)
{
	struct cur key = cur_of(c->key);
	uint64_t first, n;
	uint8_t kind;

	if (c->kind != CL_COND_BLOCK) {
		if (out)
			*out = *c;
		return 1;
	}
	kind = (uint8_t)cur_u8(&key);
	first = cur_varint(&key);
	n = cur_varint(&key);
	if (!cur_done(&key) || kind == CL_COND_BLOCK ||
	    first > block->n_writes || n > block->n_writes - first)
		return 0;
	if (n > 1 && mutate("block_series_cut"))
		n = 1;
	for (uint32_t i = 0; out && i < n; i++)
		out[i] = (struct cl_cond){
		    kind, block->writes[first + i].key, c->arg};
	return (uint32_t)n;
}

static bool
expand_conds(struct arena *a, struct cl_write_set *set,
    const struct cl_block_contents *block)
{
	struct cl_cond *all;
	uint32_t total = 0;

	for (uint32_t i = 0; i < set->n_conds; i++) {
		uint32_t n = expand_cond(&set->conds[i], block, NULL);

		if (!n || n > CL_CONDS_MAX - total)
			return false;
		total += n;
	}
	all = arena_alloc_raw(a, ((size_t)total + 1) * sizeof *all);
	for (uint32_t i = 0, at = 0; i < set->n_conds; i++)
		at += expand_cond(&set->conds[i], block, all + at);
	set->conds = all;
	set->n_conds = total;
	return true;
}

static struct err *
malformed(struct arena *a)
{
	return ERR(
	    a, ERRCODE_PROTOCOL_VIOLATION, "malformed proposal: a write block");
}

struct err *
cl_block_expand(struct arena *a, struct cl_write_set *set, struct str *block)
{
	struct cl_block_contents contents;
	struct header h;

	*block = STR_NONE;
	if (set->n_writes != 1 || set->writes->kind != CL_WRITE_BLOCK)
		return NULL;
	if (set->writes->key.len || !read_header(set->writes->value, &h))
		return malformed(a);
	if (!decompress(a, &h, &contents.list) ||
	    (XXH3_64bits(contents.list.p, contents.list.len) != h.hash &&
		!mutate("block_hash_ignored")))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "a new row was corrupted in memory before its commit");
	if (!read_writes(a, h.count, &contents) ||
	    !expand_conds(a, set, &contents))
		return malformed(a);
	*block = set->writes->value;
	set->writes = contents.writes;
	set->n_writes = contents.n_writes;
	return NULL;
}
