#include "expr/pushdown/program.h"

#include "base/order.h"
#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "cluster/system_column.h"
#include "expr/inverted/classes.h"

#define FORMAT_BASIC    1
#define FORMAT_EXTENDED 2
#define SPATIAL_SIDE    4u

static uint32_t
side_exprs_max(const struct ex_program *p)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->n_sides; i++)
		n += p->sides[i].n_keys + 2;
	return n;
}

const struct expr **
ex_program_exprs(struct arena *a, const struct ex_program *p, uint32_t *n)
{
	const struct expr **all = NEW_N(a, const struct expr *,
	    p->n_keys + p->n_aggs * (EX_AGG_ARGS_MAX + 1) + p->join.n_prefix +
		side_exprs_max(p) + 1);

	*n = 0;
	for (uint32_t i = 0; i < p->n_keys; i++)
		all[(*n)++] = p->keys[i].e;
	for (uint32_t i = 0; i < p->n_aggs; i++) {
		for (uint32_t k = 0; k < p->aggs[i].n_args; k++)
			all[(*n)++] = p->aggs[i].args[k];
		if (p->aggs[i].filter)
			all[(*n)++] = p->aggs[i].filter;
	}
	for (uint32_t i = 0; i < p->join.n_prefix; i++)
		all[(*n)++] = p->join.prefix[i];
	if (p->join.cond)
		all[(*n)++] = p->join.cond;
	for (uint32_t i = 0; i < p->n_sides; i++) {
		const struct ex_program_side *s = &p->sides[i];

		for (uint32_t k = 0; k < s->n_keys; k++)
			all[(*n)++] = s->keys[k];
		if (s->cond)
			all[(*n)++] = s->cond;
		if (s->filter)
			all[(*n)++] = s->filter;
	}
	return all;
}

struct ex_program *
ex_program_rewrite(struct arena *a, const struct ex_program *from,
    struct expr *(*fn)(void *arg, struct expr *e), void *arg)
{
	struct ex_program *p = arena_dup(a, from, sizeof *p);
	struct ex_program_join *j = &p->join;

	p->keys = arena_dup(a, p->keys, p->n_keys * sizeof *p->keys);
	p->aggs = arena_dup(a, p->aggs, p->n_aggs * sizeof *p->aggs);
	p->sides = arena_dup(a, p->sides, p->n_sides * sizeof *p->sides);
	j->prefix =
	    arena_dup(a, j->prefix, j->n_prefix * sizeof(struct expr *));
	for (uint32_t i = 0; i < p->n_keys; i++)
		p->keys[i].e = fn(arg, p->keys[i].e);
	for (uint32_t i = 0; i < p->n_aggs; i++) {
		for (uint32_t k = 0; k < p->aggs[i].n_args; k++)
			p->aggs[i].args[k] = fn(arg, p->aggs[i].args[k]);
		p->aggs[i].filter = fn(arg, p->aggs[i].filter);
	}
	for (uint32_t i = 0; i < j->n_prefix; i++)
		j->prefix[i] = fn(arg, j->prefix[i]);
	j->cond = fn(arg, j->cond);
	for (uint32_t i = 0; i < p->n_sides; i++) {
		struct ex_program_side *s = &p->sides[i];

		s->keys =
		    arena_dup(a, s->keys, s->n_keys * sizeof(struct expr *));
		for (uint32_t k = 0; k < s->n_keys; k++)
			s->keys[k] = fn(arg, s->keys[k]);
		s->cond = fn(arg, s->cond);
		s->filter = fn(arg, s->filter);
	}
	return p;
}

uint32_t
ex_program_side_column(
    const struct ex_program *p, uint32_t first, uint32_t position)
{
	for (uint32_t i = 0; i < p->n_sides; i++)
		for (uint32_t k = 0; k < p->sides[i].n_columns; k++, first++)
			if (p->sides[i].positions[k] == position)
				return first;
	return UINT32_MAX;
}

