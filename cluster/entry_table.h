/* Entry tables (doc/internals/entry-tables.md). Pure functions.
 *
 * An *entry table* is an ordered table whose primary keys are the keys of one
 * local index. The cluster creates it when the indexed table spreads over many
 * nodes. It is a catalog object of its own that SQL never sees, so it comes and
 * goes without a new version of the table or the index. */
#ifndef CLUSTER_ENTRY_TABLE_H
#define CLUSTER_ENTRY_TABLE_H

#include "cluster/catalog.h"
#include "cluster/marks.h"
#include "cluster/msg.h"

#define CL_LOCAL_INDEX_NODES     5u /* the default of local_index_nodes */
#define CL_LOCAL_INDEX_NODES_MAX 1000u
/* The id of the column that only the entry table of a covering index has. */
#define CL_PROJECTION_COLUMN 2u

const struct cl_entry_table *cl_entry_table_find(
    const struct cl_catalog *c, uint32_t id);
/* Iterates by id over the entry tables that the table's writers maintain. */
const struct cl_entry_table *cl_entry_table_each(
    const struct cl_catalog *c, uint32_t table, size_t *at);
/* The entry table of an index, in any state, or NULL. */
const struct cl_entry_table *cl_entry_table_of(
    const struct cl_catalog *c, const struct cl_index *x);

/* Whether a change of the column can change the rows of an entry table. */
bool cl_entry_tables_read(
    const struct cl_catalog *c, uint32_t table, uint32_t column);
/* Whether the index's keys depend on the column. */
bool cl_index_reads(const struct cl_index *x, uint32_t column);
/* Whether the projections in its entries have it (expr/index_cover.h). */
bool cl_index_projects(const struct cl_index *x, uint32_t column);

/* Iterates by id over all entry rows of a table: those of its unique, global
 * and exclusion indexes, and its entry tables. *at starts at 0. */
const struct cl_table *cl_entries_each(
    const struct cl_catalog *c, uint32_t table, size_t *at);
/* The definition of the index or entry table if it is being built, or NULL. */
const struct cl_index *cl_backfill_of(const struct cl_catalog *c, uint32_t id);
/* Whether an entry table of the table is being built. A backfill goes
 * by group, so the table's rows must stay in their groups. */
bool cl_builds_entry_table(const struct cl_catalog *c, uint32_t table);

/* ---- what a writer knows ----
 * The argument of CL_COND_SCHEMA has the table's version in its lower half. The
 * upper half is the birth of the newest entry table that the writer maintains,
 * or the fence of the table's journal (journal.h) if that is newer. */

/* The fence that its creation took. */
static inline uint32_t
cl_entry_table_birth(const struct cl_entry_table *e)
{
	return e->birth ? e->birth : e->def.id;
}

/* The highest birth below `below` among the table's entry tables, or 0. */
uint32_t cl_entry_table_newest(
    const struct cl_catalog *c, uint32_t table, uint32_t below);

/* That upper half, for a writer that knows the fences below `below`. */
uint32_t cl_schema_duties(
    const struct cl_catalog *c, uint32_t table, uint32_t below);

static inline uint64_t
cl_schema_arg(uint32_t version, uint32_t entry_table)
{
	return (uint64_t)entry_table << 32 | version;
}

static inline uint32_t
cl_schema_version(const struct cl_cond *schema)
{
	return (uint32_t)schema->arg;
}

static inline uint32_t
cl_schema_entry_table(const struct cl_cond *schema)
{
	return (uint32_t)(schema->arg >> 32);
}

/* Whether the catalog has an entry table or a journal that the writer did not
 * know. */
bool cl_schema_lacks_entry_table(
    const struct cl_catalog *c, const struct cl_cond *schema);

static inline bool
cl_has_entry_tables(const struct cl_catalog *c, uint32_t table)
{
	return cl_entry_table_newest(c, table, UINT32_MAX) != 0;
}

/* ---- which indexes have one ---- */

uint32_t cl_local_index_nodes(const struct cl_catalog *c);
/* A table on more nodes than this gets entry tables, or keeps those that it
 * `has`. The limit is lower for `covering` reads, which fetch no rows. */
uint32_t cl_entry_table_nodes(
    const struct cl_catalog *c, bool covering, bool has);
/* Whether more than `nodes` nodes are preferred leaders of the table's rows. */
bool cl_table_is_wider(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t nodes);
/* Whether the first columns of the index determine the shards of its rows. */
bool cl_index_follows_rows(const struct cl_table *t, const struct cl_index *x);
/* The number of columns up to the last one in a language's order, or 0. */
uint32_t cl_index_collated_width(const struct cl_index *x);
/* Whether a unique or global index's own entry rows are in the order of its
 * keys. They lack the rows with a NULL, which only an index of one column may
 * have. */
bool cl_index_entries_in_order(
    const struct cl_table *t, const struct cl_index *x);
/* Whether the index is to get an entry table, or to keep the one that it has.
 */
bool cl_index_wants_entry_table(
    const struct cl_catalog *c, const struct cl_index *x, bool has);
/* Whether a unique index's own entry rows give the row of each value. */
bool cl_index_names_owners(const struct cl_index *x);
/* Whether an index whose order came from another ICU needs an entry table for
 * lookups, however few nodes its table has. */
bool cl_outdated_index_wants_entry_table(
    const struct cl_catalog *c, const struct cl_index *x);
/* Returns its entry table if readers may use that; otherwise NULL. */
const struct cl_entry_table *cl_ready_entry_table(
    const struct cl_catalog *c, const struct cl_index *x);
/* A new object that is being built. */
struct cl_object cl_entry_table_new(
    const struct cl_catalog *c, const struct cl_index *x, uint32_t id);

#endif
