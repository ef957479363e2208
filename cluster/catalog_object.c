/* Catalog objects of any kind: their common fields, feature level, encoding,
 * rows and keys. The descriptors of catalog_kind.c supply what differs. */
#include "cluster/catalog_codec.h"
#include "cluster/catalog_kind.h"
#include "cluster/key.h"
#include "cluster/level.h"
#include "cluster/msg.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "cluster/row.h"

/* Row columns of both system tables. */
#define COL_BODY 1

/* NULL for kinds that this build does not know. */
static const struct cl_kind_info *
kind_of(unsigned kind)
{
	return kind <= CL_KIND_MAX && cl_kinds[kind].name ? &cl_kinds[kind]
							  : NULL;
}

const char *
cl_kind_name(enum cl_kind kind)
{
	const struct cl_kind_info *k = kind_of(kind);

	return k ? k->name : NULL;
}

enum cl_kind
cl_name_kind(enum cl_kind kind)
{
	return kind_of(kind) && cl_kinds[kind].is_relation ? CL_TABLE : kind;
}

struct err *
cl_undefined(struct arena *a, enum cl_kind kind, struct str name)
{
	const struct cl_kind_info *k = &cl_kinds[kind];

	return ERR(a, k->undefined ? k->undefined : ERRCODE_UNDEFINED_OBJECT,
	    "%s \"%.*s\" does not exist", k->name, STR_FMT(name));
}

/* ---- common fields ---- */

/* Gives zero if the kind has no such field. */
#define GET(type, o, at)                                                       \
	(kind_of((o)->kind) && cl_kinds[(o)->kind].at                          \
		? *(type const *)(const void *)((const char *)(o) +            \
						cl_kinds[(o)->kind].at)        \
		: (type){0})

void *
cl_object_field(struct cl_object *o, size_t at)
{
	ASSERT(at);
	return (char *)o + at;
}

struct str
cl_object_label(const struct cl_object *o)
{
	return GET(struct str, o, name_at);
}

struct str
cl_type_comment(const struct cl_object *o, enum cl_derived_type d)
{
	return o->type_comments ? o->type_comments[d] : STR_NONE;
}

void
cl_set_type_comment(struct arena *a, struct cl_object *o,
    enum cl_derived_type d, struct str text)
{
	struct str *list = NEW_N(a, struct str, CL_DERIVED_TYPES);

	for (enum cl_derived_type i = 0; i < CL_DERIVED_TYPES; i++)
		list[i] = i == d ? text : cl_type_comment(o, i);
	o->type_comments = list;
}

bool
cl_object_name(const struct cl_object *o, uint32_t *parent, struct str *name)
{
	*parent = 0;
	*name = STR_NONE;
	if (o->deleted || o->unnamed || !kind_of(o->kind))
		return false;
	*parent = cl_object_parent_id(o);
	*name = cl_kinds[o->kind].key_at ? GET(struct str, o, key_at)
					 : cl_object_label(o);
	return name->len > 0;
}

const char *
cl_object_noun(const struct cl_object *o)
{
	return o->kind == CL_TABLE && o->u.table.query ? "materialized view"
						       : cl_kind_name(o->kind);
}

uint32_t
cl_object_oid(const struct cl_object *o)
{
	uint32_t oid = GET(uint32_t, o, oid_at);

	return oid ? oid : o->id;
}

uint32_t
cl_object_parent_id(const struct cl_object *o)
{
	return GET(uint32_t, o, parent_at);
}

const struct cl_object *
cl_object_parent(const struct cl_catalog *c, const struct cl_object *o)
{
	const struct cl_kind_info *k = &cl_kinds[o->kind];

	return k->attached ? cl_relation_by_oid(c, cl_object_parent_id(o))
			   : cl_find(c, k->parent, cl_object_parent_id(o));
}

const struct cl_object *
cl_object_relation(const struct cl_catalog *c, const struct cl_object *o)
{
	return cl_kinds[o->kind].attached ? cl_object_parent(c, o) : NULL;
}

uint32_t
cl_object_database(const struct cl_catalog *c, const struct cl_object *o)
{
	for (; o; o = cl_object_parent(c, o)) {
		if (o->kind == CL_TABLE)
			return o->u.table.database;
		if (cl_kinds[o->kind].parent == CL_DATABASE)
			return cl_object_parent_id(o);
	}
	return 0;
}

bool
cl_object_shown_in(
    const struct cl_catalog *c, const struct cl_object *o, uint32_t database)
{
	for (; o && !o->unnamed; o = cl_object_parent(c, o))
		if (cl_kinds[o->kind].parent == CL_DATABASE)
			return cl_object_parent_id(o) == database;
	return false;
}

uint32_t
cl_object_stored_owner(const struct cl_object *o)
{
	return GET(uint32_t, o, owner_at);
}

