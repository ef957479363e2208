/* Keeps a skip scan (cluster/skip.h) short although the transaction's writes
 * may hide rows of the cluster. The scan asks for a few spare rows of each key
 * prefix. If more are hidden, it starts again with more spare rows, and passes
 * those that it has had. So both scans must read one snapshot. */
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

#endif
