#include "cluster/pending.h"

#include <xxhash.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_codec.h"
#include "cluster/catalog_link.h"
#include "cluster/key_name.h"

#define FORMAT 1u

#define RENEWAL_MIN_VERSIONS 64u

enum {
	CREATED = 1,
	DROPPED = 2,
	EXPOSED = 4,
	LOADED = 8,
	PASSIVE = 16,
	MINOR = 32,
	LOCKABLE = 64,
	KEEPS_KEYS = 128,
	AWAITS_PARENT = 256,
	LOCAL = 512,
	RENAMES_PARENT = 1024,
	HOLD_FLAGS = 2047
};

enum {
	COMMITTING = 1,
	CONCURRENT = 2,
	RESERVED = 4,
	DECISION = 24,
	HAS_EVENTS = 32,
	PENDING_FLAGS = 63
};
#define DECISION_SHIFT 3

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
			   (p->concurrent ? CONCURRENT : 0) |
			   (p->reserved ? RESERVED : 0) |
			   (p->events.len ? HAS_EVENTS : 0) |
			   (uint32_t)p->decision << DECISION_SHIFT);
	if (p->events.len)
		buf_lenstr(&b, p->events);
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
	out->reserved = flags & RESERVED;
	out->decision =
	    (enum cl_pending_decision)((flags & DECISION) >> DECISION_SHIFT);
	out->events = flags & HAS_EVENTS ? cur_lenstr(&r.c) : STR_NONE;
	if (!cur_done(&r.c) || out->decision > CL_UNDONE)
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
			   (h->passive ? PASSIVE : 0) | (h->minor ? MINOR : 0) |
			   (h->lockable ? LOCKABLE : 0) |
			   (h->keeps_keys ? KEEPS_KEYS : 0) |
			   (h->awaits_parent ? AWAITS_PARENT : 0) |
			   (h->local ? LOCAL : 0) |
			   (h->renames_parent ? RENAMES_PARENT : 0));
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
	out->minor = flags & MINOR;
	out->local = flags & LOCAL;
	out->lockable = flags & LOCKABLE;
	out->keeps_keys = flags & KEEPS_KEYS;
	out->awaits_parent = flags & AWAITS_PARENT;
	out->renames_parent = flags & RENAMES_PARENT;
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

bool
cl_pending_is_open(const struct cl_catalog *c, uint32_t txn)
{
	struct cl_pending p;

	return cl_pending_read(cl_find(c, CL_PENDING, txn), &p) && !p.decision;
}

/* ---- blockers ---- */

/* No statement lowers any term of the strength, unless it is undone. */
struct cl_blocker
cl_hold_blocker(const struct cl_hold *h)
{
	uint32_t on_rows = h->passive    ? h->keeps_keys + h->awaits_parent
			   : h->lockable ? 3
					 : 4;

	return (struct cl_blocker){h->txn, h->id,
	    on_rows + h->n_names + h->n_uses + h->dropped + !h->minor +
		!h->local};
}

struct cl_blocker
cl_blocker_at(const struct cl_catalog *c, uint32_t id)
{
	struct arena *a = arena_new(NULL, "hold");
	struct cl_blocker b = {0};
	struct cl_hold h;

	if (cl_hold_read(a, cl_find(c, CL_HOLD, id), &h))
		b = cl_hold_blocker(&h);
	arena_free(a);
	return b;
}

bool
cl_blocker_is_lifted(const struct cl_catalog *c, struct cl_blocker b)
{
	struct cl_blocker now;

	if (!b.hold || !cl_pending_is_open(c, b.txn))
		return false;
	now = cl_blocker_at(c, b.hold);
	return now.txn != b.txn || now.strength < b.strength;
}

/* ---- finding holds ---- */

/* A container has its name before its contents, and is dropped after them.
 * Writers return to a table with its release, so its foreign keys, indexes and
 * sequences are final by then. A relation is dropped after its replacement has
 * the name, so that a running statement finds one of the two. A primary key
 * gets its name after its table has its definition. */
uint32_t
cl_hold_step(const struct cl_hold *h)
{
	switch (h->kind) {
	case CL_ROLE:
		return h->dropped ? 11 : 0;
	case CL_DATABASE:
		return h->dropped ? 10 : 1;
	case CL_SCHEMA:
		return h->dropped ? 9 : 2;
	case CL_FOREIGN:
		return 3;
	case CL_INDEX:
		return cl_key_name_read(h, &(struct cl_key_name){0}) ? 8 : 4;
	case CL_TABLE:
		return h->dropped ? 8 : 7;
	default:
		return h->dropped ? 6 : 5;
	}
}

