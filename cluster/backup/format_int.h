/* The files of backups and archives.  cluster/README.md describes the bytes. */
#ifndef CLUSTER_BACKUP_FORMAT_INT_H
#define CLUSTER_BACKUP_FORMAT_INT_H

#include "base/buf.h"
#include "cluster/backup/backup.h"
#include "cluster/backup/owner.h"
#include "cluster/backup/piece.h"

/* Formats 2 and 3 add fields to manifests and HEAD. A file has the lowest
 * format that can hold it. Releases that know no omissions refuse format 3.
 * From CL_FEATURE_BACKUP_PIECES on, every manifest has format 4. Format 4 of
 * HEAD adds the owners. */
#define CL_HEAD_FORMAT     4u
#define CL_MANIFEST_FORMAT 4u
#define CL_FILE_MAGIC      8u
#define CL_FILE_HEADER     12u
#define CL_FILE_TRAILER    80u
#define CL_BASES_MAX       10000u

/* The writer's first files have the numbers below CL_BACKUP_STREAMS_MAX, and
 * those of guests follow. After a checkpoint the writer's begin here. */
#define CL_STREAM_LATER 0x90000000u
#define CL_STREAM_TERM  (1u << 24) /* of these, for each term */

static inline bool
cl_stream_is_guest(uint32_t stream)
{
	return stream >= CL_BACKUP_STREAMS_MAX && stream < CL_STREAM_LATER;
}

#define CL_MANIFEST_NAME "MANIFEST"
#define CL_HEAD_NAME     "HEAD"

enum cl_file_kind { /* numbers are on disk */
	CL_FILE_MANIFEST = 1,
	CL_FILE_HEAD = 2,
	CL_FILE_CATALOG = 3,
	CL_FILE_ROWS = 4,
	CL_FILE_SEGMENT = 5,
	CL_FILE_SCHEDULE = 6,
	CL_FILE_PACK = 7,
	CL_FILE_PROGRESS = 8,
	CL_FILE_STANDBY = 9
};

/* The end of a file of rows. The fields from `base` to `exact_from` are zero
 * except in segments. */
struct cl_trailer {
	uint64_t rows, bytes;
	uint64_t base;     /* checksum of the base's manifest */
	uint64_t number;   /* from 1 */
	uint64_t previous; /* checksum of the previous segment, or `base` */
	cl_stamp from, to, exact_from;
	uint64_t blocks;   /* checksum of the last block */
	uint64_t checksum; /* of the trailer, and so of the whole file */
};

struct cl_manifest_file {
	enum cl_file_kind kind;
	uint32_t stream;
	uint64_t size, checksum;
	/* Of CL_FILE_ROWS in format 4. They cover all its blocks. */
	struct cl_piece *pieces;
	uint32_t n_pieces;
};

struct cl_manifest {
	bool has_pieces; /* it has format 4 */
	struct cl_backup_source source;
	uint32_t n;
	struct cl_manifest_file *files; /* by kind, then by stream */
	struct cl_omissions omitted;
	uint64_t checksum;
};

/* A base and its segments. A plain backup reads as base 0 without segments. */
struct cl_chain {
	uint32_t base;
	uint64_t manifest; /* its checksum */
	cl_stamp from, until;
	uint64_t segments;
	uint64_t last; /* checksum of the last segment, or `manifest` */
	uint64_t base_stored, chain_stored; /* bytes in files */
	struct cl_omissions omitted;
};

struct cl_head {
	uint8_t cluster[16];
	uint32_t n;
	struct cl_chain *chains; /* by base */
	/* Zero in format 1, which relies on the store's lock. */
	uint64_t term;
	uint64_t writer;
	uint32_t last_base; /* the highest number that a writer has reserved */
	bool locked;        /* the writer holds the store's lock */
	struct cl_ownership ownership;

	struct str bytes; /* of the file */
};

/* ---- names ---- */

const char *cl_base_folder(struct arena *a, uint32_t base);
/* A file in a plain backup whose folder is named like a base. An archive around
 * the folder neither uses nor removes it. */
