/* The rows that users add to pg_operator and pg_cast. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_USER_OPERATORS_H
#define GATEWAY_SYSTEM_PG_CATALOG_USER_OPERATORS_H

#include "gateway/system/relation.h"

struct err *gw_fill_user_operators(struct gw_fill *f);
struct err *gw_fill_user_casts(struct gw_fill *f);

#endif
