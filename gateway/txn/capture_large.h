/* Which values the journal marks as unchanged in an update, so that consumers
 * do not get them again. */
#ifndef GATEWAY_TXN_CAPTURE_LARGE_H
#define GATEWAY_TXN_CAPTURE_LARGE_H

#include "sql/source.h"

/* Returns cl_journal_entry.unchanged for the write of an update's new row. Sets
 * *unread if the row has only a pointer to a value that must be sent. */
struct str gw_unchanged_columns(
    struct arena *a, const struct sql_write *w, bool *unread);

#endif
