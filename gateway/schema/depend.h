/* The dependencies between catalog objects.  They are not stored: each follows
 * from the fields of the dependent object, so the two cannot disagree. */
#ifndef GATEWAY_SCHEMA_DEPEND_H
#define GATEWAY_SCHEMA_DEPEND_H

#include "cluster/catalog.h"

/* What goes when the object that it depends on is dropped. */
enum gw_part {
	GW_WHOLE,
	GW_COLUMN,  /* of a table, or a field of a composite type */
	GW_DEFAULT, /* of a table's column */
	GW_CHECK
};

struct gw_dependency {
	const struct cl_object *object; /* the dependent one */
	enum gw_part part;
	uint32_t index; /* of the column or check */
	/* What it needs: all kinds that take part share one range of ids. */
	const struct cl_object *on;
	uint32_t type; /* if not 0: it needs `on` as the type with this OID */
	uint32_t on_column; /* if not 0: it needs the column with this id */
	bool owned;         /* it goes with `on` even without CASCADE */
};

/* Whether the dependent object rests on the fields that `on` has as a type. A
 * routine takes its types as they are when it is called. */
static inline bool
gw_stores_type(const struct gw_dependency *d)
{
	return d->type && d->object->kind != CL_ROUTINE;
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

/* As cl_kind_name, which calls a materialized view a table. */
static inline const char *
gw_object_kind(const struct cl_object *o)
{
	return gw_is_matview(o) ? "materialized view" : cl_kind_name(o->kind);
}

/* All dependencies in a snapshot, in `a`, ordered by the id of what is needed
 * and then in the reverse of the order in which DROP reports them. */
struct gw_dependencies gw_dependencies_of(
    struct arena *a, const struct cl_catalog *c);
/* The position of the first one on the object with this id; the others follow.
 */
uint32_t gw_dependencies_on(const struct gw_dependencies *all, uint32_t id);

/* What depends on the column at `position` of a table: its indexes, checks,
 * sequences and foreign keys, which are `owned`, and the views, generated
 * columns and foreign keys that refer to it.  `all` and env->catalog are those
 * of the table's snapshot. */
struct sql_env;
struct gw_dependencies gw_column_users(struct arena *a,
    const struct gw_dependencies *all, const struct sql_env *env,
    const struct cl_object *table, uint32_t position);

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

#endif
