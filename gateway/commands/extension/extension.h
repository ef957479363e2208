/* What the files of CREATE EXTENSION and ALTER EXTENSION share. */
#ifndef GATEWAY_COMMANDS_EXTENSION_EXTENSION_H
#define GATEWAY_COMMANDS_EXTENSION_EXTENSION_H

#include "gateway/extension/package.h"
#include "gateway/schema/change.h"
#include "gateway/session/portal.h"

struct ex_extension;

/* The extension that a statement names, or one that CASCADE installs for it. */
struct gw_extension_request {
	const char *name;
	const char *schema, *version; /* NULL: not given */
	bool if_not_exists, cascade;
	const struct gw_extension_request *required_by; /* or NULL */
	const struct sql_env *env; /* of the statement that creates it */
	struct cl_extension def;
	bool created;
	bool cascaded; /* its built-in prerequisite was installed with it */
};

/* ---- util_extension.c ---- */

struct err *gw_extension_create(
    struct gw_portal *p, struct gw_extension_request *r);
/* Returns the installed extension, or NULL. It asks the catalog leader, because
 * another gateway may have changed it. */
const struct cl_object *gw_extension_installed(
    struct gw_portal *p, const char *name);
/* Sets the database, name, owner and schema of r->def. `schema` may be NULL. */
struct err *gw_extension_define(
    struct gw_portal *p, struct gw_extension_request *r, const char *schema);
/* Begins the change that creates r->def. If the name is taken by now, it sets
 * ch->nothing, and fails unless the request has IF NOT EXISTS. */
struct err *gw_extension_check_new(
    struct gw_change *ch, struct gw_extension_request *r);
/* Checks that the built-in members of x fit into the schema of the new
 * extension `def`, and gives them their initial privileges. */
struct err *gw_extension_admit_members(struct gw_change *ch,
    const struct sql_env *env, const struct ex_extension *x,
    struct cl_extension *def);
struct err *gw_extension_missing(
    struct arena *a, struct str required, bool creating);
struct err *gw_extension_no_path(
    struct arena *a, const char *name, const char *from, const char *to);
void gw_extension_notice_current(
    struct gw_portal *p, const char *name, const char *version);

/* ---- scripted.c ---- */

struct err *gw_extension_install_scripted(
    struct gw_portal *p, struct gw_extension_request *r);
struct err *gw_extension_update_scripted(
    struct gw_portal *p, struct gw_extension_request *r);

/* ---- script_run.c ---- */

/* Makes p->env show what the statement has done so far. */
void gw_extension_catch_up(struct gw_portal *p);
/* 42501 unless the current role may run the script. */
struct err *gw_script_authorize(
    struct gw_portal *p, const char *name, const struct gw_script *script);
/* The extension's object must have the script's version and requirements. */
struct err *gw_script_run(
    struct gw_portal *p, uint32_t extension, const struct gw_script *script);

#endif
