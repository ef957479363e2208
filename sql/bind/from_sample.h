/* Binds TABLESAMPLE. */
#ifndef SQL_BIND_FROM_SAMPLE_H
#define SQL_BIND_FROM_SAMPLE_H

#include "sql/bind/bind_int.h"

struct ex_extension;

/* The extension that has the sample's method; NULL for a built-in one. */
const struct ex_extension *sql_sample_extension(
    const struct sql_table_sample *sample);
/* Adds the sample's test to r->security, which applies before joins and before
 * the query's own conditions. r is the last relation of the scope's query. */
struct err *sql_bind_sample(struct sql_bind *b, const struct sql_scope *s,
    const struct sql_from *f, struct sql_rel *r);
uint32_t sql_sample_argument_type(const struct sql_table_sample *sample);

#endif
