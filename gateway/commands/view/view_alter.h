/* The options of views, and the defaults of their columns. */
#ifndef GATEWAY_COMMANDS_VIEW_VIEW_ALTER_H
#define GATEWAY_COMMANDS_VIEW_VIEW_ALTER_H

#include "gateway/commands/create.h"

/* Checks the options and sets them in *list: 22023. */
struct err *gw_view_options(
    struct arena *a, const struct sql_options *options, struct str *list);
/* 0A000 if the view has a check option but is not automatically updatable. */
struct err *gw_view_may_check(
    struct arena *a, const struct sql_env *env, const struct cl_view *v);
/* Runs an ALTER VIEW, or ALTER TABLE of a view, that only has SET, RESET, SET
 * DEFAULT and DROP DEFAULT. *handled is false for any other statement. */
struct err *gw_alter_view(struct gw_portal *p, bool *handled);

#endif