#define CL_STANDALONE_NAME "STANDALONE"
/* Whether a name without its folder is that of a manifest, a file of rows or a
 * draft. */
bool cl_is_backup_file(const char *name);
const char *cl_manifest_name(struct arena *a, uint32_t base);
/* A tag or a term of 0 is left out of the name. */
const char *cl_rows_name(struct arena *a, uint32_t base, enum cl_file_kind kind,
    uint32_t stream, uint64_t tag);
const char *cl_segment_name(
    struct arena *a, uint32_t base, uint64_t number, uint64_t term);
const char *cl_pack_name(
    struct arena *a, uint32_t base, uint64_t first, uint64_t last);
bool cl_pack_name_parse(const char *name, uint64_t *first, uint64_t *last);
/* Parses the name of a segment without its folder. */
bool cl_segment_name_parse(const char *name, uint64_t *number, uint64_t *term);

/* ---- bytes ---- */

/* A file that is being read, and the arena for what is read and for errors. */
struct cl_file {
	struct filestore *store;
	struct arena *arena;
	const char *name;
};

/* Returns XX001 with the file's name and the reason. */
struct err *cl_file_damaged(const struct cl_file *f, const char *reason);

void cl_header_put(struct buf *b, enum cl_file_kind kind, uint16_t format);
struct err *cl_header_check(
    const struct cl_file *f, struct str bytes, enum cl_file_kind kind);
/* Both also set the `checksum` field. */
void cl_trailer_put(struct buf *b, struct cl_trailer *t);
bool cl_trailer_get(struct str bytes, struct cl_trailer *t);

/* A file that is read and replaced as a whole. */
struct cl_small {
	struct str bytes;
	unsigned format;
	struct cur body; /* between the header and the checksum */
	uint64_t checksum;
};

struct err *cl_small_read(
    const struct cl_file *f, enum cl_file_kind kind, struct cl_small *out);
/* Appends the checksum to a header and a body, and returns it. */
uint64_t cl_small_seal(struct buf *b);
/* As filestore_swap, but also succeeds if the file already holds `bytes`, as it
 * does when the store has repeated the request. */
struct err *cl_small_swap(
    const struct cl_file *f, struct str expected, struct str bytes);
/* The same for a file that may be as large as a manifest. */
struct err *cl_large_swap(
    const struct cl_file *f, struct str expected, struct str bytes);
void cl_small_cluster(struct cur *c, uint8_t out[16]);

/* A file's entry in a manifest of format 4. The keys are views. */
void cl_manifest_file_put(struct buf *b, const struct cl_manifest_file *file);
bool cl_manifest_file_get(
    struct cur *c, struct arena *a, struct cl_manifest_file *file);
/* Adds a file that has pieces to the totals. */
void cl_manifest_file_count(
    const struct cl_manifest_file *file, struct cl_backup_totals *t);
/* Appends the header and the body. */
void cl_manifest_put(struct buf *b, const struct cl_manifest *m);
struct err *cl_manifest_get(
    const struct cl_file *f, struct cl_small *file, struct cl_manifest *m);
struct err *cl_manifest_write(
    struct filestore *s, struct arena *a, uint32_t base, struct cl_manifest *m);
struct err *cl_manifest_read(
    struct filestore *s, struct arena *a, uint32_t base, struct cl_manifest *m);
uint16_t cl_head_format(const struct cl_head *h);
struct str cl_head_encode(struct arena *a, const struct cl_head *h);
struct err *cl_head_read(
    struct filestore *s, struct arena *a, struct cl_head *h);
/* Counts the oldest chains whose folders are gone; never the newest one. */
struct err *cl_head_removed(
    struct filestore *s, struct arena *a, const struct cl_head *h, uint32_t *n);

/* ---- what the archive's writer needs of backup.c ---- */

/* Starts a backup in the folder of a base. The caller has reserved it. */
struct cl_backup *cl_backup_new(
    struct filestore *s, uint32_t base, const struct cl_backup_source *source);
/* Describes a finished base. */
struct cl_chain cl_backup_chain(const struct cl_backup *b);

#endif
