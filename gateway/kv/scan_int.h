/* The state of a scan, shared by source_scan.c and the files named below. */
#ifndef GATEWAY_KV_SCAN_INT_H
#define GATEWAY_KV_SCAN_INT_H

#include "cluster/shard_walk.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_int.h"
#include "gateway/worker/leaders.h"

struct page {
	struct arena *arena; /* NULL: no page */
	const struct cl_page *in;
	uint32_t at;   /* next row */
	bool filtered; /* by the node, so that rows may lack unsent columns */
};

/* Where the part of the scan for a slot, a range of slots or a group goes. */
struct whom {
	struct gw_aim aim;
	bool paused; /* not before the feed's retry_us */
};

struct feed {
	struct sql_scan *scan;
	uint32_t leader;
	struct cl_scan msg;
	struct whom *whom; /* for each of msg.slots */
	uint32_t cap_slots, cap_whom;
	struct cl_scan_more more;
	struct cl_scan_index by_index;
	struct cl_scan_among among;
	struct cl_scan_plan plan;
	struct cl_scan_terms terms;
	bool program; /* its requests carry the program */
	struct buf resume;
	bool resumed; /* pages came: ask for more with the resume key */
	/* How far its pages have come, for another feed to go on from there: in
	 * no order, the slots before `slot` are done, and in that one the
	 * primary keys up to `last` (empty: none); in order, or in a ranged
	 * placement, all keys up to `last`. */
	bool advanced;
	uint16_t slot;
	struct buf last;
	struct page cur, ahead;
	struct gw_call call;
	struct arena *call_arena; /* with a call under way */
	struct gw_peer *peer;     /* that it goes to */
	uint64_t sent_us;
	bool done;   /* no more pages to ask for */
	bool queued; /* in the heap */
	bool failed; /* since its last page: look again whom to ask */
	bool others; /* some slot has other members */
	bool missed; /* no node served it so far, and one was asked */
	uint64_t retry_us;
	uint64_t count;
	uint64_t tried; /* rows that were read for it as a suspect */
	uint32_t cap_shards;
	size_t shard_bytes; /* of the bounds in msg.shards */
	uint32_t pages;     /* that it has received */
	bool parked;        /* it asks for no page until the merge needs one */
};

/* A row of a small result, which stays in its page. */
struct small_row {
	struct str order;
	const struct cl_row *row;
	bool filtered;
};

struct sql_scan {
	struct gw_source *src;
	struct arena *arena;
	const struct sql_scan_req *what;
	struct str filter; /* encoded; empty once nodes could not take it */
	bool local_filter;
	bool suspect;       /* it may have crashed a node */
	struct str program; /* encoded; empty once nodes could not run it */
	uint32_t
	    n_candidates; /* of what->candidates that are sent: all or none */
	struct str term_request; /* for what->inverted; empty: none is sent */
	bool statistics; /* its rows are computed, with their counts as `key` */
	const struct ex_reader *reader; /* NULL: of an open table */
	enum tally {
		ROWS,
		DIGESTS,
		CHANGES,
		COMPACTION
	} tally;     /* what counts are of */
	bool ranged; /* its feeds name ranges of slots (cluster/shape.h) */
	struct gw_as_of as_of;
	struct feed **feeds;
	size_t n, cap;
	struct feed **heap; /* feeds with a row, the first one on top */
	size_t n_heap;
	uint64_t emitted;
	/* A small result in no particular order is given out by key. */
	enum { SIZE_UNKNOWN, SIZE_SMALL, SIZE_OTHER } size;
	struct small_row *small;
	uint32_t n_small, small_at;
	/* Feeds without a row at hand that are not over, when last looked. */
	size_t waiting;
	bool look; /* something changed since */
	struct cond wake;
	const char *why;
	struct gw_retained_rows *retained; /* NULL: it retains no rows */
	bool whole_rows;                  /* it requests all columns for that */
	struct gw_entry_scan *by_entries; /* if set, it does all the work */
	struct gw_raw_scan *raw;          /* NULL unless it is one */
	bool by_replicas; /* the groups of each new feed have the same replicas
			   */
	bool merges;      /* it returns the rows of its feeds in key order */
	bool
	    sharded; /* its feeds name groups and key ranges instead of slots */
	struct {
		/* As in cl_shard_walk. No feed has had the keys in `left`. */
		struct cl_key_range left;
		const struct cl_key_range *wanted;
		uint32_t n_wanted;
		uint32_t n; /* that have begun */
	} waves;
	bool paced; /* see source_pace.c */
	/* If so: of the waiting feeds, the one that has come least far. */
	const struct feed *slowest;
};

/* As gw_scan_open, of one in `stride` slots of a plain placement. */
struct err *gw_scan_open_some(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint32_t stride, struct sql_scan **out);
/* After an error, the scan ends with `a`. */
struct err *gw_scan_open_raw(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct gw_raw_scan *raw,
    struct sql_scan **out);
