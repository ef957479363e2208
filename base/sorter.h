/* A stable external merge sort of records by the bytes of their keys.
 *
 * Records collect in memory. The owner decides when they are written as a
 * sorted run, and stores the runs. After an error the sorter can only be reset
 * or freed. */
#ifndef BASE_SORTER_H
#define BASE_SORTER_H

#include "base/key_sort.h"

#define SORTER_RECORD_MAX (UINT32_MAX - 8u) /* bytes of a key and its value */

/* One run at a time is written. A finished run is read once. */
struct sorter_ops {
	void *(*begin)(void *owner, struct arena *a); /* returns an empty run */
	struct err *(*write)(void *run, struct str record);
	struct err *(*finish)(void *run);
	/* record->p is NULL at the end. It is valid until the next read. */
	struct err *(*read)(void *run, struct str *record);
	/* Returns the error for a malformed record. */
	struct err *(*corrupt)(void *owner);
	sort_tick_fn *tick; /* may be NULL */
};

struct sorter;

/* The sorter and its runs live in `a`. If `top` is not 0, the owner reads at
 * most that many records, and the sorter may discard the others. */
struct sorter *sorter_new(
    struct arena *a, const struct sorter_ops *ops, void *owner, uint32_t top);
/* Empties the sorter for new input. */
void sorter_reset(struct sorter *s);

/* Whether a record with this key may be among the first `top`. */
bool sorter_admits(const struct sorter *s, struct str key);
/* Copies a record. */
struct err *sorter_add(struct sorter *s, struct str key, struct str value);
/* The bytes that the records in memory and their sort take. */
size_t sorter_memory(const struct sorter *s);
/* Writes the records in memory as a run. */
struct err *sorter_spill(struct sorter *s);

/* Ends the input. At most `fan_in` runs, two or more, are merged at once. */
struct err *sorter_finish(struct sorter *s, uint32_t fan_in);
/* Returns the next record, valid until the next call; key->p is NULL at the
 * end. */
struct err *sorter_next(struct sorter *s, struct str *key, struct str *value);

#endif
