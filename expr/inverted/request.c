#include "expr/inverted/request.h"

#include <endian.h>
#include <xxhash.h>

#include "cluster/catalog.h"
#include "expr/inverted/region.h"

#define FORMAT 1u
#define ESCAPE 1u

static bool
is_leaf(enum ex_term_op op)
{
	return op == EX_TERM_IS || op == EX_TERM_PREFIX ||
	       op == EX_TERM_NEAREST || ex_is_region(op);
}

static bool
has_args(enum ex_term_op op)
{
	return op == EX_TERM_AND || op == EX_TERM_OR || op == EX_TERM_SOME;
}

/* ---- building ---- */

struct ex_term_query
ex_term_combine(enum ex_term_op op, struct ex_term_query *args, uint32_t n)
{
	enum ex_term_op neutral =
	    op == EX_TERM_AND ? EX_TERM_ANY : EX_TERM_NONE;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < n; i++) {
		if (args[i].op == neutral)
			continue;
		if (args[i].op == EX_TERM_ANY || args[i].op == EX_TERM_NONE)
			return args[i];
		args[kept++] = args[i];
	}
	if (kept == 1)
		return args[0];
	if (!kept)
		return (struct ex_term_query){.op = neutral};
	return (struct ex_term_query){.op = op, .args = args, .n_args = kept};
}

struct ex_term_query
ex_term_some(uint32_t least, struct ex_term_query *args, uint32_t n)
{
	uint32_t kept = 0;

	if (least == 1)
		return ex_term_combine(EX_TERM_OR, args, n);
	for (uint32_t i = 0; i < n && least; i++)
		if (args[i].op == EX_TERM_ANY || kept == EX_TERM_SOME_MAX)
			least--;
		else
			args[kept++] = args[i];
	if (!least || least >= kept)
		return ex_term_combine(EX_TERM_AND, args, least ? kept : 0);
	return (struct ex_term_query){
	    EX_TERM_SOME, .args = args, .n_args = kept, .least = least};
}

/* *room counts the nodes that may still be used. */
static struct ex_term_query
limited(struct arena *a, const struct ex_term_query *q, uint32_t depth,
    uint32_t *room)
{
	const struct ex_term_query any = {.op = EX_TERM_ANY};
	uint32_t before = *room, n = 0;
	struct ex_term_query *args, out;

	if (!*room || depth == EX_TERM_DEPTH_MAX)
		return any;
	--*room;
	if (!has_args(q->op))
		return *q;
	args = NEW_N(a, struct ex_term_query,
	    (q->n_args < before ? q->n_args : before) + 1);
	for (; n < q->n_args && n + 1 < before && *room; n++)
		args[n] = limited(a, &q->args[n], depth + 1, room);
	out = n < q->n_args && q->op != EX_TERM_AND ? any
	      : q->op == EX_TERM_SOME ? ex_term_some(q->least, args, n)
				      : ex_term_combine(q->op, args, n);
	if (out.op == EX_TERM_ANY)
		*room = before;
	return out;
}

struct ex_term_query
ex_term_limit(struct arena *a, const struct ex_term_query *q)
{
	uint32_t room = EX_TERM_NODES_MAX;

	return limited(a, q, 0, &room);
}

/* ---- long queries ---- */

/* A part leaves some room for the other arguments of an AND. */
#define PART_NODES_MAX (EX_TERM_NODES_MAX - 64)

struct parts {
	struct arena *arena;
	struct ex_term_query *items;
	uint32_t n, cap;
};

static size_t
count_nodes(const struct ex_term_query *q)
{
	size_t n = 1;

	for (uint32_t i = 0; has_args(q->op) && i < q->n_args; i++)
		n += count_nodes(&q->args[i]);
	return n;
}

/* Returns false if the part excludes no row. */
static bool
add_part(struct parts *to, const struct ex_term_query *q)
{
	to->items =
	    arena_more(to->arena, to->items, to->n, &to->cap, sizeof *q);
	to->items[to->n] = ex_term_limit(to->arena, q);
	return to->items[to->n++].op != EX_TERM_ANY;
}

