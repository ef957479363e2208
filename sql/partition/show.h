/* Partition bounds as SQL text, in the form that PostgreSQL prints. */
#ifndef SQL_PARTITION_SHOW_H
#define SQL_PARTITION_SHOW_H

#include "sql/partition/tree.h"

/* "(1, 'a', MAXVALUE)" */
const char *sql_part_datums_text(struct arena *a, const struct sql_env *env,
    const struct sql_part_datum *d, uint32_t n);
/* "FOR VALUES ..." or "DEFAULT" */
const char *sql_part_bound_text(
    struct arena *a, const struct sql_env *env, const struct sql_part_bound *b);

#endif
