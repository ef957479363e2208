/* The temporary objects of one session.  Their definitions are a catalog
 * snapshot of their own, which is laid over the shared one; their rows are an
 * overlay that outlives COMMIT and has nothing beneath it.  Both are immutable
 * states, so a mark restores definitions and rows together. */
#ifndef GATEWAY_TXN_TEMP_H
#define GATEWAY_TXN_TEMP_H

#include "gateway/txn/overlay_view.h"
#include "gateway/worker/stmt.h"
#include "sql/sql.h"

struct gw_temp;

/* Lives in `a`, which must be older than the arena of any statement. */
struct gw_temp *gw_temp_new(struct gw_worker *w, struct arena *a);

/* ---- definitions ---- */

/* `shared` with the temporary objects; the reference is not the caller's, and
 * is valid until the next call.  Returns `shared` itself if there are none, or
 * if t is NULL. */
struct cl_catalog *gw_temp_catalog(
    struct gw_temp *t, struct cl_catalog *shared);
/* The newest snapshot as the statement's session sees it. */
struct cl_catalog *gw_temp_newest(const struct gw_stmt *s);
/* Changes whenever the definitions do. */
uint64_t gw_temp_version(const struct gw_temp *t);
/* Lists, once, the tables whose results a raise of the level has outdated. */
const struct cl_table *gw_temp_each_unreported(struct gw_temp *t, size_t *at);
/* Creates the schema pg_temp unless it exists. */
void gw_temp_open_schema(struct gw_temp *t, uint32_t database);
/* The free ids, for cl_ddl_allow_temp. */
struct cl_id_range *gw_temp_ids(struct gw_temp *t);
/* Between transactions: once half of the free ids are used, replaces them by
 * a range that no object has. Returns true if so. The caller must then forget
 * what it keeps under these ids. */
bool gw_temp_renew_ids(struct gw_temp *t);
/* Forgets the shared ids that this lap or a later one lists for reuse. Returns
 * false if a temporary object still needs one of them. */
bool gw_temp_forget_listed(
    struct gw_temp *t, const struct cl_catalog *c, uint32_t lap);
/* Creates, replaces or deletes objects, which are copied. */
void gw_temp_apply(
    struct gw_temp *t, const struct cl_object *const *objects, size_t n);
/* Whether a temporary table stores the type that has this id in its OID, now or
 * after a rollback. Does not yield. */
bool gw_temp_stores_type(const struct gw_temp *t, uint32_t id);
/* Notes the fields that the tables store by the catalog `all` (temp_fields.h).
 * That must precede each write, and follow each change of a definition. */
void gw_temp_note_fields(struct gw_temp *t, const struct cl_catalog *all);
/* Gives the stored records the fields of the newest catalog (temp_fields.h),
 * for good. So it does nothing once the transaction has changed a temporary
 * object, and the caller must hold no mark. May yield. */
void gw_temp_follow_fields(struct gw_temp *t);
/* Drops all objects (DISCARD TEMP). */
void gw_temp_discard(struct gw_temp *t);

/* ---- transactions ---- */

struct gw_temp_mark {
	uint64_t transaction;
	uint32_t states, fields;
	struct gw_overlay_mark rows;
};
struct gw_temp_mark gw_temp_mark(struct gw_temp *t);
/* Undoes everything since the mark, unless its transaction has ended. */
void gw_temp_cut(struct gw_temp *t, const struct gw_temp_mark *m);
/* Ends the transaction, and invalidates its marks. */
void gw_temp_end(struct gw_temp *t, bool committed);
/* The next table with this ON COMMIT action, by id; *at from 0. */
const struct cl_table *gw_temp_each_on_commit(
    const struct gw_temp *t, enum cl_on_commit action, size_t *at);

/* ---- rows and sequence values ---- */

struct gw_overlay *gw_temp_rows(struct gw_temp *t);
/* Reads a table's rows in key order, as they are when the cursor is made. */
struct gw_temp_row {
	struct str key, value;
};
struct gw_temp_cursor {
	struct gw_overlay_view view;
	uint32_t table;
	struct str last;
};
struct gw_temp_cursor gw_temp_cursor(struct gw_temp *t, uint32_t table);
bool gw_temp_next(struct gw_temp_cursor *c, struct gw_temp_row *row);
bool gw_temp_has(const struct gw_temp *t, uint32_t table, struct str key);
/* Sets the row under a key of a table; an empty value deletes it.  53200 when
 * the session's memory is exhausted. */
struct err *gw_temp_put(
    struct gw_temp *t, uint32_t table, struct str key, struct str value);
/* Gives the rows that the transaction has written with one xmin another, also
 * in the states of its savepoints. */
void gw_temp_replace_xmin(struct gw_temp *t, uint64_t from, uint64_t to);
/* A number for a hidden key, higher than all before it. */
uint64_t gw_temp_row_number(struct gw_temp *t);
/* The state of a temporary sequence. */
struct gw_temp_value {
	int64_t last;
	bool called;
};
struct gw_temp_value *gw_temp_value(
    struct gw_temp *t, const struct cl_sequence *q);
/* Before ALTER SEQUENCE: a rollback to an earlier mark restores this state. */
void gw_temp_save_value(struct gw_temp *t, const struct cl_sequence *q);

/* A source that serves temporary tables itself and passes all others on to
 * `shared`; `shared` itself if the session has no temporary objects. */
struct sql_source *gw_temp_source(struct arena *a, struct gw_stmt *s,
    struct sql_source *shared, const struct sql_env *env);
bool gw_temp_in_use(const struct gw_temp *t);

#endif
