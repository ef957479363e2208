#include "gateway/session/recent_values.h"

#include <string.h>

#include "base/arena_room.h"
#include "base/map.h"
#include "base/mutate.h"

#define VALUES_MAX 8u
#define COPIES_MAX 3u
/* A value that is searched no more often is not worth a copy. */
#define SEARCHES_FREE 8u
/* A copy is made only while the session has room for so many. */
#define ROOM_FACTOR 16u

struct value {
	/* Where the bytes were last seen. They may be gone. */
	uintptr_t address;
	size_t len;
	uint32_t searches;
	struct arena *arena; /* of the rest; may be NULL */
	const char *copy;    /* NULL: there is none yet */
	struct map
	    *outlines; /* of the copy and its parts, by offset and length */
};

struct gw_recent_values {
	struct arena *arena;
	struct value values[VALUES_MAX]; /* the last one used is first */
};

struct gw_recent_values *
gw_recent_values_new(struct arena *a)
{
	struct gw_recent_values *r = NEW(a, struct gw_recent_values);

	r->arena = a;
	return r;
}

static void
forget(struct value *v)
{
	arena_free(v->arena);
	*v = (struct value){0};
}

void
gw_recent_values_forget(struct gw_recent_values *r)
{
	for (uint32_t i = 0; i < VALUES_MAX; i++)
		if (r->values[i].len)
			forget(&r->values[i]);
}

/* Whether the bytes are the value, or a part of it if it has a copy. */
static bool
has_bytes(const struct value *v, struct str bytes)
{
	uintptr_t offset = (uintptr_t)bytes.p - v->address;

	if (!v->copy)
		return !offset && bytes.len == v->len;
	return bytes.len <= v->len && offset <= v->len - bytes.len &&
	       memcmp(v->copy + offset, bytes.p, bytes.len) == 0;
}

/* Moves the value of these bytes to the front. A new one replaces the oldest
 * without a copy. */
static struct value *
use(struct gw_recent_values *r, struct str bytes)
{
	struct value found;
	uint32_t i = 0;

	while (i < VALUES_MAX && !has_bytes(&r->values[i], bytes))
		i++;
	if (i == VALUES_MAX) {
		while (r->values[--i].copy)
			continue;
		forget(&r->values[i]);
		r->values[i].address = (uintptr_t)bytes.p;
		r->values[i].len = bytes.len;
	}
	found = r->values[i];
	memmove(r->values + 1, r->values, i * sizeof found);
	r->values[0] = found;
	return r->values;
}

/* An allocation may not return, so `copy` is set last. */
static void
keep(struct gw_recent_values *r, struct value *v, struct str bytes)
{
	for (uint32_t i = 0, copies = 0; i < VALUES_MAX; i++)
		if (r->values[i].copy && ++copies == COPIES_MAX)
			forget(&r->values[i]);
	if (!v->arena)
		v->arena = arena_new(r->arena, "recent value");
	v->searches = 0;
	if (arena_room(v->arena, ROOM_FACTOR * bytes.len))
		return;
	v->outlines = map_new(v->arena);
	v->copy = arena_dup(v->arena, bytes.p, bytes.len);
}

struct ex_outline *
gw_recent_outline(struct gw_recent_values *r, struct str bytes)
{
	struct value *v = use(r, bytes);
	const size_t key[] = {(uintptr_t)bytes.p - v->address, bytes.len};
	struct ex_outline *o;

	if (mutate("no_outlines"))
		return NULL;
	if (!v->copy && ++v->searches > SEARCHES_FREE &&
	    !mutate("no_recent_values"))
		keep(r, v, bytes);
	if (!v->copy)
		return NULL;
	o = map_get(v->outlines, str_of(key, sizeof key));
	if (!o) {
		o = NEW(v->arena, struct ex_outline);
		o->arena = v->arena;
		map_put(v->outlines, str_of(key, sizeof key), o);
	}
	return o;
}
