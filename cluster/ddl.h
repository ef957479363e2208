/* A catalog change: the conditions and writes of one proposal to the catalog
 * group, built against one snapshot.  Whatever the builder looked at is a
 * condition, so of two concurrent changes that touch one name or one object the
 * first wins and the second is told so (CL_FALSE), re-reads and decides again.
 *
 *   d = cl_ddl_new(a, catalog);
 *   cl_ddl_require(d, CL_SCHEMA, schema);
 *   t.id = cl_ddl_ids(d, 1);
 *   cl_ddl_create(d, &object);
 *   TRY(cl_ddl_propose(d, &propose));
 *
 * The first condition and the last write of a key count, so an object may be
 * created and replaced in one change. */
#ifndef CLUSTER_DDL_H
#define CLUSTER_DDL_H

#include "cluster/catalog.h"
#include "cluster/msg.h"

struct cl_ddl;

/* The builder holds a reference to the snapshot for as long as the arena lives.
 */
struct cl_ddl *cl_ddl_new(struct arena *a, struct cl_catalog *c);
/* The first of n new ids in a row: of databases, schemas, tables, roles; of
 * members; of placements. n 0 only touches the counter: what moves a thing into
 * a container does this (see cl_ddl_drop). When they are used up, it returns
 * stand-ins with which the caller can go on, and cl_ddl_propose fails. */
uint32_t cl_ddl_ids(struct cl_ddl *d, uint32_t n);
/* The lap of the ids that were taken last (object_ids.h). */
uint32_t cl_ddl_lap(struct cl_ddl *d);
/* Takes at most n ids of one lap for no object, and returns their number. */
uint32_t cl_ddl_skip_ids(struct cl_ddl *d, uint32_t n);
/* Returns the first of n new fences. */
uint32_t cl_ddl_fences(struct cl_ddl *d, uint32_t n);
/* Takes the ids, fences and placement ids that have led to this counter in
 * another change of the same snapshot. This change must have taken none. */
void cl_ddl_take_as(struct cl_ddl *d, const struct cl_counter *to);
/* Takes the object ids and fences that another site's counter has taken. */
void cl_ddl_follow_ids(struct cl_ddl *d, const struct cl_counter *to);
/* Whether the change writes anything so far. */
bool cl_ddl_has_writes(const struct cl_ddl *d);
/* Lets the change include temporary objects, whose ids are taken from *free.
 * They are left out of the proposal: the caller applies them by itself. */
void cl_ddl_allow_temp(struct cl_ddl *d, struct cl_id_range *free);
/* As cl_ddl_ids, for what is created in a schema or for a table: temporary ids
 * if `parent` is temporary. */
uint32_t cl_ddl_ids_in(struct cl_ddl *d, uint32_t parent, uint32_t n);
/* The objects that the change writes or deletes, in its arena. */
const struct cl_object **cl_ddl_objects(struct cl_ddl *d, size_t *n);
/* The temporary objects that the change writes or deletes, in its arena. */
const struct cl_object **cl_ddl_temp_objects(struct cl_ddl *d, size_t *n);
/* Whether it changes temporary objects and nothing else. */
bool cl_ddl_only_temp(const struct cl_ddl *d);
uint32_t cl_ddl_member_id(struct cl_ddl *d);
uint32_t cl_ddl_placement_ids(struct cl_ddl *d, uint32_t n);
/* A new object, under its name if it has one (cl_object_name): neither may
 * exist. Its `stamp`, `version` are not looked at. Copied at once. */
void cl_ddl_create(struct cl_ddl *d, const struct cl_object *o);
/* Replaces an object of the snapshot, or made in this change, if it is still
 * the one the snapshot holds; the name may be another (rename). */
void cl_ddl_replace(struct cl_ddl *d, const struct cl_object *o);
/* Removes an object of the snapshot and its name. Dropping what contains, owns
 * or serves others (database, schema, role, sequence) also requires that no id
 * was taken since the snapshot: what was made in it meanwhile took one. */
