#include "gateway/kv/commit_path.h"

#include "cluster/key.h"
#include "gateway/worker/worker.h"

/* With more keys, one would too often share its mark with another write's. */
#define WATCHED_MAX 1024u
/* Replacing so many rows takes a replica longer than two more round trips. */
#define BULK_ROWS 2048u
/* Other writers wait as long for one step of a prepared transaction. */
#define STEP_ROWS 6000u

/* A table with a hold has uncommitted schema changes. */
bool
gw_commit_at_leader(const struct gw_stmt *s, const struct cl_table *t)
{
	return s->worker->conf->fast.at_leader &&
	       gw_has_level(s, CL_FEATURE_LEADER_EVALUATION) && !s->locks &&
	       !s->within && !t->open && t->version && !cl_id_is_temp(t->id) &&
	       !cl_find(gw_catalog_now(s->worker->catalog), CL_HOLD, t->id);
}

/* A row and its chunks must commit together. */
bool
gw_commit_by_group(const struct gw_stmt *s, bool has_chunks)
{
	return s->worker->conf->fast.batches && !has_chunks;
}

bool
gw_commit_in_slices(const struct gw_stmt *s, size_t bytes, size_t changes)
{
	size_t most = s->worker->conf->staged_bytes;

	return bytes > most || (bytes && changes * GW_CONDITION_BYTES > most);
}

bool
gw_commit_validates(
    const struct gw_stmt *s, size_t bytes, size_t changes, bool has_chunks)
{
	return s->worker->conf->fast.validation &&
	       gw_has_level(s, CL_FEATURE_READ_SET_CONDITIONS) && bytes &&
	       !has_chunks && !gw_commit_in_slices(s, bytes, changes);
}

struct gw_commit_size
gw_commit_size(const struct gw_transact *c)
{
	struct gw_commit_size all = {.bytes = 256};

	for (uint32_t i = 0; i < c->n_parts; i++) {
		const struct gw_part *p = &c->parts[i];
		size_t bytes = 128;

		for (uint32_t k = 0; k < p->n_conds; k++)
			bytes += p->conds[k].key.len + 16;
		for (uint32_t k = 0; k < p->n_writes; k++)
			bytes +=
			    p->writes[k].key.len + p->writes[k].value.len + 16;
		all.conds += p->n_conds;
		all.writes += p->n_writes;
		all.bytes += bytes;
		if (bytes > all.largest)
			all.largest = bytes;
	}
	return all;
}

/* In one message, and each part in one entry. */
static bool
fits(const struct gw_stmt *s, const struct gw_transact *c)
{
	struct gw_commit_size size = gw_commit_size(c);

	return c->n_parts <= CL_PARTS_MAX && size.conds <= CL_CONDS_MAX &&
	       size.writes <= CL_WRITES_MAX && size.largest <= CL_PART_MAX &&
	       size.bytes <= CL_BODY_MAX &&
	       size.bytes <= s->worker->conf->transact_bytes;
}

static bool
writes_indexed_table(const struct gw_stmt *s, const struct gw_part *p)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	uint32_t table, last = 0;
	struct str rest;
	uint16_t slot;

	for (uint32_t i = 0; i < p->n_writes; i++, last = table) {
		size_t at = 0;

		cl_key_split(p->writes[i].key, &table, &slot, &rest);
		if (table != last && cl_index_each(c, table, &at))
			return true;
	}
	return false;
}

/* One entry would make the client and the group's other writers wait until all
 * of its rows are applied. Prepared parts are applied after the reply, in
 * steps. New rows are cheap to apply, and do not count. Deletes are cheap too,
 * unless they remove index entries. */
static bool
is_bulk_change(const struct gw_stmt *s, const struct gw_part *p)
{
	uint32_t deleted = 0, read = 0;

	if (p->n_writes < BULK_ROWS)
		return false;
	for (uint32_t i = 0; i < p->n_writes; i++)
		deleted += p->writes[i].kind == CL_WRITE_DELETE;
	if (deleted == p->n_writes)
		return deleted > STEP_ROWS || writes_indexed_table(s, p);
	for (uint32_t i = 0; i < p->n_conds; i++)
		read += p->conds[i].kind == CL_COND_STAMP;
	return deleted >= BULK_ROWS || read >= BULK_ROWS;
}

static bool
may_watch(const struct gw_stmt *s, const struct gw_transact *c)
{
	size_t keys = 0;

	/* A participant's invalid token would release the row locks at an older
	 * coordinator, and the next path needs them. */
	if (c->n_parts > 1 && (s->locks || s->atomic_locks ||
				  !gw_has_level(s, CL_FEATURE_WATCHED_PARTS)))
		return false;
	for (uint32_t i = 0; i < c->n_first; i++)
		keys += c->first[i].n_writes;
	return keys <= WATCHED_MAX && gw_has_level(s, CL_FEATURE_LOCKING_READS);
}

bool
gw_commit_in_one_request(const struct gw_stmt *s, const struct gw_transact *c)
{
	return s->worker->conf->fast.message && !c->slice &&
	       !is_bulk_change(s, c->parts) && fits(s, c);
}

void
gw_commit_paths(const struct gw_stmt *s, const struct gw_transact *c,
    enum gw_commit_path out[GW_PATHS])
{
	const struct gw_fast_paths *on = &s->worker->conf->fast;

	if (c->look_again.look) {
		if (c->unchanged.key.len)
			*out++ = GW_PATH_VALIDATION;
	} else if (c->n_first) {
		if (on->watch && may_watch(s, c) &&
		    gw_commit_in_one_request(s, c))
			*out++ = GW_PATH_WATCH;
	} else {
		if (on->key_leases && c->without_leased && c->n_parts > 1 &&
		    gw_has_level(s, CL_FEATURE_KEY_LEASES) &&
		    gw_commit_in_one_request(s, c))
			*out++ = GW_PATH_KEY_LEASES;
		*out++ = GW_PATH_DIRECT;
	}
	*out = GW_PATH_STAGED;
}
