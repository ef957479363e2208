/* The *remains* of a corrupt row stand for it in a Raft snapshot, if no sound
 * replica can send one (doc/internals/damage.md, "Corrupt replicas"). They have
 * no column, and fail their checksum wherever they are stored:
 *
 *   the row's stored checksum 4 | 0 2 | its stored stamp 8
 *
 * The functions with `kv` run in a job. */
#ifndef STORAGE_ROWS_REMAINS_H
#define STORAGE_ROWS_REMAINS_H

#include "storage/rows/books.h"

#define ST_UNCOUNTED_RECORD 'u'

bool st_is_remains(struct str value);
/* For a row that has failed its checksum. */
struct str st_remains_of(struct kv *kv, struct arena *a, struct str key);
/* Returns this node's row, in `a`, if it is intact and the version of which
 * these are the remains. Otherwise it returns the remains. */
struct str st_remains_restore(
    struct kv *kv, struct arena *a, struct str key, struct str remains);
/* Replaces the row. The table's local indexes lack it, so they fail. */
void st_remains_put(struct st_books *b, struct str key, struct str remains);

/* Lists a corrupt row that a counter omits: 'u' | row key -> nothing. */
void st_note_uncounted(struct kv *kv, struct str key);
/* Whether a listed row of the table is still corrupt. */
bool st_has_uncounted(struct kv *kv, uint32_t table);

#endif
