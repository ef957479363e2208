#include "expr/pushdown/step.h"

#include "cluster/msg.h"
#include "expr/pushdown/trust.h"
#include "expr/scalar/integer.h"
#include "expr/scalar/tid.h"

#define FORMAT    1
#define WIDTH_MAX 65535u

/* ---- rules ---- */

static bool
is_plain(const struct ex_program *p, enum ex_program_kind kind)
{
	return p && p->kind == kind && !p->join.table && !p->n_sides &&
	       !p->n_plain;
}

static bool
can_compare(uint32_t type)
{
	/* Only the gateway can tell whether a ctid is comparable. */
	return ex_type(type)->key_enc && ex_type(type)->cmp && type != EX_TID;
}

/* Notes the columns that an input of a join fills in. */
static bool
place_columns(const struct ex_step *s, uint32_t input, uint32_t *types)
{
	const struct ex_program *p = s->inputs[input];

	for (uint32_t i = 0; i < p->n_keys; i++) {
		const struct expr *e = p->keys[i].e;

		if (e->node != EX_COLUMN)
			continue;
		if (e->u.col >= s->width ||
		    (types[e->u.col] && types[e->u.col] != e->type))
			return false;
		types[e->u.col] = e->type;
	}
	return true;
}

static bool
describe_join(const struct ex_step *s, uint32_t *types)
{
	for (uint32_t i = 0; i < 2; i++)
		if (!is_plain(s->inputs[i], EX_PROGRAM_ROWS) ||
		    s->n_keys > s->inputs[i]->n_keys ||
		    !place_columns(s, i, types))
			return false;
	for (uint32_t i = 0; i < s->n_keys; i++) {
		uint32_t x = s->inputs[0]->keys[i].e->type;
		uint32_t y = s->inputs[1]->keys[i].e->type;

		if (x == y ? !can_compare(x)
			   : !ex_is_integer(x) || !ex_is_integer(y))
			return false;
	}
	return s->n_keys > 0;
}

/* Sets the types of the step's row. */
static bool
describe_row(const struct ex_step *s, uint32_t *types)
{
	const struct ex_program *p = s->inputs[0];
	bool combines = s->kind == EX_STEP_COMBINE;

	if (s->kind == EX_STEP_JOIN)
		return describe_join(s, types);
	if (!is_plain(p, combines ? EX_PROGRAM_GROUP : EX_PROGRAM_ROWS) ||
	    s->inputs[1] || s->cond || s->width != p->n_aggs + p->n_keys ||
	    s->n_keys != (combines ? p->n_keys : 0))
		return false;
	for (uint32_t i = 0; i < p->n_aggs; i++)
		types[i] = p->aggs[i].type;
	for (uint32_t i = 0; i < p->n_keys; i++) {
		types[p->n_aggs + i] = p->keys[i].e->type;
		if (combines && !can_compare(p->keys[i].e->type))
			return false;
	}
	return !combines || p->n_keys;
}

/* Expressions that can travel have a bounded depth. */
static bool
fits_row(const struct expr *e, const uint32_t *types, uint32_t width)
{
	if (!e)
		return true;
	if (e->node == EX_COLUMN)
		return e->u.col < width && types[e->u.col] == e->type;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (!fits_row(e->args[i], types, width))
			return false;
	return e->node != EX_PARAM;
}

static const struct expr **
list_exprs(struct arena *a, const struct ex_step *s, uint32_t *n)
{
	const struct expr **output = ex_program_exprs(a, s->output, n);
	const struct expr **all = NEW_N(a, const struct expr *, *n + 2);

	memcpy(all, output, *n * sizeof(struct expr *));
	if (s->cond)
		all[(*n)++] = s->cond;
	if (s->filter)
		all[(*n)++] = s->filter;
	return all;
}

static bool
is_sound(struct arena *a, const struct ex_step *s)
{
	const struct expr **all;
	uint32_t *types, n;

	if (s->kind < EX_STEP_COPY || s->width > WIDTH_MAX ||
	    !(is_plain(s->output, EX_PROGRAM_ROWS) ||
		(is_plain(s->output, EX_PROGRAM_GROUP) && !s->n_order)) ||
	    (s->cond && s->cond->type != EX_BOOL) ||
	    (s->filter && s->filter->type != EX_BOOL) ||
	    s->n_order > EX_PROGRAM_LIST_MAX)
		return false;
	types = NEW_N(a, uint32_t, s->width + 1);
	if (!describe_row(s, types))
		return false;
	all = list_exprs(a, s, &n);
	for (uint32_t i = 0; i < n; i++)
		if (!fits_row(all[i], types, s->width))
			return false;
	for (uint32_t i = 0; i < s->n_order; i++)
		if (s->order[i].value >= s->output->n_keys ||
		    !can_compare(s->output->keys[s->order[i].value].e->type))
			return false;
	return true;
}

