/* Selects the rows that may be nearest to a query from the entries of a vector
 * index, without reading any row (doc/internals/vectors.md). */
#ifndef STORAGE_READ_SCAN_CODES_H
#define STORAGE_READ_SCAN_CODES_H

#include "storage/read/scan_int.h"

/* Keeps the `n_max` least numbers that it is given. */
struct st_least {
	double *heap; /* the greatest is at the root */
	uint32_t n, n_max;
	double bound; /* no greater number can get in */
};

/* With an n_max of 0 the bound never changes. */
struct st_least st_least_new(struct arena *a, uint32_t n_max, double bound);
void st_least_add(struct st_least *l, double x);

struct st_candidate {
	struct str key; /* of the row */
	double low;     /* its distance is probably not below this */
};

struct st_selection {
	/* Of the upper ends of the rows' intervals. An entry is left out only
	 * if its whole interval is above the bound. */
	struct st_least highs;
	struct st_candidate *list;
	uint32_t n, cap;
	uint64_t entries; /* that were passed */
	/* The batch ends with this primary key; empty: it ends the walk. */
	struct str last;
	bool repeats; /* `last` is given, and the slice's limits do not apply */
};

/* Adds a candidate with a copy of its key, in the slice's arena. */
void st_selection_add(struct st_selection *sel, struct st_scan_slice *sl,
    uint16_t slot, struct str pk, double low);
/* Passes a batch of entries from the scan's position on. The list may get keys
 * beyond `last`, and a key more than once. */
void st_select_by_codes(struct kv *kv, struct st_scan_slice *sl,
    struct st_selection *sel, uint64_t *looked);

#endif
