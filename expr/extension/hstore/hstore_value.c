/* Reads, checks and builds the bytes of an hstore. */
#include "base/guard_copy.h"
#include "expr/extension/hstore/hstore.h"

#define FORMAT     1
#define WORD       sizeof(uint32_t)
#define EMPTY_SIZE (2 + WORD)

static uint32_t
word_at(struct str s, size_t offset)
{
	struct cur c = cur_of(str_skip(s, offset));

	return cur_be32(&c);
}

static int
compare_keys(struct str x, struct str y)
{
	return x.len == y.len ? str_cmp(x, y) : x.len < y.len ? -1 : 1;
}

/* The last word is the end of the last value, or the count 0. */
static size_t
text_length(struct str bytes)
{
	return word_at(bytes, bytes.len - WORD) >> 1;
}

struct hs_map
ex_hstore_open(struct val v)
{
	size_t len = text_length(v.u.s);

	return (struct hs_map){word_at(v.u.s, len + 2),
	    str_of(v.u.s.p + 1, len), str_skip(v.u.s, len + EMPTY_SIZE)};
}

static struct val
item_at(const struct hs_map *m, size_t i)
{
	uint32_t from = i ? word_at(m->ends, (i - 1) * WORD) >> 1 : 0;
	uint32_t end = word_at(m->ends, i * WORD);

	return end & 1 ? val_null(EX_TEXT)
		       : val_str(EX_TEXT,
			     str_of(m->text.p + from, (end >> 1) - from));
}

struct hs_pair
ex_hstore_at(const struct hs_map *m, uint32_t i)
{
	ASSERT(i < m->n);
	guard_poll();
	return (struct hs_pair){
	    item_at(m, 2 * (size_t)i).u.s, item_at(m, 2 * (size_t)i + 1)};
}

bool
ex_hstore_find(const struct hs_map *m, struct str key, struct val *value)
{
	size_t low = 0, high = m->n;

	guard_poll();
	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int order = compare_keys(item_at(m, 2 * middle).u.s, key);

		if (order == 0) {
			*value = item_at(m, 2 * middle + 1);
			return true;
		}
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return false;
}

bool
ex_hstore_is_valid(struct str bytes)
{
	struct hs_map m;
	uint32_t from = 0;

	if (bytes.len < EMPTY_SIZE || bytes.p[0] != FORMAT ||
	    text_length(bytes) > bytes.len - EMPTY_SIZE)
		return false;
	m = ex_hstore_open(val_str(EX_HSTORE, bytes));
	if (m.text.p[m.text.len] || m.ends.len != 2 * WORD * m.n ||
	    !str_utf8(m.text, NULL))
		return false;
	for (size_t i = 0; i < 2 * (size_t)m.n; i++) {
		uint32_t word = word_at(m.ends, i * WORD), end = word >> 1;
		bool is_key = i % 2 == 0;

		if (end < from || end > m.text.len ||
		    (m.text.p[end] & 0xc0) == 0x80 ||
		    (word & 1 && (is_key || end != from)))
			return false;
		if (is_key && i &&
		    compare_keys(item_at(&m, i - 2).u.s, item_at(&m, i).u.s) >=
			0)
			return false;
		from = end;
	}
	return true;
}

/* ---- building ---- */

void
ex_hstore_add(struct hs_builder *b, struct str key, struct val value)
{
	guard_poll();
	b->pairs =
	    arena_more(b->arena, b->pairs, b->n, &b->cap, sizeof *b->pairs);
	b->pairs[b->n++] =
	    (struct hs_pair){key, value.null ? val_null(EX_TEXT) : value};
}

void
ex_hstore_add_all(struct hs_builder *b, struct val v)
{
	struct hs_map m = ex_hstore_open(v);

	for (uint32_t i = 0; i < m.n; i++) {
		struct hs_pair p = ex_hstore_at(&m, i);

		ex_hstore_add(b, p.key, p.value);
	}
}

static int
by_key(const void *left, const void *right)
{
	const struct hs_pair *x = left, *y = right;

	return compare_keys(x->key, y->key);
}

static struct str
text_of(struct val v)
{
	return v.null ? STR("") : v.u.s;
}

struct err *
ex_hstore_finish(struct hs_builder *b, struct val *out)
{
	struct hs_pair *p = b->pairs;
	size_t size = EMPTY_SIZE;
	uint32_t n = 0, end = 0;
	struct buf bytes;

	if (b->n > 1)
		guard_sort(p, b->n, sizeof *p, by_key);
	for (uint32_t i = 0; i < b->n; i++) {
		guard_poll();
		if (n && str_eq(p[n - 1].key, p[i].key))
			continue;
		size += p[i].key.len + text_of(p[i].value).len + 2 * WORD;
		p[n++] = p[i];
	}
	TRY(ex_room(&(struct ex_ctx){.arena = b->arena}, size));
	buf_init(&bytes, b->arena);
	(void)buf_reserve(&bytes, size);
	buf_u8(&bytes, FORMAT);
	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		guard_append(&bytes, p[i].key);
		guard_append(&bytes, text_of(p[i].value));
	}
	buf_u8(&bytes, 0);
	buf_be32(&bytes, n);
	for (uint32_t i = 0; i < n; i++) {
		end += (uint32_t)p[i].key.len;
		buf_be32(&bytes, end << 1);
		end += (uint32_t)text_of(p[i].value).len;
		buf_be32(&bytes, end << 1 | p[i].value.null);
	}
	*out = val_str(EX_HSTORE, buf_view(&bytes));
	return NULL;
}

struct err *
ex_hstore_null_key(struct arena *a)
{
	return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
	    "null value not allowed for hstore key");
}
