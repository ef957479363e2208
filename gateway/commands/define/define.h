/* The commands of sql/ast/ast_define.h, and what each kind contributes. */
#ifndef GATEWAY_COMMANDS_DEFINE_DEFINE_H
#define GATEWAY_COMMANDS_DEFINE_DEFINE_H

#include "gateway/commands/target.h"
#include "sql/ast/ast_define.h"

struct gw_definable {
	enum cl_kind kind;
	/* Finds an object of the catalog. Fails with 42704, 42883, 42P01 or
	 * 3F000 if it is missing, and with gw_define_built_in if it is built
	 * in.
	 */
	struct err *(*find)(struct gw_portal *p,
	    const struct sql_define_object *name, const struct cl_object **out);
	struct err *(*create)(struct gw_portal *p, const struct sql_define *d);
	struct err *(*alter)(struct gw_portal *p, const struct sql_define *d);
	/* Replaces the usual test of ownership, unless it is NULL. */
	struct err *(*must_own)(struct gw_portal *p, const struct cl_object *o);
	/* Runs for each object that is about to be dropped; may be NULL. */
	struct err *(*before_drop)(
	    struct gw_portal *p, const struct cl_object *o);
	struct err *(*after_drop)(struct gw_portal *p); /* may be NULL */
};

gw_command gw_util_define;

/* Finds the object that the statement names, and requires its ownership. */
struct err *gw_define_find(struct gw_portal *p, const struct cl_object **out);
/* Returns the error for a change of a built-in object, such as `collation "C"`.
 */
struct err *gw_define_built_in(struct gw_portal *p, const char *description);
/* Returns "name" or "schema.name", without quotes. */
const char *gw_written_name(struct arena *a, const struct sql_name *n);

#endif
