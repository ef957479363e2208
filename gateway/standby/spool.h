/* Row versions that wait to be applied. Beyond a limit they lie in temporary
 * files. Their arena is a root, so another thread may fill or sort them. */
#ifndef GATEWAY_STANDBY_SPOOL_H
#define GATEWAY_STANDBY_SPOOL_H

#include "gateway/worker/worker.h"

struct gw_version {
	cl_stamp stamp;
	const char *bytes; /* the key, and then the value */
	uint32_t key_len;
	uint32_t value_len; /* 0: the row is deleted */
};

static inline struct str
gw_version_key(const struct gw_version *v)
{
	return str_of(v->bytes, v->key_len);
}

static inline struct str
gw_version_value(const struct gw_version *v)
{
	return str_of(v->bytes + v->key_len, v->value_len);
}

struct gw_spool {
	struct arena *arena;
	struct gw_version *items;
	uint32_t n, cap;
	struct spill spill;
};

/* It lives as long as `a`. */
struct gw_spool *gw_spool_new(const struct gw_worker *w, struct arena *a);
/* Copies a stored row or tombstone. `spool` is a struct gw_spool. */
void gw_spool_add(void *spool, struct str key, struct str value);
/* The same for a page, as a gw_copy_fn. */
struct gw_raw_page;
struct err *gw_spool_add_page(
    void *spool, struct arena *a, const struct gw_raw_page *page);

/* Whether the key is of a row that a cluster keeps to itself: its position, and
 * the journal of its slots. */
bool gw_is_local_row(struct str position_key, struct str key);

/* The following yield. */

/* Within one stamp, the catalog's rows come first. */
void gw_versions_sort_by_stamp(struct world *w, struct gw_version *v, size_t n);
/* Within one key, the newest version comes first. */
void gw_versions_sort_by_key(struct world *w, struct gw_version *v, size_t n);
/* Sorts by key, keeps the newest version of each, and returns their number. */
size_t gw_versions_keep_newest(struct world *w, struct gw_version *v, size_t n);

#endif
