/* Notices of the levels that only RAISE produces. */
#ifndef WIRE_NOTICE_H
#define WIRE_NOTICE_H

#include "wire/msg.h"

/* Like wire_error, but names the severity `level`, such as "LOG". */
void wire_error_as(struct buf *b, const struct err *e, const char *level);

#endif