uint32_t
cl_hold_step_key(uint32_t txn, uint32_t step)
{
	_Static_assert(
	    CL_ID_TEMP < UINT32_MAX / CL_HOLD_STEPS, "keys are unique");
	return txn * CL_HOLD_STEPS + step;
}

uint32_t
cl_hold_name_key(uint32_t txn, struct str name)
{
	return (uint32_t)XXH3_64bits_withSeed(name.p, name.len, txn);
}

uint32_t
cl_hold_use_key(uint32_t txn, uint32_t id)
{
	return txn * 0x9e3779b1u + id;
}

bool
cl_hold_next(struct arena *a, const struct cl_catalog *c, uint32_t txn,
    struct cl_hold_cursor *cursor, struct cl_hold *out)
{
	for (; cursor->step < CL_HOLD_STEPS; cursor->step++, cursor->at = 0) {
		uint32_t key = cl_hold_step_key(txn, cursor->step);

		if (cl_hold_read(
			a, cl_linked(c, CL_LINK_HOLDS, key, &cursor->at), out))
			return true;
	}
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
		o->u.table.load_key = stored->u.table.load_key;
		/* A node may still know a column that was rolled back. */
		o->u.table.next_column = stored->u.table.next_column;
		cl_key_name_follow(a, c, h, &o->u.table);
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

/* The transaction's record if it is published, or NULL. */
static const struct cl_object *
publication(const struct cl_catalog *c, uint32_t txn)
{
	const struct cl_object *o = cl_find(c, CL_PENDING, txn);
	struct cl_pending p;

	return cl_pending_read(o, &p) && p.decision == CL_PUBLISHED &&
		       !mutate("ddl_published_hidden")
		   ? o
		   : NULL;
}

/* Collects the objects in which a view differs from the snapshot `base`. */
struct deriving {
	struct arena *arena;
	struct cl_catalog *base, *stored;
	uint32_t txn;
	struct map *seen; /* by kind and id */
	const struct cl_object **changed;
	uint32_t n, cap;
};

/* The object as the view has it, or NULL. */
static const struct cl_object *
shown(const struct deriving *d, enum cl_kind kind, uint32_t id)
{
	const struct cl_catalog *c = d->stored;
	const struct cl_object *published;
	struct cl_object *o;
	struct cl_hold h;

	if (!cl_hold_read(d->arena, cl_find(c, CL_HOLD, id), &h) ||
	    h.kind != kind)
		return cl_find(c, kind, id);
	published = publication(c, h.txn);
	if (published || h.txn == d->txn || h.exposed) {
		o = cl_hold_image(d->arena, c, &h, h.after);
		/* Older snapshots must notice that the definition is new. */
		if (o && published && o->stamp < published->stamp) {
			o->stamp = published->stamp;
			o->version = published->version;
		}
		return o;
	}
	if (h.before.len && kind == CL_TABLE && !h.passive)
		return committed_table(d->arena, c, &h);
	return h.created ? NULL : cl_find(c, kind, id);
}

/* Applies the name hold that the view shows, if the table has one. */
static const struct cl_object *
with_key_name(const struct deriving *d, const struct cl_object *table)
{
	const struct cl_object *record;
	struct cl_object *o;
	struct cl_key_name k;
	struct cl_hold h;

	for (size_t at = 0; (record = cl_each(d->stored, CL_PENDING, &at));) {
		bool published = publication(d->stored, record->id) != NULL;

		if ((!published && record->id != d->txn) ||
		    !cl_key_name_find(
			d->arena, d->stored, record->id, table->id, &h) ||
		    !cl_key_name_read(&h, &k))
			continue;
		o = arena_dup(d->arena, table, sizeof *o);
		cl_key_name_set(&o->u.table, k.name);
		if (published && o->stamp < record->stamp) {
			o->stamp = record->stamp;
			o->version = record->version;
		}
		return o;
	}
	return table;
}

static void
derive(struct deriving *d, enum cl_kind kind, uint32_t id)
{
	const uint32_t key[] = {kind, id};
	const struct cl_object *o, gone = {.kind = kind,
				       .id = id,
				       .version = cl_catalog_version(d->stored),
				       .deleted = true};

	if (map_get(d->seen, MAP_KEY(&key)))
		return;
	map_put(d->seen, MAP_KEY(&key), d);
	o = shown(d, kind, id);
	if (o && kind == CL_TABLE)
		o = with_key_name(d, o);
	if (o == cl_find(d->base, kind, id))
		return;
	d->changed = arena_more(d->arena, d->changed, d->n, &d->cap,
	    sizeof(const struct cl_object *));
	d->changed[d->n++] = o ? o : arena_dup(d->arena, &gone, sizeof gone);
}

static void
derive_hold(struct deriving *d, const struct cl_hold *h)
{
	struct cl_key_name k;

	if (cl_key_name_read(h, &k))
		derive(d, CL_TABLE, k.table);
	else
		derive(d, h->kind, h->id);
}

static void
derive_held(struct deriving *d, const struct cl_object *hold)
{
	struct cl_hold h;

	if (cl_hold_read(d->arena, hold, &h))
		derive_hold(d, &h);
}

static void
derive_transaction(struct deriving *d, uint32_t txn)
{
	struct cl_hold_cursor cursor = {0};
	struct cl_hold h;

	while (cl_hold_next(d->arena, d->stored, txn, &cursor, &h))
		derive_hold(d, &h);
}

/* An object's place in a view depends only on the stored object, its hold, and
 * the decision of the hold's transaction. */
static void
derive_changes(struct deriving *d, const struct cl_derived *from)
{
	uint64_t since = cl_catalog_version(from->stored);
	const struct cl_object *o;

	for (enum cl_kind kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++)
		for (size_t at = 0; (o = cl_catalog_next_change(
					 d->stored, kind, since, &at));) {
			derive(d, kind, o->id);
			if (kind == CL_HOLD)
				derive_held(
				    d, o->deleted
					   ? cl_find(from->stored, kind, o->id)
					   : o);
			if (kind == CL_PENDING && publication(d->stored, o->id))
				derive_transaction(d, o->id);
		}
	if (from->txn != d->txn) {
		derive_transaction(d, from->txn);
		derive_transaction(d, d->txn);
	}
}

/* A view has its own copy of whatever changed since it was last derived from
 * the stored catalog. The view without a transaction lasts as long as
 * transactions overlap, so it starts over at intervals that cost about one hold
 * a version. */
static bool
is_renewal_due(
    const struct cl_derived *from, const struct cl_catalog *c, uint32_t txn)
{
	uint64_t interval = RENEWAL_MIN_VERSIONS;

	while (interval < cl_kind_count(c, CL_HOLD))
		interval *= 2;
	return !txn && !from->txn &&
	       cl_catalog_version(from->stored) / interval !=
		   cl_catalog_version(c) / interval;
}

struct cl_catalog *
cl_pending_view_from(
    const struct cl_derived *from, struct cl_catalog *c, uint32_t txn)
{
	struct arena *a = arena_new(NULL, "catalog view");
	struct deriving d = {
	    .arena = a, .base = c, .stored = c, .txn = txn, .seen = map_new(a)};
	const struct cl_object *o;
	struct cl_catalog *view;

	if (from->view && !is_renewal_due(from, c, txn) &&
	    cl_catalog_version(from->stored) >= cl_catalog_floor(c)) {
		d.base = from->view;
		derive_changes(&d, from);
	} else {
		for (size_t at = 0; (o = cl_each(c, CL_HOLD, &at));)
			derive_held(&d, o);
	}
	view = d.n || d.base != c ? cl_catalog_apply(d.base,
					cl_catalog_version(c), d.changed, d.n)
				  : cl_catalog_ref(c);
	arena_free(a);
	return view;
}

struct cl_catalog *
cl_pending_view(struct cl_catalog *c, uint32_t txn)
{
	return cl_pending_view_from(&(struct cl_derived){0}, c, txn);
}

struct cl_catalog *
cl_committed_view(const struct cl_catalog *c)
{
	struct arena *a = arena_new(NULL, "catalog view");
	const struct cl_object *o, **holds = NEW_N(a, const struct cl_object *,
				       cl_kind_count(c, CL_HOLD) + 1);
	struct cl_catalog *hidden, *view;
	struct cl_object plain;
	struct cl_hold h;
	size_t n = 0;

	for (size_t at = 0; (o = cl_each(c, CL_HOLD, &at));)
		if (cl_hold_read(a, o, &h) && h.exposed) {
			h.exposed = false;
			plain = cl_hold_object(a, &h);
			holds[n++] = arena_dup(a, &plain, sizeof plain);
		}
	hidden = cl_catalog_apply(c, cl_catalog_version(c), holds, n);
	view = cl_pending_view(hidden, 0);
	cl_catalog_unref(hidden);
	arena_free(a);
	return view;
}
