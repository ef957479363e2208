/* The encodings of publications, subscriptions and replication slots. */
#include "cluster/catalog_codec.h"
#include "cluster/publication.h"

enum { ALL_TABLES = 1, VIA_ROOT = 2 };
enum { ENABLED = 1, BINARY = 2, STREAMING = 4, DISABLE_ON_ERROR = 8 };
enum { ONLY_LOCAL = 16 };   /* CL_FEATURE_ORIGIN_FILTER */
enum { RUN_AS_OWNER = 32 }; /* CL_FEATURE_RUN_AS_OWNER */

void
cl_publication_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_publication *p = &o->u.publication;

	ASSERT(p->operations <= CL_PUBLISH_ALL);
	buf_varint(b, p->database);
	buf_varint(b, p->owner);
	buf_lenstr(b, p->name);
	buf_varint(b, p->operations);
	buf_varint(b,
	    (p->all_tables ? ALL_TABLES : 0u) | (p->via_root ? VIA_ROOT : 0u));
}

void
cl_publication_read(struct reader *r, struct cl_object *o)
{
	struct cl_publication *p = &o->u.publication;
	uint32_t flags;

	p->database = read_u32(r);
	p->owner = read_u32(r);
	p->name = cur_lenstr(&r->c);
	p->operations = read_flags(r, CL_PUBLISH_ALL);
	flags = read_flags(r, ALL_TABLES | VIA_ROOT);
	p->all_tables = flags & ALL_TABLES;
	p->via_root = flags & VIA_ROOT;
}

void
cl_publication_entry_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_publication_entry *e = &o->u.entry;

	buf_varint(b, e->publication);
	buf_varint(b, e->target);
	put_u32s(b, e->columns, e->n_columns);
	put_u32s(b, e->inputs, e->n_inputs);
	buf_varint(b, e->filter != NULL);
	if (e->filter)
		cl_stored_put(b, e->filter);
}

void
cl_publication_entry_read(struct reader *r, struct cl_object *o)
{
	struct cl_publication_entry *e = &o->u.entry;

	e->publication = read_u32(r);
	e->target = read_u32(r);
	e->columns = read_u32s(r, CL_COLUMNS_MAX, &e->n_columns);
	e->inputs = read_u32s(r, CL_COLUMNS_MAX, &e->n_inputs);
	if (read_flags(r, 1)) {
		struct cl_stored_sql *sql = NEW(r->arena, struct cl_stored_sql);

		cl_stored_read(r, sql);
		e->filter = sql;
	}
	cl_publication_sign(r->arena, e);
}

void
cl_subscription_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_subscription *s = &o->u.subscription;

	ASSERT(s->n_publications <= CL_PUBLICATIONS_MAX &&
	       s->n_tables <= CL_SUBSCRIBED_MAX);
	buf_varint(b, s->database);
	buf_varint(b, s->owner);
	buf_lenstr(b, s->name);
	buf_le64(b, s->cluster);
	buf_varint(b, (s->enabled ? ENABLED : 0u) | (s->binary ? BINARY : 0u) |
			  (s->streaming ? STREAMING : 0u) |
			  (s->disable_on_error ? DISABLE_ON_ERROR : 0u) |
			  (s->only_local ? ONLY_LOCAL : 0u) |
			  (s->run_as_owner ? RUN_AS_OWNER : 0u));
	buf_lenstr(b, s->conninfo);
	buf_lenstr(b, s->slot);
	buf_lenstr(b, s->synchronous_commit);
	buf_varint(b, s->skip_lsn);
	buf_varint(b, s->n_publications);
	for (uint32_t i = 0; i < s->n_publications; i++)
		buf_lenstr(b, s->publications[i]);
	buf_varint(b, s->last_serial);
	buf_varint(b, s->n_tables);
	for (uint32_t i = 0; i < s->n_tables; i++) {
		buf_varint(b, s->tables[i].table);
		buf_varint(b, s->tables[i].serial);
		buf_varint(b, s->tables[i].copy);
	}
}

static void
read_subscribed(struct reader *r, struct cl_subscription *s)
{
	struct cl_subscribed *t;

	s->last_serial = read_u32(r);
	s->n_tables = read_count(r, CL_SUBSCRIBED_MAX, 3);
	s->tables = t = NEW_N(r->arena, struct cl_subscribed, s->n_tables + 1);
	for (uint32_t i = 0; i < s->n_tables; i++) {
		t[i].table = read_u32(r);
		t[i].serial = read_u32(r);
		t[i].copy = read_flags(r, 1);
		r->c.bad |= t[i].serial > s->last_serial ||
			    t[i].serial <= (i ? t[i - 1].serial : 0);
	}
}

void
cl_subscription_read(struct reader *r, struct cl_object *o)
{
	struct cl_subscription *s = &o->u.subscription;
	struct str *names;
	uint32_t flags;

	s->database = read_u32(r);
	s->owner = read_u32(r);
	s->name = cur_lenstr(&r->c);
	s->cluster = cur_le64(&r->c);
	flags = read_flags(r, ENABLED | BINARY | STREAMING | DISABLE_ON_ERROR |
				  ONLY_LOCAL | RUN_AS_OWNER);
	s->enabled = flags & ENABLED;
	s->binary = flags & BINARY;
	s->streaming = flags & STREAMING;
	s->disable_on_error = flags & DISABLE_ON_ERROR;
	s->only_local = flags & ONLY_LOCAL;
	s->run_as_owner = flags & RUN_AS_OWNER;
	s->conninfo = cur_lenstr(&r->c);
	s->slot = cur_lenstr(&r->c);
	s->synchronous_commit = cur_lenstr(&r->c);
	s->skip_lsn = cur_varint(&r->c);
	s->n_publications = read_count(r, CL_PUBLICATIONS_MAX, 1);
	s->publications = names =
	    NEW_N(r->arena, struct str, s->n_publications + 1);
	for (uint32_t i = 0; i < s->n_publications; i++)
		names[i] = cur_lenstr(&r->c);
	read_subscribed(r, s);
}

void
cl_replication_slot_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_replication_slot *s = &o->u.slot;

	buf_varint(b, s->database);
	buf_lenstr(b, s->name);
	buf_le64(b, s->cluster);
	buf_lenstr(b, s->plugin);
	buf_varint(b, s->temporary);
	buf_varint(b, s->position);
	buf_lenstr(b, s->lost);
}

void
cl_replication_slot_read(struct reader *r, struct cl_object *o)
{
	struct cl_replication_slot *s = &o->u.slot;

	s->database = read_u32(r);
	s->name = cur_lenstr(&r->c);
	s->cluster = cur_le64(&r->c);
	s->plugin = cur_lenstr(&r->c);
	s->temporary = read_flags(r, 1);
	s->position = cur_varint(&r->c);
	s->lost = cur_lenstr(&r->c);
	r->c.bad |= !s->position;
}
