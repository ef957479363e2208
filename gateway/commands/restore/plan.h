/* What a RESTORE makes of each object of the backup
 * (doc/internals/online-restore.md). */
#ifndef GATEWAY_COMMANDS_RESTORE_PLAN_H
#define GATEWAY_COMMANDS_RESTORE_PLAN_H

#include "cluster/backup/layout.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/commands/restore/input.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/task/stored.h"

struct gw_restore_item {
	struct cl_object def; /* with the ids of the backup */
	/* A copy is created, or the cluster's own object of that name stands
	 * in, or neither. */
	bool copied;
	const struct cl_object *existing;
	/* Another role's object of that name, which must not stand in. */
	const struct cl_object *namesake;
	bool requested;  /* the database or table, or a part of it */
	bool needed;     /* by a copy */
	bool as_type;    /* copies have values of its type */
	bool incomplete; /* the backup may lack rows of the copy */
	/* The order of text changes, and may affect the table's partition key,
	 * or its generated columns and computed indexes. */
	bool reroutes, recomputes;
	uint32_t id;       /* of the copy */
	struct map *ranks; /* of an existing enum: rank -> struct str */
};

/* The state in the record of a stored restore. */
struct gw_restore_saved {
	struct str cluster; /* this and the next two: of the backup */
	cl_stamp stamp;
	uint32_t root;
	uint32_t first_id, root_copy;
	uint64_t digest;   /* of the plan, translations and pieces */
	struct buf loaded; /* bit i: all rows of piece i are in the copy */
	struct buf encoded;
};

struct gw_restore {
	struct gw_portal *portal;
	struct gw_backup_input *input; /* NULL: the source is a template */
	const struct cl_database
	    *created; /* what the template's copy is to be */
	const struct cl_catalog *source;
	bool same_cluster;
	const struct cl_object *root; /* the database or table in `source` */
	const struct cl_object *database; /* `root`, or its database */
	struct str name;                  /* of its copy */
	uint32_t schema;                  /* of its copy; 0: as in the backup */

	/* Each attempt to create the objects starts these again. */
	struct arena *arena;
	const struct cl_catalog *target; /* without the copies */
	struct map *items;               /* by id in the backup */
	struct gw_restore_item **work;   /* the requested and needed ones */
	uint32_t n_work, work_cap;
	struct map *names; /* that copies have taken */
	struct err **reports;
	uint32_t n_reports, reports_cap;
	bool dangling; /* a value names an object that the cluster lacks */
	bool reorders; /* an item has `reroutes` or `recomputes` */

	/* The row is a large object's. The number of a missing role could be
	 * another role's here, so the bootstrap superuser takes its place. */
	bool large_object, lacks_role;
	struct map *stale_roles; /* from gw_lo_find_stale_roles */

	struct gw_task *task;     /* NULL for a template */
	struct gw_stored *stored; /* NULL: it ends with its gateway */
	struct gw_restore_saved saved;
	bool adopted;  /* a predecessor has created the copies */
	bool in_doubt; /* a gateway's write to any copy may still arrive */
	/* From gw_restore_survey. Without it, the tables start in one group. */
	bool surveyed;
	struct cl_layout_limits limits;
	struct cl_down down;
	/* The placements whose groups split for the copies. */
	uint32_t *splitting, n_splitting;
	/* The tables to which a page of a node may still write. */
	uint32_t *unfenced, n_unfenced;

	uint64_t tables, rows;
};

/* ---- select.c ---- */

/* Decides which objects are copied, and gives them ids. */
struct err *gw_restore_select(struct gw_restore *r, struct gw_change *ch);
/* Returns the next copied item, or NULL; *at starts at 0. */
struct gw_restore_item *gw_restore_next(
    const struct gw_restore *r, uint32_t *at);
