/* What publications require of the tables whose updates or deletes they cover.
 */
#ifndef SQL_CONSTRAINT_PUBLISHED_H
#define SQL_CONSTRAINT_PUBLISHED_H

#include "cluster/catalog.h"

/* 55000 if the table needs a replica identity, and 42P10 if a row filter or a
 * column list does not agree with it. */
struct err *sql_check_published(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, bool deletes);
/* The next two apply only to slots without the journal. */
/* Checks an update that changes the key under which a row is stored. History
 * shows it as a delete and an insert, so this gives 0A000 if a publication of
 * the table treats the three operations differently. */
struct err *sql_check_published_key(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t);
/* Checks a transaction's second operation on a row; both are CL_PUBLISH_ flags.
 * History has only their net change, so this gives 0A000 if a publication would
 * leave its subscriber with another row than the two operations do. */
struct err *sql_check_published_again(struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t, uint32_t first,
    uint32_t second);

#endif
