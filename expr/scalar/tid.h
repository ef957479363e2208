/* The type tid, and the values of system columns.
 *
 * A *plain* tid is a block (4 bytes) and an offset (2). A *row id*, which is
 * what ctid returns, is the plain tid (0,1) followed by the row's xmin (8), its
 * revision (4), its table's id (4) and its primary key. All numbers are
 * big-endian, and tids sort as bytes. A client sees a *handle* in place of a
 * row id: a plain tid that its session translates. */
#ifndef EXPR_SCALAR_TID_H
#define EXPR_SCALAR_TID_H

#include "cluster/system_column.h"
#include "expr/scalar/system_types.h"
#include "expr/val.h"

/* Handles are numbered from 0 to below this. */
#define EX_HANDLES (UINT64_C(3) << 44)

/* (4294967295,0), the ctid of a row that is not stored yet. */
#define EX_TID_INVALID STR("\xff\xff\xff\xff\0\0")

/* What a session provides, as ex_user_types.row_ids. */
struct ex_row_ids {
	uint64_t (*handle)(void *arg, struct str row_id);
	/* Returns an empty string for an unknown handle. */
	struct str (*resolve)(void *arg, uint64_t handle);
	/* Whether the session is loading a dump. */
	bool (*restores)(void *arg);
	/* Makes the rows that the transaction writes keep the xmin below. This
	 * and read_xmin may yield. */
	void (*store_xmin)(void *arg);
	uint64_t (*xmin)(void *arg);
	/* Starts a write to the table, and returns the revision of its rows. */
	uint32_t (*next_revision)(void *arg, const struct cl_table *t);
	void *arg;
	uint32_t revision; /* the last result of next_revision */
	/* A trigger will read the xmin or ctid of rows that exist already. */
	void (*read_xmin)(void *arg);
};

/* Returns those of the calling fiber's session, or NULL. */
const struct ex_row_ids *ex_row_ids(void);

struct ex_row_id {
	uint64_t xmin;
	uint32_t revision;
	uint32_t table;
	struct str key;
};

/* Returns false for a plain tid. */
bool ex_tid_row(struct val tid, struct ex_row_id *out);
/* Fails with 55000 if a row is looked for by a plain tid that PostgreSQL could
 * have given to one. */
struct err *ex_tid_check_lookup(struct arena *a, struct val tid);
/* Fails with 55000 for a handle that was not translated into a row id. */
struct err *ex_tid_check_known(struct arena *a, struct val tid);

/* Returns a system column of one version of the row with this key. */
struct val ex_system_value(struct arena *a, const struct cl_table *t,
    uint32_t column, struct str key, uint64_t xmin, uint32_t revision);

#endif