static bool divide(
    struct parts *to, const struct ex_term_query *q, uint32_t depth);

static bool
divide_or(struct parts *to, const struct ex_term_query *q, uint32_t depth)
{
	for (uint32_t i = 0; i < q->n_args;) {
		struct ex_term_query part = {EX_TERM_OR, .args = q->args + i};
		size_t nodes = 1;

		while (i < q->n_args &&
		       (nodes += count_nodes(&q->args[i])) <= PART_NODES_MAX) {
			part.n_args++;
			i++;
		}
		if (!(part.n_args ? add_part(to, &part)
				  : divide(to, &q->args[i++], depth + 1)))
			return false;
	}
	return true;
}

/* Divides the first long argument that allows it. Each part precedes the short
 * arguments, so that the limit cuts only those. */
static bool
divide_and(struct parts *to, const struct ex_term_query *q, uint32_t depth)
{
	struct ex_term_query both = {EX_TERM_AND, .n_args = 1,
	    .args = NEW_N(to->arena, struct ex_term_query, q->n_args + 1)};
	struct parts of = {.arena = to->arena};

	for (uint32_t i = 0; i < q->n_args; i++) {
		if (count_nodes(&q->args[i]) <= PART_NODES_MAX)
			both.args[both.n_args++] = q->args[i];
		else if (!of.n && !divide(&of, &q->args[i], depth + 1))
			of.n = 0;
	}
	for (uint32_t i = 0; i < of.n; i++) {
		both.args[0] = of.items[i];
		if (!add_part(to, &both))
			return false;
	}
	return of.n || add_part(to, q);
}

static bool
divide(struct parts *to, const struct ex_term_query *q, uint32_t depth)
{
	if (depth == EX_TERM_DEPTH_MAX || count_nodes(q) <= EX_TERM_NODES_MAX ||
	    q->op == EX_TERM_SOME)
		return add_part(to, q);
	return (q->op == EX_TERM_OR ? divide_or : divide_and)(to, q, depth);
}

struct ex_term_query *
ex_term_divide(struct arena *a, const struct ex_term_query *q, uint32_t *n)
{
	struct parts all = {.arena = a};

	if (!divide(&all, q, 0)) {
		all.n = 0;
		(void)add_part(&all, q);
	}
	*n = all.n;
	return all.items;
}

/* ---- long terms ---- */

/* The result is its own short form. */
static struct str
shortened(const struct ex_term_query *leaf, uint8_t *room)
{
	struct str term = leaf->term;
	uint64_t hash;

	if (leaf->op == EX_TERM_PREFIX && term.len > EX_TERM_KEPT)
		return str_of(term.p, EX_TERM_KEPT);
	if (term.len <= EX_TERM_BYTES_MAX || ex_is_region(leaf->op) ||
	    leaf->op == EX_TERM_NEAREST)
		return term;
	hash = htobe64(XXH3_64bits(term.p, term.len));
	memcpy(room, term.p, EX_TERM_KEPT);
	memcpy(room + EX_TERM_KEPT, &hash, sizeof hash);
	return str_of(room, EX_TERM_BYTES_MAX);
}

void
ex_term_key(struct buf *b, const struct ex_term_query *leaf)
{
	uint8_t room[EX_TERM_BYTES_MAX];
	struct str term = shortened(leaf, room);
	uint8_t *first = buf_reserve(b, 2 * term.len + 2), *out = first;

	*out++ = (uint8_t)leaf->column;
	for (size_t i = 0; i < term.len; i++) {
		uint8_t c = (uint8_t)term.p[i];

		if (c <= ESCAPE)
			*out++ = ESCAPE;
		*out++ = (uint8_t)(c + (c <= ESCAPE));
	}
	if (leaf->op == EX_TERM_IS)
		*out++ = 0;
	b->len += (size_t)(out - first);
}

