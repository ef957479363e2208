/* The record of a prepared part ('Y' in state/ids.h), inside engine jobs.
 *
 * Its value is the part's Prepare entry, or a *reference* to that entry in the
 * group's own log (state/part.h). The log keeps such an entry until the part is
 * resolved or its record is made whole. */
#ifndef STORAGE_ROWS_PART_RECORD_H
#define STORAGE_ROWS_PART_RECORD_H

#include "base/engine.h"

/* Returns the Prepare entry of a record, copied to `a`. It is empty if the log
 * lacks the entry that the record refers to. */
struct str st_part_record_entry(
    struct kv *kv, struct arena *a, struct str key, struct str value);
/* The same by key alone; false if there is no such record. */
bool st_part_record_read(
    struct kv *kv, struct arena *a, struct str key, struct str *entry);
/* Replaces a reference by the entry, so that the log can be compacted. */
void st_part_record_detach(struct kv *kv, struct arena *a, struct str key);

#endif
