/* Messages that are refused for their size while they arrive. */
#ifndef WIRE_OVERSIZE_H
#define WIRE_OVERSIZE_H

#include "base/buf.h"

/* A value in binary form: 64 MB and the version byte of jsonb. */
#define WIRE_VALUE_MAX ((64u << 20) + 1)
/* A value as text: enough for 64 MB of bytea in hex. */
#define WIRE_TEXT_MAX (136u << 20)
/* Added to the type of a message whose body was skipped. */
#define WIRE_OVERSIZE 0x80u

/* Whether a message whose body has `len` bytes and begins with
 * `start` is sure to exceed a limit. False for a length that PostgreSQL's
 * protocol does not allow. */
bool wire_is_oversize(uint8_t type, size_t len, struct str start);

#endif
