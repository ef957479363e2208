/* Definitions as the pg_get_* functions print them. */
#ifndef GATEWAY_SYSTEM_FUNCTIONS_DEFINITIONS_H
#define GATEWAY_SYSTEM_FUNCTIONS_DEFINITIONS_H

#include "sql/print/print.h"

/* Appends "FOREIGN KEY (a) REFERENCES t(b)" with its options. */
void gw_put_foreign_key(
    const struct sql_print *p, struct buf *b, const struct cl_foreign *k);

#endif