/* Queues a notice or warning for the client, and returns it. */
struct err *gw_restore_report(struct gw_restore *r, bool warning,
    const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Describes an object of the backup: "table public.t". */
const char *gw_restore_describe(
    const struct gw_restore *r, const struct cl_object *o);

/* ---- locale.c ---- */

/* For RESTORE TABLE: 42804 if the locale of the target database does not suit
 * the copies. Otherwise notes what the load must compute again. */
struct err *gw_restore_check_locale(struct gw_restore *r);
/* Adds the remedy to an error of the load that another order may have caused.
 * `e` may be NULL. */
struct err *gw_restore_explain(const struct gw_restore *r, struct err *e);

/* ---- match.c ---- */

/* Returns the item of an object of the backup. A new one is not copied. */
struct gw_restore_item *gw_restore_item(
    struct gw_restore *r, const struct cl_object *o);
/* 42804 or 42501 unless the cluster's object of that name can stand in for the
 * backup's. */
struct err *gw_restore_check_match(
    struct gw_restore *r, struct gw_restore_item *item);

/* ---- translate.c ---- */

/* Each returns the cluster's number for one of the backup. That of a built-in
 * or unknown object is unchanged. */
uint32_t gw_restore_id(struct gw_restore *r, enum cl_kind kind, uint32_t id);
uint32_t gw_restore_oid(struct gw_restore *r, uint32_t relation);
uint32_t gw_restore_reg(struct gw_restore *r, uint32_t reg, uint32_t number);
uint32_t gw_restore_type(struct gw_restore *r, uint32_t type);
/* The inverse of gw_restore_type, for a type that a copy uses. */
uint32_t gw_restore_source_type(struct gw_restore *r, uint32_t type);
struct str gw_restore_rank(
    struct gw_restore *r, uint32_t type, struct str rank);
/* Whether the bytes of a value of this type may depend on the catalog. */
bool gw_restore_translates(uint32_t type);
/* Whether the stored values of a column need no translation. */
bool gw_restore_keeps(struct gw_restore *r, const struct cl_column *c);
struct err *gw_restore_value(
    struct gw_restore *r, struct arena *a, struct val *v);
/* Appends all that the translation of the rows depends on, besides the plan. */
struct err *gw_restore_list_translations(struct gw_restore *r, struct buf *out);
/* Translates an encoded expression, which may be empty. */
struct err *gw_restore_expr(
    struct gw_restore *r, struct arena *a, struct str *encoded);

/* ---- define.c ---- */

/* Makes the definition of an item's copy in `a`, except for its name, roles and
 * placement. It shares no memory, so the caller may change every part. */
struct err *gw_restore_define(struct gw_restore *r, struct arena *a,
    const struct gw_restore_item *item, struct cl_object *out);
#define GW_MUTABLE(type, pointer) ((type *)(uintptr_t)(pointer))

/* ---- roles.c ---- */

/* Translates the roles in such a definition, and creates the missing ones. */
void gw_restore_roles(
    struct gw_restore *r, struct gw_change *ch, struct cl_object *o);

/* ---- spread.c ---- */

/* Asks a node for its limits. A large restore then waits a while for moves to
 * end, since a placement that moves gets no new groups. */
struct err *gw_restore_survey(struct gw_restore *r);
/* Adds the groups and shard lists for the rows to the change that creates the
 * tables. */
void gw_restore_spread(struct gw_restore *r, struct gw_change *ch);
/* Waits a while for the splits and moves that this has begun. */
struct err *gw_restore_await_groups(struct gw_restore *r);

/* ---- template.c ---- */

/* Takes a row of the table or sequence `id`, without its dropped columns. */
typedef struct err *gw_template_visit(
    void *arg, uint32_t id, const struct val *row);
/* Visits the rows of all copied items. 55006 if a definition has changed. */
struct err *gw_template_rows(
    struct gw_restore *r, gw_template_visit *visit, void *arg);

/* ---- record.c ---- */

/* The last step. In a database with slots, it commits the rows as inserts of
 * the journal, which decides the restore. */
struct err *gw_restore_record(struct gw_restore *r);

/* ---- resume.c ---- */

/* Sets r->saved and r->schema from a successor's record. */
struct err *gw_restore_read_task(struct gw_restore *r);
/* A client that has lost its connection may repeat its statement. This joins
 * the first one's task, or cancels it if it restores another time. */
struct err *gw_restore_join_earlier(struct gw_restore *r);
/* Lets another gateway continue, once the copies have been created. */
struct err *gw_restore_store(struct gw_restore *r);
/* Derives the plan for adopted copies again, or starts over if that differs. */
struct err *gw_restore_replan(struct gw_restore *r);
/* Gives up the adopted copies, so that the next successor creates new ones.
 * Returns the statement's error. */
struct err *gw_restore_start_over(struct gw_restore *r);
bool gw_restore_is_loaded(const struct gw_restore *r, uint32_t piece);
void gw_restore_set_loaded(struct gw_restore *r, uint32_t piece);
struct err *gw_restore_checkpoint(struct gw_restore *r, struct arena *a);

/* ---- restore.c ---- */

/* Runs all steps, commits, and sends the reports. */
struct err *gw_restore_run(struct gw_restore *r);

/* ---- the steps; all but the load are for gw_change_run ---- */

/* Only decides the items; gw_restore_create begins with it. */
struct err *gw_restore_plan(struct gw_change *ch, struct gw_restore *r);
struct err *gw_restore_create(struct gw_change *ch, void *restore);
struct err *gw_restore_complete(struct gw_change *ch, void *restore);
struct err *gw_restore_load(struct gw_restore *r);
struct err *gw_restore_fence(struct gw_change *ch, void *restore);
struct err *gw_restore_default_privileges(struct gw_change *ch, void *restore);

#endif
