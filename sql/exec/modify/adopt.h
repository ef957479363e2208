/* Lets a running change go on with a newer catalog. The tables that it names or
 * has opened must have kept their definitions and indexes. It then routes rows
 * to the present partitions, and enforces the present foreign keys. */
#ifndef SQL_EXEC_MODIFY_ADOPT_H
#define SQL_EXEC_MODIFY_ADOPT_H

#include "sql/sql.h"

struct sql_exec;

/* Whether the table is the same but for its version, and has no new index. */
bool sql_table_is_unchanged(struct arena *a, const struct cl_catalog *then,
    const struct cl_catalog *now, uint32_t table);
/* 55006, for one that is not. */
struct err *sql_changed_in_use(struct arena *a, const struct cl_table *t);

/* The same error if a check or trigger condition uses whole rows of a table
 * that has other columns than in the plan. The statement would take them for
 * rows of the plan's layout. */
struct err *sql_check_whole_rows(
    const struct sql_exec *x, const struct cl_table *t, const struct expr *e);

/* Whether x runs with `env`, and `now` both concerns and suits it. */
bool sql_run_should_adopt(const struct sql_exec *x, const struct sql_env *env,
    const struct cl_catalog *now);
/* Call it after replacing env->catalog. `planned` is the catalog of the plan.
 */
struct err *sql_run_adopt(struct sql_exec *x, const struct cl_catalog *planned);

/* ---- partition/route.c ---- */
bool sql_routing_suits(
    const struct sql_exec *x, struct arena *a, const struct cl_catalog *now);
void sql_routing_reload(struct sql_exec *x);

/* ---- constraint/exec_foreign.c ---- */
bool sql_ties_suit(
    const struct sql_exec *x, struct arena *a, const struct cl_catalog *now);
struct err *sql_ties_reopen(struct sql_exec *x);

#endif
