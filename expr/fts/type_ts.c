/* The entries of tsvector and tsquery: binary forms, order and keys.
 *
 * A key holds one byte string: bytes that sort as PostgreSQL sorts the type,
 * then the value, then the value's length (4, big-endian). Comparison ignores
 * the weights and prefix marks of a query, so its key lacks them. */
#include "base/guard.h"
#include "expr/fts/fts_int.h"
#include "expr/scalar/ordering.h"
#include "expr/type_impl.h"

enum { WIRE_OPERAND = 1, WIRE_OPERATOR = 2 };

static struct err *
bad_binary(struct arena *a, const char *type, const char *why)
{
	return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION, "invalid %s: %s",
	    type, why);
}

static struct err *
take_word(struct arena *a, struct cur *c, const char *type, struct str *word)
{
	*word = cur_cstr(c);
	if (!cur_ok(c))
		return ex_recv_end(a, c);
	if (!word->len || word->len > TS_LEXEME_MAX)
		return bad_binary(
		    a, type, word->len ? "lexeme too long" : "empty lexeme");
	return ex_check_utf8(a, *word);
}

/* ---- tsvector ---- */

static struct err *
vector_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	UNUSED(env);
	UNUSED(typmod);
	out->null = false;
	TRY(ex_check_utf8(a, text));
	return ex_ts_vector_in(a, text, &out->u.s);
}

static void
vector_out(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	ex_ts_vector_out(b, v.u.s);
}

static struct err *
vector_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	struct ts_builder b = {.arena = a};

	UNUSED(typmod);
	for (uint32_t left = cur_be32(&c); left; left--) {
		struct str word;
		uint32_t n, last = 0;

		TRY(take_word(a, &c, "tsvector", &word));
		if ((n = cur_be16(&c)) > TS_POSITIONS_MAX)
			return bad_binary(a, "tsvector", "too many positions");
		for (ex_ts_add(&b, word, 0); n; n--) {
			uint32_t p = cur_be16(&c);

			if (!cur_ok(&c))
				return ex_recv_end(a, &c);
			if (TS_POSITION(p) <= last)
				return bad_binary(a, "tsvector",
				    "position information is misordered");
			last = TS_POSITION(p);
			ex_ts_add(&b, word, p);
		}
		if (b.bytes > TS_BYTES_MAX)
			return ex_ts_finish(&b, &out->u.s);
	}
	TRY(ex_recv_end(a, &c));
	out->null = false;
	return ex_ts_finish(&b, &out->u.s);
}

static void
vector_send(struct buf *b, struct val value)
{
	struct arena *a = guard_arena("tsvector");
	struct ts_vector v = ex_ts_vector(a, value.u.s);

	buf_be32(b, v.n);
	for (const struct ts_lexeme *l = v.lexemes; l < v.lexemes + v.n; l++) {
		buf_terminated(b, l->word);
		buf_be16(b, (uint16_t)l->n);
		buf_put(b, l->positions, 2 * (size_t)l->n);
	}
	arena_free(a);
}

/* Smaller vectors come first. Positions and weights sort in descending order.
 */
static struct str
vector_order(struct buf *b, struct str bytes)
{
	struct ts_vector v = ex_ts_vector(b->arena, bytes);

	buf_be32(b, 4 * v.n + (uint32_t)ex_ts_vector_size(&v));
	buf_be32(b, v.n);
	for (const struct ts_lexeme *l = v.lexemes; l < v.lexemes + v.n; l++) {
		buf_u8(b, !l->n);
		buf_terminated(b, l->word);
		buf_be16(b, (uint16_t)~l->n);
		for (uint32_t i = 0; i < l->n; i++) {
			uint32_t p = ts_position_at(l, i);

			buf_be16(b,
			    (uint16_t) ~(TS_POSITION(p) << 2 | TS_WEIGHT(p)));
		}
	}
	return bytes;
}

/* ---- tsquery ---- */

static struct err *
query_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	UNUSED(typmod);
	out->null = false;
	TRY(ex_check_utf8(a, text));
	return ex_ts_query_in(a, env, NULL, TS_STANDARD, text, &out->u.s);
}