uint32_t
ex_program_joined_columns(const struct ex_program *p)
{
	uint32_t n = p->join.n_columns;

	for (uint32_t i = 0; i < p->n_sides; i++)
		n += p->sides[i].n_columns;
	return n;
}

uint32_t
ex_program_plain_from(const struct ex_program *p, struct str pk)
{
	return order_rank(
	    &pk, p->plain, p->n_plain, sizeof *p->plain, order_str);
}

bool
ex_program_leaves_plain(const struct ex_program *p, struct str pk)
{
	uint32_t at = ex_program_plain_from(p, pk);

	return at < p->n_plain && str_eq(p->plain[at], pk);
}

/* ---- rules ---- */

static bool
has_key_form(const struct expr *e)
{
	const struct ex_type *t = ex_type(e->type);

	return t && t->key_enc && t->cmp;
}

static bool
has_row_form(uint32_t type)
{
	const struct ex_type *t = ex_type(type);

	return t && t->row_enc && t->row_dec && type != EX_RECORD;
}

static bool
is_condition(const struct expr *e)
{
	return !e || e->type == EX_BOOL;
}

static bool
is_sound_agg(const struct ex_program_agg *call)
{
	uint32_t types[EX_AGG_ARGS_MAX] = {0};

	for (uint32_t i = 0; i < call->n_args; i++)
		types[i] = call->args[i]->type;
	return is_condition(call->filter) &&
	       ex_agg_accepts(call->agg, types, call->n_args, call->type);
}

static bool
is_sound_side(const struct ex_program_side *s)
{
	if (s->spatial && (s->n_keys != 1 || !ex_is_spatial(s->keys[0]->type)))
		return false;
	for (uint32_t i = 0; !s->spatial && i < s->n_keys; i++)
		if (!has_key_form(s->keys[i]) ||
		    !has_row_form(s->keys[i]->type))
			return false;
	for (uint32_t i = 0; i < s->n_columns; i++)
		if (!has_row_form(s->types[i]))
			return false;
	return s->n_keys && s->n_keys <= CL_KEY_COLUMNS_MAX &&
	       s->n_columns <= EX_PROGRAM_LIST_MAX && is_condition(s->cond) &&
	       is_condition(s->filter);
}

static bool
is_sound(const struct ex_program *p)
{
	const struct ex_program_join *j = &p->join;
	bool top = p->kind == EX_PROGRAM_TOP;

	if (p->kind < EX_PROGRAM_GROUP || p->kind > EX_PROGRAM_ROWS ||
	    p->n_keys > EX_PROGRAM_LIST_MAX ||
	    p->n_aggs > EX_PROGRAM_LIST_MAX ||
	    (p->n_aggs && p->kind != EX_PROGRAM_GROUP) ||
	    top != (p->limit > 0) || p->limit > EX_PROGRAM_LIMIT_MAX ||
	    (top && (j->table || !p->n_keys)) || (j->table && !j->n_prefix) ||
	    !is_condition(j->cond))
		return false;
	for (uint32_t i = 0; i < p->n_keys; i++)
		if ((p->kind != EX_PROGRAM_ROWS &&
			!has_key_form(p->keys[i].e)) ||
		    (!top && !has_row_form(p->keys[i].e->type)))
			return false;
	for (uint32_t i = 0; i < p->n_aggs; i++)
		if (!is_sound_agg(&p->aggs[i]))
			return false;
	for (uint32_t i = 0; i < j->n_prefix; i++)
		if (!has_key_form(j->prefix[i]))
			return false;
	for (uint32_t i = 0; i < p->n_sides; i++)
		if (top || j->table || i == EX_PROGRAM_SIDES_MAX ||
		    !is_sound_side(&p->sides[i]))
			return false;
	return true;
}

