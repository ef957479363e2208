/* FOR KEY SHARE and foreign key checks rely only on the keys of a row: its
 * primary key, and the columns that a foreign key could reference. See
 * doc/internals/foreign-keys.md. All functions with an arena may yield. */
#ifndef GATEWAY_KV_KEY_SHARE_H
#define GATEWAY_KV_KEY_SHARE_H

#include "gateway/worker/stmt.h"
#include "sql/source.h"

bool gw_has_unique_index(const struct gw_stmt *s, const struct cl_table *t);
/* Whether the request is FOR KEY SHARE, and COMMIT can verify the keys of its
 * rows without requiring their versions. */
bool gw_key_share_applies(
    const struct gw_stmt *s, const struct sql_get_req *what);
/* For such a request: replaces a locked row that is newer than the snapshot by
 * the snapshot's version, if only updates that kept its keys lie between. */
struct err *gw_key_share_rewind(struct sql_source *src, struct arena *a,
    const struct sql_get_req *what, struct str key, struct sql_row *row);
/* *kept: each of these rows has the same unique values now as in the snapshot.
 * For the entries of an index, the owners are compared. */
struct err *gw_keys_kept(struct sql_source *src, struct arena *a,
    const struct cl_table *t, const struct str *keys, size_t n, bool *kept);

#endif
