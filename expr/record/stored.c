#include "expr/record/stored.h"

#include "base/mutate.h"
#include "cluster/publication.h"
#include "expr/array/item.h"
#include "expr/func.h"
#include "expr/property.h"
#include "expr/record/layout.h"

struct slot {
	uint32_t id, type;
	bool dropped;
};

/* The entry of one type. */
struct layout {
	uint32_t type, n_original, n;
	struct cur slots;
};

static bool
next_slot(struct cur *c, struct slot *out)
{
	if (!c->left)
		return false;
	out->id = (uint32_t)cur_varint(c);
	out->type = (uint32_t)cur_varint(c);
	out->dropped = cur_u8(c);
	return cur_ok(c) && out->id <= EX_FIELDS_MAX && ex_item_type(out->type);
}

static bool
next_layout(struct cur *c, struct layout *out)
{
	struct slot slot;

	if (!c->left)
		return false;
	out->type = (uint32_t)cur_varint(c);
	out->n_original = (uint32_t)cur_varint(c);
	out->n = (uint32_t)cur_varint(c);
	out->slots = *c;
	for (uint32_t i = 0; i < out->n; i++)
		if (i == EX_FIELDS_MAX || !next_slot(c, &slot))
			return false;
	out->slots.left -= c->left;
	return cur_ok(c);
}

static bool
find_layout(struct str layouts, uint32_t type, struct layout *out)
{
	for (struct cur c = cur_of(layouts); next_layout(&c, out);)
		if (out->type == type)
			return true;
	return false;
}

/* ---- values ---- */

/* Values beyond the slots are of fields that the type has gained since. They
 * are kept, because the statement may write the row back. In memory they follow
 * the last field, with one value for each column id (layout.h). */
static void
load_ev(const void *layouts, struct arena *a, uint32_t type,
    struct val **fields, uint32_t *n)
{
	const struct val *old = *fields;
	uint32_t n_old = *n, at = 0, last_field = 0;
	struct slot s = {0};
	struct layout l;

	if (!find_layout(*(const struct str *)layouts, type, &l))
		return;
	*fields = NEW_N(a, struct val, (n_old > l.n ? EX_FIELDS_MAX : l.n) + 1);
	*n = 0;
	for (; next_slot(&l.slots, &s); at++) {
		if (s.dropped)
			continue;
		(*fields)[(*n)++] = at < n_old && old[at].type == s.type
					? old[at]
					: val_null(s.type);
		last_field = s.id;
	}
	if (at >= n_old || mutate("later_fields_lost"))
		return;
	for (; last_field < s.id && *n < EX_FIELDS_MAX; last_field++)
		(*fields)[(*n)++] = val_null(EX_TEXT);
	while (at < n_old && *n < EX_FIELDS_MAX)
		(*fields)[(*n)++] = old[at++];
}

/* No NULL is appended last, so that equal values have equal stored forms for a
 * statement that knows only the original slots. */
static void
store_ev(const void *layouts, struct arena *a, uint32_t type,
    struct val **fields, uint32_t *n)
{
	const struct val *old = *fields;
	uint32_t n_old = *n, at = 0, last_field = 0;
	struct slot s = {0};
	struct layout l;

	if (!find_layout(*(const struct str *)layouts, type, &l))
		return;
	*fields = NEW_N(a, struct val, l.n + n_old + 1);
	*n = 0;
	while (next_slot(&l.slots, &s)) {
		(*fields)[(*n)++] =
		    !s.dropped && at < n_old ? old[at++] : val_null(s.type);
		last_field = s.dropped ? last_field : s.id;
	}
	for (at += s.id - last_field; at < n_old && *n < EX_FIELDS_MAX;)
		(*fields)[(*n)++] = old[at++];
	while (*n > l.n_original && (*fields)[*n - 1].null)
		--*n;
}

struct err *
ex_records_load(struct arena *a, struct str layouts, struct val *v)
{
	return ex_records_edit(a, load_ev, &layouts, v);
}

struct err *
ex_records_store(struct arena *a, struct str layouts, struct val *v)
{
	return ex_records_edit(a, store_ev, &layouts, v);
}

/* ---- changes ---- */

static const struct cl_column *
field_with_id(const struct cl_table *t, uint32_t id)
{
	const struct cl_column *c = cl_table_column_id(t, id);

	return c && cl_column_is_visible(c) ? c : NULL;
}

static uint32_t
last_field_id(const struct cl_table *t)
{
	uint32_t n = t->n_columns;

	while (n && !field_with_id(t, t->columns[n - 1].id))
		n--;
	return n ? t->columns[n - 1].id : 0;
}

