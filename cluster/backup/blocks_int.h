/* Writing and reading one file of rows: compressed, checksummed blocks between
 * a header and a trailer. */
#ifndef CLUSTER_BACKUP_BLOCKS_INT_H
#define CLUSTER_BACKUP_BLOCKS_INT_H

#include "cluster/backup/pack_int.h"

/* Which rows a file may hold. */
struct cl_row_limits {
	enum cl_file_kind kind;
	cl_stamp after, upto; /* `after` counts only in segments */
	/* A row may have an empty value, which stands for the parent's. */
	bool inherits;
};

/* The caller sets the first six fields and zeroes the rest. The file is
 * created with its first block, and must not exist. */
struct cl_rows_writer {
	struct filestore *store;
	struct arena *arena;
	const char *name;
	struct cl_row_limits limits;
	uint32_t stream;
	bool has_pieces;

	struct cl_trailer trailer;
	uint64_t size;
	bool created;
	struct filestore_file *file;
	struct buf raw, packed;
	void *compressor;
	struct cl_piece piece; /* the open one, unless it has no rows */
	struct buf last;       /* its last key */
	struct cl_piece *pieces;
	uint32_t n_pieces, cap_pieces;
};

struct err *cl_rows_write(struct cl_rows_writer *w, struct arena *a,
    struct str key, struct str value);
/* Writes w->trailer, and makes the file durable. */
struct err *cl_rows_finish(struct cl_rows_writer *w, struct arena *a);
/* Describes the finished file. The pieces live in w->arena. */
struct cl_manifest_file cl_rows_entry(const struct cl_rows_writer *w);
/* Removes the file, finished or not, if that is possible. */
void cl_rows_discard(struct cl_rows_writer *w);
void cl_rows_count(const struct cl_rows_writer *w, struct cl_backup_totals *t);

/* Reads one file after another with the same buffers. */
struct cl_rows_reader {
	struct cl_file file;
	char name[80];
	struct cl_row_limits limits;
	struct cl_trailer trailer;
	uint64_t size, offset, end;   /* `end`: of the blocks to read */
	const struct cl_piece *piece; /* NULL: it reads the whole file */
	struct str loaded;            /* the file's bytes, if it is in a pack */
	uint64_t rows, bytes, checksum; /* so far */
	struct cur block;
	struct buf raw, packed;
	void *decompressor;
	struct cl_chain_files *chain; /* of the last segment */
};

void cl_rows_reader_init(
    struct cl_rows_reader *r, struct filestore *s, struct arena *a);
/* Opens a file of a base, and checks its ends against the manifest. */
struct err *cl_rows_open_listed(struct cl_rows_reader *r, uint32_t base,
    const struct cl_manifest *m, uint32_t i);
/* Opens one piece of such a file. Sends no request. */
void cl_rows_open_piece(struct cl_rows_reader *r, uint32_t base,
    const struct cl_manifest *m, uint32_t i, const struct cl_piece *piece);
/* Checks that a base's files are there, and the ends of the first ones. */
struct err *cl_rows_check_listed(
    struct cl_rows_reader *r, uint32_t base, const struct cl_manifest *m);
/* Opens segment 1 of a chain, or with `next` the one after the open one, and
 * checks its ends against the chain. */
struct err *cl_rows_open_segment(
    struct cl_rows_reader *r, const struct cl_chain *chain, bool next);
/* The same for any segment, without a check against its predecessor. */
struct err *cl_rows_seek_segment(
    struct cl_rows_reader *r, const struct cl_chain *chain, uint64_t number);
/* Gives views that are valid until the next call. At the end key->len is 0. */
struct err *cl_rows_read(
    struct cl_rows_reader *r, struct str *key, struct str *value);

#endif
