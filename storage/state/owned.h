/* What a Raft group's log says about the keys that the group owns; see
 * doc/internals/groups.md, "Ownership". passed.h has the key ranges of the
 * Freezes and Adopts that are counted here. */
#ifndef STORAGE_STATE_OWNED_H
#define STORAGE_STATE_OWNED_H

#include "storage/state/entry.h"

/* Each field rises along the log, and is 0 before its first entry. */
struct st_owned {
	uint32_t groups;  /* with slots, after the last Split */
	uint32_t frozen;  /* the number of the last Freeze */
	uint32_t adopted; /* the number of the last Adopt */
};

/*   OWNED --Close--> CLOSED --Leave--> LEFT --Adopt--> OWNED */
enum st_table_state {
	ST_TABLE_OWNED,
	ST_TABLE_CLOSED, /* only parts that are prepared already write it */
	ST_TABLE_LEFT    /* its rows are frozen, or another group's */
};

static inline bool
st_entry_changes_owner(const struct st_entry *e)
{
	return e->kind == ST_ENTRY_LEAVE || e->kind == ST_ENTRY_SPLIT ||
	       e->kind == ST_ENTRY_FREEZE || e->kind == ST_ENTRY_ADOPT;
}

/* ---- transitions ---- */

/* Whether a leader may append the entry to a log that ends in this state. */
bool st_owned_allows(const struct st_owned *o, const struct st_entry *e);
bool st_table_allows(enum st_table_state now, const struct st_entry *e);
/* Accepts any entry, because a replica must follow what is committed. */
void st_owned_take(struct st_owned *o, const struct st_entry *e);
struct st_entry st_entry_close(uint32_t table);

/* ---- the stored form, among the group's schema versions ---- */

enum st_table_state st_table_state_of(uint32_t version);
/* Takes a stored version. Returns false if it is a table's. */
bool st_owned_load(struct st_owned *o, struct st_gid gid, struct st_schema v);
/* Iterates over the versions that st_entry_changes_owner entries store; *at
 * starts at 0. */
bool st_owned_stores(
    const struct st_entry *e, uint32_t *at, struct st_schema *out);

struct kv;
/* In an engine job. The version is 0 if none is stored. */
uint32_t st_stored_version(
    struct kv *kv, struct arena *a, struct st_gid gid, uint32_t table);
uint32_t st_stored_groups(struct kv *kv, struct arena *a, struct st_gid gid);
struct st_owned st_owned_read(
    struct kv *kv, struct arena *a, struct st_gid gid);

#endif
