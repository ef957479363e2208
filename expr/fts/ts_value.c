#include "expr/fts/value.h"

#include "base/guard.h"
#include "base/order.h"

#define FORMAT      1
#define PREFIX_FLAG 16u

/* ---- tsvector ---- */

/* Reads a varint of a value that is known to be well-formed. */
static inline uint32_t
take_number(const uint8_t **p)
{
	uint32_t v = 0;

	for (unsigned shift = 0;; shift += 7) {
		uint32_t byte = *(*p)++;

		v |= (byte & 127) << shift;
		if (byte < 128)
			return v;
	}
}

struct ts_vector
ex_ts_vector(struct arena *a, struct str bytes)
{
	const uint8_t *p = (const uint8_t *)bytes.p + 1;
	struct ts_vector v = {.n = take_number(&p)};

	v.lexemes = arena_alloc_raw(a, (v.n + 1) * sizeof *v.lexemes);
	for (uint32_t i = 0; i < v.n; i++) {
		struct ts_lexeme *l = &v.lexemes[i];

		l->word.len = take_number(&p);
		l->word.p = (const char *)p;
		p += l->word.len;
		l->n = take_number(&p);
		l->positions = p;
		p += 2 * (size_t)l->n;
	}
	return v;
}

/* Every row that a scan reads is checked, so the usual cases are inline. */
static inline bool
is_word(struct str s)
{
	size_t ascii = 0;

	while (ascii < s.len && (int8_t)s.p[ascii] > 0)
		ascii++;
	return s.len && s.len <= TS_LEXEME_MAX &&
	       (ascii == s.len || str_utf8(s, NULL));
}

/* Takes a count, and then so many items of `size` bytes. */
static inline struct str
take_items(struct cur *c, size_t size)
{
	uint64_t n = c->left ? c->p[0] : 128;
	struct str items;

	if (n >= 128 || n * size >= c->left) {
		n = cur_varint(c);
		return cur_bytes(c, n <= c->left ? n * size : SIZE_MAX);
	}
	items = str_of(c->p + 1, n * size);
	c->p += 1 + items.len;
	c->left -= 1 + items.len;
	return items;
}

static inline bool
is_before(struct str x, struct str y)
{
	return x.p[0] != y.p[0] ? (uint8_t)x.p[0] < (uint8_t)y.p[0]
				: str_cmp(x, y) < 0;
}

bool
ex_ts_vector_valid(struct str bytes)
{
	struct cur c = cur_of(bytes);
	struct str before = STR_NONE;

	if (cur_u8(&c) != FORMAT)
		return false;
	for (uint64_t left = cur_varint(&c); left; left--) {
		struct str word = take_items(&c, 1), list = take_items(&c, 2);
		struct ts_lexeme l = {
		    word, (uint32_t)(list.len / 2), (const uint8_t *)list.p};
		uint32_t last = 0;

		if (c.bad || !is_word(word) ||
		    (before.len && !is_before(before, word)) ||
		    list.len / 2 > TS_POSITIONS_MAX)
			return false;
		before = word;
		for (uint32_t i = 0; i < l.n; i++) {
			if (TS_POSITION(ts_position_at(&l, i)) <= last)
				return false;
			last = TS_POSITION(ts_position_at(&l, i));
		}
	}
	return cur_done(&c);
}

uint32_t
ex_ts_seek(const struct ts_vector *v, struct str word)
{
	return order_rank(
	    &word, v->lexemes, v->n, sizeof *v->lexemes, order_str);
}

size_t
ex_ts_vector_size(const struct ts_vector *v)
{
	size_t size = 0;

	for (uint32_t i = 0; i < v->n; i++) {
		size += v->lexemes[i].word.len;
		if (v->lexemes[i].n)
			size += size % 2 + 2 + 2 * (size_t)v->lexemes[i].n;
	}
	return size;
}

struct err *
ex_ts_check_size(struct arena *a, const struct ts_vector *v)
{
	size_t size = ex_ts_vector_size(v);

	if (size <= TS_BYTES_MAX)
		return NULL;
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "string is too long for tsvector (%zu bytes, max %d bytes)", size,
	    TS_BYTES_MAX);
}

