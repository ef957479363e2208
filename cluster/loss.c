#include "cluster/loss.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/adoption.h"
#include "cluster/catalog_kind.h"
#include "cluster/entry_table.h"

#define MARK_BYTES 6u

static struct cl_loss
mark_at(struct str marks, size_t i)
{
	struct cur in = cur_of(str_skip(marks, i * MARK_BYTES));
	uint32_t id = cur_be32(&in);

	return (struct cl_loss){id, cur_be16(&in)};
}

static int
compare_marks(const void *x, const void *y)
{
	return memcmp(x, y, MARK_BYTES);
}

bool
cl_losses_are_valid(struct str marks)
{
	if (marks.len % MARK_BYTES)
		return false;
	for (size_t at = MARK_BYTES; at < marks.len; at += MARK_BYTES)
		if (compare_marks(marks.p + at - MARK_BYTES, marks.p + at) >= 0)
			return false;
	return true;
}

/* Iterates over the placement's marks; *at starts at 0. */
static bool
cl_loss_next(const struct cl_catalog *c, const struct cl_placement *p,
    size_t *at, struct cl_loss *out)
{
	uint32_t placement;

	while (*at < p->lost.len / MARK_BYTES) {
		*out = mark_at(p->lost, (*at)++);
		if (cl_catalog_rows_of(c, out->id, &placement))
			return true;
	}
	return false;
}

bool
cl_is_lost(const struct cl_placement *p, uint32_t id, uint16_t group)
{
	size_t n = p ? p->lost.len / MARK_BYTES : 0, at;

	BISECT(at, n, mark_at(p->lost, at).id < id);
	for (; at < n && mark_at(p->lost, at).id == id; at++) {
		uint16_t marked = mark_at(p->lost, at).group;

		if (marked == group || marked == CL_LOST_ANYWHERE ||
		    group == CL_LOST_ANYWHERE)
			return true;
	}
	return false;
}

bool
cl_rows_are_lost(const struct cl_catalog *c, uint32_t id)
{
	uint32_t placement;

	return cl_catalog_rows_of(c, id, &placement) &&
	       cl_is_lost(
		   cl_catalog_placement(c, placement), id, CL_LOST_ANYWHERE);
}

bool
cl_relation_has_loss(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_table *entries;

	for (size_t at = 0; (entries = cl_entries_each(c, id, &at));)
		if (cl_rows_are_lost(c, entries->id))
			return true;
	return cl_rows_are_lost(c, id);
}

bool
cl_placement_has_loss(const struct cl_catalog *c, const struct cl_placement *p)
{
	struct cl_loss first;
	size_t at = 0;

	return cl_loss_next(c, p, &at, &first);
}

bool
cl_catalog_has_loss(const struct cl_catalog *c)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));)
		if (cl_placement_has_loss(c, &o->u.placement))
			return true;
	return false;
}

const struct cl_object *
cl_loss_relation(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(c, id);

	return t ? cl_find(c, CL_TABLE, t->index ? t->index->table : id)
		 : cl_find(c, CL_SEQUENCE, id);
}

struct err *
cl_loss_error(struct arena *a, const struct cl_catalog *c, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(c, id);
	const struct cl_object *o = cl_loss_relation(c, id);
	bool index = t && t->index;

	return err_hint(
	    ERR(a, ERRCODE_DATA_CORRUPTED,
		"shards of %s \"%.*s\" have been declared lost",
		index ? "index" : cl_kind_name(o ? o->kind : CL_TABLE),
		STR_FMT(index ? t->index->name
			: o   ? cl_object_label(o)
			      : STR("?"))),
	    CL_LOSS_HINT);
}

void
cl_loss_put(struct buf *marks, struct cl_loss mark)
{
	buf_be32(marks, mark.id);
	buf_be16(marks, mark.group);
}

static struct str
sorted(struct arena *a, struct buf *marks)
{
	struct buf out;

	buf_init(&out, a);
	if (marks->len)
		qsort(marks->p, marks->len / MARK_BYTES, MARK_BYTES,
		    compare_marks);
	for (size_t at = 0; at < marks->len; at += MARK_BYTES)
		if (!at ||
		    compare_marks(marks->p + at - MARK_BYTES, marks->p + at))
			buf_str(&out, str_of(marks->p + at, MARK_BYTES));
	ASSERT(cl_losses_are_valid(buf_view(&out)));
	return buf_view(&out);
}

void
cl_losses_edit(struct arena *a, const struct cl_catalog *c,
    struct cl_placement *p, struct str added, uint32_t cleared)
{
	struct cl_loss mark;
	struct buf all;

	buf_init(&all, a);
	buf_str(&all, added);
	for (size_t at = 0; cl_loss_next(c, p, &at, &mark);)
		if (mark.id != cleared)
			cl_loss_put(&all, mark);
	p->lost = sorted(a, &all);
}

struct str
cl_losses_anywhere(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p)
{
	struct cl_loss mark;
	struct buf all;

	buf_init(&all, a);
	for (size_t at = 0; cl_loss_next(c, p, &at, &mark);)
		cl_loss_put(&all, (struct cl_loss){mark.id, CL_LOST_ANYWHERE});
	return sorted(a, &all);
}

void
cl_losses_follow_table(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_table *t)
{
	struct cl_object from = *cl_ddl_find(d, CL_PLACEMENT, t->placement);
	struct cl_object to = *cl_ddl_find(d, CL_PLACEMENT, t->goes_to);
	struct buf kept, moved;
	struct cl_loss mark;

	buf_init(&kept, a);
	buf_init(&moved, a);
	for (size_t at = 0; cl_loss_next(c, &from.u.placement, &at, &mark);) {
		const struct cl_object *o = cl_loss_relation(c, mark.id);
		bool moves = o && o->id == t->id;

		if (moves && mark.group != CL_LOST_ANYWHERE &&
		    cl_table_is_adopted(c, t))
			mark.group = cl_adopting_group(
			    &to.u.placement, &from.u.placement, mark.group);
		cl_loss_put(moves ? &moved : &kept, mark);
	}
	if (!moved.len || mutate("loss_marks_left_behind"))
		return;
	from.u.placement.lost = buf_view(&kept);
	cl_losses_edit(a, c, &to.u.placement, buf_view(&moved), 0);
	cl_ddl_replace(d, &from);
	cl_ddl_replace(d, &to);
}

void
cl_loss_distrust_checks(struct arena *a, struct cl_table *t)
{
	struct cl_check *checks = NEW_N(a, struct cl_check, t->n_checks + 1);

	for (uint32_t i = 0; i < t->n_checks; i++) {
		checks[i] = t->checks[i];
		checks[i].validated = false;
	}
	t->checks = checks;
}

void
cl_loss_invalidate_slots(
    struct cl_ddl *d, const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_REPLICATION_SLOT, &at));) {
		struct cl_object slot = *o;

		if (o->u.slot.lost.len ||
		    (database && o->u.slot.database != database))
			continue;
		slot.u.slot.lost = STR("shards were declared lost");
		cl_ddl_replace(d, &slot);
	}
}
