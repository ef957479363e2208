/* The gateway's part in exchanges (doc/internals/exchange.md). */
#ifndef GATEWAY_KV_EXCHANGE_H
#define GATEWAY_KV_EXCHANGE_H

#include "sql/source.h"

struct ex_stream;

/* Of sql_source_ops. */
struct sql_exchange *gw_exchange_open(struct sql_source *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n);

/* Lets `member` store the rows of a page, if the program has an outlet. The
 * rows count only once gw_exchange_accept has been called for that request. */
void gw_exchange_offer(
    const struct ex_program *p, uint32_t member, struct cl_scan_plan *m);
void gw_exchange_accept(const struct ex_program *p, uint32_t member,
    const struct cl_scan_plan *m, const struct cl_page *page);

#endif
