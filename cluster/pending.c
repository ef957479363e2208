#include "cluster/pending.h"

#include "cluster/catalog_codec.h"

#define FORMAT 1u

enum {
	CREATED = 1,
	DROPPED = 2,
	EXPOSED = 4,
	LOADED = 8,
	PASSIVE = 16,
	HOLD_FLAGS = 31
};

enum { COMMITTING = 1, CONCURRENT = 2, PENDING_FLAGS = 3 };

/* ---- records ---- */

static struct cl_object
record(enum cl_kind kind, uint32_t id, const struct buf *body)
{
	return (struct cl_object){
	    .kind = kind, .id = id, .u.record = {id, buf_view(body)}};
}

struct cl_object
cl_pending_object(struct arena *a, const struct cl_pending *p)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_put(&b, p->outcome, sizeof p->outcome);
	buf_varint(&b, p->database);
	buf_varint(&b, (p->committing ? COMMITTING : 0) |
			   (p->concurrent ? CONCURRENT : 0));
	return record(CL_PENDING, p->id, &b);
}

bool
cl_pending_read(const struct cl_object *o, struct cl_pending *out)
{
	struct reader r = {.c = cur_of(o ? o->u.record.body : STR_NONE)};
	struct str outcome;
	uint32_t flags;

	if (!o || cur_u8(&r.c) != FORMAT)
		return false;
	outcome = cur_bytes(&r.c, sizeof out->outcome);
	out->id = o->id;
	out->database = read_u32(&r);
	flags = read_flags(&r, PENDING_FLAGS);
	out->committing = flags & COMMITTING;
	out->concurrent = flags & CONCURRENT;
	if (!cur_done(&r.c))
		return false;
	memcpy(out->outcome, outcome.p, sizeof out->outcome);
	return true;
}

struct cl_object
cl_hold_object(struct arena *a, const struct cl_hold *h)
{
	struct buf b;

	ASSERT(h->txn && h->dropped == !h->after.len);
	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_varint(&b, h->txn);
	buf_varint(&b, h->kind);
	buf_varint(&b, (h->created ? CREATED : 0) | (h->dropped ? DROPPED : 0) |
			   (h->exposed ? EXPOSED : 0) |
			   (h->loaded ? LOADED : 0) |
			   (h->passive ? PASSIVE : 0));
	buf_lenstr(&b, h->before);
	buf_lenstr(&b, h->after);
	buf_varint(&b, h->n_names);
	for (uint32_t i = 0; i < h->n_names; i++)
		buf_lenstr(&b, h->names[i]);
	buf_varint(&b, h->n_uses);
	for (uint32_t i = 0; i < h->n_uses; i++)
		buf_varint(&b, h->uses[i]);
	return record(CL_HOLD, h->id, &b);
}

bool
cl_hold_read(struct arena *a, const struct cl_object *o, struct cl_hold *out)
{
	struct reader r = {.c = cur_of(o ? o->u.record.body : STR_NONE)};
	uint32_t kind, flags, *uses;
	struct str *names;

	if (!o || cur_u8(&r.c) != FORMAT)
		return false;
	*out = (struct cl_hold){.id = o->id, .txn = read_u32(&r)};
	kind = read_u32(&r);
	flags = read_flags(&r, HOLD_FLAGS);
	out->created = flags & CREATED;
	out->dropped = flags & DROPPED;
	out->exposed = flags & EXPOSED;
	out->loaded = flags & LOADED;
	out->passive = flags & PASSIVE;
	out->before = cur_lenstr(&r.c);
	out->after = cur_lenstr(&r.c);
	out->n_names = read_count(&r, UINT32_MAX, 1);
	out->names = names = NEW_N(a, struct str, out->n_names + 1);
	for (uint32_t i = 0; i < out->n_names; i++)
		names[i] = cur_lenstr(&r.c);
	out->n_uses = read_count(&r, UINT32_MAX, 1);
	out->uses = uses = NEW_N(a, uint32_t, out->n_uses + 1);
	for (uint32_t i = 0; i < out->n_uses; i++)
		uses[i] = read_u32(&r);
	if (!cur_done(&r.c) || !out->txn || kind < CL_ROLE ||
	    kind > CL_KIND_MAX || kind == CL_PENDING || kind == CL_HOLD)
		return false;
	out->kind = (enum cl_kind)kind;
	return cl_kind_name(out->kind) && out->dropped == !out->after.len;
}

