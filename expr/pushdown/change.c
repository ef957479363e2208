#include "expr/pushdown/change.h"

#include "cluster/msg.h"
#include "cluster/row.h"
#include "expr/by_host.h"
#include "expr/datetime/infinity.h"
#include "expr/large.h"
#include "expr/table.h"

#define CHANGE_FORMAT 1

/* ---- encoding ---- */

bool
ex_change_put_expr(struct buf *b, const struct expr *e)
{
	if (e && (!ex_can_travel(e) || ex_is_sandboxed(e)))
		return false;
	ex_encode_optional(b, e);
	return true;
}

bool
ex_change_encode(struct buf *b, const struct ex_change *c)
{
	buf_u8(b, CHANGE_FORMAT);
	buf_u8(b, c->deletes);
	buf_varint(b, c->row_max);
	if (!ex_change_put_expr(b, c->where))
		return false;
	buf_varint(b, c->n_sets);
	for (uint32_t i = 0; i < c->n_sets; i++) {
		buf_varint(b, c->sets[i].column);
		buf_u8(b, c->sets[i].generated);
		if ((c->sets[i].generated && ex_is_by_host(c->sets[i].e)) ||
		    !ex_change_put_expr(b, c->sets[i].e))
			return false;
	}
	buf_varint(b, c->n_checks);
	for (uint32_t i = 0; i < c->n_checks; i++)
		if (!ex_change_put_expr(b, c->checks[i]))
			return false;
	buf_varint(b, c->n_returned);
	for (uint32_t i = 0; i < c->n_returned; i++)
		buf_varint(b, c->returned[i]);
	buf_lenstr(b, c->inserted);
	return true;
}

/* ---- decoding ---- */

static struct err *
malformed(struct arena *a)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed row change");
}

static struct err *
get_number(struct arena *a, struct cur *c, uint64_t max, uint32_t *out)
{
	uint64_t n = cur_varint(c);

	*out = (uint32_t)n;
	return cur_ok(c) && n <= max ? NULL : malformed(a);
}

/* Each item of a list takes a byte at least. */
static struct err *
get_count(struct arena *a, struct cur *c, uint32_t *out)
{
	return get_number(a, c, c->left, out);
}

static struct err *
get_condition(struct arena *a, struct str tree, struct expr **out)
{
	TRY(ex_decode(a, tree, out));
	return (*out)->type == EX_BOOL ? NULL : malformed(a);
}

static struct err *
get_sets(struct arena *a, struct cur *c, struct ex_change *ch)
{
	TRY(get_count(a, c, &ch->n_sets));
	ch->sets = NEW_N(a, struct ex_change_set, ch->n_sets + 1);
	for (uint32_t i = 0; i < ch->n_sets; i++) {
		uint32_t generated;

		TRY(get_number(a, c, CL_COLUMNS_MAX, &ch->sets[i].column));
		TRY(get_number(a, c, 1, &generated));
		ch->sets[i].generated = generated;
		TRY(ex_decode(a, cur_lenstr(c), &ch->sets[i].e));
	}
	return NULL;
}

static struct err *
get_lists(struct arena *a, struct cur *c, struct ex_change *ch)
{
	TRY(get_sets(a, c, ch));
	TRY(get_count(a, c, &ch->n_checks));
	ch->checks = NEW_N(a, struct expr *, ch->n_checks + 1);
	for (uint32_t i = 0; i < ch->n_checks; i++)
		TRY(get_condition(a, cur_lenstr(c), &ch->checks[i]));
	TRY(get_count(a, c, &ch->n_returned));
	ch->returned = NEW_N(a, uint32_t, ch->n_returned + 1);
	for (uint32_t i = 0; i < ch->n_returned; i++)
		TRY(get_number(a, c, CL_COLUMNS_MAX, &ch->returned[i]));
	return NULL;
}

struct err *
ex_change_decode(struct arena *a, struct str bytes, struct ex_change **out)
{
	struct ex_change *ch = *out = NEW(a, struct ex_change);
	struct cur c = cur_of(bytes);
	struct cl_row_head head;
	struct str where;
	uint32_t deletes;

	if (cur_u8(&c) != CHANGE_FORMAT)
		return malformed(a);
	TRY(get_number(a, &c, 1, &deletes));
	ch->deletes = deletes;
	ch->row_max = cur_varint(&c);
	where = cur_lenstr(&c);
	if (where.len)
		TRY(get_condition(a, where, &ch->where));
	TRY(get_lists(a, &c, ch));
	ch->inserted = cur_lenstr(&c);
	if (!cur_done(&c) ||
	    (ch->inserted.len &&
		(ch->deletes || !cl_row_head(ch->inserted, &head) ||
		    head.flags)))
		return malformed(a);
	return NULL;
}