static void
query_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct arena *a = guard_arena("tsquery");
	struct ts_query q = ex_ts_query(a, v.u.s);

	UNUSED(env);
	ex_ts_query_out(b, &q);
	arena_free(a);
}

static struct err *
recv_node(struct arena *a, struct cur *c, struct ts_node *node)
{
	uint8_t type = cur_u8(c), detail = cur_u8(c);

	if (type == WIRE_OPERAND) {
		node->weights = detail;
		node->prefix = cur_u8(c);
		if (detail > 15)
			return bad_binary(
			    a, "tsquery", "invalid weight bitmap");
		return take_word(a, c, "tsquery", &node->word);
	}
	if (detail == TS_PHRASE)
		node->distance = cur_be16(c);
	if (!cur_ok(c))
		return ex_recv_end(a, c);
	if (type != WIRE_OPERATOR || detail < TS_NOT || detail > TS_PHRASE)
		return bad_binary(a, "tsquery", "unrecognized node");
	node->kind = (enum ts_kind)detail;
	return node->distance > TS_DISTANCE_MAX ? ex_ts_bad_distance(a) : NULL;
}

/* The binary form lists the nodes in the reverse of postfix order. */
static struct err *
query_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	struct ts_query q = {.n = cur_be32(&c)};

	UNUSED(typmod);
	if (q.n > TS_NODES_MAX || q.n > c.left)
		return bad_binary(a, "tsquery", "wrong number of nodes");
	q.nodes = NEW_N(a, struct ts_node, q.n + 1);
	for (uint32_t i = q.n; i--;)
		TRY(recv_node(a, &c, &q.nodes[i]));
	TRY(ex_recv_end(a, &c));
	TRY(ex_ts_query_bytes(a, &q, &out->u.s));
	out->null = false;
	if (!ex_ts_query_valid(out->u.s))
		return bad_binary(
		    a, "tsquery", "operators and operands do not fit");
	return NULL;
}

static void
query_send(struct buf *b, struct val v)
{
	struct arena *a = guard_arena("tsquery");
	struct ts_query q = ex_ts_query(a, v.u.s);

	buf_be32(b, q.n);
	for (uint32_t i = q.n; i--;) {
		const struct ts_node *node = &q.nodes[i];

		if (node->kind == TS_WORD) {
			buf_u8(b, WIRE_OPERAND);
			buf_u8(b, node->weights);
			buf_u8(b, node->prefix);
			buf_terminated(b, node->word);
			continue;
		}
		buf_u8(b, WIRE_OPERATOR);
		buf_u8(b, (uint8_t)node->kind);
		if (node->kind == TS_PHRASE)
			buf_be16(b, (uint16_t)node->distance);
	}
	arena_free(a);
}

/* The table of CRC-32, applied from the high end as PostgreSQL does here. */
uint32_t
ex_ts_checksum(struct str word)
{
	uint32_t sum = UINT32_MAX;

	for (size_t i = 0; i < word.len; i++) {
		uint32_t entry = sum >> 24 ^ (uint8_t)word.p[i];

		for (int bit = 0; bit < 8; bit++)
			entry = entry >> 1 ^ (entry & 1 ? 0xedb88320u : 0);
		sum = entry ^ sum << 8;
	}
	return ~sum;
}

static void
operand_order(struct buf *b, struct str word)
{
	buf_u8(b, TS_PHRASE);
	buf_be32(b, ex_ts_checksum(word) ^ INT32_MAX);
	buf_terminated(b, word);
}

/* Shorter queries come first. Then each operator counts before its operands,
 * the right one first, and a phrase's distance after them. */
