/* The target of a data change, which may be a view
 * (doc/internals/policies-and-view-updates.md).
 *
 * A change to an automatically updatable view becomes a change to the relation
 * below it, until that is a table or a view with an INSTEAD OF trigger. This
 * relation is sql_change.table, and the statement's names stand for expressions
 * over its table row (policy.h). */
#ifndef SQL_REWRITE_TARGET_H
#define SQL_REWRITE_TARGET_H

#include "sql/bind/bind_int.h"

struct sql_view_column {
	struct expr *expr;   /* over the table row */
	uint32_t below;      /* its position in the relation below */
	const char *refusal; /* why it is not updatable; NULL if it is */
};

/* One automatically updatable view. */
struct sql_view_level {
	const struct cl_view *view;
	struct sql_need *need;
	struct sql_view_column *columns;
	struct expr *where; /* over the table row; NULL: none */
};

struct sql_view_path {
	struct sql_view_level *levels; /* the view that is named comes first */
	uint32_t n, cap;
	/* The view that sql_change.table stands for, or NULL. */
	const struct cl_object *instead;
	bool only; /* the last view names the table with ONLY */
};

/* Whether INSTEAD OF triggers carry out the change. */
static inline bool
sql_change_is_instead(const struct sql_change *ch)
{
	return ch->views && ch->views->instead;
}

/* Whether it writes nothing to ch->table itself. */
static inline bool
sql_change_only_reads(const struct sql_change *ch)
{
	return ch->is_source || sql_change_is_instead(ch);
}

/* Whether the statement's columns are not those of ch->table. */
static inline bool
sql_change_maps_columns(const struct sql_change *ch)
{
	return ch->views && ch->views->n;
}

/* The CL_TRIGGER_ bit of a data change; 0 for MERGE. */
uint32_t sql_event_of(enum sql_stmt_kind kind);
/* The 55000 for a view that does not take the `missing` events of a change. */
struct err *sql_not_updatable(struct arena *a, enum sql_stmt_kind kind,
    uint32_t missing, const struct cl_view *v, const char *why);
/* Sets the table, the views and the need of a change whose kind is set. 55000
 * for a view that does not take such a change. */
struct err *sql_open_target(
    struct sql_bind *b, const struct sql_name *name, struct sql_change *ch);
/* Requires a privilege on the table and on each of the views. */
void sql_target_requires(const struct sql_change *ch, uint32_t privilege);
/* Makes a query over the table row in which the target has its names. */
struct err *sql_target_query(struct sql_bind *b, const struct sql_change *ch,
    const char *alias, struct sql_query **out);
/* The same as the query that finds the rows of UPDATE, DELETE or MERGE. */
struct err *sql_target_rows(
    struct sql_bind *b, struct sql_change *ch, const char *alias);
/* Gives the last item of q, which is over a table row that starts at position
 * `offset`, the columns of the view that the change names, if any. */
void sql_show_as_view(struct sql_bind *b, const struct sql_change *ch,
    struct sql_query *q, uint32_t offset);

/* Finds the column of ch->table that an assignment to column `index` of the
 * named view goes to. 0A000 if that column is not updatable. */
struct err *sql_view_target(struct arena *a, const struct sql_change *ch,
    uint32_t index, uint32_t privilege, const struct cl_column **out);
/* Requires the privilege on that column in each of the views. */
void sql_view_need(
    const struct sql_change *ch, uint32_t index, uint32_t privilege);
/* The index of a column of the named view; 42703. */
struct err *sql_view_column_named(struct arena *a, const struct sql_change *ch,
    const char *name, int position, uint32_t *index);
/* 0A000 if INSERT would give a default to a column that is not updatable. */
struct err *sql_view_check_defaults(
    struct arena *a, const struct sql_change *ch);
/* Whether a view has a default for column `index` of ch->table. */
bool sql_view_has_default(const struct sql_change *ch, uint32_t index);
/* Binds the default that INSERT gives column `index` of ch->table: that of the
 * outermost view that has one, or else the table's. *out may be NULL. */
struct err *sql_target_default(struct sql_bind *b, const struct sql_change *ch,
    uint32_t index, struct expr **out);

/* ---- updatable.c ---- */

/* A view's query over the table row of the one relation that it reads. */
struct sql_view_query {
	const char *refusal; /* why it is not updatable; else the rest is set */
	const struct cl_object *below;
	bool only;             /* `below` is named with ONLY */
	struct sql_need *need; /* of `below` */
	struct sql_view_column *columns;
	struct expr *where;
};
struct err *sql_bind_view_query(
    struct sql_bind *b, const struct cl_view *v, struct sql_view_query *out);
/* The relation that an automatically updatable view reads, or else NULL. */
const struct cl_object *sql_view_below(
    struct arena *a, const struct sql_env *env, const struct cl_view *v);
/* Why the view cannot have a check option, or NULL. */
struct err *sql_view_refusal(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, const char **out);
/* Returns a table with the id, the name and the columns of a view. */
const struct cl_table *sql_view_as_table(
    struct arena *a, const struct cl_view *v);
/* The events, as CL_TRIGGER_ bits, for which it has an INSTEAD OF trigger. */
uint32_t sql_instead_events(
    const struct cl_catalog *c, const struct cl_view *v);
/* The events that a relation takes automatically, by rules, or also by
 * `triggers`. With a `column` number other than 0, INSERT and UPDATE must reach
 * that column. */
uint32_t sql_updatable_events(struct arena *a, const struct sql_env *env,
    const struct cl_object *o, uint32_t column, bool triggers);
/* The standard calls a view or column updatable if it takes both of these. */
static inline bool
sql_is_updatable(uint32_t events)
{
	return events & CL_TRIGGER_UPDATE && events & CL_TRIGGER_DELETE;
}
/* "local", "cascaded", or empty without a check option. */
struct str sql_view_check_option(const struct cl_view *v);

#endif
