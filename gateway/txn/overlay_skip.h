/* Keeps a skip scan (cluster/skip.h) short in a transaction that has written to
 * the table. A *group* is a key prefix, or a range if the prefix has no
 * columns.
 *
 * The writes may hide rows of the cluster, so a *guess* asks for a few spare
 * rows of each group. If more are hidden, the scan starts again with more spare
 * rows, and passes those that it has had. So both scans must read one snapshot.
 *
 * The writes may also add rows. A *tally* counts the rows that the scan
 * returns, so that it can pass the transaction's own rows in the rest of a
 * group. */
#ifndef GATEWAY_TXN_OVERLAY_SKIP_H
#define GATEWAY_TXN_OVERLAY_SKIP_H

#include "base/arena.h"
#include "base/str.h"
#include "sql/source.h"

struct gw_skip_guess;

enum gw_skip_verdict {
	GW_SKIP_NEW,    /* the reader has not had the row */
	GW_SKIP_PASSED, /* it lies before the point of the restart */
	GW_SKIP_DOUBT   /* it is hidden, and wanted rows may be missing after it
			 */
};

/* Returns NULL if the scan had better ask for `hidden_max` spare rows. */
struct gw_skip_guess *gw_skip_guess_new(
    struct arena *a, const struct sql_scan_req *what, size_t hidden_max);
/* Returns the `skip` field to send now. */
uint64_t gw_skip_guess_field(const struct gw_skip_guess *g);
/* Takes each row that the cluster returns, by its position in the scan. */
enum gw_skip_verdict gw_skip_guess_note(
    struct gw_skip_guess *g, struct str order, bool hidden);
/* Prepares a restart after the row at this position. */
void gw_skip_guess_widen(struct gw_skip_guess *g, struct str order);

struct gw_skip_tally;

/* Returns NULL if the scan has to return all own rows. */
struct gw_skip_tally *gw_skip_tally_new(
    struct arena *a, const struct sql_scan_req *what);
/* Takes each row that the scan returns, by its position. */
void gw_skip_tally_add(struct gw_skip_tally *t, struct str order);
/* Whether the group of this position has had its rows, apart from ties. */
bool gw_skip_tally_is_full(const struct gw_skip_tally *t, struct str order);
/* Returns the group's keys if it wants no row from this position on, or else
 * NULL. They last until the next gw_skip_tally_add. */
const struct cl_key_range *gw_skip_tally_finished(
    const struct gw_skip_tally *t, struct str order);

#endif
