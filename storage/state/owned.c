#include "storage/state/owned.h"

#include "cluster/marks.h"
#include "storage/engine/kv.h"

/* The id of the number that the entry sets, or 0. */
static uint32_t
mark_set_by(const struct st_entry *e)
{
	if (e->kind == ST_ENTRY_SPLIT)
		return CL_MARK_GROUPS;
	if (e->kind == ST_ENTRY_FREEZE)
		return CL_MARK_FROZEN;
	return e->kind == ST_ENTRY_ADOPT ? CL_MARK_ADOPTED : 0;
}

static uint32_t *
marked_field(struct st_owned *o, uint32_t mark)
{
	if (mark == CL_MARK_GROUPS)
		return &o->groups;
	if (mark == CL_MARK_FROZEN)
		return &o->frozen;
	return mark == CL_MARK_ADOPTED ? &o->adopted : NULL;
}

bool
st_owned_allows(const struct st_owned *o, const struct st_entry *e)
{
	struct st_owned now = *o;
	const uint32_t *field = marked_field(&now, mark_set_by(e));

	return !field || e->version > *field;
}

/* A Leave may name a table again, together with an index that is newer than its
 * first Leave. A table that the group never had counts as owned. */
bool
st_table_allows(enum st_table_state now, const struct st_entry *e)
{
	if (e->kind == ST_ENTRY_LEAVE)
		return now != ST_TABLE_OWNED;
	return e->kind != ST_ENTRY_SCHEMA ||
	       st_table_state_of(e->version) >= now;
}

void
st_owned_take(struct st_owned *o, const struct st_entry *e)
{
	uint32_t *field = marked_field(o, mark_set_by(e));

	if (field)
		*field = e->version;
}

struct st_entry
st_entry_close(uint32_t table)
{
	return (struct st_entry){.kind = ST_ENTRY_SCHEMA,
	    .table = table,
	    .version = CL_SCHEMA_CLOSED};
}

enum st_table_state
st_table_state_of(uint32_t version)
{
	if (version == CL_SCHEMA_LEFT)
		return ST_TABLE_LEFT;
	return version == CL_SCHEMA_CLOSED ? ST_TABLE_CLOSED : ST_TABLE_OWNED;
}

bool
st_owned_load(struct st_owned *o, struct st_gid gid, struct st_schema v)
{
	uint32_t *field = marked_field(o, v.table);

	if (!field || gid.placement == CL_PLACEMENT_CATALOG)
		return false;
	*field = v.version;
	return true;
}

bool
st_owned_stores(const struct st_entry *e, uint32_t *at, struct st_schema *out)
{
	const uint32_t i = (*at)++;

	if (i < e->n_leaves)
		*out = (struct st_schema){e->leaves[i].table, CL_SCHEMA_LEFT};
	else if (i < e->n_adopted)
		*out = e->adopted[i];
	else if (i == e->n_adopted && mark_set_by(e))
		*out = (struct st_schema){mark_set_by(e), e->version};
	else
		return false;
	return true;
}

uint32_t
st_stored_version(
    struct kv *kv, struct arena *a, struct st_gid gid, uint32_t table)
{
	struct buf key;
	struct str value;
	struct cur c;

	buf_init(&key, a);
	st_key_schema(&key, gid, table);
	if (!kv_get(kv, KV_META, buf_view(&key), &value))
		return 0;
	c = cur_of(value);
	return cur_le32(&c);
}

uint32_t
st_stored_groups(struct kv *kv, struct arena *a, struct st_gid gid)
{
	return st_stored_version(kv, a, gid, CL_MARK_GROUPS);
}

struct st_owned
st_owned_read(struct kv *kv, struct arena *a, struct st_gid gid)
{
	struct st_owned o = {.groups = st_stored_groups(kv, a, gid)};

	o.frozen = st_stored_version(kv, a, gid, CL_MARK_FROZEN);
	o.adopted = st_stored_version(kv, a, gid, CL_MARK_ADOPTED);
	return o;
}
