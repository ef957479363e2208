/* The commands on functions and procedures. */
#ifndef GATEWAY_COMMANDS_ROUTINE_ROUTINE_H
#define GATEWAY_COMMANDS_ROUTINE_ROUTINE_H

#include "gateway/commands/command.h"
#include "sql/routine/signature.h"

gw_command gw_util_create_routine, gw_create_aggregate;
/* ALTER and COMMENT ON. */
gw_command gw_util_alter_routine;
gw_command gw_util_drop_routine;

/* The routine that a command names; 0A000 for a built-in function. */
struct err *gw_routine_find(struct gw_portal *p,
    const struct sql_signature *sig, enum sql_routine_word word,
    const struct cl_object **out);

/* ---- the steps of CREATE ---- */

/* Checks the arguments, and sets f->args. f->form must be set. */
struct err *gw_routine_read_args(
    struct gw_portal *p, const struct sql_signature *sig, struct cl_routine *f);
/* Sets the result type from the RETURNS clause, which may be NULL, and the
 * output arguments. */
struct err *gw_routine_read_result(struct gw_portal *p,
    const struct sql_typename *returns, struct cl_routine *f);
/* 42P13 if `type` is polymorphic and no input of f determines it. */
struct err *gw_routine_check_resolvable(
    struct gw_portal *p, const struct cl_routine *f, uint32_t type);
/* Applies the options and SET clauses of CREATE or ALTER to f. */
struct err *gw_routine_read_options(
    struct gw_portal *p, const struct sql_routine *tree, struct cl_routine *f);

/* Creates the routine, whose id is not looked at, or with `replace` gives the
 * one with that signature the new definition. `check`, unless NULL, sees the
 * routine in a catalog that already has it, and may refuse it. */
typedef struct err *gw_routine_check(
    struct gw_portal *p, const struct sql_env *env, const struct cl_routine *f);
struct err *gw_routine_store(struct gw_portal *p, const struct cl_routine *f,
    bool replace, gw_routine_check *check);

#endif
