/* Catalog changes of an index's name and storage parameters, and the clauses
 * that indexes and keys share; see ddl.h. */
#ifndef GATEWAY_COMMANDS_INDEX_DDL_INDEX_H
#define GATEWAY_COMMANDS_INDEX_DDL_INDEX_H

#include "gateway/schema/ddl.h"

struct gw_change;

/* Fill in INCLUDE and the storage parameters of a unique constraint's index, or
 * of the key by which `t` is stored. 42703 for a column that `t` lacks. */
struct err *gw_index_clauses(struct gw_change *ch, const struct cl_table *t,
    const struct gw_key_clauses *clauses, struct cl_index *x);
struct err *gw_pkey_clauses(struct gw_change *ch,
    const struct gw_key_clauses *clauses, struct cl_table *t);

/* What each key column and included column lends to the name of an index. */
const struct str *gw_index_name_parts(
    struct arena *a, const struct cl_table *t, const struct cl_index *x);

/* Changes the storage parameters of an index, or of the table's primary key if
 * `index` is 0. `edit` is called once for each try. */
struct gw_options_change {
	uint32_t table, index;
	struct err *(*edit)(struct arena *a, struct str *options, void *arg);
	void *arg;
	struct gw_index_target {
		uint32_t column, statistics;
	} * targets; /* of SET STATISTICS */
	uint32_t n_targets;
};
struct err *gw_ddl_index_options(
    struct gw_stmt *s, struct arena *a, const struct gw_options_change *change);

/* One build of an index. The caller sets only `def`. */
struct gw_index_build {
	const struct gw_index_def *def;
	bool
	    concurrently; /* the statement says so; only its progress differs */
	uint32_t id;      /* of the index that was made; 0: none */
	struct str name;  /* of that index */
	uint32_t other;   /* an index of that name that is not ready; 0: none */
	bool unknown;     /* the change may not have been applied */
	/* Its own wait has failed; and the index turned out to be public. */
	bool interrupted, finished;
};
/* Creates the index and waits until it is public. Undoes a failed build. */
struct err *gw_index_build(
    struct gw_stmt *s, struct arena *a, struct gw_index_build *c);
/* Drops the index of a statement that failed with `e`, and returns the error to
 * report. This has its own time, and only a second cancel request interrupts
 * it. */
struct err *gw_index_undo(struct gw_stmt *s, struct arena *a,
    struct gw_index_build *c, struct err *e);

/* Builds a copy of the index x->id with the definition x, while writers
 * maintain both, and then gives it the original's place. After a failure the
 * copy is gone, or the error says that it is not. The index must be
 * public and not temporary, and the statement outside a block. */
struct err *gw_ddl_replace_index(struct gw_stmt *s, struct arena *a,
    const struct cl_index *x, bool concurrently);
/* Waits, as for a lock, until another statement has ended the build of an
 * index. */
struct err *gw_index_await_build(
    struct gw_stmt *s, struct arena *a, uint32_t id);

#endif