static struct str
query_order(struct buf *b, struct str bytes)
{
	struct ts_query q = ex_ts_query(b->arena, bytes);
	uint32_t *phrases = NEW_N(b->arena, uint32_t, q.n + 1);
	uint32_t n = 0, size = 0;

	for (uint32_t i = 0; i < q.n; i++)
		if (q.nodes[i].kind == TS_WORD)
			size += (uint32_t)q.nodes[i].word.len + 1;
	buf_be32(b, q.n);
	buf_be32(b, size);
	for (uint32_t i = q.n; i--;) {
		struct ts_node *node = &q.nodes[i];

		node->weights = 0;
		node->prefix = false;
		if (node->kind == TS_WORD)
			operand_order(b, node->word);
		else
			buf_u8(b, (uint8_t)(TS_PHRASE - node->kind));
		if (node->kind == TS_PHRASE)
			phrases[n++] = i;
		while (
		    n && phrases[n - 1] + 1 - q.nodes[phrases[n - 1]].size == i)
			buf_be16(b, (uint16_t)~q.nodes[phrases[--n]].distance);
	}
	/* No valid value exceeds the limits. */
	ASSERT(!ex_ts_query_bytes(b->arena, &q, &bytes));
	return bytes;
}

/* ---- both ---- */

static struct str
key_bytes(struct arena *a, struct val v)
{
	struct buf b;
	struct str kept;

	buf_init(&b, a);
	kept = v.type == EX_TSVECTOR ? vector_order(&b, v.u.s)
				     : query_order(&b, v.u.s);
	buf_str(&b, kept);
	buf_be32(&b, (uint32_t)kept.len);
	return buf_view(&b);
}

static int
compare(struct val x, struct val y)
{
	struct arena *a;
	int order;

	if (str_eq(x.u.s, y.u.s))
		return 0;
	a = guard_arena("text search comparison");
	order = str_cmp(key_bytes(a, x), key_bytes(a, y));
	arena_free(a);
	return order;
}

static void
key_enc(struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	struct arena *a = guard_arena("text search key");

	cl_key_bytes(b, tag, o, key_bytes(a, v));
	arena_free(a);
}

static bool
row_dec(struct arena *a, struct str bytes, struct val *v)
{
	if (v->type == EX_TSVECTOR ? !ex_ts_vector_valid(bytes)
				   : !ex_ts_query_valid(bytes))
		return false;
	return ex_row_dec_bytes(a, bytes, v);
}

static bool
key_dec(struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct str key;
	struct cur tail;
	size_t len;

	if (!cl_key_read_bytes(c, o, a, &key) || key.len < 4)
		return false;
	tail = cur_of(str_skip(key, key.len - 4));
	len = cur_be32(&tail);
	return len <= key.len - 4 &&
	       row_dec(a, str_of(key.p + key.len - 4 - len, len), v) &&
	       str_eq(key, key_bytes(a, *v));
}

#define TYPE(oid_, name_, array_, tag_, kind, exact)                           \
	&(const struct ex_type)                                                \
	{                                                                      \
		.oid = (oid_), .name = (name_), .sql_name = (name_),           \
		.len = -1, .category = 'U', .array = (array_), .tag = (tag_),  \
		.in = kind##_in, .out = kind##_out, .recv = kind##_recv,       \
		.send = kind##_send, .cmp = compare, .key_enc = key_enc,       \
		.key_dec = key_dec, .key_exact = (exact),                      \
		.row_enc = ex_row_enc_bytes, .row_dec = row_dec                \
	}

static const struct ex_type *const types[] = {
    TYPE(EX_TSVECTOR, "tsvector", 3643, CL_TAG_TSVECTOR, vector, true),
    TYPE(EX_TSQUERY, "tsquery", 3645, CL_TAG_TSQUERY, query, false),
};
static const struct ex_func funcs[] = {
    ORDER_FUNCS("tsvector_", EX_TSVECTOR, 3618, 3619, 3616, 3617, 3621, 3620),
    ORDER_FUNCS("tsquery_", EX_TSQUERY, 3664, 3665, 3662, 3663, 3667, 3666),
    FN(3622, "tsvector_cmp", ex_order_cmp, EX_INT4, EX_TSVECTOR, EX_TSVECTOR),
    FN(3668, "tsquery_cmp", ex_order_cmp, EX_INT4, EX_TSQUERY, EX_TSQUERY),
};
static const struct ex_op ops[] = {
    ORDER_OPS(EX_TSVECTOR, 3618, 3619, 3616, 3617, 3621, 3620),
    ORDER_OPS(EX_TSQUERY, 3664, 3665, 3662, 3663, 3667, 3666),
};
EX_AREA(ex_funcs_ts_types, EX_WITH(ops), EX_WITH(types));