/* Returns the flags of the scan's requests. */
uint8_t gw_scan_flags(const struct sql_scan *sc);
/* Takes in the pages that have arrived, and asks for more. */
struct err *gw_scan_turn(struct sql_scan *sc);
/* Waits until another turn is due. */
struct err *gw_scan_wait(struct sql_scan *sc, struct arena *a);
/* Drops the rest of the page on top of the heap. */
void gw_scan_pass_page(struct sql_scan *sc);

/* ---- source_versions.c ---- */

/* Completes a request of a raw scan. */
void gw_raw_prepare(struct gw_raw_scan *r, struct cl_scan *m);
bool gw_raw_skips(const struct gw_raw_scan *r, uint16_t group);
/* Checks a reply before the feed takes it in. An error ends the scan. */
struct err *gw_raw_inspect(struct gw_raw_scan *r, const struct cl_page *in);

/* ---- source_share.c ---- */

/* The table's placement, by the newest catalog. */
uint32_t gw_scan_placement(const struct sql_scan *sc);
/* Finds the group that has the first slot of a range, or has that number if the
 * scan is sharded. */
bool gw_scan_route(
    const struct sql_scan *sc, uint16_t range, struct gw_route *to);
/* Makes the first feeds: for every stride-th group, or for the slots of the
 * wanted partitions. */
void gw_scan_share_all(struct sql_scan *sc, const struct cl_catalog *c,
    const struct cl_placement *p, uint32_t stride);
/* Makes feeds for the wanted shards within a range of primary keys. */
void gw_scan_share_keys(struct sql_scan *sc, struct cl_key_range rows);
/* Whether the feed has asked for a row with this slot field and primary key. */
bool gw_feed_has(const struct feed *st, uint16_t slot, struct str pk);
/* Whether the feed's slots are to be requested elsewhere, or divided. */
bool gw_feed_moved(const struct feed *st);
/* Whether a raw scan's leader lacks history, and could not ask its followers
 * because the feed's groups have different replicas. If so, gw_feed_reroute
 * keeps such groups apart from now on. */
bool gw_feed_needs_division(struct feed *st, const struct cl_page *in);
/* Gives what the feed has left to new feeds. Its pages at hand stay valid. */
void gw_feed_reroute(struct feed *st);

/* ---- source_waves.c ---- */

/* Makes the first feeds of a scan of an ordered table. */
void gw_waves_begin(struct sql_scan *sc, const struct cl_catalog *c);
bool gw_waves_remain(const struct sql_scan *sc);
/* Makes the feeds of the next wave. Returns false if none remains. */
bool gw_waves_next(struct sql_scan *sc);
/* Stops merging a scan that has proved long, unless the reader needs order. */
void gw_waves_page(const struct feed *st);
/* Returns the primary keys whose owners store a range of the scan's keys. */
struct cl_key_range gw_scan_row_bounds(
    const struct sql_scan *sc, struct cl_key_range keys);

/* ---- source_pace.c ---- */

/* Sets `paced` of an ordered table's scan, once it has its first feeds. */
void gw_paced_begin(struct sql_scan *sc);
/* Whether a scan may still stop early, as the feed takes in another page. */
bool gw_feed_is_short(const struct feed *st);
/* For a paced scan: before each request, and after each page. */
void gw_paced_request(struct feed *st);
void gw_paced_page(struct feed *st, const struct cl_page *in);
/* After a turn: returns whether parked feeds are to ask for pages again. */
bool gw_paced_resume(struct sql_scan *sc);
/* Whether all waiting feeds have passed the row on top of the heap. */
bool gw_paced_allows_top(const struct sql_scan *sc);

/* ---- source_suspect.c ---- */

/* Before a request, and after one has failed. */
void gw_feed_ask_containment(struct feed *st);
void gw_feed_suspect(struct feed *st);
/* Carry a scan's suspicion over a restart of its statement. */
void gw_scan_pass_on_suspicion(const struct sql_scan *sc);
bool gw_scan_inherits_suspicion(const struct sql_scan *sc);

/* ---- source_unsent.c ---- */

/* Before a request: asks for its row counts, if EXPLAIN ANALYZE wants them. */
void gw_feed_ask_counts(struct feed *st);
/* Counts the rows that the node has read for a page and has not sent. */
void gw_feed_count_unsent(const struct feed *st, const struct cl_page *in);

/* ---- source_small.c ---- */

/* Waits for the first pages. If they are the whole result and have few rows, it
 * sorts these into `small`; either way it sets `size`. */
struct err *gw_scan_gather_small(struct sql_scan *sc, struct arena *a);
/* Returns the part of a row's key that an ordered scan sorts by. */
struct str gw_scan_row_order(const struct sql_scan *sc, struct str key);

#endif
