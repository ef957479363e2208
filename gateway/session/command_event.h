/* Describes a utility statement for the event log (gateway/schema/event_log.h).
 */
#ifndef GATEWAY_SESSION_COMMAND_EVENT_H
#define GATEWAY_SESSION_COMMAND_EVENT_H

#include "gateway/session/portal.h"

/* Runs a utility, with p->stmt.event set if the statement is to be recorded.
 */
gw_command gw_utility_with_event;

#endif
