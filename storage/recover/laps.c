/* An outdated survivor has missed the clearing of reused ids, so its rows may
 * belong to their former owners (doc/internals/ids.md). */
#include "cluster/object_ids.h"
#include "storage/recover/saved_catalog.h"
#include "storage/recover/state.h"

/* The newest lap of whose former owners no node had a trace any more. */
static uint32_t
finished_lap(const struct cl_id_reuse *r)
{
	const bool cleared =
	    r->state == CL_LAP_CLEARED || r->state == CL_LAP_READY;

	return cleared ? r->lap : r->lap - 1;
}

/* Raises *lap by the survivor's cluster object, if it has a readable one. */
static struct err *
read_lap(struct st_recovery *r, struct st_survivor *s, enum kv_file file,
    struct str key, uint32_t *lap)
{
	struct st_rc_reader in;
	struct cl_object o;
	struct buf row_key;

	buf_init(&row_key, r->arena);
	cl_object_key(&row_key, CL_CLUSTER, 0);
	TRY(st_rc_reader_open(
	    &in, s, r->arena, file, key, cl_key_after(r->arena, key)));
	if (in.key.len &&
	    !cl_object_row_read(r->arena, buf_view(&row_key), in.value, &o) &&
	    !o.deleted && finished_lap(&o.u.cluster.reuse) > *lap)
		*lap = finished_lap(&o.u.cluster.reuse);
	return NULL;
}

struct err *
st_rc_check_laps(struct st_recovery *r)
{
	const uint32_t newest = cl_id_reuse_of(r->catalog)->lap;
	struct buf replicated, saved;

	buf_init(&replicated, r->arena);
	buf_init(&saved, r->arena);
	cl_object_key(&replicated, CL_CLUSTER, 0);
	st_saved_key_put(&saved, CL_CLUSTER, 0);
	for (uint32_t i = 0; r->n > 1 && i < r->n; i++) {
		struct st_survivor *s = &r->survivors[i];
		uint32_t lap = 0;

		TRY(read_lap(r, s, KV_ROWS, buf_view(&replicated), &lap));
		TRY(read_lap(r, s, KV_META, buf_view(&saved), &lap));
		/* The catalog lists the ids of its last two laps. */
		if (lap <= newest && newest - lap <= 2)
			continue;
		return err_hint(
		    ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"survivor \"%s\" is so much %s than the recovered "
			"catalog that its object ids may mean other tables",
			s->name, lap < newest ? "older" : "newer"),
		    "Leave out the outdated survivors. To read their rows, "
		    "recover them separately with --fork.");
	}
	return NULL;
}

bool
st_rc_is_of_former_owner(
    const struct st_recovery *r, uint32_t table, cl_stamp stamp)
{
	const struct cl_id_reuse *ids = cl_id_reuse_of(r->catalog);

	return (stamp < (cl_stamp)ids->previous.since &&
		   cl_id_ranges_have(ids->previous.ranges, table)) ||
	       (stamp < (cl_stamp)ids->newest.since &&
		   ids->state == CL_LAP_READY &&
		   cl_id_ranges_have(ids->newest.ranges, table));
}
