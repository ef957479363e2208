/* Forwarding records, which say where a row went when its primary key or its
 * partition changed (doc/internals/row-recheck.md). They are rows of the table
 * of outcomes, under ids that no transaction has. */
#ifndef GATEWAY_KV_FORWARD_H
#define GATEWAY_KV_FORWARD_H

#include "sql/source.h"

#define GW_FORWARD_COLUMN 3u

/* The first byte of an id. That of a transaction begins with the time. */
enum gw_forward_kind {
	GW_FORWARD_ARRIVAL = 0xfd, /* by origin; only in the write buffer */
	GW_FORWARD_TABLE = 0xfe,   /* by table id: any row may have moved */
	GW_FORWARD_ROW = 0xff      /* by origin, modulo the number of buckets */
};

struct gw_forward {
	enum sql_fate fate; /* not SQL_FATE_STAYED */
	uint64_t origin;    /* gw_forward_origin of the old key */
	cl_stamp version;   /* the row's last stamp under the old key */
	struct str key;     /* SQL_FATE_REKEYED: the new primary key */
};

/* Hashes a table's id and a primary key. The result is not 0. */
uint64_t gw_forward_origin(uint32_t table, struct str key);
/* Returns the primary key of a record. */
struct str gw_forward_key(
    struct arena *a, enum gw_forward_kind kind, uint64_t n);
/* Returns the row value of a record. Format 1, in column 3:
 *   format (1) fate (1) origin (8) version (8, both little-endian) key */
struct str gw_forward_encode(struct arena *a, const struct gw_forward *f);
/* Anything but a valid record gives SQL_FATE_UNKNOWN and origin 0. */
struct gw_forward gw_forward_decode(struct str row);
/* The same for the bytes of the column. */
struct gw_forward gw_forward_parse(struct str record);

/* A commit without records deletes the *mark* of each key that a row has moved
 * from. That is a chunk which never exists, so its tombstone stays in the row's
 * shard for as long as a snapshot can need it. The longest keys have none. */
bool gw_forward_can_mark(struct str key);
struct str gw_forward_mark(struct arena *a, struct str key);

/* sql_source_ops.trace at READ COMMITTED, for committed rows. */
struct err *gw_forward_trace(struct sql_source *s, struct arena *a,
    struct sql_row_trace *rows, size_t n);

struct gw_stmt;
/* *same: only updates, at most `updates_max`, lead from the version r to that
 * of `stamp`. Each costs a read. The caller's snapshot must keep the versions
 * in between from being pruned. */
struct err *gw_forward_same_row(struct gw_stmt *s, struct arena *a,
    const struct sql_row_trace *r, cl_stamp stamp, uint64_t updates_max,
    bool *same);

#endif
