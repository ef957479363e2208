/* The dependencies between the objects of a snapshot: the needs that
 * cluster/needs.h lists, resolved. Each call costs what it finds. */
#ifndef GATEWAY_SCHEMA_DEPEND_H
#define GATEWAY_SCHEMA_DEPEND_H

#include "cluster/needs.h"

struct gw_dependency {
	const struct cl_object *object; /* the dependent one */
	enum cl_subobject part;         /* what is dropped with `on` */
	uint32_t index;                 /* of the column or check */
	/* What it needs: all kinds that take part share one range of ids. */
	const struct cl_object *on;
	uint32_t type; /* if not 0: it needs `on` as the type with this OID */
	uint32_t on_column; /* if not 0: it needs the column with this id */
	bool owned;         /* it goes with `on` even without CASCADE */
	bool in_sql;        /* a stored definition refers to `on` */
	bool by_fields;     /* with a note that only lists its fields */
	bool by_constant;   /* with a reg* constant */
};

/* Whether the dependent object has values or SQL that need the fields of `on`
 * as they are. `bound` is cl_definitions_are_bound: definitions then follow a
 * type, except the trees of indexes. A routine always takes its types as they
 * are when it is called. */
static inline bool
gw_stores_type(const struct gw_dependency *d, bool bound)
{
	enum cl_kind kind = d->object->kind;

	if (bound && (d->in_sql || kind == CL_VIEW) && kind != CL_INDEX &&
	    kind != CL_STATISTICS)
		return false;
	return d->type && kind != CL_ROUTINE && kind != CL_OPERATOR &&
	       kind != CL_CAST;
}

struct gw_dependencies {
	struct gw_dependency *items;
	uint32_t n, cap;
};

static inline bool
gw_is_matview(const struct cl_object *o)
{
	return o->kind == CL_TABLE && o->u.table.query;
}

/* The object that a need means, or NULL. */
const struct cl_object *gw_need_target(
    const struct cl_catalog *c, const struct cl_need *need);
/* What depends directly on `on`, in `a`, in the reverse of the order in which
 * DROP reports it. */
struct gw_dependencies gw_dependents(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *on);

/* A search through indirect dependents. It returns the dependencies on its
 * start, and on each object that the caller follows. */
struct gw_depend_walk;
struct gw_depend_walk *gw_depend_walk(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *start);
const struct gw_dependency *gw_depend_next(struct gw_depend_walk *w);
/* Returns false, and does nothing, if `o` was followed before. */
bool gw_depend_follow(struct gw_depend_walk *w, const struct cl_object *o);

/* Sorts by kind and id, removes duplicates, and returns how many are left. */
uint32_t gw_sort_objects(const struct cl_object **objects, uint32_t n);

/* What depends on the column at `position` of a table or type: its indexes,
 * checks, sequences and foreign keys, which are `owned`, and the views,
 * generated columns and foreign keys that refer to it.  env->catalog is the
 * table's snapshot. */
struct sql_env;
struct gw_dependencies gw_column_users(struct arena *a,
    const struct sql_env *env, const struct cl_object *table,
    uint32_t position);
/* Whether a definition of `o` uses the column or field at `position` of `of`.
 */
bool gw_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_object *o, const struct cl_object *of, uint32_t position);
/* Sets *out for a view or materialized view; false for any other object. */
bool gw_as_view(
    struct arena *a, const struct cl_object *o, struct cl_view *out);
/* Lists the ids of the tables whose primary key makes a GROUP BY of `o` valid,
 * and returns how many. */
uint32_t gw_grouping_keys(struct arena *a, const struct sql_env *env,
    const struct cl_object *o, uint32_t **tables);

/* For an object that is about to be created or replaced: 42704 if something
 * that it needs is gone from the snapshot, and 0A000 if it is permanent and
 * needs something temporary.  The object may need itself. */
struct err *gw_dependencies_check(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o);
/* What one object needs, in `a` and in no order. */
struct gw_dependencies gw_dependencies_needed(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o);
/* Whether it needs a temporary object. */
bool gw_needs_temporary(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o);

/* Whether f has a referencing column that is dropped with this column of t:
 * that column itself, or its namesake in the same tree of partitions. */
bool gw_foreign_loses_column(const struct cl_catalog *c,
    const struct cl_foreign *f, const struct cl_table *t, struct str column);

#endif