/* Appends a slot as it is among the columns of `is`. */
static void
put_slot(struct buf *b, struct slot s, const struct cl_table *is)
{
	buf_varint(b, s.id);
	buf_varint(b, s.type);
	buf_u8(b, !field_with_id(is, s.id));
}

static void
put_layout(struct buf *b, const struct layout *l, struct str slots)
{
	buf_varint(b, l->type);
	buf_varint(b, l->n_original);
	buf_varint(b, l->n);
	buf_str(b, slots);
}

static void
put_changed(struct buf *b, struct str layouts, uint32_t type,
    const struct cl_table *was, const struct cl_table *is)
{
	struct slot s = {0};
	struct layout l;
	struct buf slots;

	buf_init(&slots, b->arena);
	if (find_layout(layouts, type, &l)) {
		while (next_slot(&l.slots, &s))
			put_slot(&slots, s, is);
	} else {
		l = (struct layout){.type = type};
		for (uint32_t i = 0; i < was->n_columns; i++) {
			const struct cl_column *c = &was->columns[i];

			if (!field_with_id(was, c->id))
				continue;
			s = (struct slot){c->id, .type = c->type};
			put_slot(&slots, s, is);
			l.n = ++l.n_original;
		}
	}
	for (uint32_t last = last_field_id(is); s.id < last; l.n++) {
		const struct cl_column *c = field_with_id(is, ++s.id);

		s.type = c ? c->type : EX_TEXT;
		put_slot(&slots, s, is);
	}
	put_layout(b, &l, buf_view(&slots));
}

struct str
ex_layouts_change(struct arena *a, struct str layouts, uint32_t type,
    const struct cl_table *was, const struct cl_table *is,
    const uint32_t *others, uint32_t n_others)
{
	struct layout l;
	struct buf b;

	buf_init(&b, a);
	put_changed(&b, layouts, type, was, is);
	for (struct cur c = cur_of(layouts); next_layout(&c, &l);)
		if (l.type != type && cl_ids_have(others, n_others, l.type))
			put_layout(&b, &l,
			    str_of((const char *)l.slots.p, l.slots.left));
	return buf_view(&b);
}

bool
ex_layouts_drop(struct str then, struct str now)
{
	struct layout was, is;
	struct slot old, s;

	for (struct cur c = cur_of(now); next_layout(&c, &is);) {
		bool known = find_layout(then, is.type, &was);

		while (next_slot(&is.slots, &s)) {
			known = known && next_slot(&was.slots, &old);
			if (s.dropped && !(known && old.dropped))
				return true;
		}
	}
	return false;
}

/* ---- evaluation without conversion ---- */

bool
ex_table_has_layouts(const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].layouts.len)
			return true;
	return false;
}

const struct cl_table *
ex_table_unconverted(struct arena *a, const struct cl_table *t)
{
	struct cl_column *columns;
	struct cl_table *copy;

	if (!ex_table_has_layouts(t) || mutate("nodes_convert_records"))
		return t;
	copy = arena_dup(a, t, sizeof *t);
	copy->columns = columns =
	    arena_dup(a, t->columns, t->n_columns * sizeof *columns);
	for (uint32_t i = 0; i < t->n_columns; i++)
		columns[i].layouts = STR_NONE;
	return copy;
}

static bool
is_field_access(const struct expr *e)
{
	return e->node == EX_CALL && e->u.func->id == EX_FN_FIELD;
}

static bool
uses_whole_ev(const struct expr *e, void *arg)
{
	(void)arg;
	if (e->node == EX_COLUMN || is_field_access(e))
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (e->args[i] && ex_may_hold_records(e->args[i]->type))
			return true;
	return ex_may_hold_records(e->type);
}

bool
ex_uses_whole_records(const struct expr *e)
{
	return ex_may_hold_records(e->type) ||
	       ex_any_node(e, uses_whole_ev, NULL);
}

struct inputs {
	const struct cl_table *table;
	const uint32_t *ids;
	uint32_t n;
	bool whole;
};

/* Fields keep their positions until one is dropped. */
static bool
is_converted_ev(const struct expr *e, void *arg)
{
	const struct inputs *in = arg;
	const struct cl_column *c;

	if (e->node != EX_COLUMN || e->u.col >= in->n)
		return false;
	c = in->ids ? cl_table_column_id(in->table, in->ids[e->u.col])
		    : &in->table->columns[e->u.col];
	return c && c->layouts.len &&
	       (in->whole || ex_layouts_drop(STR_NONE, c->layouts));
}

bool
ex_needs_conversion(const struct expr *e, const struct cl_table *t,
    const uint32_t *ids, uint32_t n)
{
	return e && ex_table_has_layouts(t) &&
	       ex_any_node(e, is_converted_ev,
		   &(struct inputs){t, ids, n, ex_uses_whole_records(e)});
}
