/* Inserts the rows and entries of a page into a table that only its task
 * writes, by proposals to single Raft groups. */
#ifndef STORAGE_TASK_INSERTS_H
#define STORAGE_TASK_INSERTS_H

#include "storage/task/page.h"

enum st_insert_outcome {
	ST_INSERT_PENDING,
	ST_INSERT_WRITTEN,
	ST_INSERT_EQUAL, /* its key already had this value */
	ST_INSERT_TAKEN  /* by another value, or by an earlier insert's key */
};

struct st_insert {
	struct str key, value; /* the whole key */
	void *owner;
	uint16_t group;
	enum st_insert_outcome outcome;
};

struct st_inserts {
	struct st_task_page *page;
	const struct cl_catalog *catalog;
	const struct cl_placement *placement;
	uint32_t table, version; /* groups refuse another schema version */
	enum cl_cond_kind cond;  /* of each key: absent, or vacant */
	cl_stamp as_of;          /* of that; the writes come after it */

	struct arena *arena; /* of the list */
	struct st_insert *list;
	uint32_t n, cap;
};

/* Adds a row of `t`, which is the table or one of its tables of entries. The
 * value is not copied. May run on an engine thread. */
struct st_insert *st_inserts_add(struct st_inserts *x, const struct cl_table *t,
    struct str pk, struct str value);
/* Writes the pending inserts, and yields. After an error, which is in the
 * page's arena, any of those may have been written: 53100 for a full disk, and
 * otherwise 57P03. */
struct err *st_inserts_write(struct st_inserts *x);

#endif