bool
ex_program_can_travel(struct arena *a, const struct ex_program *p)
{
	uint32_t n;
	const struct expr **all = ex_program_exprs(a, p, &n);
	size_t rows = 0;
	struct buf b;

	for (uint32_t i = 0; i < n; i++)
		if (!ex_can_travel(all[i]))
			return false;
	if (!is_sound(p))
		return false;
	buf_init(&b, a);
	ex_program_encode(&b, p);
	for (uint32_t i = 0; i < p->n_sides; i++)
		rows += p->sides[i].rows.len;
	return rows <= EX_PROGRAM_SIDE_BYTES &&
	       b.len - rows <= EX_PROGRAM_BYTES_MAX;
}

/* ---- encoding ---- */

static void
put_join(struct buf *b, const struct ex_program_join *j)
{
	buf_varint(b, j->table);
	if (!j->table)
		return;
	buf_varint(b, j->n_columns);
	for (uint32_t i = 0; i < j->n_columns; i++)
		buf_varint(b, j->columns[i]);
	buf_varint(b, j->n_prefix);
	for (uint32_t i = 0; i < j->n_prefix; i++)
		ex_encode_optional(b, j->prefix[i]);
	ex_encode_optional(b, j->cond);
	buf_u8(b, j->left);
}

static void
put_side(struct buf *b, const struct ex_program_side *s)
{
	buf_varint(b, s->kind + (s->spatial ? SPATIAL_SIDE : 0));
	buf_varint(b, s->n_keys);
	for (uint32_t i = 0; i < s->n_keys; i++)
		ex_encode_optional(b, s->keys[i]);
	buf_varint(b, s->n_columns);
	for (uint32_t i = 0; i < s->n_columns; i++)
		buf_varint(b, s->types[i]);
	ex_encode_optional(b, s->cond);
	ex_encode_optional(b, s->filter);
	buf_varint(b, s->n_rows);
	buf_lenstr(b, s->rows);
}

void
ex_program_encode(struct buf *b, const struct ex_program *p)
{
	bool extended = p->n_plain || p->n_sides;

	buf_u8(b, extended ? FORMAT_EXTENDED : FORMAT_BASIC);
	buf_u8(b, (uint8_t)p->kind);
	buf_varint(b, p->limit);
	buf_varint(b, p->n_keys);
	for (uint32_t i = 0; i < p->n_keys; i++) {
		ex_encode_optional(b, p->keys[i].e);
		buf_u8(b,
		    (uint8_t)(p->keys[i].order.desc |
			      p->keys[i].order.nulls_first << 1 |
			      (i < p->n_group_keys) << 2 | (int)p->ties << 3));
	}
	buf_varint(b, p->n_aggs);
	for (uint32_t i = 0; i < p->n_aggs; i++) {
		buf_varint(b, p->aggs[i].agg->id);
		buf_varint(b, p->aggs[i].type);
		buf_varint(b, p->aggs[i].n_args);
		for (uint32_t k = 0; k < p->aggs[i].n_args; k++)
			ex_encode_optional(b, p->aggs[i].args[k]);
		ex_encode_optional(b, p->aggs[i].filter);
	}
	put_join(b, &p->join);
	if (!extended)
		return;
	buf_varint(b, p->n_plain);
	for (uint32_t i = 0; i < p->n_plain; i++)
		buf_lenstr(b, p->plain[i]);
	buf_varint(b, p->n_sides);
	for (uint32_t i = 0; i < p->n_sides; i++)
		put_side(b, &p->sides[i]);
}

/* ---- decoding ---- */

static struct err *
malformed(struct arena *a, const char *what)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed %s", what);
}

static struct err *
get_expr(struct arena *a, struct cur *c, struct expr **out)
{
	TRY(ex_decode_optional(a, c, out));
	return *out ? NULL : malformed(a, "scan program");
}

static struct err *
get_agg(struct arena *a, struct cur *c, struct ex_program_agg *out)
{
	uint32_t id = cur_at_most(c, UINT32_MAX);

	out->agg = ex_agg(id);
	if (!out->agg && cur_ok(c))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "aggregate %u is not supported by this node", id);
	out->type = cur_at_most(c, UINT32_MAX);
	out->n_args = cur_at_most(c, EX_AGG_ARGS_MAX);
	for (uint32_t i = 0; i < out->n_args; i++)
		TRY(get_expr(a, c, &out->args[i]));
	return ex_decode_optional(a, c, &out->filter);
}

