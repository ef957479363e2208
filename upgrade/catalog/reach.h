/* The call graph from the stored results of tables (CL_RESULT_*) to routines.
 *
 * A node has no parser, so each word of a body counts as a use of every object
 * with that name in the database. Surplus edges cost only a verification. */
#ifndef UPGRADE_CATALOG_REACH_H
#define UPGRADE_CATALOG_REACH_H

#include "cluster/catalog.h"

struct ex_reach;

struct ex_reach *ex_reach_new(struct arena *a, const struct cl_catalog *c);
/* The graph in which only this routine counts as following the level. */
struct ex_reach *ex_reach_of_routine(
    struct arena *a, const struct cl_catalog *c, uint32_t routine);
/* The graph in which a routine counts if its text has a name that an ordinary
 * role's object shares with a built-in (expr/new_names.h). With `former`, that
 * role must not be the routine's owner. Without it, routines that have the
 * former names do not count. */
struct ex_reach *ex_reach_of_rivals(
    struct arena *a, const struct cl_catalog *c, bool former);
/* The same without `former`, for the built-ins that only one of two versions of
 * PostgreSQL has. */
struct ex_reach *ex_reach_of_version(
    struct arena *a, const struct cl_catalog *c, uint32_t from, uint32_t to);
/* Whether a stored result may come from the routine. */
bool ex_reach_uses(const struct ex_reach *g, uint32_t routine);
/* Whether the routine, type or index leads to text that follows the level. */
bool ex_reach_follows_level(const struct ex_reach *g, uint32_t id);
/* The results of the table that do. */
uint32_t ex_reach_results(const struct ex_reach *g, uint32_t table);

#endif
