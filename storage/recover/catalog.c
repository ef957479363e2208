/* Chooses the newest catalog of the survivors. Objects refer to each other, so
 * it has a single source, unlike the rows of tables. */
#include "cluster/row.h"
#include "cluster/transfer.h"
#include "storage/recover/saved_catalog.h"
#include "storage/recover/state.h"

#define OBJECTS_FROM STR("\0\0\0\1")
#define OBJECTS_END  STR("\0\0\0\2")

struct source {
	struct st_recovery *recovery;
	struct map *objects; /* by row key */
	cl_stamp stamp;      /* no change up to here is missing */
	struct map *tail_placements;
};

static struct err *
put_object(struct source *s, struct str key, struct str value)
{
	struct arena *a = s->recovery->arena;
	struct cl_object *o = NEW(a, struct cl_object);

	TRY(cl_object_row_read(a, key, arena_str(a, value), o));
	o->version = 1;
	if (!o->deleted)
		map_put(s->objects, key, o);
	return NULL;
}

static uint32_t
last_ended_transfer(const struct cl_placement *p)
{
	return p->adoptions.begun - cl_transfer_in_progress(p);
}

/* The tail of a minority may cancel a transfer that a later leader has
 * completed, or the reverse. */
uint32_t
st_rc_known_transfers(const struct st_recovery *r, const struct cl_placement *p)
{
	const uint32_t *before = map_get(r->tail_placements, MAP_KEY(&p->id));

	if (r->catalog_exact)
		return p->adoptions.begun;
	return before ? *before : last_ended_transfer(p);
}

static void
note_tail_write(struct source *s, struct str key)
{
	const struct cl_object *old = map_get(s->objects, key);
	enum cl_kind kind;
	uint32_t id, ended;

	if (!cl_object_key_read(key, &kind, &id) || kind != CL_PLACEMENT ||
	    map_get(s->tail_placements, MAP_KEY(&id)))
		return;
	ended = old ? last_ended_transfer(&old->u.placement) : 0;
	map_put(s->tail_placements, MAP_KEY(&id),
	    arena_dup(s->recovery->arena, &ended, sizeof ended));
}

static struct err *
replay(struct source *s, const struct st_rc_replica *x, uint64_t after)
{
	for (uint32_t i = 0; i < x->n_tail; i++) {
		const struct st_entry *e = &x->tail[i];

		if (e->index <= after || e->kind != ST_ENTRY_PROPOSAL ||
		    e->op.outcome != CL_APPLIED)
			continue;
		for (uint32_t k = 0; k < e->n_writes; k++) {
			const struct cl_write *w = &e->writes[k];

			note_tail_write(s, w->key);
			if (w->kind == CL_WRITE_DELETE)
				map_del(s->objects, w->key);
			else if (w->kind == CL_WRITE_PUT &&
				 str_has_prefix(w->key, OBJECTS_FROM))
				TRY(put_object(s, w->key, w->value));
		}
	}
	return NULL;
}

/* Makes the source the recovery's catalog, if it is one. */
static void
choose(const struct source *s)
{
	struct st_recovery *r = s->recovery;
	const struct cl_object **list = NEW_N(
	    r->arena, const struct cl_object *, map_count(s->objects) + 1);
	struct cl_catalog *none = cl_catalog_new(), *c;
	size_t at = 0, n = 0;
	void *o;

	while (map_next(s->objects, &at, NULL, &o))
		list[n++] = o;
	c = cl_catalog_apply(none, 1, list, n);
	cl_catalog_unref(none);
	cl_catalog_keep(c, r->arena);
	if (!cl_catalog_cluster(c) || !cl_find(c, CL_COUNTER, 0))
		return;
	/* No saved catalog replaces that of a majority. */
	ASSERT(!r->catalog_exact);
	r->catalog = c;
	r->catalog_corrupt = false;
	r->catalog_stamp = s->stamp;
	r->tail_placements = s->tail_placements;
	r->slots = cl_catalog_cluster(c)->slots;
}

/* The rows may come from a sound replica, whose log that of `x` continues. */
static struct err *
read_replica(struct st_recovery *r, const struct st_rc_replica *x)
{
	struct source s = {
	    r, map_new(r->arena), x->record.stamp, map_new(r->arena)};
	const struct st_rc_replica *rows = x;
	struct st_rc_reader in;

	for (uint32_t i = 0; rows->corrupt && i < r->n; i++)
		if (st_rc_stands_in(x->group->replicas[i], x))
			rows = x->group->replicas[i];
	TRY(st_rc_reader_open(
	    &in, rows->survivor, r->arena, KV_ROWS, OBJECTS_FROM, OBJECTS_END));
	while (in.key.len) {
		TRY(put_object(&s, in.key, in.value));
		TRY(st_rc_reader_next(&in));
	}
	TRY(replay(&s, rows, 0));
	TRY(replay(&s, x, rows->record.applied + rows->n_tail));
	choose(&s);
	r->catalog_corrupt = rows->corrupt;
	r->catalog_exact = r->catalog && st_rc_has_quorum(r, x->group);
	return NULL;
}

/* The tail of `x`, which may be NULL, continues the saved catalog if it has the
 * entry that made that version. */
