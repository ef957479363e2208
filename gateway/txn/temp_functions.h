/* The functions in a session's pg_temp. They are a log of definitions and
 * drops, so a rollback truncates the log. COMMIT removes obsolete entries. */
#ifndef GATEWAY_TXN_TEMP_FUNCTIONS_H
#define GATEWAY_TXN_TEMP_FUNCTIONS_H

#include "sql/plpgsql/program.h"

struct gw_functions;

struct gw_functions *gw_functions_new(struct arena *a);
/* The next function with this name (any name if NULL); *at starts at 0. The
 * result is valid until the log is next truncated or committed. */
const struct pl_function *gw_functions_next(
    const struct gw_functions *log, const char *name, size_t *at);
/* Adds a copy of f. */
void gw_functions_add(struct gw_functions *log, const struct pl_function *f);
/* Drops a function that gw_functions_next has returned. */
void gw_functions_drop(struct gw_functions *log, const struct pl_function *f);
/* Changes whenever the set of functions does. */
uint64_t gw_functions_version(const struct gw_functions *log);

uint32_t gw_functions_mark(const struct gw_functions *log);
void gw_functions_cut(struct gw_functions *log, uint32_t mark);
void gw_functions_commit(struct gw_functions *log);

#endif
