/* What the apply*.c files share. */
#ifndef GATEWAY_REPLICATION_APPLY_INT_H
#define GATEWAY_REPLICATION_APPLY_INT_H

#include "gateway/replication/apply.h"
#include "gateway/replication/progress.h"
#include "gateway/replication/publisher.h"
#include "wire/pgoutput.h"

/* A table of the publisher, and the local one of the same name. */
struct gw_apply_table {
	struct arena *arena;
	struct wire_relation remote;
	/* The rest is in `mapping`, which is NULL until the first change. */
	struct arena *mapping;
	uint64_t catalog; /* the version that it was made from */
	bool subscribed;
	bool ignored;      /* it is missing here, and is no subscribed table */
	uint64_t from_lsn; /* its copy has the commits below this */
	const char *name, *only; /* for statements */
	struct gw_apply_column { /* by position in `remote` */
		const char *name, *type;
		const char *stored_type; /* it rounds as the column does */
		/* Its type's equality, in the collation of the index. */
		const char *equals, *collate;
		bool finds;   /* rows are looked up by it */
		bool indexed; /* a btree index has it */
	} * columns;
	bool has_key;      /* those columns identify one row */
	bool has_uniques;  /* other columns can conflict too */
	bool has_triggers; /* that fire, and must see each change in turn */
	/* A user has defined a cast between text and a column's type. */
	bool has_text_casts;
	/* A slot may pass its changes on, so they keep their order. */
	bool is_streamed;

	/* Its part of the batch (apply_batch.c). */
	struct gw_batched **rows;
	uint32_t n_rows, cap_rows;
	struct map *by_key;
	struct gw_apply_table *next_batched;
};

/* One connection to the publisher, from its start to its first error. */
struct gw_apply {
	struct gw_worker *worker;
	struct arena *arena;
	struct gw_owner *owner;
	struct gw_stream_status *status;
	struct gw_job *job; /* which reports it */
	uint32_t id;
	const struct cl_catalog *catalog; /* which has `subscription` */
	const struct cl_subscription *subscription;
	uint64_t
	    checked_version; /* of the catalog that last had it unchanged */
	bool outdated;       /* it has been changed since */
	struct gw_client *remote, *local;

	struct gw_progress progress;
	struct buf stored; /* its encoding as it is committed */
	bool in_block;     /* the local session is */
	uint64_t
	    block_us; /* since when changes have waited for a commit; or 0 */

	bool streaming;
	struct map *tables; /* struct gw_apply_table, by the publisher's OID */
	/* The publisher's transaction; commit_lsn is 0 between two. */
	uint64_t commit_lsn, commit_us;
	bool has_origin;   /* the publisher has applied it for a subscription */
	uint64_t seen_lsn; /* the last commit_lsn */
	uint64_t done_lsn; /* nothing below it remains to be applied */
	/* Up to this LSN each change and each transaction is applied alone. */
	uint64_t careful_lsn;

	struct arena *batch;
	struct gw_apply_table *batched;
	uint32_t n_batched;
	enum wire_logical_type batched_type; /* of the last change */
	struct arena *statements_arena;
	struct map *statements; /* names of prepared statements, by text */
};

/* ---- apply.c ---- */

/* The catalog without uncommitted changes; it is valid until the next wait. */
struct cl_catalog *gw_apply_catalog(const struct gw_apply *x);
/* An error if the subscription has changed, or the worker is to end. It must
 * precede every advance of the position: with other publications or origins,
 * the stream may have had changes that this one has left out. It waits for a
 * catalog lease, and fails without one. */
struct err *gw_apply_check(struct gw_apply *x, struct arena *a);
struct err *gw_apply_begin(struct gw_apply *x, struct arena *a);
/* Commits the block together with x->progress. */
struct err *gw_apply_commit(struct gw_apply *x, struct arena *a);
/* Does nothing while an error is shown. */
void gw_apply_show(struct gw_apply *x, enum gw_stream_state state);
/* Removes the error, after a success. */
void gw_apply_recovered(struct gw_apply *x);
struct err *gw_apply_clear_skip(struct gw_apply *x, struct arena *a);

/* ---- apply_copy.c ---- */

struct err *gw_apply_copy(struct gw_apply *x);

/* ---- apply_stream.c ---- */

/* Returns only with an error. */
struct err *gw_apply_stream(struct gw_apply *x);
void gw_apply_send_status(struct gw_apply *x, bool wants_reply);

/* ---- apply_table.c ---- */

struct err *gw_apply_describe(
    struct gw_apply *x, struct arena *a, const struct wire_logical *m);
/* *out is NULL if the present transaction is not to be applied to the table. */
struct err *gw_apply_find(struct gw_apply *x, struct arena *a, uint32_t oid,
    struct gw_apply_table **out);

/* ---- apply_batch.c ---- */

/* Takes an insert, an update or a delete. */
struct err *gw_apply_change(struct gw_apply *x, struct arena *a,
    struct gw_apply_table *t, const struct wire_logical *m);
/* Runs the statements of the batch in the block. */
struct err *gw_apply_flush(struct gw_apply *x, struct arena *a);

/* ---- apply_sql.c ---- */

/* The fields of a row that is looked up, and those that it gets. */
struct gw_apply_row {
	const struct wire_field *key, *values;
};
/* Runs one statement. The rows of an update have the same unchanged fields, and
 * several rows need t->has_key and keep their keys. */
struct err *gw_apply_rows(struct gw_apply *x, struct arena *a,
    const struct gw_apply_table *t, enum wire_logical_type type,
    const struct gw_apply_row *rows, uint32_t n);

#endif
