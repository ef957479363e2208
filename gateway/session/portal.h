/* A portal is one execution of a statement: the input and output of a command.
 */
#ifndef GATEWAY_SESSION_PORTAL_H
#define GATEWAY_SESSION_PORTAL_H

#include "gateway/kv/source.h"
#include "gateway/session/context.h"

/* A statement bound against one catalog: shared by the statement and the
 * portals that run it. */
struct gw_plan {
	struct arena *arena;
	uint32_t refs;
	struct cl_catalog *catalog;
	uint64_t names_version; /* of the session, when it was made */
	struct sql_prepared *prepared;
	const struct sql_column_out *columns; /* NULL: returns no rows */
	uint32_t n_columns;
	bool reads_catalog;
};

/* A prepared statement: kept by its name, by portals, or by a simple query. */
struct gw_statement {
	struct arena *arena;
	uint32_t refs;
	const struct sql_stmt *stmt; /* NULL: an empty query */
	uint32_t *given;             /* parameter types the client named */
	uint32_t n_given;
	/* Those that it may have been told of: a later plan may want others. */
	uint32_t *told;
	struct gw_plan *plan; /* NULL before the first gw_statement_plan */
	/* EXPLAIN EXECUTE: the statement whose tree this one refers to. */
	struct gw_statement *explained;
	bool by_sql;     /* PREPARE, not Parse */
	bool for_cursor; /* the query of DECLARE */
	bool no_params;  /* of a simple query */
	int64_t prepared_us;
	/* Replaces sql_prepare, unless it is NULL. */
	struct err *(*prepare)(const struct gw_statement *st, struct arena *a,
	    const struct sql_env *env, struct sql_prepared **out);
	const void *prepare_arg;
	uint64_t query_id;   /* for pg_stat_statements; 0: not computed yet */
	bool exceeded_limit; /* a client's row limit has suspended a run */
	/* The text of its Parse message, if that is more than stmt->text. */
	struct str source;
};

/* Rows that a utility made all at once. */
struct gw_rows {
	struct arena *arena;
	uint32_t n_columns;
	struct val **rows;
	size_t n, cap;
};
struct gw_rows *gw_rows_new(struct arena *a, uint32_t n_columns);
struct val *gw_rows_add(struct gw_rows *r);

struct gw_portal {
	struct arena *arena;
	struct gw_session *session;
	struct gw_portal_run *run; /* private to session/ */
	struct gw_statement *st;
	struct gw_plan *plan; /* NULL: an empty query */
	struct val *params;
	uint32_t n_params;
	bool pauses;   /* other statements may run between its rows */
	bool for_loop; /* a FOR loop runs them */
	/* A loop that sets no parameter may need only its first rows. Unless
	 * the query pauses, a row limit is void once it has read all its input.
	 */
	bool on_demand;
	bool ends_early; /* its loop may, and it locks rows */
	struct ex_env ex;
	uint32_t path[16];
	struct sql_env env;
	struct gw_stmt stmt;
	struct sql_source *source;

	/* The outcome. */
	struct gw_rows *rows;
	struct gw_portal *inner; /* its own, or (FETCH) the cursor's */
	const char *tag;
	bool spent; /* a restart would lack its block, COPY data or rows */
	bool done, failed;
};

/* Runs a utility statement, and leaves a tag, rows or an inner portal in p. */
typedef struct err *gw_command(struct gw_session *s, struct gw_portal *p);

/* The commands on the session's own state, for the dispatcher. gw_txn_set runs
 * SET TRANSACTION and SET SESSION CHARACTERISTICS. */
gw_command gw_util_prepared, gw_util_cursor, gw_util_use, gw_util_discard,
    gw_util_notify, gw_txn_statement, gw_txn_set;
/* The columns of EXECUTE or FETCH; NULL if there are none or it will fail. */
const struct sql_column_out *gw_columns_behind(struct gw_session *s,
    const struct sql_stmt *stmt, struct arena *a, uint32_t *n);
/* Whether it is a utility that a read-only transaction refuses. */
bool gw_utility_writes(const struct sql_stmt *stmt);

/* How a session reaches the commands, which are a later layer. */
struct gw_commands {
	gw_command *run;
	/* Returns NULL for a utility that returns no rows. */
	const struct sql_column_out *(*columns)(struct gw_session *s,
	    const struct sql_stmt *stmt, struct arena *a, uint32_t *n);
};

/* Where a statement reads, and writes if it does. */
struct sql_source *gw_txn_source(
    struct gw_session *s, struct gw_portal *p, bool writes);
/* Returns the block's read set, or NULL if its reads are not validated. */
struct gw_reads *gw_txn_reads(struct gw_session *s);
/* The statement that has taken the block's snapshot is about to restart. */
void gw_txn_forget_reads(struct gw_session *s);
/* A utility begins. Below CL_FEATURE_TRANSACTIONAL_DDL, one that changes
 * definitions is not part of its block, and commits what the block has written
 * just before it does so. */
struct err *gw_txn_definition(struct gw_session *s, struct gw_portal *p);
/* The new columns of a statement that is about to write: for all, or outside of
 * blocks at once. 54011. */
struct err *gw_txn_columns_add(
    struct gw_session *s, struct gw_portal *p, const struct sql_prepared *pr);

#endif
