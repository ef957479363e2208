/* The inside of the table source: source.c (what is common), source_get.c
 * (reads by key), source_scan.c, source_count.c, source_write.c. */
#ifndef GATEWAY_KV_SOURCE_INT_H
#define GATEWAY_KV_SOURCE_INT_H

#include "cluster/msg.h"
#include "expr/pushdown/reader.h"
#include "gateway/kv/source.h"
#include "gateway/worker/peer.h"
#include "gateway/worker/route.h"

#define GW_SOURCE_MAGIC 0x73726365u

struct gw_source {
	struct sql_source base;
	uint32_t magic;
	struct arena *arena;
	struct gw_stmt *stmt;
	uint64_t round_trips;             /* use it through base.round_trips */
	struct sql_unreturned unreturned; /* likewise */
	struct gw_large_seen *large_seen; /* NULL: the statement only reads */
	struct gw_retained *retained;     /* NULL: scans retain no rows */
	/* A lock request has met a table lock, and none has succeeded since. */
	bool barred;
	bool follows_fields; /* it has called gw_uses_follow_fields */
	/* The highest lock horizon in the replies to its lock requests;
	 * UINT64_MAX if a reply had none (txn/held_rows.h). */
	cl_stamp lock_horizon;
	struct gw_early_rows *early; /* early_rows.h; usually NULL */
};

struct gw_source *gw_source_of(struct sql_source *s);
/* A row as a node sent it; key and value must live as long as the values. */
struct gw_row_in {
	const struct sql_read *what;
	struct str key; /* primary-key bytes */
	struct str value;
	const struct expr *filter;      /* to be tested here, or NULL */
	const struct ex_reader *reader; /* of what->columns, or NULL */
	bool by_index; /* a node has found it by a secondary index */
	bool locked;   /* it came with its lock, so it is the newest version */
	bool own;      /* the transaction has written it */
};
/* It, in the columns that were asked for. *found false for an absent row or one
 * that the filter rejects. */
struct err *gw_source_row(struct gw_source *src, struct arena *a,
    const struct gw_row_in *in, struct sql_row *out, bool *found);
/* 40001, and the statement is stale: it is to be planned again. */
struct err *gw_source_stale(struct gw_source *src, struct arena *a);
/* Nodes say that the table is dropped: 42P01, or 40001 when it was replaced. */
struct err *gw_source_dropped(
    struct gw_source *src, struct arena *a, const struct cl_table *t);
/* The same if its groups are gone, so that no node would say so; else NULL. */
struct err *gw_source_there(
    struct gw_source *src, struct arena *a, const struct cl_table *t);
/* As gw_source_stale when the catalog has another state of the
 * table by now than the statement was planned with. */
struct err *gw_source_fresh(
    struct gw_source *src, struct arena *a, const struct cl_table *t);
/* Fails as gw_source_stale if a wanted column has been dropped since the
 * statement was planned: rows that were written after that lack its value. */
struct err *gw_source_columns_there(
    struct gw_source *src, struct arena *a, const struct sql_read *what);
/* The same for a write buffer, whose rows may have large values in them. */
struct err *gw_source_encode_large(struct gw_source *src, struct arena *a,
    const struct sql_write *w, struct str *value);
/* Sends a read, in the name of the transaction that it is within. */
void gw_source_call(struct gw_stmt *s, struct gw_peer *peer,
    struct gw_call *call, uint16_t kind, const void *msg);
/* That is refused, since an older one has a row: 55P03. */
struct err *gw_source_older(struct arena *a);
/* An error that a node answered with. */
struct err *gw_source_failure(struct arena *a, const struct cl_fail *f);
/* A refusal for which another member may be asked. */
bool gw_source_elsewhere(enum cl_refusal reason);
/* Is the group in a refusal's list of those led by others? *leader is who leads
 * it, 0 when not known. */
bool gw_source_hint(const struct cl_group_at *list, uint32_t n,
    const struct gw_route *group, uint32_t *leader);

/* Of sql_source_ops, as those below. */
struct err *gw_source_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);
struct err *gw_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out);
struct err *gw_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more);
void gw_scan_close(struct sql_scan *sc);
struct err *gw_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count);
/* As gw_scan_count: the sum of the rows' cl_row_digest. */
struct err *gw_scan_digest(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *digest);
struct err *gw_scan_changes(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *changes);
struct err *gw_scan_sample(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count);
struct err *gw_source_statistics(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_term_statistics *stats);
/* The same from the rows that a scan of any source returns. */
struct err *gw_source_statistics_here(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_term_statistics *stats);
struct sql_lock_mark gw_source_lock_mark(
    struct sql_source *s, struct arena *a, const struct sql_lock_req *lock);
void gw_source_unlock_since(struct sql_source *s, struct sql_lock_mark mark);
void gw_source_follow(
    struct sql_source *s, struct arena *a, struct sql_links *l);
bool gw_source_runs_programs(struct sql_source *s, const struct cl_table *t);
uint64_t gw_source_table_rows(struct sql_source *s, const struct cl_table *t);
struct err *gw_source_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n);

/* Sets `occupant` of each row: what has happened to its key since that time.
 * It needs CL_FEATURE_OCCUPANTS, and keys that can be stored. */
struct err *gw_source_occupants(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, const struct str *keys, const cl_stamp *since,
    size_t n, struct sql_row *rows);

#endif
