/* The PL/pgSQL interpreter, as sessions and commands see it. */
#ifndef GATEWAY_PLPGSQL_PLPGSQL_H
#define GATEWAY_PLPGSQL_PLPGSQL_H

#include "gateway/session/session_int.h"

struct err *gw_pl_do(struct gw_session *s, struct gw_portal *p);
struct err *gw_pl_create_function(struct gw_session *s, struct gw_portal *p);
struct err *gw_pl_drop_function(struct gw_session *s, struct gw_portal *p);
/* Lets the statement that is bound into `plan` call functions in pg_temp.
 * A NULL plan stands for a statement that writes. */
void gw_pl_allow_calls(struct sql_env *env, struct gw_plan *plan);

#endif
