/* The catalog objects from which a system relation makes its rows.
 *
 * A lookup and a scan run the same code over different lists. A list may have
 * more objects than the key needs, also of other databases, because gw_emit
 * drops rows with another key. It has no object twice and no unnamed one. */
#ifndef GATEWAY_SYSTEM_CANDIDATES_H
#define GATEWAY_SYSTEM_CANDIDATES_H

#include "gateway/system/relation.h"

struct gw_candidates {
	const struct cl_object **items; /* by id, in the fill's arena */
	uint32_t n, cap;
};

/* The relations, types and routines of the current database, in the schemas
 * that the query needs. */
struct gw_candidates gw_in_database(struct gw_fill *f);
/* All objects of a kind, in any database. */
struct gw_candidates gw_of_kind(struct gw_fill *f, enum cl_kind kind);
/* The objects that have this name or OID, or a part with it, such as a primary
 * key, a CHECK constraint or an array type. */
struct gw_candidates gw_with_name(struct gw_fill *f, struct str name);
/* The same, and the domains whose NOT NULL may be named after them so. */
struct gw_candidates gw_with_constraint(struct gw_fill *f, struct str name);
struct gw_candidates gw_with_oid(struct gw_fill *f, uint32_t oid);
/* Chooses among the three above. The key of the lookup, if there is one, must
 * be the name or OID of an object or part. */
struct gw_candidates gw_candidates(struct gw_fill *f);
/* The tables that may have a constraint with this name in information_schema.
 */
struct gw_candidates gw_tables_with_constraint(
    struct gw_fill *f, struct str name);
/* Adds the tables whose foreign keys refer to those of the list. */
struct gw_candidates gw_tables_around(
    struct gw_fill *f, struct gw_candidates list);

/* Returns the next candidate of a kind, or NULL; *at starts at 0. */
const struct cl_object *gw_next_candidate(
    const struct gw_candidates *list, enum cl_kind kind, size_t *at);

#endif
