/* Writing and reading one file of rows: compressed, checksummed blocks between
 * a header and a trailer. */
#ifndef CLUSTER_BACKUP_BLOCKS_INT_H
#define CLUSTER_BACKUP_BLOCKS_INT_H

#include "cluster/backup/format_int.h"

/* Which rows a file may hold. */
struct cl_row_limits {
	enum cl_file_kind kind;
	cl_stamp after, upto; /* `after` counts only in segments */
};

/* The caller sets the first four fields and zeroes the rest. The file is
 * created with its first block, and must not exist. */
struct cl_rows_writer {
	struct filestore *store;
	struct arena *arena;
	const char *name;
	struct cl_row_limits limits;

	struct cl_trailer trailer;
	uint64_t size;
	bool created;
	struct filestore_file *file;
	struct buf raw, packed;
	void *compressor;
};

struct err *cl_rows_write(struct cl_rows_writer *w, struct arena *a,
    struct str key, struct str value);
/* Writes w->trailer, and makes the file durable. */
struct err *cl_rows_finish(struct cl_rows_writer *w, struct arena *a);
/* Removes the file, finished or not, if that is possible. */
void cl_rows_discard(struct cl_rows_writer *w);
void cl_rows_count(const struct cl_rows_writer *w, struct cl_backup_totals *t);

struct cl_segment_id {
	uint64_t number, term;
};

/* Reads one file after another with the same buffers. */
struct cl_rows_reader {
	struct cl_file file;
	char name[80];
	struct cl_row_limits limits;
	struct cl_trailer trailer;
	uint64_t size, offset;
	uint64_t rows, bytes, checksum; /* so far */
	struct cur block;
	struct buf raw, packed;
	void *decompressor;
	/* The chain's segment files that have a term, by number. */
	struct cl_segment_id *ids;
	uint32_t n_ids, cap_ids, next_id;
};

void cl_rows_reader_init(
    struct cl_rows_reader *r, struct filestore *s, struct arena *a);
/* Opens a file of a base, and checks its ends against the manifest. */
struct err *cl_rows_open_listed(struct cl_rows_reader *r, uint32_t base,
    const struct cl_manifest *m, uint32_t i);
/* Opens segment 1 of a chain, or with `next` the one after the open one, and
 * checks its ends against the chain. */
struct err *cl_rows_open_segment(
    struct cl_rows_reader *r, const struct cl_chain *chain, bool next);
/* Gives views that are valid until the next call. At the end key->len is 0. */
struct err *cl_rows_read(
    struct cl_rows_reader *r, struct str *key, struct str *value);

#endif