bool
cl_pending_any(const struct cl_catalog *c)
{
	size_t at = 0;

	return cl_each(c, CL_PENDING, &at) != NULL;
}

bool
cl_pending_any_concurrent(const struct cl_catalog *c)
{
	const struct cl_object *o;
	struct cl_pending record;
	size_t at = 0;

	while ((o = cl_each(c, CL_PENDING, &at)))
		if (cl_pending_read(o, &record) && record.concurrent)
			return true;
	return false;
}

bool
cl_pending_find(const struct cl_catalog *c, const uint8_t outcome[16],
    struct cl_pending *out)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PENDING, &at)))
		if (cl_pending_read(o, out) &&
		    memcmp(out->outcome, outcome, sizeof out->outcome) == 0)
			return true;
	return false;
}

/* ---- views ---- */

bool
cl_kind_reaches_nodes(enum cl_kind kind)
{
	return kind == CL_TABLE || kind == CL_INDEX || kind == CL_SEQUENCE ||
	       kind == CL_FOREIGN;
}

struct cl_object *
cl_hold_image(struct arena *a, const struct cl_catalog *c,
    const struct cl_hold *h, struct str image)
{
	const struct cl_object *stored = cl_find(c, h->kind, h->id);
	struct cl_object *o = NEW(a, struct cl_object);

	if (!image.len || cl_object_decode(a, h->kind, h->id, image, o))
		return NULL;
	if (!stored)
		return cl_kind_reaches_nodes(h->kind) ? NULL : o;
	o->version = stored->version;
	o->stamp = stored->stamp;
	if (h->kind == CL_TABLE) {
		o->u.table.placement = stored->u.table.placement;
		o->u.table.goes_to = stored->u.table.goes_to;
		o->u.table.version = stored->u.table.version;
		/* A node may still know a column that was rolled back. */
		o->u.table.next_column = stored->u.table.next_column;
	} else if (h->kind == CL_INDEX) {
		o->u.index.state = stored->u.index.state;
		o->u.index.failure = stored->u.index.failure;
		o->u.index.version = stored->u.index.version;
	}
	return o;
}

/* The committed definition of a table that is held against writers. Its schema
 * version is not the stored one, so nodes refuse what is written with it. */
static struct cl_object *
committed_table(
    struct arena *a, const struct cl_catalog *c, const struct cl_hold *h)
{
	struct cl_object *o = cl_hold_image(a, c, h, h->before);
	struct cl_object then;

	if (!o || cl_object_decode(a, h->kind, h->id, h->before, &then))
		return NULL;
	o->u.table.version = then.u.table.version;
	return o;
}

/* What replaces the stored object in the view of `txn`; NULL: it stays. */
static const struct cl_object *
shown(struct arena *a, const struct cl_catalog *c, const struct cl_hold *h,
    uint32_t txn)
{
	struct cl_object *o = NULL;

	if (h->txn == txn || h->exposed)
		o = cl_hold_image(a, c, h, h->after);
	else if (h->before.len && h->kind == CL_TABLE && !h->passive)
		o = committed_table(a, c, h);
	else if (!h->created)
		return NULL;
	if (o || !cl_find(c, h->kind, h->id))
		return o;
	o = NEW(a, struct cl_object);
	*o = (struct cl_object){.kind = h->kind,
	    .id = h->id,
	    .version = cl_catalog_version(c),
	    .deleted = true};
	return o;
}

struct cl_catalog *
cl_pending_view(struct cl_catalog *c, uint32_t txn)
{
	struct arena *a = arena_new(NULL, "catalog view");
	const struct cl_object **changed = NULL, *o;
	struct cl_catalog *view;
	uint32_t n = 0, cap = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_HOLD, &at))) {
		struct cl_hold h;

		o = cl_hold_read(a, o, &h) ? shown(a, c, &h, txn) : NULL;
		if (!o)
			continue;
		changed = arena_more(
		    a, changed, n, &cap, sizeof(const struct cl_object *));
		changed[n++] = o;
	}
	view = n ? cl_catalog_apply(c, cl_catalog_version(c), changed, n)
		 : cl_catalog_ref(c);
	arena_free(a);
	return view;
}
