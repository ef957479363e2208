/* The files that hold a chain's segments: their own, and *packs*, which have
 * the bytes of consecutive committed segments (doc/internals/backup.md).
 *
 * A file is removed only if a larger, intact pack has all its segments. So some
 * file has each segment at all times, however late a request arrives. */
#ifndef CLUSTER_BACKUP_PACK_INT_H
#define CLUSTER_BACKUP_PACK_INT_H

#include "cluster/backup/format_int.h"

/* A pack, or with first == last the file of one segment. */
struct cl_chain_file {
	/* order_u64 compares the first field. */
	uint64_t first, last;
	uint64_t term;
	struct err *damage; /* that a reader has found in the pack */
};

struct cl_chain_list {
	struct cl_chain_file *items; /* by `first` */
	uint32_t n, cap;
};

struct cl_chain_files {
	struct filestore *store;
	struct arena *arena; /* also for errors */
	uint32_t base;
	uint64_t manifest;
	struct cl_chain_list segments, packs;

	struct arena *loaded; /* of the last pack that was read */
	struct cl_chain_file
	    pack;             /* that pack; `first` is 0 if there is none */
	struct str *contents; /* of its segments */
	char name[80];
};

struct err *cl_chain_files_open(struct filestore *s, struct arena *a,
    const struct cl_chain *chain, struct cl_chain_files **out);
/* Lists the folder again. */
struct err *cl_chain_files_refresh(struct cl_chain_files *f);
/* Names the file to read a segment from. If that is a pack, *bytes is the
 * segment, and otherwise its pointer is NULL. Both are valid until the next
 * call. */
struct err *cl_chain_files_find(struct cl_chain_files *f, uint64_t number,
    const char **name, struct str *bytes);
/* Checks by the names that the chain's segments are there, and removes the
 * uncommitted files among them, which could hide the loss of a committed one.
 */
struct err *cl_chain_files_check(struct cl_chain_files *f, uint64_t segments);

/* What the writer of a chain remembers between calls; all zero at first. */
struct cl_packer {
	uint32_t base;
	uint64_t packed; /* the last segment that it has considered */
	struct cl_chain_list redundant; /* files that it is to remove */
};

/* See cl_archive_pack. The packer's memory is in `own`. */
struct err *cl_packer_step(struct cl_packer *p, struct arena *own,
    const struct cl_file *store, const struct cl_chain *chain, uint32_t window);

#endif
