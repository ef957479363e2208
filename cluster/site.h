/* What a primary and its standbys share, and what each keeps to itself
 * (doc/internals/standby.md). These are pure functions. */
#ifndef CLUSTER_SITE_H
#define CLUSTER_SITE_H

#include "cluster/catalog.h"
#include "cluster/marks.h"
#include "cluster/msg.h"

/* Returns zeros for a catalog without a cluster, and for NULL. */
const struct cl_site *cl_site_of(const struct cl_catalog *c);
const char *cl_site_role_name(uint32_t role);
/* Whether users cannot write: at a witness, or in any role but the primary's.
 */
bool cl_catalog_is_read_only(const struct cl_catalog *c);
/* The cluster id in the files of the archive; 16 bytes. */
const uint8_t *cl_site_archive_id(const struct cl_cluster *cluster);
bool cl_site_is_valid(const struct cl_site *s);
/* A name becomes part of a file name. */
bool cl_site_name_is_valid(struct str name);
#define CL_SITE_NAME_RULE                                                      \
	"A name has 1 to 63 lower-case letters, digits, hyphens and "          \
	"underscores."

static inline bool
cl_role_follows(uint32_t role)
{
	return role == CL_SITE_STANDBY || role == CL_SITE_PROMOTING;
}

static inline bool
cl_role_is_displaced(uint32_t role)
{
	return role == CL_SITE_DISPLACED || role == CL_SITE_REJOINING;
}

/* Names a state of the newest lap of ids. The catalog leader of a standby
 * records it in checked_lap once its nodes are ready for the next state. */
static inline uint32_t
cl_site_lap_step(const struct cl_id_reuse *r)
{
	return r->lap * 4 + r->state;
}

/* ---- the era as a precondition ---- */

/* A proposal with this condition may write on a standby. It logs the era in its
 * group, after which no leader with an older catalog accepts a write. */
struct cl_cond cl_site_cond(uint32_t era);
bool cl_cond_is_site(const struct cl_cond *c);
/* Returns such a condition, which is the first of its proposal; or NULL. */
const struct cl_cond *cl_propose_site_cond(const struct cl_propose *m);

/* ---- shared and local parts of the catalog ---- */

/* Whether all objects of the kind are local. */
bool cl_kind_is_local(enum cl_kind kind);
/* Copies the local fields from an object of the same kind. */
void cl_site_keep_local(struct cl_object *o, const struct cl_object *local);
/* Returns cl_cluster.settings with the primary's session parameters, and the
 * local options of the programs. cl_site_keep_local keeps all local ones. */
struct str cl_site_settings(
    struct arena *a, struct str primary, struct str local);
/* Whether two versions of an object differ in anything but local fields. Either
 * may be NULL or deleted. */
bool cl_site_differs(
    struct arena *a, const struct cl_object *x, const struct cl_object *y);

/* ---- the primary's placements ---- */

/* What a standby follows of a placement. Pins become their number, because they
 * name the other site's nodes. */
struct cl_origin {
	uint32_t id;
	uint32_t replication; /* 0: as the cluster says */
	bool plain;           /* its keys have the layout from before ranges */
	struct str zones, leader_zone;
};

struct cl_origin cl_origin_of(const struct cl_placement *p);
bool cl_origins_equal(const struct cl_origin *x, const struct cl_origin *y);
void cl_origin_put(struct buf *list, const struct cl_origin *o);
/* Returns false at the end of the list. The texts are views. */
bool cl_origin_next(struct cur *list, struct cl_origin *out);
bool cl_origin_find(struct str list, uint32_t id, struct cl_origin *out);

/* The value of cl_table.origin for a table of the primary. */
static inline uint32_t
cl_origin_number(const struct cl_table *t)
{
	uint32_t id = t->goes_to ? t->goes_to : t->placement;

	return id == CL_PLACEMENT_DEFAULT ? 0 : id;
}

static inline uint32_t
cl_origin_placement(uint32_t number)
{
	return number ? number : CL_PLACEMENT_DEFAULT;
}

#endif
