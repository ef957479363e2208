/* Looks up the names of types, roles and schemas for the reg* types. */
#ifndef GATEWAY_SESSION_SESSION_NAMES_H
#define GATEWAY_SESSION_SESSION_NAMES_H

#include "expr/scalar/reg.h"

/* The functions take a struct gw_session as their argument. */
extern const struct ex_names gw_session_names;

#endif