struct str
ex_term_unescape(struct cur *key, uint8_t room[EX_TERM_BYTES_MAX])
{
	const uint8_t *in = (const uint8_t *)key->p;
	size_t n = 0, at = 0, left = key->left;

	for (; at < left && in[at] && n < EX_TERM_BYTES_MAX; at++)
		room[n++] = in[at] == ESCAPE && at + 1 < left
				? (uint8_t)(in[++at] - 1)
				: in[at];
	(void)cur_bytes(key, at + 1);
	return str_of(room, n);
}

/* ---- the codec ---- */

static void
put_query(struct buf *b, const struct ex_term_query *q)
{
	uint8_t room[EX_TERM_BYTES_MAX];

	buf_u8(b, (uint8_t)q->op);
	if (is_leaf(q->op)) {
		buf_varint(b, q->column);
		buf_lenstr(b, shortened(q, room));
	} else if (has_args(q->op)) {
		buf_varint(b, q->n_args);
		if (q->op == EX_TERM_SOME)
			buf_varint(b, q->least);
		for (uint32_t i = 0; i < q->n_args; i++)
			put_query(b, &q->args[i]);
	}
}

void
ex_term_request_encode(struct buf *b, const struct ex_term_request *r)
{
	buf_u8(b, FORMAT);
	buf_u8(b, (uint8_t)r->kind);
	buf_u8(b, r->from_rows);
	put_query(b, &r->query);
}

struct decoder {
	struct arena *arena;
	struct cur in;
	uint32_t room; /* for further nodes */
};

static bool
get_query(struct decoder *d, uint32_t depth, struct ex_term_query *q)
{
	unsigned op = cur_u8(&d->in);
	uint64_t n;

	if (op > EX_TERM_NEAREST || depth == EX_TERM_DEPTH_MAX)
		return false;
	*q = (struct ex_term_query){.op = (enum ex_term_op)op};
	if (!is_leaf(q->op) && !has_args(q->op))
		return true;
	n = cur_varint(&d->in);
	if (is_leaf(q->op)) {
		q->column = (uint32_t)n;
		q->term = cur_lenstr(&d->in);
		if (q->op == EX_TERM_NEAREST)
			return !depth && !n;
		if (ex_is_region(q->op))
			return n < CL_INDEX_COLUMNS_MAX &&
			       ex_region_is_valid(q);
		return n < CL_INDEX_COLUMNS_MAX &&
		       q->term.len <= (q->op == EX_TERM_IS ? EX_TERM_BYTES_MAX
							   : EX_TERM_KEPT);
	}
	if (!n || n > d->room)
		return false;
	if (q->op == EX_TERM_SOME) {
		uint64_t least = cur_varint(&d->in);

		if (!least || least > n || n > EX_TERM_SOME_MAX)
			return false;
		q->least = (uint32_t)least;
	}
	d->room -= (uint32_t)n;
	q->n_args = (uint32_t)n;
	q->args = NEW_N(d->arena, struct ex_term_query, n);
	for (uint32_t i = 0; i < q->n_args; i++)
		if (!get_query(d, depth + 1, &q->args[i]))
			return false;
	return true;
}

static bool
fits_kind(const struct ex_term_query *q, unsigned kind)
{
	if (kind != EX_TERM_ROWS)
		return kind == EX_TERM_CANDIDATES || kind == EX_TERM_TOTALS;
	for (uint32_t i = 0; i < q->n_args; i++)
		if (!is_leaf(q->args[i].op) || ex_is_region(q->args[i].op))
			return false;
	return q->op == EX_TERM_OR;
}

struct err *
ex_term_request_decode(
    struct arena *a, struct str bytes, struct ex_term_request *out)
{
	struct decoder d = {a, cur_of(bytes), EX_TERM_NODES_MAX - 1};
	unsigned format = cur_u8(&d.in), kind = cur_u8(&d.in);
	unsigned from_rows = cur_u8(&d.in);

	if (format > FORMAT)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "format %u of requests to inverted indexes is not "
		    "supported",
		    format);
	if (!format || from_rows > 1 || !get_query(&d, 0, &out->query) ||
	    !cur_done(&d.in) || !fits_kind(&out->query, kind))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request to an inverted index");
	out->kind = (enum ex_term_request_kind)kind;
	out->from_rows = from_rows;
	return NULL;
}
