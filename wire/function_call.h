/* The FunctionCall message, which drivers use for large objects. */
#ifndef WIRE_FUNCTION_CALL_H
#define WIRE_FUNCTION_CALL_H

#include "wire/msg.h"

/* Returns the arguments and the result format as those of an unnamed Bind. */
struct err *wire_function_call_read(struct arena *a, struct str body,
    uint32_t *function, struct wire_bind *out);

#endif