uint32_t
cl_object_owner(const struct cl_catalog *c, const struct cl_object *o)
{
	while (o && !cl_object_stored_owner(o))
		o = o->kind == CL_INDEX ? cl_find(c, CL_TABLE, o->u.index.table)
					: cl_object_parent(c, o);
	return o ? cl_object_stored_owner(o) : 0;
}

struct str
cl_object_acl(const struct cl_object *o)
{
	return GET(struct str, o, acl_at);
}

const struct cl_column *
cl_object_columns(const struct cl_object *o, uint32_t *n)
{
	*n = GET(uint32_t, o, columns.n);
	return GET(const struct cl_column *, o, columns.items);
}

const struct cl_check *
cl_object_checks(const struct cl_object *o, uint32_t *n)
{
	*n = GET(uint32_t, o, checks.n);
	return GET(const struct cl_check *, o, checks.items);
}

const uint32_t *
cl_object_roles(const struct cl_object *o, uint32_t *n)
{
	*n = GET(uint32_t, o, roles.n);
	return GET(const uint32_t *, o, roles.items);
}

const struct cl_column *
cl_object_column(const struct cl_object *o, struct str name)
{
	struct cl_table shape = {0};

	shape.columns = cl_object_columns(o, &shape.n_columns);
	return cl_table_column(&shape, name);
}

/* ---- encoding ---- */

static unsigned
format_of(const struct cl_kind_info *k, const struct cl_object *o)
{
	return k->format ? k->format(o) : OBJECT_FORMAT;
}

static unsigned
highest_format(const struct cl_kind_info *k)
{
	unsigned format = sizeof k->format_levels - 1;

	while (format > OBJECT_FORMAT && !k->format_levels[format])
		format--;
	return format;
}

/* The highest level among the types and expressions that the object uses. */
static uint32_t
level_of_parts(const struct cl_object *o)
{
	if (o->kind == CL_TABLE)
		return cl_table_level(&o->u.table);
	if (o->kind == CL_INDEX)
		return cl_index_level(&o->u.index);
	return o->kind == CL_TYPE ? cl_user_type_level(&o->u.type) : 1;
}

static bool
has_many_grants(const struct cl_object *o)
{
	uint32_t n;
	const struct cl_column *columns = cl_object_columns(o, &n);

	for (uint32_t i = 0; i < n; i++)
		if (cl_acl_length(columns[i].acl) > CL_ACL_ENTRIES_OLD_MAX)
			return true;
	return o->kind == CL_ROLE
		   ? o->u.role.n_member_of > CL_MEMBERSHIPS_OLD_MAX
		   : cl_acl_length(cl_object_acl(o)) > CL_ACL_ENTRIES_OLD_MAX;
}

uint32_t
cl_object_level(const struct cl_object *o)
{
	const struct cl_kind_info *k = kind_of(o->kind);
	/* `unmirrored` is a flag without a format of its own. */
	const uint32_t needs[] = {k ? k->level : 1,
	    k ? k->format_levels[format_of(k, o)] : 1, cl_optional_level(o),
	    level_of_parts(o),
	    k && has_many_grants(o) ? CL_FEATURE_MANY_GRANTS : 1,
	    o->kind == CL_TABLE && o->u.table.unmirrored ? CL_FEATURE_WITNESSES
							 : 1};
	uint32_t level = 1;

	for (size_t i = 0; i < sizeof needs / sizeof *needs; i++)
		if (needs[i] > level)
			level = needs[i];
	return level;
}

void
cl_object_encode(struct buf *b, const struct cl_object *o)
{
	const struct cl_kind_info *k = kind_of(o->kind);
	size_t format_at = b->len;

	ASSERT(k && !o->deleted);
	buf_u8(b, (uint8_t)format_of(k, o));
	k->put(b, o);
	if (cl_optional_put(b, o))
		b->p[format_at] |= FORMAT_OPTIONAL;
}

/* As cl_object_decode; texts are views into `bytes`. */
static struct err *
object_decode(struct arena *a, enum cl_kind kind, uint32_t id, struct str bytes,
    struct cl_object *o)
{
	const struct cl_kind_info *k = kind_of(kind);
	struct reader r = {cur_of(bytes), a, 0};
	unsigned most = k ? highest_format(k) : OBJECT_FORMAT;
	unsigned first = cur_u8(&r.c);

	r.format = first & ~FORMAT_OPTIONAL;
	o->comment = STR_NONE;
	o->type_comments = NULL;
	o->unnamed = false;
	o->extension = 0;
	memset(&o->u, 0, sizeof o->u);
	o->kind = kind;
	o->id = id;
	o->deleted = false;
	if (!k)
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "catalog object %u is of kind %u, which "
				    "this build does not know",
				    id, (unsigned)kind),
		    "Upgrade this program to the cluster's feature level.");
	if (cur_ok(&r.c) && (!r.format || r.format > most))
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "%s %u of the catalog has format %u, this "
				    "build reads format %u",
				    k->name, id, r.format, most),
		    "Upgrade this program to the cluster's feature level.");
	k->read(&r, o);
	if (first & FORMAT_OPTIONAL && cur_ok(&r.c))
		cl_optional_read(&r, o);
	if (!cur_done(&r.c))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "%s %u of the catalog is malformed", k->name, id);
	return NULL;
}

