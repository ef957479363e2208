#include "gateway/txn/site_position.h"

#include "cluster/site.h"
#include "gateway/txn/outcome.h"
#include "gateway/worker/worker.h"

#define FORMAT 1u

void
gw_site_position_put(struct buf *b, const struct gw_site_position *p)
{
	buf_u8(b, FORMAT);
	buf_le32(b, p->era);
	buf_le64(b, p->stamp);
	buf_le64(b, p->driver);
	buf_le64(b, p->ended_at);
	buf_u8(b, p->without_archive);
}

bool
gw_site_position_get(struct str bytes, struct gw_site_position *out)
{
	struct cur c = cur_of(bytes);

	if (cur_u8(&c) != FORMAT)
		return false;
	out->era = cur_le32(&c);
	out->stamp = cur_le64(&c);
	out->driver = cur_le64(&c);
	out->ended_at = cur_le64(&c);
	out->without_archive = cur_u8(&c) != 0;
	return cur_done(&c) && out->stamp <= INT64_MAX &&
	       out->ended_at <= INT64_MAX;
}

struct err *
gw_site_position_read(const struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *c, struct gw_site_position *out)
{
	const struct cl_site *site = cl_site_of(c);
	struct gw_site_position found = {.era = 0};
	struct gw_outcome_note note = {.stamp = 0};

	if (cl_catalog_placement(c, CL_PLACEMENT_DEFAULT)->n_slots)
		TRY(gw_outcome_read_note(
		    s, a, cl_catalog_cluster(c)->id, &note));
	if (note.stamp && !gw_site_position_get(note.bytes, &found))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the standby's position is malformed");
	if (found.era > site->era)
		return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		    "the cluster's role has changed");
	*out = found.era == site->era ? found
				      : (struct gw_site_position){site->era,
					    .stamp = (cl_stamp)site->position};
	out->row_stamp = note.stamp;
	return NULL;
}

struct err *
gw_site_replayed(const struct gw_stmt *s, struct arena *a, cl_stamp *out)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(s->worker->catalog, a);
	struct gw_site_position at;

	*out = 0;
	if (!cl_role_follows(cl_site_of(c)->role))
		return NULL;
	TRY(gw_site_position_read(s, a, c, &at));
	*out = at.stamp;
	return NULL;
}
