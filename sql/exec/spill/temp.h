/* Temporary space of a statement: the memory budget (work_mem) of each sort,
 * hash table and row store, and one nameless file that takes what exceeds it.
 *
 * The file is created when it is first needed. If that fails, or if no
 * directory is configured, everything stays in memory until the statement's
 * memory limit ends it with 53200. */
#ifndef SQL_EXEC_SPILL_TEMP_H
#define SQL_EXEC_SPILL_TEMP_H

#include "sql/sql.h"

struct sql_exec;
struct sql_temp;

/* The temporary space of a run, shared with its nested runs. */
struct sql_temp *sql_temp_of(struct sql_exec *x);
/* Temporary space that lives as long as `a`, which also receives its errors.
 * Its users must allocate from `a` or from a descendant. It keeps no pointer
 * into env other than env->spill. */
struct sql_temp *sql_temp_new(struct arena *a, const struct sql_env *env);

size_t sql_temp_work_mem(const struct sql_temp *t);
/* Whether a user that holds `bytes` of memory should write to the file now. */
bool sql_temp_should_spill(struct sql_temp *t, size_t bytes);
/* 53200 if `a` exceeds a memory limit, with the reason why nothing spills. */
struct err *sql_temp_check(struct sql_temp *t, struct arena *a);

/* Writes bytes to unused space of the file and returns their offset. 53100 if
 * the disk is full, 53400 beyond temp_file_limit, else 58030. */
struct err *sql_temp_write(struct sql_temp *t, struct str bytes, uint64_t *at);
struct err *sql_temp_read(struct sql_temp *t, uint64_t at, void *p, size_t n);
/* The space that a write of n bytes takes. */
uint64_t sql_temp_extent(size_t n);
/* Returns whole extents to the file system. */
void sql_temp_release(struct sql_temp *t, uint64_t at, uint64_t n);
/* XX001: the file does not hold what was written to it. */
struct err *sql_temp_corrupt(struct sql_temp *t);

#endif