struct err *
cl_object_decode(struct arena *a, enum cl_kind kind, uint32_t id,
    struct str bytes, struct cl_object *o)
{
	return object_decode(a, kind, id, arena_str(a, bytes), o);
}

void
cl_object_key(struct buf *b, enum cl_kind kind, uint32_t id)
{
	cl_key_prefix(b, CL_TABLE_OBJECTS, 0);
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, kind);
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, id);
}

void
cl_name_key(struct buf *b, enum cl_kind kind, uint32_t parent, struct str name)
{
	cl_key_prefix(b, CL_TABLE_NAMES, 0);
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, cl_name_kind(kind));
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, parent);
	cl_key_bytes(b, CL_TAG_NONE, CL_KEY_ASC, name);
}

static bool
key_read_int(struct cur *c, int64_t max, int64_t *v)
{
	struct cl_key_head h;

	return cl_key_read_head(c, CL_KEY_ASC, &h) && !h.null &&
	       h.tag == CL_TAG_NONE && cl_key_read_int(c, CL_KEY_ASC, v) &&
	       *v >= 0 && *v <= max;
}

bool
cl_object_key_read(struct str key, enum cl_kind *kind, uint32_t *id)
{
	int64_t k = 0, i = 0;
	uint32_t table;
	uint16_t slot;
	struct str rest;
	struct cur c;

	*kind = 0;
	*id = 0;
	if (!cl_key_split(key, &table, &slot, &rest) ||
	    table != CL_TABLE_OBJECTS || slot)
		return false;
	c = cur_of(rest);
	if (!key_read_int(&c, CL_KIND_MAX, &k) ||
	    !key_read_int(&c, UINT32_MAX, &i) || !cur_done(&c))
		return false;
	*kind = (enum cl_kind)k;
	*id = (uint32_t)i;
	return true;
}

void
cl_object_row(struct buf *b, const struct cl_object *o)
{
	struct buf body;

	buf_init(&body, b->arena);
	cl_object_encode(&body, o);
	cl_row_begin(b, 0);
	cl_row_col(b, COL_BODY, CL_TAG_BYTEA, buf_view(&body));
}

void
cl_name_row(struct buf *b, uint32_t id)
{
	struct buf body;

	buf_init(&body, b->arena);
	buf_le32(&body, id);
	cl_row_begin(b, 0);
	cl_row_col(b, COL_BODY, CL_TAG_INT, buf_view(&body));
}

struct err *
cl_object_row_read(
    struct arena *a, struct str key, struct str value, struct cl_object *o)
{
	struct cl_row_head h;
	struct cl_row_cur it;
	struct cl_row_col col, more;

	memset(o, 0, sizeof *o);
	if (!cl_object_key_read(key, &o->kind, &o->id))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the catalog has a row with a malformed key");
	if (!cl_row_head(value, &h))
		goto malformed;
	o->stamp = h.stamp;
	o->deleted = h.flags & CL_ROW_TOMBSTONE;
	if (o->deleted)
		return NULL;
	if (!cl_row_open(value, &it) || !cl_row_next(&it, &col) ||
	    col.id != COL_BODY || col.tag != CL_TAG_BYTEA ||
	    cl_row_next(&it, &more) || !cl_row_ok(&it))
		goto malformed;
	return cl_object_decode(a, o->kind, o->id, col.v, o);
malformed:
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "the catalog's row of object %u (kind %u) is malformed", o->id,
	    (unsigned)o->kind);
}

void
cl_change_of(
    struct arena *a, const struct cl_object *o, struct cl_object_change *change)
{
	struct buf b;

	*change = (struct cl_object_change){.kind = (uint8_t)o->kind,
	    .id = o->id,
	    .version = o->version,
	    .stamp = o->stamp,
	    .deleted = o->deleted};
	if (o->deleted)
		return;
	buf_init(&b, a);
	cl_object_encode(&b, o);
	change->body = buf_view(&b);
}

struct err *
cl_change_object(
    struct arena *a, const struct cl_object_change *change, struct cl_object *o)
{
	memset(o, 0, sizeof *o);
	o->kind = (enum cl_kind)change->kind;
	o->id = change->id;
	o->version = change->version;
	o->stamp = change->stamp;
	o->deleted = change->deleted;
	if (change->deleted > 1 || (o->deleted && change->body.len))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed catalog change of object %u", change->id);
	if (o->deleted)
		return NULL;
	return object_decode(a, o->kind, o->id, change->body, o);
}
