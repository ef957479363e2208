/* The privileges that a statement requires.
 *
 * The binder adds a *need* for each mention of a relation, and notes the
 * columns that the statement reads or assigns.  Every execution checks all
 * needs before it plans, so the result does not depend on the rows or the plan.
 * What the executor reads and writes by itself, such as the other side of a
 * foreign key, needs no privilege. */
#ifndef SQL_ACCESS_NEED_H
#define SQL_ACCESS_NEED_H

#include "cluster/privilege.h"
#include "sql/sql.h"

struct sql_need {
	struct sql_need *next;
	enum cl_kind kind; /* of a table, view or sequence */
	uint32_t id;
	uint32_t role; /* the owner of the view that names it; 0: the caller */
	uint32_t privileges;
	uint32_t
	    whole; /* those of them for which column privileges do not do */
	uint8_t *columns; /* by column id: the privileges needed there */
	uint32_t n_columns;
	uint32_t function; /* of an extension: the member that is called */
	/* If set, the need is of this system relation instead. */
	const struct sql_virtual *system;
	bool xmin; /* the statement names that system column */
};

/* A need of the relation without privileges so far. */
struct sql_need *sql_need_new(struct arena *a, const struct cl_catalog *c,
    enum cl_kind kind, uint32_t id);
/* Adds SELECT, INSERT, UPDATE or REFERENCES on the column with this id. Column
 * 0 asks for the privilege on the relation itself. `need` may be NULL. */
void sql_need_column(
    struct sql_need *need, uint32_t column, uint32_t privilege);
/* Adds SELECT on the columns of an index, or of the primary key if x is NULL.
 */
void sql_need_key(
    struct sql_need *need, const struct cl_table *t, const struct cl_index *x);
/* Checks a list of needs: 42501. */
struct err *sql_needs_check(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs);
/* Checks one privilege on n columns of a table or view, or on any column if n
 * is 0. */
struct err *sql_require_columns(struct arena *a, const struct sql_env *env,
    uint32_t table, const uint32_t *columns, uint32_t n, uint32_t privilege);

/* Whether the table's policies apply to the role; 0 is a superuser. */
bool sql_row_security_active(
    const struct cl_catalog *c, uint32_t role, const struct cl_table *t);
/* Whether an error message may show the caller the values of these columns. */
bool sql_may_see(const struct sql_env *env, uint32_t table,
    const uint32_t *columns, uint32_t n);
/* The same for the key of an index. */
bool sql_may_see_key(const struct sql_env *env, const struct cl_index *x);

/* Refuses a system relation unless `role` is 0 or a superuser. */
struct err *sql_require_virtual(struct arena *a, const struct cl_catalog *c,
    uint32_t role, const struct sql_virtual *v);
/* For using an object of another database than the session's: CONNECT, and
 * the rules of authentication. */
struct err *sql_require_database(
    struct arena *a, const struct sql_env *env, const struct cl_database *db);
/* USAGE on a schema that a name is looked up in: 42501. */
struct err *sql_require_schema(
    struct arena *a, const struct sql_env *env, uint32_t schema);
bool sql_view_has_option(const struct cl_view *v, struct str option);
/* The role whose privileges count inside the view; 0: the caller's. */
uint32_t sql_view_definer(const struct cl_catalog *c, const struct cl_view *v);

/* Whether sql_needs_check has failed for a materialized view without data. */
bool sql_is_unpopulated(const struct err *e);

#endif
