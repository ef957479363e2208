/* Long arrays and jsonb values in variables. A variable keeps the outlines
 * (expr/outline.h) of its value, and of the containers inside it, until it is
 * assigned. An array in its buffer is changed in place. */
#include "base/map.h"
#include "base/mutate.h"
#include "expr/array/array.h"
#include "expr/outline.h"
#include "gateway/plpgsql/frame.h"

/* A value that is searched no more often needs no outline. */
#define SEARCHES_FREE 3u
/* An argument may lie in a variable of one of so many callers. */
#define CALLERS_MAX 3u

struct pl_outlines {
	struct str value; /* that all this describes */
	uint32_t searches;
	struct ex_outline whole;   /* its arena may be NULL */
	struct arena *inner_arena; /* may be NULL */
	struct map *inner;         /* by offset and length */
};

static void
forget_inner(struct pl_outlines *x)
{
	arena_free(x->inner_arena);
	x->inner_arena = NULL;
}

void
gw_pl_forget_outlines(struct pl_frame *f, uint32_t i)
{
	if (!f->outlines || !f->outlines[i].value.p)
		return;
	forget_inner(&f->outlines[i]);
	arena_free(f->outlines[i].whole.arena);
	f->outlines[i] = (struct pl_outlines){0};
}

/* Bytes outside the buffer stay as long as the frame, so their address tells
 * whether they are the same. */
static struct pl_outlines *
outlines_of(struct pl_frame *f, uint32_t i)
{
	struct str value = f->values[i].u.s;

	if (!f->outlines) {
		f->outlined = arena_new(f->in->arena, "outlines");
		f->outlines =
		    NEW_N(f->outlined, struct pl_outlines, f->program->n_vars);
	}
	if (f->outlines[i].value.p != value.p ||
	    f->outlines[i].value.len != value.len)
		gw_pl_forget_outlines(f, i);
	f->outlines[i].value = value;
	return &f->outlines[i];
}

static struct ex_outline *
outline_in(struct pl_frame *f, uint32_t i, struct str bytes)
{
	struct pl_outlines *x = outlines_of(f, i);
	const size_t key[] = {(size_t)(bytes.p - x->value.p), bytes.len};
	struct ex_outline *o;

	if (x->searches < SEARCHES_FREE) {
		x->searches++;
		return NULL;
	}
	if (bytes.len == x->value.len) {
		if (!x->whole.arena)
			x->whole.arena = arena_new(f->outlined, "outline");
		return &x->whole;
	}
	if (!x->inner_arena) {
		struct arena *a = arena_new(f->outlined, "inner outlines");

		x->inner = map_new(a);
		x->inner_arena = a;
	}
	o = map_get(x->inner, str_of(key, sizeof key));
	if (!o) {
		o = NEW(x->inner_arena, struct ex_outline);
		o->arena = x->inner_arena;
		map_put(x->inner, str_of(key, sizeof key), o);
	}
	return o;
}

static bool
contains(struct val v, struct str bytes)
{
	uintptr_t offset;

	if (v.null || !val_has_bytes(v.type))
		return false;
	offset = (uintptr_t)bytes.p - (uintptr_t)v.u.s.p;
	return v.u.s.len >= bytes.len && offset <= v.u.s.len - bytes.len;
}

/* The outermost variable lasts longest. */
struct ex_outline *
gw_pl_outline(struct gw_session *s, struct str bytes)
{
	struct pl_frame *f = gw_pl_state(s)->innermost, *owner = NULL;
	uint32_t variable = 0;

	for (uint32_t n = 0; f && n <= CALLERS_MAX; f = f->outer, n++)
		for (uint32_t i = 0;
		     f->has_arguments && owner != f && i < f->program->n_vars;
		     i++)
			if (contains(f->values[i], bytes)) {
				owner = f;
				variable = i;
			}
	return owner && !mutate("no_outlines")
		   ? outline_in(owner, variable, bytes)
		   : NULL;
}

bool
gw_pl_owns_array(const struct pl_frame *f, const struct pl_var *var)
{
	const struct pl_slot *slot = &f->slots[var->index];
	struct val v = f->values[var->index];

	return gw_pl_is_in_buffer(slot, v) && v.type == slot->type.type &&
	       !slot->type.domain && ex_type(v.type)->tag == CL_TAG_ARRAY &&
	       v.type == ex_type_array(ex_type_elem(v.type)) &&
	       v.u.s.len >= EX_OUTLINE_BYTES_MIN && !f->former &&
	       f == gw_pl_state(f->session)->innermost;
}

bool
gw_pl_put_element(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    const int64_t *subscripts, uint32_t n, struct val v)
{
	struct pl_slot *slot = &f->slots[var->index];
	struct val *array = &f->values[var->index];
	struct pl_outlines *x;
	struct ex_outline *o = NULL;

	if (!gw_pl_owns_array(f, var) || mutate("assignment_copies_array"))
		return false;
	if (array->u.s.len <= EX_OUTLINE_BYTES_MAX)
		o = outline_in(f, var->index, array->u.s);
	else
		gw_pl_forget_outlines(f, var->index);
	x = outlines_of(f, var->index);
	if (!ex_array_put(
		a, array, slot->bytes, slot->room, o, subscripts, n, v))
		return false;
	forget_inner(x);
	x->value = array->u.s;
	slot->unassigned = false;
	return true;
}
