/* What a scan by an index learns from an entry without reading its row. */
#ifndef STORAGE_READ_SCAN_ENTRY_H
#define STORAGE_READ_SCAN_ENTRY_H

#include "storage/read/scan_int.h"

enum st_entry_use {
	ST_ENTRY_FETCH,    /* the row has to be read */
	ST_ENTRY_REJECTED, /* the filter is false for it */
	ST_ENTRY_ROW       /* *row has all wanted columns, and stamp 0 */
};

/* For an open scan. Returns NULL if entries tell nothing. */
const struct st_entry_reader *st_entry_reader_new(const struct st_scan *s);
/* Takes a well-formed entry. The row lives in s->row. */
enum st_entry_use st_entry_read(
    struct st_scan *s, struct str key, struct str value, struct str *row);

#endif
