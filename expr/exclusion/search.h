/* Searches any ordered set of entry keys (footprint.h) for those that conflict
 * with a given one. It is safe on any bytes: a malformed key has no conflicts.
 */
#ifndef EXPR_EXCLUSION_SEARCH_H
#define EXPR_EXCLUSION_SEARCH_H

#include "base/buf.h"

/* Finds the set's first key at or above `from`. Returns false to end the
 * search. */
typedef bool ex_key_seek(void *set, struct str from, struct str *key);
/* The seek function of a base/ordered_map.h. */
ex_key_seek ex_seek_ordered;

struct ex_conflict_search {
	struct arena *scratch;
	size_t prefix;
	struct str key;
	struct str bucket; /* the start that all conflicting keys share */
	struct buf footprint, target;
	struct buf from; /* the next seek; empty: the search has ended */
};

/* All keys have `prefix` bytes before the primary key. */
void ex_conflict_init(
    struct ex_conflict_search *s, struct arena *a, size_t prefix);
/* Starts a search. The key must stay valid during it. */
void ex_conflict_begin(struct ex_conflict_search *s, struct str key);
/* Skips all keys up to and including this one. */
void ex_conflict_skip(struct ex_conflict_search *s, struct str key);
/* Finds the next conflicting key, as `seek` returned it. No key conflicts with
 * itself. */
bool ex_conflict_next(struct ex_conflict_search *s, ex_key_seek *seek,
    void *set, struct str *found);

/* Sets ranges, in `a`, that hold all keys whose first interval overlaps that of
 * this key, and few others. Returns their number. The key has no prefix. */
#define EX_OVERLAP_RANGES 33u
struct cl_key_range;
uint32_t ex_overlap_ranges(
    struct arena *a, struct str key, struct cl_key_range *out);

/* Whether two keys without a prefix differ only in their owners. They then
 * conflict with the same other entries. */
bool ex_conflict_alike(struct arena *a, struct str x, struct str y);
/* Returns the primary key of an entry's row. */
struct str ex_conflict_owner(struct arena *a, struct str key);

#endif
