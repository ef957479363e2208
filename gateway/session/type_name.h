/* Type names that a statement has as values. */
#ifndef GATEWAY_SESSION_TYPE_NAME_H
#define GATEWAY_SESSION_TYPE_NAME_H

#include "gateway/session/context.h"

/* Resolves a text such as "varchar(3)[]" by the session's search path. */
struct err *gw_session_type_named(struct gw_session *s, struct arena *a,
    struct str text, struct sql_declared *out);

#endif
