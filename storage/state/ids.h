/* Names of groups and terms, and the keys of what a node keeps beside rows.
 *
 *   KV_LOG   group (10 bytes) index (8, big-endian)  -> entries (logrun.h)
 *   KV_META  one letter, then:
 *     I                          -> identity
 *     J                          -> token of its JOIN (16 bytes)
 *     b                          -> its consent to a cluster (bootstrap.h)
 *     B                          -> clock bound
 *     t                          -> steps of the cluster time (timekeeper.h)
 *     a                          -> the archive's holds (holds.c)
 *     A                          -> addresses of the catalog's members
 *     L                          -> longest lease ever granted (clock.h)
 *     N member                   -> its newest process (life.h)
 *     m; g                       -> roster; generation of the log (lineage.h)
 *     W                          -> which databases this witness mirrors
 *     K                          -> format of its gapless history (prune.c)
 *     H                          -> this witness' groups may not fit together
 *     O                          -> nothing: it has stored a large value
 *     d                          -> nothing: written to time the disk
 *     c [kind (1) id (4)]        -> the saved catalog (saved_catalog.h)
 *     p; s                       -> previous and next cluster (survivor.h)
 *     h                          -> the horizon of dropped tables (dropped.c)
 *     e                          -> the oldest catalog to purge by (purge.c)
 *     w                          -> its log was torn (raft/torn.h)
 *     i ...                      -> buffered index entries (change_buffer.h)
 *     q file (1) id (4)          -> nothing: it may have packs (packs.h)
 *     P group                    -> ballot voted for, or acknowledged
 *     G group                    -> state of the group: applied, stamp, floor
 *     M group                    -> its members, once they were changed
 *     S group session (16)       -> kept results (results.h)
 *     D group transaction (22)   -> its decision (txns.h)
 *     E group transaction        -> it was resolved here: until when to know
 *     V group table (4)          -> schema version, or ownership (owned.h)
 *     o group                    -> key ranges of its transfers (passed.h)
 *     Y group transaction part (4) -> a prepared part (part_record.h)
 *     T group stamp (8) row key  -> nothing: a tombstone to drop one day
 *     Q group stamp (8) row key  -> a list of such tombstones (tombstones.h)
 *     r table (4) ...            -> a range tombstone (range_tombstones.h)
 *     R group                    -> the copy is incomplete: how far (pass.h)
 *     x group                    -> the replica is corrupt (corrupt.h)
 *     Z placement (4)            -> its groups were purged here (purge.c)
 *     Z group                    -> that epoch was purged (founding.c)
 *     C table (4) slot (2)       -> rows, bytes and digest (counts.h)
 *     F table (4) record (1)     -> its statistics (analyses.c)
 *     k table (4) group          -> the replica skipped writes (skipped.h)
 *     j table (4)                -> it has costly text (index_cost.h)
 *     u row key                  -> a corrupt row, uncounted (remains.h)
 *     n OID (4)                  -> its cumulative counters (tallies.h)
 *     y minute of the day (2)    -> the cluster's figures (minutes.h)
 *     X index (4) slot (2)       -> how far the index is filled in (index.h)
 *     X index (4) 0xffff f       -> how far it is folded (folded.h)
 *     U index (4) slot (2)       -> position of the unique backfill (unique.c)
 *   KV_HISTORY as in rows/history.h
 *   KV_INDEX as in cluster/README.md: local indexes (index.h)
 */
#ifndef STORAGE_STATE_IDS_H
#define STORAGE_STATE_IDS_H

#include "base/buf.h"
#include "base/world.h"
#include "cluster/key.h"
#include "cluster/stamp.h"
#include "raft/raft.h"

/* The letters of all records that a group has. */
#define ST_GROUP_RECORDS "DEGMPQRSTVYox"
/* Those that a Raft snapshot carries, in the order of their keys. */
#define ST_STATE_RECORDS "DEMSVYo"

struct st_gid {
	uint32_t placement;
	uint16_t slot;
	uint32_t epoch;
};

void st_ballot_put(struct buf *b, const struct raft_term *v);
struct raft_term st_ballot_get(struct cur *c);

/* A transaction over several groups: the group that decides, and a stamp that
 * the member which began it issued for it alone, since no node issues one
 * twice (CONSENSUS 5). */
struct st_txn {
	struct st_gid gid;
	cl_stamp stamp;
	uint32_t member;
};

#define ST_TXN_LEN 22
void st_txn_put(struct buf *b, const struct st_txn *t);
struct st_txn st_txn_get(struct cur *c);
bool st_txn_eq(const struct st_txn *a, const struct st_txn *b);

#define ST_GID_LEN 10
void st_gid_put(struct buf *b, struct st_gid g);
bool st_gid_get(struct cur *c, struct st_gid *g);
bool st_gid_eq(struct st_gid a, struct st_gid b);

/* The lowest key with that id. */
struct str st_key_table_start(struct arena *a, uint32_t table);
/* The key of a row or an index entry: cl_key_prefix, then `rest`. */
struct str st_key_of(
    struct arena *a, uint32_t id, uint16_t slot, struct str rest);

void st_key_log(struct buf *b, struct st_gid g, uint64_t index);
void st_key_group(struct buf *b, struct st_gid g);
void st_key_members(struct buf *b, struct st_gid g);
void st_key_promise(struct buf *b, struct st_gid g);
/* Its record. Format 1. */
void st_promise_put(struct buf *b, const struct raft_term *v);
bool st_promise_get(struct str bytes, struct raft_term *v);
void st_key_session(struct buf *b, struct st_gid g, const uint8_t *session);
void st_key_schema(struct buf *b, struct st_gid g, uint32_t table);
/* `key` empty: the prefix of all with that stamp. */
void st_key_tombstone(
    struct buf *b, struct st_gid g, cl_stamp s, struct str key);
void st_key_replaced(struct buf *b, struct st_gid g);
void st_key_purged(struct buf *b, struct st_gid g);
void st_key_corrupt(struct buf *b, struct st_gid gid);
void st_key_pass(struct buf *b, struct st_gid g);
void st_key_decision(struct buf *b, struct st_gid g, const struct st_txn *t);
void st_key_resolved(struct buf *b, struct st_gid g, const struct st_txn *t);
void st_key_part(
    struct buf *b, struct st_gid g, const struct st_txn *t, uint32_t part);
void st_key_count(struct buf *b, uint32_t table, uint16_t slot);
void st_key_index(struct buf *b, uint32_t index, uint16_t slot);
void st_key_backfill(struct buf *b, uint32_t index, uint16_t slot);

#endif
