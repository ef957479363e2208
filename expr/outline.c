#include "expr/outline.h"

#include "expr/user_type.h"

struct ex_outline *
ex_outline_of(struct str bytes)
{
	const struct ex_user_types *hook;

	if (bytes.len < EX_OUTLINE_BYTES_MIN ||
	    bytes.len > EX_OUTLINE_BYTES_MAX)
		return NULL;
	hook = ex_user_types();
	return hook && hook->outline ? hook->outline(hook->arg, bytes) : NULL;
}

void
ex_outline_add(struct ex_outline *o, size_t start)
{
	ASSERT(start <= UINT32_MAX && (!o->n || start > o->starts[o->n - 1]));
	o->starts =
	    arena_more(o->arena, o->starts, o->n, &o->cap, sizeof *o->starts);
	o->starts[o->n++] = (uint32_t)start;
}
