/* A routine may change the partitions or foreign keys of a table that its
 * caller writes to. A restart would repeat that DDL, so the caller adopts the
 * new catalog if its plan allows (sql/exec/modify/adopt.h). Otherwise its next
 * write may fail (gateway/txn/nested_ddl.h). */
#ifndef GATEWAY_SESSION_REDEFINED_H
#define GATEWAY_SESSION_REDEFINED_H

#include "gateway/session/portal.h"

/* Call it when a routine has returned. */
struct err *gw_redefined_adopt(struct gw_session *s);

#endif