struct err *
ex_ts_check_word(struct arena *a, struct str word)
{
	if (word.len <= TS_LEXEME_MAX)
		return NULL;
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "word is too long (%zu bytes, max %d bytes)", word.len,
	    TS_LEXEME_MAX);
}

struct str
ex_ts_vector_bytes(struct arena *a, const struct ts_vector *v)
{
	struct buf b;

	buf_init(&b, a);
	buf_reserve(&b, ex_ts_vector_size(v) + 3 * (size_t)v->n + 16);
	buf_u8(&b, FORMAT);
	buf_varint(&b, v->n);
	for (uint32_t i = 0; i < v->n; i++) {
		const struct ts_lexeme *l = &v->lexemes[i];

		buf_lenstr(&b, l->word);
		buf_varint(&b, l->n);
		if (l->n)
			buf_put(&b, l->positions, 2 * (size_t)l->n);
	}
	return buf_view(&b);
}

/* ---- building a tsvector ---- */

struct ts_collected {
	struct ts_lexeme lexeme;
	uint8_t *positions; /* the lexeme's, writable */
	uint32_t cap, hash;
};

static uint32_t
hash_word(struct str s)
{
	uint32_t h = str_fnv(STR_FNV_START, s);

	return h ^ h >> 15;
}

static void
grow(struct ts_builder *b)
{
	uint32_t cap = b->cap ? 2 * b->cap : 64;

	b->words = arena_grow(b->arena, b->words, b->cap * sizeof *b->words,
	    cap * sizeof *b->words);
	b->cap = cap;
	b->n_slots = 2 * cap;
	b->slots = NEW_N(b->arena, uint32_t, b->n_slots);
	for (uint32_t i = 0; i < b->n; i++) {
		uint32_t at = b->words[i].hash;

		while (b->slots[at & (b->n_slots - 1)])
			at++;
		b->slots[at & (b->n_slots - 1)] = i + 1;
	}
}

static struct ts_collected *
collect(struct ts_builder *b, struct str word)
{
	enum { FIRST_POSITIONS = 2 };
	uint32_t hash = hash_word(word), *slot;
	uint8_t *room;

	if (b->n == b->cap)
		grow(b);
	for (uint32_t at = hash; *(slot = &b->slots[at & (b->n_slots - 1)]);
	     at++) {
		struct ts_collected *c = &b->words[*slot - 1];

		if (c->hash == hash && str_eq(c->lexeme.word, word))
			return c;
	}
	room = arena_alloc_raw(b->arena, word.len + 2 * FIRST_POSITIONS);
	memcpy(room, word.p, word.len);
	b->words[b->n] =
	    (struct ts_collected){{str_of(room, word.len), 0, room + word.len},
		room + word.len, FIRST_POSITIONS, hash};
	b->bytes += word.len;
	*slot = ++b->n;
	return &b->words[b->n - 1];
}

/* A lexeme keeps its lowest positions, each with its highest weight. */
void
ex_ts_add(struct ts_builder *b, struct str word, uint32_t position)
{
	uint32_t most = b->positions_max ? b->positions_max : TS_POSITIONS_MAX;
	struct ts_collected *c = collect(b, word);
	struct ts_lexeme *l = &c->lexeme;
	size_t at = l->n;

	if (!position)
		return;
	while (at &&
	       TS_POSITION(ts_position_at(l, at - 1)) >= TS_POSITION(position))
		at--;
	if (at < l->n &&
	    TS_POSITION(ts_position_at(l, at)) == TS_POSITION(position)) {
		if (ts_position_at(l, at) > position)
			return;
	} else {
		if (at == most)
			return;
		if (l->n == most)
			l->n--;
		if (l->n == c->cap) {
			c->cap *= 4;
			l->positions = c->positions = memcpy(
			    arena_alloc_raw(b->arena, 2 * (size_t)c->cap),
			    c->positions, 2 * (size_t)l->n);
		}
		if (at < l->n)
			memmove(c->positions + 2 * at + 2,
			    c->positions + 2 * at, 2 * (l->n - at));
		l->n++;
	}
	c->positions[2 * at] = (uint8_t)(position >> 8);
	c->positions[2 * at + 1] = (uint8_t)position;
}

static int
lexeme_order(const void *x, const void *y)
{
	struct str a = ((const struct ts_lexeme *)x)->word;
	struct str b = ((const struct ts_lexeme *)y)->word;

	if (a.p[0] != b.p[0])
		return (uint8_t)a.p[0] - (uint8_t)b.p[0];
	return str_cmp(a, b);
}

