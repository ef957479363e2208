/* What the functions of a statement may do that the rest of it can observe. The
 * executor folds stable calls and writes rows in batches only where that makes
 * no difference. The effects of stored routines are predictions, which are
 * verified while the routines run (sql/exec/prediction.h). */
#ifndef SQL_ROUTINE_EFFECTS_H
#define SQL_ROUTINE_EFFECTS_H

#include "sql/sql.h"

enum sql_effect {
	SQL_SETS_CONFIG = 1,
	SQL_USES_SEQUENCE_STATE = 2, /* currval, lastval or setval */
	/* It writes, or reads a table that the statement writes. */
	SQL_TOUCHES_TARGET = 4,
	SQL_ROUTINE_DRAWS = 8, /* a stored routine calls nextval */
	/* A trigger or the reader may set a parameter that the statement reads.
	 */
	SQL_OTHERS_SET_CONFIG = 16,
	SQL_READER_PAUSES = 32, /* see sql_for_reader */
	SQL_READS_AHEAD = 64,   /* its reader is expected to take all rows */
	SQL_STARTS_LATER = 128, /* it pauses even before its first row */
	SQL_WHEN_OBSERVES = 256 /* see sql_when_effects */
};

#define SQL_ANY_EFFECT                                                         \
	(SQL_SETS_CONFIG | SQL_USES_SEQUENCE_STATE | SQL_TOUCHES_TARGET)

/* Both return a set of sql_effect. */
unsigned sql_builtin_effects(unsigned properties);
/* Covers the routines in `needs`, and those in the defaults and constraints of
 * the tables that are written. Their triggers are left to sql/trigger. */
unsigned sql_routine_effects(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs);
/* Whether a trigger that fires between the written rows may set a parameter. */
bool sql_triggers_set_config(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs);
/* The WHEN of an AFTER ROW trigger is evaluated as its row is written. Adds its
 * built-in calls to a statement's `effects`, and SQL_WHEN_OBSERVES if it could
 * then tell that later rows were computed before that. */
unsigned sql_when_effects(struct arena *a, const struct sql_env *env,
    const struct sql_need *needs, unsigned effects);
/* Whether PL/pgSQL statements, or routines that they run, may set one. */
bool sql_body_sets_config(
    struct arena *a, const struct sql_env *env, struct str text);
/* Whether the routine may read or write one of the tables, a set of ids. */
struct map;
bool sql_routine_uses(struct arena *a, const struct sql_env *env,
    uint32_t routine, struct map *tables);
/* Whether the trigger is *simple*: it fires BEFORE each row and only computes.
 * It can then fire among the rows of a batch, and again after a lost race. */
bool sql_trigger_is_simple(struct arena *a, const struct sql_env *env,
    const struct cl_trigger *t, uint32_t event);
/* Whether t may share rows with a table that `needs` lists as written. */
bool sql_is_written(const struct cl_catalog *c, const struct sql_need *needs,
    const struct cl_table *t);

#endif
