#include "gateway/replication/progress.h"

#include "base/mutate.h"
#include "cluster/publication.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"
#include "gateway/kv/source_large.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/outcome.h"
#include "gateway/txn/overlay.h"

#define PROGRESS_FORMAT 1u
#define PROGRESS_COLUMN 4u /* of the row */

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

struct stored {
	uint8_t id[16];
	struct str key, bytes;
	cl_stamp stamp; /* 0: there is no row */
};

static struct err *
read_row(const struct gw_stmt *s, struct arena *a, uint32_t subscription,
    struct stored *out)
{
	struct gw_stmt own = gw_outcome_stmt(s, NULL);
	struct cl_row_head head;
	struct cl_row_cur it;
	struct cl_row_col col;
	struct str row;

	*out = (struct stored){.bytes = STR("")};
	own.snapshot = NULL;
	cl_progress_id(gw_worker_catalog(s->worker), subscription, out->id);
	TRY(ex_outcome_key(a, out->id, &out->key));
	TRY(gw_get_stored(&own, a, &ex_outcomes, false, &out->key, 1, &row));
	if (!cl_row_head(row, &head))
		return NULL;
	out->stamp = head.stamp;
	for (it = cl_row_columns(row); cl_row_next(&it, &col);)
		if (col.id == PROGRESS_COLUMN)
			out->bytes = col.v;
	return NULL;
}

struct err *
gw_progress_read(const struct gw_stmt *s, struct arena *a,
    uint32_t subscription, struct gw_progress *out, struct str *bytes)
{
	struct stored row;

	TRY(read_row(s, a, subscription, &row));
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
	struct gw_row_change c = {0};
	struct stored row;
	struct buf value;

	ASSERT(o);
	TRY(read_row(gw_session_stmt(s), a, subscription, &row));
	if (!str_eq(row.bytes, before) && !mutate("apply_position_unchecked"))
		return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		    "another worker has advanced the subscription");
	c.table = gw_overlay_table(o, ex_outcomes.id);
	if (!c.table)
		c.table = gw_overlay_add_table(o, &ex_outcomes,
		    gw_catalog_now(gw_session_worker(s)->catalog));
	gw_overlay_capture(o)->origin =
	    str_c(arena_printf(gw_overlay_arena(o), "pg_%u", subscription));
	c.key = row.key;
	c.cond = row.stamp ? GW_IF_STAMP : GW_IF_STILL_ABSENT;
	c.stamp = row.stamp;
	buf_init(&value, a);
	TRY(ex_outcome_row(a, row.id, val_bool(true), &value));
	cl_row_col(&value, PROGRESS_COLUMN, CL_TAG_BYTEA, after);
	c.value = buf_view(&value);
	return gw_overlay_put(o, &c);
}
