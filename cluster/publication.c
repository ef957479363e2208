#include "cluster/publication.h"

#include <stdio.h>

#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"

#define PROGRESS_MARK 0xfcu

/* ---- publications ---- */

void
cl_publication_sign(struct arena *a, struct cl_publication_entry *e)
{
	e->signature = str_c(arena_printf(a, "%u", e->target));
}

const struct cl_object *
cl_publication_entry(const struct cl_catalog *c, enum cl_kind kind,
    uint32_t publication, uint32_t target)
{
	char name[sizeof "4294967295"];

	(void)snprintf(name, sizeof name, "%u", target);
	return cl_find_name(c, kind, publication, str_c(name));
}

const struct cl_object *
cl_publication_target(const struct cl_catalog *c, const struct cl_object *entry)
{
	return entry->kind == CL_PUBLICATION_TABLE
		   ? cl_relation_by_oid(c, entry->u.entry.target)
		   : cl_find(c, CL_SCHEMA, entry->u.entry.target);
}

/* The schemas of the database's own tables begin with "pg_". */
bool
cl_is_publishable(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *schema = cl_find(c, CL_SCHEMA, t->schema);

	return schema && !str_has_prefix(schema->u.schema.name, STR("pg_")) &&
	       !cl_id_is_temp(t->id) && !t->unlogged && !t->query &&
	       !t->index && !t->series.window_us;
}

static void
find_entries(const struct cl_catalog *c, const struct cl_object *pub,
    const struct cl_table *t, struct cl_coverage *out)
{
	const struct cl_object *o = cl_publication_entry(
	    c, CL_PUBLICATION_TABLE, pub->id, cl_table_oid(t));

	out->as = t;
	out->entry = o ? &o->u.entry : NULL;
	out->unfiltered =
	    pub->u.publication.all_tables ||
	    cl_publication_entry(c, CL_PUBLICATION_SCHEMA, pub->id, t->schema);
}

bool
cl_publishes(const struct cl_catalog *c, const struct cl_object *pub,
    const struct cl_table *t, struct cl_coverage *out)
{
	struct cl_coverage above = {.depth = 1};
	bool covered;

	if (t->database != pub->u.publication.database ||
	    !cl_is_publishable(c, t))
		return false;
	out->depth = 0;
	find_entries(c, pub, t, out);
	covered = out->entry || out->unfiltered;
	for (; t->partitioning.parent; above.depth++) {
		t = cl_table_by_oid(c, t->partitioning.parent);
		if (!t)
			break;
		find_entries(c, pub, t, &above);
		if (!above.entry && !above.unfiltered)
			continue;
		covered = true;
		if (pub->u.publication.via_root)
			*out = above;
	}
	return covered;
}

struct cl_replica_identity
cl_replica_identity(const struct cl_catalog *c, const struct cl_table *t)
{
	struct cl_replica_identity id = {.full = t->replica_identity == 'f'};
	const struct cl_object *x =
	    t->replica_identity == 'i' ? cl_relation_by_oid(c, t->replica_index)
				       : NULL;
	/* The key that orders the rows has no index object. */
	bool by_key = !t->replica_identity ||
		      (t->replica_identity == 'i' && !x &&
			  t->replica_index % CL_ID_TEMP_END == cl_table_oid(t));
	struct cl_primary key;

	if (x && x->kind == CL_INDEX) {
		for (; id.n < x->u.index.n_columns; id.n++)
			id.columns[id.n] = x->u.index.columns[id.n].column;
	} else if (by_key && cl_table_primary(c, t, &key) &&
		   !(key.index && key.index->deferrable)) {
		id.n = key.n;
		memcpy(id.columns, key.columns, key.n * sizeof *key.columns);
	}
	return id;
}

bool
cl_ids_have(const uint32_t *ids, uint32_t n, uint32_t id)
{
	while (n--)
		if (ids[n] == id)
			return true;
	return false;
}

/* ---- slots and subscriptions ---- */

uint64_t
cl_cluster_tag(const struct cl_catalog *c)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	struct cur id = cur_of(cluster ? str_of(cluster->id, 8) : STR_NONE);

	return cur_be64(&id);
}

struct str
cl_slot_loss(const struct cl_catalog *c, const struct cl_replication_slot *s)
{
	return s->cluster == cl_cluster_tag(c)
		   ? s->lost
		   : STR("The cluster was restored from a backup, recovered or "
			 "rebuilt.");
}

static cl_stamp
lowest_position(const struct cl_catalog *c, bool for_rows)
{
	const struct cl_object *o;
	cl_stamp lowest = UINT64_MAX;

	for (size_t at = 0; (o = cl_each(c, CL_REPLICATION_SLOT, &at));)
		if (o->u.slot.position < lowest &&
		    (!for_rows || !o->u.slot.journal_from ||
			o->u.slot.position < o->u.slot.journal_from) &&
		    !cl_slot_loss(c, &o->u.slot).len &&
		    !mutate("slot_keeps_no_history"))
			lowest = o->u.slot.position;
	return lowest;
}

cl_stamp
cl_slots_lowest(const struct cl_catalog *c)
{
	return lowest_position(c, false);
}

cl_stamp
cl_slots_lowest_for_rows(const struct cl_catalog *c)
{
	return lowest_position(c, true);
}

bool
cl_subscription_runs(
    const struct cl_catalog *c, const struct cl_subscription *s)
{
	return s->enabled && s->cluster == cl_cluster_tag(c);
}

void
cl_progress_id(
    const struct cl_catalog *c, uint32_t subscription, uint8_t id[16])
{
	/* The row of a former owner of the id may not have expired yet. */
	const struct cl_object *o = cl_find(c, CL_SUBSCRIPTION, subscription);
	uint32_t lap = o ? o->u.subscription.lap : 0;

	memset(id, 0, 16);
	id[0] = PROGRESS_MARK;
	for (int i = 0; i < 4; i++) {
		id[1 + i] = (uint8_t)(subscription >> (24 - 8 * i));
		id[5 + i] = (uint8_t)(lap >> (24 - 8 * i));
	}
}

uint32_t
cl_progress_owner(const uint8_t id[16])
{
	struct cur c = cur_of(str_of(id + 1, 4));

	return id[0] == PROGRESS_MARK ? cur_be32(&c) : 0;
}
