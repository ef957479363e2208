/* What the commands for collations and text search objects share. */
#ifndef GATEWAY_COMMANDS_DEFINE_TEXT_OBJECT_H
#define GATEWAY_COMMANDS_DEFINE_TEXT_OBJECT_H

#include "gateway/commands/define/define.h"
#include "sql/bind/text_object.h"

extern const struct gw_definable gw_collations, gw_ts_configs,
    gw_ts_dictionaries;

/* For gw_definable.find. */
struct err *gw_text_object_find(struct gw_portal *p,
    const struct sql_define_object *name, const struct cl_object **out);
/* Creates `o` under the statement's name, and gives it to the current role. */
struct err *gw_text_object_create(struct gw_portal *p, struct cl_object *o);
/* Lets `edit` change a copy of the statement's object, and stores the result.
 * It is called again after a concurrent change. */
typedef struct err *gw_text_object_edit(
    struct gw_portal *p, struct cl_object *o);
struct err *gw_text_object_alter(
    struct gw_portal *p, gw_text_object_edit *edit);

/* An attribute's value as text or as a name; 42601 if it has none. */
struct err *gw_attribute_text(
    struct arena *a, const struct sql_attribute *x, struct str *out);
struct err *gw_attribute_name(
    struct arena *a, const struct sql_attribute *x, struct sql_name *out);

#endif