static struct err *
get_join(struct arena *a, struct cur *c, struct ex_program_join *j)
{
	j->table = cur_at_most(c, UINT32_MAX);
	if (!j->table)
		return NULL;
	j->n_columns = cur_at_most(c, EX_PROGRAM_LIST_MAX);
	j->columns = NEW_N(a, uint32_t, j->n_columns + 1);
	for (uint32_t i = 0; i < j->n_columns; i++)
		j->columns[i] = cur_at_most(c, CL_COLUMN_LAST);
	j->n_prefix = cur_at_most(c, CL_KEY_COLUMNS_MAX);
	j->prefix = NEW_N(a, struct expr *, j->n_prefix + 1);
	for (uint32_t i = 0; i < j->n_prefix; i++)
		TRY(get_expr(a, c, &j->prefix[i]));
	TRY(ex_decode_optional(a, c, &j->cond));
	j->left = cur_at_most(c, 1);
	return NULL;
}

static struct err *
get_side(struct arena *a, struct cur *c, struct ex_program_side *s)
{
	uint32_t kind = cur_at_most(c, SPATIAL_SIDE + EX_SIDE_ANTI);

	s->kind = (enum ex_side_kind)(kind % SPATIAL_SIDE);
	s->spatial = kind >= SPATIAL_SIDE;
	s->n_keys = cur_at_most(c, CL_KEY_COLUMNS_MAX);
	s->keys = NEW_N(a, struct expr *, s->n_keys + 1);
	for (uint32_t i = 0; i < s->n_keys; i++)
		TRY(get_expr(a, c, &s->keys[i]));
	s->n_columns = cur_at_most(c, EX_PROGRAM_LIST_MAX);
	s->types = NEW_N(a, uint32_t, s->n_columns + 1);
	for (uint32_t i = 0; i < s->n_columns; i++)
		s->types[i] = cur_at_most(c, UINT32_MAX);
	TRY(ex_decode_optional(a, c, &s->cond));
	TRY(ex_decode_optional(a, c, &s->filter));
	s->n_rows = cur_at_most(c, EX_PROGRAM_SIDE_BYTES);
	s->rows = cur_lenstr(c);
	return NULL;
}

static struct err *
get_extension(struct arena *a, struct cur *c, struct ex_program *p)
{
	size_t rows = 0;

	p->n_plain = cur_at_most(c, EX_PROGRAM_PLAIN_BYTES);
	p->plain = NEW_N(a, struct str, p->n_plain + 1);
	for (uint32_t i = 0; i < p->n_plain && cur_ok(c); i++) {
		p->plain[i] = cur_lenstr(c);
		c->bad |= i && str_cmp(p->plain[i - 1], p->plain[i]) >= 0;
	}
	p->n_sides = cur_at_most(c, EX_PROGRAM_SIDES_MAX);
	p->sides = NEW_N(a, struct ex_program_side, p->n_sides + 1);
	for (uint32_t i = 0; i < p->n_sides; i++) {
		TRY(get_side(a, c, &p->sides[i]));
		rows += p->sides[i].rows.len;
	}
	c->bad |= rows > EX_PROGRAM_SIDE_BYTES || (!p->n_plain && !p->n_sides);
	return NULL;
}

