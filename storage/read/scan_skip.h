/* Decides which keys a skip scan (cluster/skip.h) reads. */
#ifndef STORAGE_READ_SCAN_SKIP_H
#define STORAGE_READ_SCAN_SKIP_H

#include "base/buf.h"

struct st_scan;
struct st_skipper;

/* Returns the state for one slice, in `a`; NULL if the scan reads every key. */
struct st_skipper *st_skipper_new(struct st_scan *s, struct arena *a);
/* Whether the scan has to read this engine key, which is its next one. */
bool st_skipper_wants(struct st_skipper *k, struct str key);
/* After an unwanted key: whether this later one has the same prefix. */
bool st_skipper_passes(const struct st_skipper *k, struct str key);
/* After an unwanted key: where the scan goes on, as its `start` or, backwards,
 * as its `end`. Empty: the scan is over. */
struct str st_skipper_bound(const struct st_skipper *k);

#endif
