/* Samples the keys that this node serves as a leader, over
 * the last storage.split_after. The samples do not depend on shard bounds, so
 * the load of any key range can be estimated, also just after a split or a
 * move. */
#ifndef STORAGE_SERVING_KEY_SAMPLES_H
#define STORAGE_SERVING_KEY_SAMPLES_H

#include "storage/raft/group.h"

/* The window has so many full periods, beside the current one. */
#define ST_SAMPLE_PERIODS 4u

/* What else a request needs beside the sampled key. */
enum st_reach {
	ST_REACH_KEY,    /* nothing, or one key range */
	ST_REACH_TENANT, /* keys of the same tenant (cluster/family.h) */
	ST_REACH_WIDE
};

/* Counts one key. If that returns a place, the caller must fill it at once. */
struct st_sample_place *st_key_samples_count(struct st_node *n, bool ordered);
/* Whether a key of an ordered table has ever been counted. */
bool st_key_samples_have_ordered(const struct st_node *n);
/* Records a primary key, the start of a key range, or a hashed key's slot
 * field. */
void st_key_samples_fill(struct st_sample_place *s, uint32_t table,
    struct str pk, enum st_reach reach);
/* Begins a new period if that is due. To be called about once a second. */
void st_key_samples_age(struct st_node *n);
/* The fewest requests per minute in any full period of the window. */
uint64_t st_key_samples_sustained(const struct st_node *n);

struct st_key_sample {
	uint32_t table;
	struct str key; /* may be cut short */
	double load;    /* the requests per minute that it stands for */
	uint8_t age;    /* in periods */
	uint8_t reach;  /* enum st_reach */
};
/* Copies the samples to `a`, by table and key. Returns their number. */
uint32_t st_key_samples(
    const struct st_node *n, struct arena *a, struct st_key_sample **out);

#endif