/* ---- evaluating ---- */

/* Returns the values by position, with NULLs for invisible columns; NULL if the
 * row is malformed. */
static struct val *
read_row(
    struct arena *a, const struct cl_table *t, struct str pk, struct str row)
{
	struct val *vals = NEW_N(a, struct val, t->n_columns + 1);
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (cl_column_is_visible(&t->columns[i]))
			ids[n++] = t->columns[i].id;
	if (ex_table_read(a, t, pk, row, ids, n, vals))
		return NULL;
	for (uint32_t i = t->n_columns; i-- > 0;)
		vals[i] = cl_column_is_visible(&t->columns[i])
			      ? vals[--n]
			      : val_null(t->columns[i].type);
	return vals;
}

static bool
apply_sets(const struct ex_ctx *old, const struct ex_change *c,
    const struct cl_table *t, struct val *next)
{
	struct ex_ctx new = *old;

	new.row = next;
	for (const struct ex_change_set *s = c->sets; s < c->sets + c->n_sets;
	     s++) {
		struct val v;

		if (s->column >= t->n_columns ||
		    cl_table_in_key(t, t->columns[s->column].id) ||
		    ex_eval(s->generated ? &new : old, s->e, &v) ||
		    (!v.null && v.type != t->columns[s->column].type))
			return false;
		/* The gateway decides whether the feature level allows it. */
		if (dt_has_infinite_interval(v))
			return false;
		v.type = t->columns[s->column].type;
		next[s->column] = v;
	}
	return true;
}

static bool
meets_constraints(const struct ex_ctx *ctx, const struct ex_change *c,
    const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (ctx->row[i].null && cl_column_is_visible(&t->columns[i]) &&
		    t->columns[i].flags & CL_COL_NOT_NULL)
			return false;
	for (uint32_t i = 0; i < c->n_checks; i++) {
		struct val v;

		if (ex_eval(ctx, c->checks[i], &v) || (!v.null && !v.u.b))
			return false;
	}
	return true;
}

static bool
encode_row(struct arena *a, const struct cl_table *t, const struct val *vals,
    uint64_t max, struct str *out)
{
	struct buf b;

	buf_init(&b, a);
	if (ex_table_row(
		a, t, vals, max < CL_VALUE_MAX ? max : CL_VALUE_MAX, &b))
		return false;
	*out = buf_view(&b);
	return true;
}

/* `ctx` has the old row. */
static bool
update_row(struct ex_ctx *ctx, const struct ex_change *c,
    const struct cl_table *t, struct ex_changed *out)
{
	out->vals = arena_dup(
	    ctx->arena, ctx->row, (t->n_columns + 1) * sizeof *ctx->row);
	if (!apply_sets(ctx, c, t, out->vals))
		return false;
	ctx->row = out->vals;
	return meets_constraints(ctx, c, t) &&
	       encode_row(ctx->arena, t, out->vals, c->row_max, &out->row);
}

static bool
project(struct arena *a, const struct ex_change *c, const struct cl_table *t,
    struct ex_changed *out)
{
	struct val *vals = NEW_N(a, struct val, t->n_columns + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		vals[i] = val_null(t->columns[i].type);
	for (uint32_t i = 0; i < c->n_returned; i++) {
		if (c->returned[i] >= t->n_columns)
			return false;
		vals[c->returned[i]] = out->vals[c->returned[i]];
	}
	return encode_row(a, t, vals, CL_VALUE_MAX, &out->returned);
}

enum ex_change_result
ex_change_run(const struct ex_ctx *base, const struct ex_change *c,
    const struct cl_table *t, struct str pk, struct str old,
    struct ex_changed *out)
{
	struct ex_ctx ctx = *base;
	bool matches = true;

	*out = (struct ex_changed){.row = old.len ? STR_NONE : c->inserted};
	/* Only gateways write and delete the chunks of large values. */
	if (t->open || cl_row_is_large(old))
		return EX_CHANGE_DECLINED;
	if (!old.len && !c->inserted.len)
		return EX_CHANGE_NO_ROW;
	out->vals = read_row(ctx.arena, t, pk, old.len ? old : c->inserted);
	ctx.row = out->vals;
	ctx.n_row = t->n_columns;
	if (!out->vals ||
	    (old.len && c->where && ex_test(&ctx, c->where, &matches)))
		return EX_CHANGE_DECLINED;
	if (!matches)
		return EX_CHANGE_NO_ROW;
	if ((old.len && !c->deletes && !update_row(&ctx, c, t, out)) ||
	    (c->n_returned && !project(ctx.arena, c, t, out)))
		return EX_CHANGE_DECLINED;
	return out->row.len > ex_large_target(t) ? EX_CHANGE_DECLINED
						 : EX_CHANGE_WRITES;
}
