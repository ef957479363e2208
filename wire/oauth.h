/* The SASL mechanism OAUTHBEARER (RFC 7628), as PostgreSQL 18 speaks it. */
#ifndef WIRE_OAUTH_H
#define WIRE_OAUTH_H

#include "base/buf.h"
#include "base/err.h"

#define WIRE_OAUTH "OAUTHBEARER"
/* All that a client sends after the server's refusal. */
#define WIRE_OAUTH_END STR("\1")

/* Reads the client's first message (08P01). An empty *token asks for the
 * provider. No error quotes the message. */
struct err *wire_oauth_read(
    struct arena *a, struct str data, struct str *token);

#endif
