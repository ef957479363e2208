/* A piece is a part of a backup's file that can be read and checked alone:
 * whole blocks, with rising keys of one table. The manifest lists all pieces,
 * so a reader fetches only the tables and key ranges that it needs. */
#ifndef CLUSTER_BACKUP_PIECE_H
#define CLUSTER_BACKUP_PIECE_H

#include "base/str.h"

struct cl_piece {
	uint32_t table;
	struct str first, last; /* whole keys, in the order of cl_key_cmp */
	uint16_t low_slot, high_slot; /* bounds of the keys' slot fields */
	uint64_t rows, bytes;
	uint64_t offset, end; /* in the file */
	/* The checksums of the block before the piece, and of its last one. */
	uint64_t seed, checksum;
};

typedef bool cl_piece_filter(void *arg, const struct cl_piece *p);

#endif
