#include "gateway/replication/progress.h"

#include "base/mutate.h"
#include "cluster/publication.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/outcome.h"
#include "gateway/txn/overlay.h"

#define PROGRESS_FORMAT 1u

struct str
gw_progress_encode(struct arena *a, const struct gw_progress *p)
{
	uint32_t first = 0;
	struct buf b;

	while (first + 1 < p->n_copied && p->copied[first].lsn <= p->lsn &&
	       p->copied[first + 1].lsn <= p->lsn)
		first++;
	buf_init(&b, a);
	buf_u8(&b, PROGRESS_FORMAT);
	buf_varint(&b, p->lsn);
	for (uint32_t i = first; i < p->n_copied; i++) {
		buf_varint(&b, p->copied[i].serial);
		buf_varint(&b, p->copied[i].lsn);
	}
	return buf_view(&b);
}

bool
gw_progress_decode(struct arena *a, struct str bytes, struct gw_progress *out)
{
	struct cur c = cur_of(bytes);

	*out = (struct gw_progress){
	    .copied = NEW_N(a, struct gw_copied, bytes.len / 2 + 1)};
	if (!bytes.len)
		return true;
	c.bad = cur_u8(&c) != PROGRESS_FORMAT;
	out->lsn = cur_varint(&c);
	while (cur_ok(&c) && c.left) {
		uint64_t serial = cur_varint(&c);

		c.bad |= serial > UINT32_MAX;
		out->copied[out->n_copied++] =
		    (struct gw_copied){(uint32_t)serial, cur_varint(&c)};
	}
	return cur_ok(&c);
}

bool
gw_progress_table(
    const struct gw_progress *p, const struct cl_subscribed *t, uint64_t *from)
{
	*from = 0;
	for (uint32_t i = 0; t->copy && i < p->n_copied; i++) {
		if (p->copied[i].serial < t->serial)
			continue;
		*from = mutate("apply_ignores_copy_position")
			    ? 0
			    : p->copied[i].lsn;
		return true;
	}
	return !t->copy;
}

void
gw_progress_add_copied(
    struct arena *a, struct gw_progress *p, struct gw_copied run)
{
	struct gw_copied *all = NEW_N(a, struct gw_copied, p->n_copied + 1);

	if (p->n_copied)
		memcpy(all, p->copied, p->n_copied * sizeof *all);
	if (p->n_copied && all[p->n_copied - 1].lsn == run.lsn)
		p->n_copied--;
	all[p->n_copied++] = run;
	p->copied = all;
}

/* ---- the row ---- */

struct err *
gw_progress_read(const struct gw_stmt *s, struct arena *a,
    uint32_t subscription, struct gw_progress *out, struct str *bytes)
{
	struct gw_outcome_note row;
	uint8_t id[16];

	cl_progress_id(gw_worker_catalog(s->worker), subscription, id);
	TRY(gw_outcome_read_note(s, a, id, &row));
	*bytes = row.bytes;
	return gw_progress_decode(a, row.bytes, out)
		   ? NULL
		   : ERR(a, ERRCODE_DATA_CORRUPTED,
			 "the position of a subscription is malformed");
}

struct err *
gw_progress_replace(struct gw_session *s, struct arena *a,
    uint32_t subscription, struct str before, struct str after)
{
	struct gw_overlay *o = gw_txn_info(s).overlay;
	struct gw_worker *w = gw_session_worker(s);
	struct gw_outcome_note row;
	uint8_t id[16];

	ASSERT(o);
	cl_progress_id(gw_worker_catalog(w), subscription, id);
	TRY(gw_outcome_read_note(gw_session_stmt(s), a, id, &row));
	if (!str_eq(row.bytes, before) && !mutate("apply_position_unchecked"))
		return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		    "another worker has advanced the subscription");
	gw_overlay_capture(o)->origin =
	    str_c(arena_printf(gw_overlay_arena(o), "pg_%u", subscription));
	return gw_outcome_put_note(w, a, o, id, after, row.stamp);
}