struct err *
ex_program_decode(struct arena *a, struct str bytes, struct ex_program **out)
{
	struct ex_program *p = NEW(a, struct ex_program);
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c), kind = cur_u8(&c);

	*out = NULL;
	if (!cur_ok(&c) ||
	    bytes.len >
		(format == FORMAT_BASIC ? EX_PROGRAM_BYTES_MAX : CL_EXPR_MAX))
		return malformed(a, "scan program");
	if (format < FORMAT_BASIC || format > FORMAT_EXTENDED ||
	    kind > EX_PROGRAM_ROWS)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "scan programs of format %u and kind %u are not supported "
		    "by this node",
		    format, kind);
	p->kind = (enum ex_program_kind)kind;
	p->limit = cur_at_most(&c, EX_PROGRAM_LIMIT_MAX);
	p->n_keys = cur_at_most(&c, EX_PROGRAM_LIST_MAX);
	p->keys = NEW_N(a, struct ex_program_key, p->n_keys + 1);
	for (uint32_t i = 0; i < p->n_keys; i++) {
		uint32_t order;

		TRY(get_expr(a, &c, &p->keys[i].e));
		order = cur_at_most(
		    &c, kind == EX_PROGRAM_TOP ? EX_TIES_DENSE << 3 | 7 : 3);
		p->keys[i].order = (struct cl_key_order){order & 1, order & 2};
		c.bad |= order & 4 && p->n_group_keys++ != i;
		c.bad |= i && p->ties != order >> 3;
		p->ties = (enum ex_ties)(order >> 3);
		c.bad |=
		    p->ties == EX_TIES_DENSE && p->limit > EX_PROGRAM_DENSE_MAX;
	}
	p->n_aggs = cur_at_most(&c, EX_PROGRAM_LIST_MAX);
	p->aggs = NEW_N(a, struct ex_program_agg, p->n_aggs + 1);
	for (uint32_t i = 0; i < p->n_aggs; i++)
		TRY(get_agg(a, &c, &p->aggs[i]));
	TRY(get_join(a, &c, &p->join));
	if (format == FORMAT_EXTENDED)
		TRY(get_extension(a, &c, p));
	if (!cur_done(&c) || !is_sound(p))
		return malformed(a, "scan program");
	*out = p;
	return NULL;
}

/* ---- computed rows ----
 *
 * A key is a 4-byte length plus one, or 0 for NULL, and the value in its row
 * form. A state is a varint length and its bytes. */

void
ex_program_put_keys(
    struct buf *b, const struct ex_program *p, const struct val *keys)
{
	for (uint32_t i = 0; i < p->n_keys; i++) {
		size_t at = b->len, end;

		buf_le32(b, 0);
		if (keys[i].null)
			continue;
		ex_type(p->keys[i].e->type)->row_enc(b, keys[i]);
		end = b->len;
		for (unsigned k = 0; k < 4; k++)
			b->p[at + k] = (uint8_t)((end - at - 3) >> 8 * k);
	}
}

struct err *
ex_program_get_keys(struct arena *a, const struct ex_program *p, uint32_t n,
    struct cur *c, struct val *out)
{
	for (uint32_t i = 0; i < n; i++) {
		uint32_t type = p->keys[i].e->type, size = cur_le32(c);
		struct str body = cur_bytes(c, size ? size - 1 : 0);

		out[i] = (struct val){.type = type, .null = !size};
		if (!cur_ok(c) ||
		    (size && !ex_type(type)->row_dec(a, body, &out[i])))
			return malformed(a, "computed row");
	}
	return NULL;
}

struct err *
ex_program_get_row(struct arena *a, const struct ex_program *p,
    struct str bytes, struct val *out)
{
	struct cur c = cur_of(bytes);

	TRY(ex_program_get_keys(a, p, p->n_keys, &c, out));
	for (uint32_t i = 0; i < p->n_aggs; i++)
		out[p->n_keys + i] = val_str(EX_BYTEA, cur_lenstr(&c));
	return cur_done(&c) ? NULL : malformed(a, "computed row");
}

struct err *
ex_program_prefix(const struct ex_program_join *j, const struct ex_ctx *ctx,
    struct buf *out, bool *null)
{
	*null = false;
	for (uint32_t i = 0; i < j->n_prefix && !*null; i++) {
		struct val v;

		TRY(ex_program_eval(ctx, j->prefix[i], &v));
		*null = v.null;
		ex_key_put(out, CL_TAG_NONE, CL_KEY_ASC, v);
	}
	return NULL;
}