struct err *
ex_ts_finish(struct ts_builder *b, struct str *out)
{
	struct ts_vector v = {
	    arena_alloc_raw(b->arena, (b->n + 1) * sizeof *v.lexemes), b->n};

	for (uint32_t i = 0; i < b->n; i++)
		v.lexemes[i] = b->words[i].lexeme;
	guard_sort(v.lexemes, v.n, sizeof *v.lexemes, lexeme_order);
	TRY(ex_ts_check_size(b->arena, &v));
	*out = ex_ts_vector_bytes(b->arena, &v);
	return NULL;
}

/* ---- tsquery ---- */

static uint32_t
arity(enum ts_kind kind)
{
	return kind == TS_WORD || kind == TS_STOP ? 0 : kind == TS_NOT ? 1 : 2;
}

void
ex_ts_push(struct arena *a, struct ts_query *q, struct ts_node node)
{
	node.size = 1;
	for (uint32_t i = arity(node.kind); i; i--) {
		ASSERT(node.size <= q->n);
		node.size += q->nodes[q->n - node.size].size;
	}
	q->nodes = arena_more(a, q->nodes, q->n, &q->cap, sizeof node);
	q->nodes[q->n++] = node;
}

static bool
take_node(struct cur *c, struct ts_node *node)
{
	uint8_t kind = cur_u8(c), flags = 0;

	*node = (struct ts_node){.kind = (enum ts_kind)kind};
	if (kind == TS_PHRASE)
		node->distance = cur_be16(c);
	if (kind == TS_WORD) {
		flags = cur_u8(c);
		node->weights = flags & 15;
		node->prefix = flags & PREFIX_FLAG;
		node->word = cur_lenstr(c);
	}
	return cur_ok(c) && kind < TS_STOP && flags < 2 * PREFIX_FLAG &&
	       node->distance <= TS_DISTANCE_MAX;
}

struct ts_query
ex_ts_query(struct arena *a, struct str bytes)
{
	struct cur c = cur_of(str_skip(bytes, 1));
	struct ts_query q = {.cap = (uint32_t)cur_varint(&c) + 1};
	struct ts_node node;

	q.nodes = arena_alloc_raw(a, q.cap * sizeof node);
	while (c.left) {
		ASSERT(take_node(&c, &node));
		ex_ts_push(a, &q, node);
	}
	return q;
}

bool
ex_ts_query_valid(struct str bytes)
{
	struct cur c = cur_of(bytes);
	uint8_t format = cur_u8(&c);
	uint64_t n = cur_varint(&c), operands = 0, words = 0;
	struct ts_node node;

	if (format != FORMAT || n > TS_NODES_MAX)
		return false;
	for (uint64_t i = 0; i < n; i++) {
		if (!take_node(&c, &node) || operands < arity(node.kind) ||
		    (node.kind == TS_WORD && !is_word(node.word)))
			return false;
		words += node.word.len;
		operands = operands + 1 - arity(node.kind);
	}
	return cur_done(&c) && operands == (n ? 1 : 0) && words <= TS_BYTES_MAX;
}

struct err *
ex_ts_query_bytes(struct arena *a, const struct ts_query *q, struct str *out)
{
	size_t words = 0;
	struct buf b;

	for (uint32_t i = 0; i < q->n; i++)
		words += q->nodes[i].word.len;
	if (q->n > TS_NODES_MAX || words > TS_BYTES_MAX)
		return ERR(
		    a, ERRCODE_PROGRAM_LIMIT_EXCEEDED, "tsquery is too large");
	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_varint(&b, q->n);
	for (uint32_t i = 0; i < q->n; i++) {
		const struct ts_node *node = &q->nodes[i];

		ASSERT(node->kind != TS_STOP);
		buf_u8(&b, (uint8_t)node->kind);
		if (node->kind == TS_PHRASE)
			buf_be16(&b, (uint16_t)node->distance);
		if (node->kind != TS_WORD)
			continue;
		buf_u8(&b, node->weights | (node->prefix ? PREFIX_FLAG : 0));
		buf_lenstr(&b, node->word);
	}
	*out = buf_view(&b);
	return NULL;
}