void cl_ddl_drop(struct cl_ddl *d, enum cl_kind kind, uint32_t id);
/* The object must still be the one the snapshot holds. */
void cl_ddl_require(struct cl_ddl *d, enum cl_kind kind, uint32_t id);
/* Of the changes that say this, only one is applied to a snapshot. So they may
 * rest on what no condition could name: that nothing refers to an index, that a
 * table has no other ones. */
void cl_ddl_in_turn(struct cl_ddl *d);
/* Removes the condition on the id counter that drops have added. The caller
 * must have holds that keep other changes away from the dropped objects. */
void cl_ddl_out_of_turn(struct cl_ddl *d);
/* An upper bound of what the writes so far add to the proposal. */
size_t cl_ddl_bytes(const struct cl_ddl *d);
/* The object after what the change has done so far; NULL: there is none. */
const struct cl_object *cl_ddl_find(
    struct cl_ddl *d, enum cl_kind kind, uint32_t id);
/* Whether something of the schema has this name after what the change has done
 * so far: a table, a sequence or an index. */
bool cl_ddl_named(struct cl_ddl *d, uint32_t schema, struct str name);
/* The snapshot with what the change has done so far, of the same version. Lives
 * as long as the arena. */
struct cl_catalog *cl_ddl_outcome(struct cl_ddl *d);
/* Sends copies to where members and settings want them, with this change's own
 * (cl_placement_follow). False: nothing moves because of it. */
bool cl_ddl_follow(struct cl_ddl *d);
/* Lets a placement split into that many groups; false if it cannot now. */
bool cl_ddl_split(
    struct cl_ddl *d, const struct cl_object *placement, uint32_t groups);
/* Does that for every placement with too few groups for the nodes; call it
 * before cl_ddl_follow. Groups do not merge, so callers leave it out while a
 * node is down: a node that joins then is probably its replacement. */
bool cl_ddl_spread(struct cl_ddl *d);
/* The names of members whose builds lack that feature level, for a message; in
 * the change's arena. The change rests on all members staying as they are. */
struct str cl_ddl_lagging(struct cl_ddl *d, uint32_t level);
/* 55000 unless the cluster's feature level is that at least. */
struct err *cl_ddl_need(struct cl_ddl *d, uint32_t level);
/* Members come or go with this change: who hands out slots by the members as
 * they were (CL_CLUSTER is required) has to do it again. */
void cl_ddl_members(struct cl_ddl *d);
/* Fills group, conditions and writes (they live in the builder's arena) and
 * leaves the rest. 54000: ids used up, or an object beyond CL_VALUE_MAX; 55000:
 * the cluster's feature level is too low for it. */
struct err *cl_ddl_propose(struct cl_ddl *d, struct cl_propose *p)
    __attribute__((warn_unused_result));

/* The first rows of a new cluster. */
struct cl_bootstrap {
	uint8_t cluster[16]; /* its id, random */
	uint32_t slots;
	uint32_t replication;
	uint32_t incarnation; /* of member 1 */
	uint32_t postgres;    /* the version that clients see; 0: 15 */
	uint32_t level;       /* the cluster's, and that of member 1 */
	struct str alias, addr, zone;
	struct str user; /* empty, or a superuser with a database of its name */
	struct str verifier; /* of the superusers' password, or empty */
	uint32_t min_groups;
	bool ordered; /* this and the next: as in struct cl_cluster */
	struct str mock_secret;
	struct cl_locale
	    locale; /* of the databases, from CL_FEATURE_LOCALES on */
};
/* Counter, cluster, member 1, the catalog's placement (on member 1) and the
 * default one (slots not handed out), role postgres, database postgres with
 * schema public, and the user's. All keys must be absent; row stamps are 0. */
void cl_catalog_bootstrap(
    struct arena *a, const struct cl_bootstrap *how, struct cl_propose *p);

/* Creates schema public of a new database, in a cluster at `level`. */
void cl_ddl_create_public(
    struct cl_ddl *d, uint32_t id, uint32_t database, uint32_t level);

#endif
