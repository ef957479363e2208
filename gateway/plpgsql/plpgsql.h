/* The PL/pgSQL interpreter, as sessions and commands see it. */
#ifndef GATEWAY_PLPGSQL_PLPGSQL_H
#define GATEWAY_PLPGSQL_PLPGSQL_H

#include "gateway/session/portal.h"

struct err *gw_pl_do(struct gw_session *s, struct gw_portal *p);

#endif
