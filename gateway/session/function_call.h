/* A FunctionCall message runs as the query SELECT function($1, ...). */
#ifndef GATEWAY_SESSION_FUNCTION_CALL_H
#define GATEWAY_SESSION_FUNCTION_CALL_H

#include "wire/function_call.h"

struct gw_session;

/* Makes that query in `a`, as an unnamed Parse message. Can yield. */
struct err *gw_function_call_query(struct gw_session *s, struct arena *a,
    uint32_t function, struct wire_parse *out);

#endif
