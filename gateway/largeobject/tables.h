/* The relations of the hidden schema (sql/bind/large_object.h). */
#ifndef GATEWAY_LARGEOBJECT_TABLES_H
#define GATEWAY_LARGEOBJECT_TABLES_H

#include "gateway/session/context.h"
#include "sql/bind/large_object.h"

#define GW_LO_PAGE 2048 /* bytes; a part of the stored form */

/* The columns of table "objects". Its ACL is NULL by default. Otherwise `roles`
 * has the grantee and the grantor of each element of `rights`. */
enum {
	GW_LO_OID,
	GW_LO_OWNER,
	GW_LO_SIZE,
	GW_LO_ROLES,
	GW_LO_RIGHTS,
	GW_LO_COMMENTED,
	GW_LO_COLUMNS
};

/* Tests whether the session's database has the table. If the cached catalog
 * lacks it, this asks the catalog leader. */
struct err *gw_lo_has_table(
    struct gw_session *s, struct arena *a, const char *name, bool *has);
/* Creates "objects" with its pages and sequence, or later "comments", unless it
 * exists. This is not a part of the session's transaction. */
struct err *gw_lo_need_table(
    struct gw_session *s, struct arena *a, const char *name);
/* Draws up to n OIDs, and returns the last. An object may have it already. */
struct err *gw_lo_draw_oid(
    struct gw_session *s, struct arena *a, uint32_t n, uint32_t *oid);

/* The row and `a` last for one call. */
typedef struct err *gw_lo_visit(
    void *arg, struct arena *a, const struct val *row);
/* Visits the rows of "objects" or "comments" without a nested statement; only
 * one if `oid` is not 0. A NULL table has no rows. */
struct err *gw_lo_scan(struct sql_source *source, struct arena *a,
    const struct cl_object *table, uint32_t oid, gw_lo_visit *visit, void *arg);

#endif