static struct err *
read_saved(struct st_recovery *r, struct st_survivor *from, uint64_t version,
    const struct st_rc_replica *x)
{
	struct source s = {r, map_new(r->arena), 0, map_new(r->arena)};
	struct st_rc_reader in;
	struct buf key;

	buf_init(&key, r->arena);
	TRY(st_rc_reader_open(
	    &in, from, r->arena, KV_META, ST_SAVED_FROM, ST_SAVED_END));
	while (in.key.len) {
		struct cur c = cur_of(str_skip(in.key, 1));
		enum cl_kind kind = cur_u8(&c);
		struct cl_row_head head;

		key.len = 0;
		cl_object_key(&key, kind, cur_be32(&c));
		if (!cur_done(&c) || !cl_row_head(in.value, &head))
			return st_rc_malformed(r, from, "catalog");
		if (head.stamp > s.stamp)
			s.stamp = head.stamp;
		TRY(put_object(&s, buf_view(&key), in.value));
		TRY(st_rc_reader_next(&in));
	}
	if (x && version - x->record.applied <= x->n_tail &&
	    x->tail[version - x->record.applied - 1].stamp == s.stamp)
		TRY(replay(&s, x, version));
	if (s.stamp > r->newest)
		r->newest = s.stamp;
	choose(&s);
	return NULL;
}

static void
add_row(struct st_recovery *r, struct buf *key, struct buf *value,
    const struct cl_object *o)
{
	cl_row_set_stamp(value->p, o->stamp);
	r->catalog_rows = arena_more(r->arena, r->catalog_rows,
	    r->n_catalog_rows, &r->cap_catalog_rows, sizeof *r->catalog_rows);
	r->catalog_rows[r->n_catalog_rows++] =
	    (struct cl_row){buf_view(key), buf_view(value)};
	buf_init(key, r->arena);
	buf_init(value, r->arena);
}

static void
list_rows(struct st_recovery *r, enum cl_kind kind)
{
	const struct cl_object *o;
	struct buf key, value;
	uint32_t parent;
	struct str name;

	buf_init(&key, r->arena);
	buf_init(&value, r->arena);
	for (size_t at = 0; (o = cl_each(r->catalog, kind, &at));) {
		cl_object_key(&key, kind, o->id);
		cl_object_row(&value, o);
		add_row(r, &key, &value, o);
		if (!cl_object_name(o, &parent, &name))
			continue;
		cl_name_key(&key, kind, parent, name);
		cl_name_row(&value, o->id);
		add_row(r, &key, &value, o);
	}
}

struct err *
st_rc_catalog_load(struct st_recovery *r)
{
	const struct st_rc_group *g =
	    st_rc_group_find(r, CL_PLACEMENT_CATALOG, 0);
	const struct st_rc_replica *x = g ? g->best : NULL;
	uint64_t newest = x ? x->record.applied : 0;
	struct st_survivor *saver = NULL;

	if (x)
		TRY(read_replica(r, x));
	for (uint32_t i = 0; i < r->n && !r->catalog_exact; i++) {
		struct str head;

		TRY(st_survivor_get(
		    &r->survivors[i], r->arena, ST_SAVED_HEAD, &head));
		if (st_saved_head_get(head) <= newest)
			continue;
		newest = st_saved_head_get(head);
		saver = &r->survivors[i];
	}
	if (saver)
		TRY(read_saved(r, saver, newest, x));
	if (!r->catalog)
		return err_hint(ERR(r->arena, ERRCODE_UNDEFINED_OBJECT,
				    "no survivor has a complete catalog"),
		    "Add another survivor, or restore a backup.");
	for (unsigned kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++)
		list_rows(r, kind);
	return NULL;
}

/* ---- names ---- */

const char *
st_rc_identifier(struct arena *a, struct str name)
{
	const char *text = arena_cstr(a, name);
	struct buf b;

	if (strspn(text, "abcdefghijklmnopqrstuvwxyz_0123456789") == name.len)
		return text;
	buf_init(&b, a);
	buf_u8(&b, '"');
	for (; *text; text++) {
		if (*text == '"')
			buf_u8(&b, '"');
		/* A name must not forge lines of the report. */
		buf_u8(&b, (uint8_t)*text < ' ' ? '?' : (uint8_t)*text);
	}
	buf_u8(&b, '"');
	return buf_cstr(&b);
}

const char *
st_rc_name(const struct st_recovery *r, uint32_t id)
{
	const struct cl_object *type = cl_find(r->catalog, CL_TYPE, id);
	struct cl_object o = type ? *type : *cl_relation_by_id(r->catalog, id);
	const struct cl_object *schema, *database;
	struct str name = STR("?");
	uint32_t parent = 0;

	o.unnamed = false;
	(void)cl_object_name(&o, &parent, &name);
	schema = cl_find(r->catalog, CL_SCHEMA, parent);
	database =
	    schema ? cl_find(r->catalog, CL_DATABASE, schema->u.schema.database)
		   : NULL;
	if (!database)
		return st_rc_identifier(r->arena, name);
	return arena_printf(r->arena, "%s.%s.%s",
	    st_rc_identifier(r->arena, database->u.database.name),
	    st_rc_identifier(r->arena, schema->u.schema.name),
	    st_rc_identifier(r->arena, name));
}
