/* What the parts of the table rewrite share; see rewrite.h. */
#ifndef GATEWAY_COMMANDS_TABLE_REWRITE_INT_H
#define GATEWAY_COMMANDS_TABLE_REWRITE_INT_H

#include "expr/pushdown/conversion.h"
#include "gateway/commands/table/rewrite.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/task/task.h"
#include "sql/constraint/unique.h"

/* How a column gets its new value. */
struct gw_rewrite_value {
	const struct expr *expr; /* NULL: the old value is kept */
	bool generated;          /* `expr` reads the new row */
	bool requested;          /* the column's definition is replaced */
};

/* An index, and its counterpart on the new table. */
struct gw_rewrite_index {
	uint32_t old, id; /* `old` is 0 for an added index */
};

struct gw_rewrite {
	struct arena *arena;
	const struct sql_env *env;
	const struct cl_table *bound; /* what the requests were bound against */

	/* The requests.  The columns of `table` begin with those of `bound`. */
	struct cl_table table;
	struct cl_column *columns;
	struct gw_rewrite_value *values; /* by position in `columns` */
	uint32_t columns_cap, values_cap;
	bool computes; /* some column is requested */
	bool forced, reindexes, rebinds, loads;
	bool for_index; /* by gw_index_rewrite */
	/* PostgreSQL rewrites the table too, and then shows a block all the
	 * copied rows, whatever its snapshot. */
	bool renews_rows;
	uint32_t reindexed; /* the OID that REINDEX INDEX names, or 0 */
	bool drops_key, cascade;
	bool suspends; /* an index, by gw_index_suspend */
	uint32_t keys_added;
	struct gw_unique_def key;
	uint32_t key_index;
	bool distributes;
	const struct str *distribute;
	uint32_t n_distribute;
	bool reshards;
	enum gw_sharding sharding;
	const struct gw_index_def *added; /* a new index, or NULL */
	bool backfills;                   /* by gw_rewrite_backfills */

	/* Set by gw_rewrite_create. */
	uint32_t id; /* of the new table; 0: no row has to be copied */
	struct str key_name;
	struct gw_rewrite_index *indexes;
	uint32_t n_indexes;
	/* The definitions of the last indexes, which wait for the rows. Their
	 * ids are 0 until they are created. */
	struct cl_object *waiting;
	uint32_t n_waiting, waiting_cap;
	struct err *cascaded; /* a notice about dropped foreign keys */
	bool sampled;
	const struct str *sample; /* of the new primary keys, sorted */
	uint32_t n_sample;

	struct map *open_checks; /* rewrite_deferred.c; NULL: there are none */
};

/* ---- rewrite_define.c ---- */

/* The requests for the column with this id; all zero if there are none. */
struct gw_rewrite_value gw_rewrite_value_of(
    const struct gw_rewrite *r, uint32_t column);
/* Whether each row has the same primary key in the new table. */
bool gw_rewrite_keeps_keys(
    const struct gw_rewrite *r, const struct cl_table *to);
/* Returns precedes_pkey for an index of a table whose key changes. */
bool gw_rewrite_precedes_key(const struct gw_change *ch,
    const struct gw_rewrite *r, const struct cl_index *x);
/* Whether an existing column gets another type. */
bool gw_rewrite_changes_types(const struct gw_rewrite *r);
/* Returns the new table for binding its indexes. Functions of the whole row
 * need the old row type, which fits unless column types change. */
const struct cl_table *gw_rewrite_typed(
    struct arena *a, const struct gw_rewrite *r, const struct cl_table *t);
/* Adds to the change the new table and its indexes, all unnamed.  `old` is the
 * table in ch->catalog.  If the requests leave all rows as they are, it only
 * edits `old` and sets r->id to 0. */
struct err *gw_rewrite_create(
    struct gw_change *ch, struct gw_rewrite *r, struct cl_object *old);
/* Gives an index without entries the current bodies of its functions. If an
 * index cannot hold them, it keeps the old ones; with `required` that is 0A000.
 */
struct err *gw_index_refresh(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct cl_index *x, bool required);
bool gw_index_calls_routine(const struct cl_index *x);

/* ---- rewrite_indexes.c ---- */

/* Whether the table is large enough to build indexes after the copy. Yields. */
bool gw_rewrite_backfills(struct gw_stmt *s, const struct gw_rewrite *r);
/* Appends an index of the new table `t` to r->indexes, and creates it unless it
 * waits. `o` has the old id. `changes`: the rewrite changes its inputs. */
void gw_rewrite_add_index(struct gw_change *ch, struct gw_rewrite *r,
    const struct cl_table *t, struct cl_object o, bool changes);
/* Adds the waiting indexes to the change, for the nodes to build. */
struct err *gw_rewrite_create_waiting(
    struct gw_change *ch, struct gw_rewrite *r);
/* After that change: waits until they are public. */
struct err *gw_rewrite_await_indexes(struct gw_stmt *s, struct gw_rewrite *r);

/* ---- rewrite_key.c ---- */

/* Applies the requests about the key and distribute_by to `t`, whose columns
 * are `columns`, with room for two more. */
struct err *gw_rewrite_key(struct gw_change *ch, struct gw_rewrite *r,
    struct cl_table *t, struct cl_column *columns);

/* ---- rewrite_shards.c ---- */

/* Adds the shard lists of the new table to the change that creates it. Yields.
 */
struct err *gw_rewrite_shards(
    struct gw_change *ch, struct gw_rewrite *r, const struct cl_table *to);
/* The same for the entry rows of one index. *bytes counts the change's lists.
 */
void gw_rewrite_index_shards(struct gw_change *ch, const struct cl_table *to,
    const struct gw_rewrite_index *x, size_t *bytes);
