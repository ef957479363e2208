/* The cheapest scan that every Raft group of a table has to answer. */
#ifndef GATEWAY_KV_FIRST_ROW_H
#define GATEWAY_KV_FIRST_ROW_H

#include "gateway/worker/stmt.h"

enum gw_first_row { GW_ROW_UNKNOWN, GW_NO_ROW, GW_SOME_ROW };

/* Looks for any row, with the consistency, snapshot and deadline of `s`, but
 * without its role. It yields, and waits for prepared transactions. Any error
 * gives GW_ROW_UNKNOWN. */
enum gw_first_row gw_scan_first_row(struct gw_stmt s, const struct cl_table *t);

#endif
