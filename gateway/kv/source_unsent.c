/* Counts the rows that nodes read for a scan and do not send, for the
 * cumulative statistics and for EXPLAIN ANALYZE. The executor counts the
 * others. */
#include "cluster/scan_hints.h"
#include "gateway/kv/scan_int.h"
#include "sql/access/usage.h"

void
gw_feed_ask_counts(struct feed *st)
{
	const struct gw_source *src = st->scan->src;

	if (src->base.unreturned->wanted &&
	    gw_has_level(src->stmt, CL_FEATURE_MONITORING))
		st->msg.hints |= CL_HINT_COUNT_ROWS;
}

/* A row with a key is a table row; the others were computed. */
static void
count_for_explain(
    const struct feed *st, const struct cl_page *in, struct sql_unreturned *u)
{
	uint64_t plain = 0;

	for (uint32_t i = 0; i < in->n_rows; i++)
		plain += in->rows[i].key.len > 0;
	if (st->msg.hints & CL_HINT_COUNT_ROWS) {
		u->removed += in->removed;
		u->absorbed += in->taken > plain ? in->taken - plain : 0;
		u->joined += in->joined;
	} else {
		/* Each computed row stands for at least one row. */
		u->absorbed += in->n_rows - plain;
		u->joined += in->n_rows - plain;
	}
}

void
gw_feed_count_unsent(const struct feed *st, const struct cl_page *in)
{
	const struct sql_scan *sc = st->scan;
	struct sql_source *src = &sc->src->base;
	uint64_t sent = sc->what->program      ? 0
			: sc->what->count_only ? in->count
					       : in->n_rows;

	if (in->scanned > sent)
		sql_count_rows(src, sc->what, in->scanned - sent);
	if (src->unreturned->wanted && sc->what->counted)
		count_for_explain(st, in, src->unreturned);
}