bool
ex_step_can_travel(struct arena *a, const struct ex_step *s)
{
	struct buf b = {.arena = a};

	if ((s->cond && !ex_can_travel(s->cond)) ||
	    (s->filter && !ex_can_travel(s->filter)) ||
	    !ex_program_can_travel(a, s->inputs[0]) ||
	    (s->inputs[1] && !ex_program_can_travel(a, s->inputs[1])) ||
	    !ex_program_can_travel(a, s->output) || !is_sound(a, s))
		return false;
	ex_step_encode(&b, s);
	return b.len <= CL_EXPR_MAX;
}

uint64_t
ex_step_untrusted_calls(struct arena *a, const struct ex_step *s)
{
	uint32_t n;
	const struct expr **all = list_exprs(a, s, &n);
	uint64_t calls = 0;

	for (uint32_t i = 0; i < n; i++)
		calls |= ex_untrusted_calls(all[i]);
	return calls;
}

/* ---- encoding ---- */

static void
put_part(struct buf *b, const struct ex_program *p, const struct expr *e)
{
	struct buf part = {.arena = b->arena};

	if (p)
		ex_program_encode(&part, p);
	if (e)
		ex_encode(&part, e);
	buf_lenstr(b, buf_view(&part));
}

void
ex_step_encode(struct buf *b, const struct ex_step *s)
{
	buf_u8(b, FORMAT);
	buf_varint(b, s->kind);
	buf_varint(b, s->join);
	buf_varint(b, s->n_keys);
	buf_varint(b, s->width);
	put_part(b, s->inputs[0], NULL);
	put_part(b, s->inputs[1], NULL);
	put_part(b, NULL, s->cond);
	put_part(b, NULL, s->filter);
	put_part(b, s->output, NULL);
	buf_varint(b, s->limit);
	buf_varint(b, s->n_order);
	for (const struct ex_step_order *o = s->order;
	     o < s->order + s->n_order; o++) {
		buf_varint(b, o->value);
		buf_u8(b, (uint8_t)(o->order.desc | o->order.nulls_first << 1));
	}
}

/* ---- decoding ---- */

static struct err *
get_program(struct arena *a, struct cur *c, const struct ex_program **out)
{
	struct str bytes = cur_lenstr(c);
	struct ex_program *p = NULL;

	if (bytes.len)
		TRY(ex_program_decode(a, bytes, &p));
	*out = p;
	return NULL;
}

struct err *
ex_step_decode(struct arena *a, struct str bytes, struct ex_step **out)
{
	struct ex_step *s = NEW(a, struct ex_step);
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);

	*out = NULL;
	if (cur_ok(&c) && format != FORMAT)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "steps of format %u are not supported by this node",
		    format);
	s->kind = (enum ex_step_kind)cur_at_most(&c, EX_STEP_COMBINE);
	s->join = (enum ex_side_kind)cur_at_most(&c, EX_SIDE_ANTI);
	s->n_keys = cur_at_most(&c, EX_PROGRAM_LIST_MAX);
	s->width = cur_at_most(&c, WIDTH_MAX);
	TRY(get_program(a, &c, &s->inputs[0]));
	TRY(get_program(a, &c, &s->inputs[1]));
	TRY(ex_decode_optional(a, &c, &s->cond));
	TRY(ex_decode_optional(a, &c, &s->filter));
	TRY(get_program(a, &c, &s->output));
	s->limit = cur_at_most(&c, UINT32_MAX);
	s->n_order = cur_at_most(&c, EX_PROGRAM_LIST_MAX);
	s->order = NEW_N(a, struct ex_step_order, s->n_order + 1);
	for (uint32_t i = 0; i < s->n_order; i++) {
		uint32_t value = cur_at_most(&c, EX_PROGRAM_LIST_MAX);
		uint32_t order = cur_at_most(&c, 3);

		s->order[i] =
		    (struct ex_step_order){value, {order & 1, order & 2}};
	}
	if (!cur_done(&c) || !is_sound(a, s))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION, "malformed step");
	*out = s;
	return NULL;
}
