/* The write buffer remembers when rows left each key, so that WHERE CURRENT OF
 * can tell a cursor's row from a later row with its key. A departure belongs to
 * the change that deleted the key, and is rolled back with it. */
#ifndef GATEWAY_TXN_DEPARTURE_H
#define GATEWAY_TXN_DEPARTURE_H

#include "gateway/txn/overlay.h"
#include "sql/source.h"

struct gw_departure {
	/* The first seq of the call that wrote it. Rows that exchange keys
	 * leave them at the same time. */
	uint64_t time;
	enum sql_fate fate;
	struct str to; /* SQL_FATE_REKEYED: the new key */
	const struct gw_departure *earlier;
};

/* The seq of the next change. Stamps of committed rows are far above it. */
uint64_t gw_overlay_next_seq(const struct gw_overlay *o);
/* Call this right after putting the change for w. */
void gw_overlay_note_departure(
    struct gw_overlay *o, const struct sql_write *w, uint64_t time);
/* Returns the first departure from the key after `time`, or NULL. */
const struct gw_departure *gw_overlay_departure(
    const struct gw_overlay *o, uint32_t table, struct str key, uint64_t time);

#endif
