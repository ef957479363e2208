/* What the encoders and decoders of catalog objects share. */
#ifndef CLUSTER_CATALOG_CODEC_H
#define CLUSTER_CATALOG_CODEC_H

#include "cluster/catalog.h"

/* An object is written in the lowest format that says all of it, so that builds
 * which read no higher one stop only where they must. */
#define OBJECT_FORMAT 1u

/* Reading: the cursor, and the arena for lists. */
struct reader {
	struct cur c;
	struct arena *arena;
	unsigned format;
};

static inline uint32_t
read_u32(struct reader *r)
{
	uint64_t v = cur_varint(&r->c);

	if (v > UINT32_MAX)
		r->c.bad = true;
	return cur_ok(&r->c) ? (uint32_t)v : 0;
}

static inline uint32_t
read_flags(struct reader *r, uint32_t known)
{
	uint32_t v = read_u32(r);

	if (v & ~known)
		r->c.bad = true;
	return v & known;
}

/* Reads one of the given letters. */
static inline uint32_t
read_letter(struct reader *r, const char *letters)
{
	uint32_t v = read_u32(r);

	if (!v || v > 'z' || !strchr(letters, (int)v))
		r->c.bad = true;
	return cur_ok(&r->c) ? v : (uint32_t)letters[0];
}

/* A count of things of at least `min` bytes each: what the bytes left can't
 * hold is refused before anything is allocated for it. */
static inline uint32_t
read_count(struct reader *r, uint32_t max, size_t min)
{
	uint32_t n = read_u32(r);

	if (n > max || n > r->c.left / min)
		r->c.bad = true;
	return cur_ok(&r->c) ? n : 0;
}

static inline void
put_u32s(struct buf *b, const uint32_t *v, uint32_t n)
{
	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++)
		buf_varint(b, v[i]);
}

static inline const uint32_t *
read_u32s(struct reader *r, uint32_t max, uint32_t *n)
{
	uint32_t *v;

	*n = read_count(r, max, 1);
	if (!*n)
		return NULL;
	v = NEW_N(r->arena, uint32_t, *n);
	for (uint32_t i = 0; i < *n; i++)
		v[i] = read_u32(r);
	return v;
}

/* Signed: small either way is short. */
static inline void
put_i64(struct buf *b, int64_t v)
{
	buf_varint(b, ((uint64_t)v << 1) ^ (v < 0 ? UINT64_MAX : 0));
}

static inline int64_t
read_i64(struct reader *r)
{
	uint64_t v = cur_varint(&r->c);

	return (int64_t)((v >> 1) ^ (v & 1 ? UINT64_MAX : 0));
}

/* typmod is -1 or a small number: one more makes it a short varint. */
static inline void
put_column(struct buf *b, const struct cl_column *k)
{
	ASSERT(!(k->flags & ~CL_COL_FLAGS));
	buf_varint(b, k->id);
	buf_lenstr(b, k->name);
	buf_varint(b, k->type);
	buf_varint(b, (uint32_t)k->typmod + 1);
	buf_varint(b, k->flags);
	buf_lenstr(b, k->default_sql);
}

#define COLUMN_MIN 6 /* bytes */

static inline void
read_column(struct reader *r, struct cl_column *k)
{
	k->id = read_u32(r);
	k->name = cur_lenstr(&r->c);
	k->type = read_u32(r);
	k->typmod = (int32_t)(read_u32(r) - 1);
	k->flags = read_flags(r, CL_COL_FLAGS);
	k->default_sql = cur_lenstr(&r->c);
}

/* ---- catalog_defined.c ---- */

/* Whether a table has any of what its format 3 adds, and those parts. */
bool cl_table_has_extras(const struct cl_table *t);
void cl_table_extras_put(struct buf *b, const struct cl_table *t);
void cl_table_extras_read(
    struct reader *r, struct cl_table *t, struct cl_column *columns);

void cl_references_put(
    struct buf *b, const struct cl_reference *list, uint32_t n);
const struct cl_reference *cl_references_read(struct reader *r, uint32_t *n);
void cl_stored_put(struct buf *b, const struct cl_stored_sql *s);
void cl_stored_read(struct reader *r, struct cl_stored_sql *s);

void cl_view_put(struct buf *b, const struct cl_object *o);
void cl_view_read(struct reader *r, struct cl_object *o);
void cl_type_put(struct buf *b, const struct cl_object *o);
void cl_type_read(struct reader *r, struct cl_object *o);
void cl_extension_put(struct buf *b, const struct cl_object *o);
void cl_extension_read(struct reader *r, struct cl_object *o);
void cl_record_put(struct buf *b, const struct cl_object *o);
void cl_record_read(struct reader *r, struct cl_object *o);

/* ---- catalog_routine.c ---- */

void cl_routine_put(struct buf *b, const struct cl_object *o);
void cl_routine_read(struct reader *r, struct cl_object *o);
void cl_trigger_put(struct buf *b, const struct cl_object *o);
void cl_trigger_read(struct reader *r, struct cl_object *o);
void cl_policy_put(struct buf *b, const struct cl_object *o);
void cl_policy_read(struct reader *r, struct cl_object *o);
void cl_rule_put(struct buf *b, const struct cl_object *o);
void cl_rule_read(struct reader *r, struct cl_object *o);

/* ---- catalog_operator.c ---- */

void cl_operator_put(struct buf *b, const struct cl_object *o);
void cl_operator_read(struct reader *r, struct cl_object *o);
void cl_cast_put(struct buf *b, const struct cl_object *o);
void cl_cast_read(struct reader *r, struct cl_object *o);
void cl_event_trigger_put(struct buf *b, const struct cl_object *o);
void cl_event_trigger_read(struct reader *r, struct cl_object *o);

/* ---- catalog_replication.c ---- */

void cl_publication_put(struct buf *b, const struct cl_object *o);
void cl_publication_read(struct reader *r, struct cl_object *o);
void cl_publication_entry_put(struct buf *b, const struct cl_object *o);
void cl_publication_entry_read(struct reader *r, struct cl_object *o);
void cl_subscription_put(struct buf *b, const struct cl_object *o);
void cl_subscription_read(struct reader *r, struct cl_object *o);
void cl_replication_slot_put(struct buf *b, const struct cl_object *o);
void cl_replication_slot_read(struct reader *r, struct cl_object *o);

/* ---- entry_table.c ---- */

void cl_entry_table_put(struct buf *b, const struct cl_object *o);
void cl_entry_table_read(struct reader *r, struct cl_object *o);

/* ---- shards.c ---- */

void cl_shards_put(struct buf *b, const struct cl_object *o);
void cl_shards_read(struct reader *r, struct cl_object *o);

/* ---- catalog_optional.c ---- */

/* Set in the format byte when optional fields follow the kind's encoding. */
#define FORMAT_OPTIONAL 0x80u

/* The feature level that its optional fields need; 0 if it has none. */
uint32_t cl_optional_level(const struct cl_object *o);
/* Returns false, with nothing written, if it has none. */
bool cl_optional_put(struct buf *b, const struct cl_object *o);
void cl_optional_read(struct reader *r, struct cl_object *o);

#endif
