/* The kinds of definable objects, and what their commands share. */
#ifndef GATEWAY_COMMANDS_DEFINE_KINDS_H
#define GATEWAY_COMMANDS_DEFINE_KINDS_H

#include "gateway/commands/define/define.h"

extern const struct gw_definable gw_operators, gw_casts, gw_event_triggers,
    gw_publications, gw_subscriptions, gw_absent_kinds;

/* For gw_definable.find, of a kind whose names are unique in a database. */
struct err *gw_define_find_in_database(struct gw_portal *p,
    const struct sql_define_object *name, const struct cl_object **out);
/* 42601 if options->items[i] repeats an earlier one. */
struct err *gw_define_option_once(
    struct arena *a, const struct sql_options *options, uint32_t i);
/* Resolves the two types of an object's name. An absent one gives 0. */
struct err *gw_define_types(
    struct gw_portal *p, const struct sql_define_object *name, uint32_t out[2]);
/* Requires USAGE on each type that is not 0. */
struct err *gw_define_use_types(
    struct gw_portal *p, const uint32_t *types, uint32_t n);
/* Names a type in the message about a missing object. With IF EXISTS,
 * PostgreSQL repeats it as the grammar spells it. */
const char *gw_define_missing_type(
    struct gw_portal *p, const struct sql_typename *t, uint32_t oid);

#endif