struct gw_everyone;
/* Returns false unless all nodes have sent a reply of that kind. Yields. */
bool gw_rewrite_ask_all(struct gw_stmt *s, struct arena *a,
    struct gw_everyone *all, uint16_t kind, const void *msg, uint16_t reply);

/* ---- rewrite_deferred.c ---- */

/* Sets r->open_checks to the transaction's deferred checks of the table's rows.
 */
struct err *gw_rewrite_find_checks(struct gw_rewrite *r);
/* Queues those of one row for its copy. Removes the entries that they will add
 * from the row's. */
struct err *gw_rewrite_defer(const struct gw_rewrite *r, struct arena *a,
    struct str key, struct str new_key, struct sql_writes *entries);

/* ---- rewrite_row.c ---- */

/* Converts rows of the old table to rows of the new one. */
struct gw_converter;
/* `env` has both tables.  `target` supplies hidden keys. */
struct err *gw_converter_new(const struct gw_rewrite *r, struct arena *a,
    const struct sql_env *env, struct sql_source *target,
    struct gw_converter **out);
/* Takes the new table and its indexes from the present catalog of its `env`. */
struct err *gw_converter_reopen(struct gw_converter *c, struct arena *a);
/* Whether the new table has an index with entry rows. */
bool gw_converter_has_entries(const struct gw_converter *c);
/* The request that reads all that the conversion needs of an old row. */
struct sql_scan_req gw_converter_request(const struct gw_converter *c);
/* Encodes the conversion for nodes. Returns false if it needs a gateway. */
bool gw_converter_encode(const struct gw_converter *c, struct buf *out);
/* Makes the key and stored value of the new row, and checks the row against all
 * constraints that concern no other row.  The results and an error are valid
 * until the next call. */
struct err *gw_convert_row(struct gw_converter *c, const struct sql_row *old,
    struct str *key, struct str *value);
/* Appends the insertions of a new row's entries in unique and global indexes,
 * deferrable ones included. */
struct err *gw_convert_entries(const struct gw_converter *c, struct arena *a,
    struct str key, const struct val *row, struct sql_writes *out);
/* 23505 for an insertion into the new table or one of its unique indexes.
 * Without `w` it is for an unknown primary key. */
struct err *gw_converter_duplicate(
    const struct gw_converter *c, struct arena *a, const struct sql_write *w);

/* ---- rewrite_scatter.c ---- */

/* Whether the gateway should copy the rows although the nodes could, in order
 * to sort them. It yields, and the answer after any failure is no. */
bool gw_rewrite_scatters(struct gw_task *task, const struct gw_rewrite *r,
    struct gw_converter *converter);

/* ---- rewrite_copy.c ---- */

struct gw_copier;
/* `source` reads the old table; `env` has both tables. */
struct err *gw_copier_new(struct gw_task *task, const struct gw_rewrite *r,
    const struct sql_env *env, struct sql_source *source,
    struct gw_copier **out);
/* As gw_converter_reopen. No row may be waiting for gw_copy_flush. */
struct err *gw_copier_reopen(struct gw_copier *c);
/* Copies all rows of a table that has no writers. */
struct err *gw_copy_all(struct gw_copier *c);
/* Copies rows while others write, and logs the version of each.  A row that
 * cannot be copied is no error yet. */
struct err *gw_copy_online(struct gw_copier *c);
/* After gw_copy_online, when the writers have stopped: makes the copy exact. */
struct err *gw_copy_catch_up(struct gw_copier *c);

/* For rows that the caller reads. */
#define GW_REWRITE_LOOKUP 256u /* keys at once */
struct gw_converter *gw_copier_converter(const struct gw_copier *c);
/* From now on a row that cannot be copied is passed to `missing`, with the key
 * of its incomplete copy, if any. It is an error only if `missing` is NULL, or
 * after many such rows. */
void gw_copier_tolerate(struct gw_copier *c,
    void (*missing)(void *arg, struct str key, struct str new_key), void *arg);
/* Whether copying pauses while the nodes have clients. */
void gw_copier_yield(struct gw_copier *c, bool yields);
/* From now on the copier writes rows only when it lacks room to sort more. */
void gw_copier_sort_all(struct gw_copier *c);
/* Copies a row, by gw_copy_flush at the latest. */
struct err *gw_copy_row(struct gw_copier *c, const struct sql_row *old);
struct err *gw_copy_flush(struct gw_copier *c);
/* Deletes up to GW_REWRITE_LOOKUP rows of the new table, with their entries. */
struct err *gw_copy_remove(
    struct gw_copier *c, const struct str *new_keys, uint32_t n);
/* The rows that it has inserted, less those that it has deleted. */
int64_t gw_copier_rows(const struct gw_copier *c);

/* ---- rewrite_nodes.c ---- */

struct gw_node_copy_def {
	struct arena *arena; /* freeing it releases the history */
	const struct sql_env *env;
	const struct cl_table *to;
	/* From gw_converter_encode. If it is empty, the gateway converts all
	 * rows, which must then keep their keys. */
	struct str conversion;
	bool online; /* the old table has writers */
	bool sorts;  /* the gateway copies the first snapshot in any case */
};

struct gw_node_copy;
/* Has the nodes copy a snapshot. `copier` takes the rows that they decline. */
struct err *gw_node_copy_run(struct gw_task *task, struct gw_copier *copier,
    const struct gw_node_copy_def *def, struct gw_node_copy **out);
/* Catches up with the writers, until little is left or they keep pace. */
struct err *gw_node_copy_approach(struct gw_node_copy *c);
/* When the writers have stopped: makes the copy exact. */
struct err *gw_node_copy_finish(struct gw_node_copy *c);

#endif
