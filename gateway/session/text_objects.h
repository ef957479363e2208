/* Resolves regcollation, regconfig and regdictionary for a session. */
#ifndef GATEWAY_SESSION_TEXT_OBJECTS_H
#define GATEWAY_SESSION_TEXT_OBJECTS_H

#include "expr/scalar/reg.h"

extern const struct ex_text_objects gw_text_objects;

struct gw_session;

/* Replaces a new value of default_text_search_config by the qualified name of
 * that configuration. 22023 if there is none. */
struct err *gw_qualify_search_config(
    struct gw_session *s, struct arena *a, const char **value);

#endif
