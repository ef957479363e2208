/* Reading and verifying a backup or an archive (cluster/README.md).
 *
 * All functions block.  A file that is missing (58P01), damaged, truncated or
 * from another backup (XX001), or of a newer format (0A000) is an error that
 * names the file.  An archive may be read while its writer extends it. */
#ifndef CLUSTER_BACKUP_READER_H
#define CLUSTER_BACKUP_READER_H

#include "base/buf.h"
#include "cluster/backup/backup.h"
#include "cluster/backup/piece.h"

/* For an error about a path that is no backup. */
#define CL_DUMP_HINT "The files of pg_dump are loaded with pg_restore or psql."

/* The state of a cluster at one stamp. */
struct cl_cut;

#define CL_CUT_LATEST UINT64_MAX

/* Opens the state at `until`, or the newest one for CL_CUT_LATEST. Reads and
 * checks all segments that the state needs. The cut lives in `a`, and needs 32
 * to 96 bytes for each row that those segments change. 22023: the state at that
 * stamp cannot be restored; the detail lists the times that can. */
struct err *cl_cut_open(
    struct filestore *s, struct arena *a, cl_stamp until, struct cl_cut **out);
/* The same for the newest stamp within a Unix microsecond that can be restored.
 */
struct err *cl_cut_open_time(
    struct filestore *s, struct arena *a, uint64_t us, struct cl_cut **out);
/* As cl_cut_open_time, or cl_cut_open for CL_CUT_LATEST, but the state may lack
 * tables. The caller must not use their rows. */
struct err *cl_cut_open_partial(
    struct filestore *s, struct arena *a, uint64_t us, struct cl_cut **out);
/* Returns the tables that the state lacks. */
const struct cl_omissions *cl_cut_omitted(const struct cl_cut *c);
/* Returns the source of the base, but with the stamp of the cut. */
const struct cl_backup_source *cl_cut_source(const struct cl_cut *c);
/* Gives the next live row; each key comes once. Rows of CL_TABLE_OBJECTS and
 * CL_TABLE_NAMES come before all others. Rows of dropped tables may come too.
 * The views are valid until the next call. At the end key->len is 0; only then
 * have all files been checked. Errors live in the cut's arena. */
struct err *cl_cut_next(struct cl_cut *c, struct str *key, struct str *value);
/* Returns the base's pieces in the order of their first keys, and then NULL.
 * Below CL_FEATURE_BACKUP_PIECES there are none. */
const struct cl_piece *cl_cut_piece(const struct cl_cut *c, uint32_t i);
/* From now on, skips the pieces of the base that `wants` rejects. Unwanted rows
 * still come from segments, and from files that have no pieces. */
void cl_cut_select(struct cl_cut *c, cl_piece_filter *wants, void *arg);
/* Whether the row that was given last, and so each later one, is one of the
 * base's rows outside the catalog. Their keys usually rise. */
bool cl_cut_in_base(const struct cl_cut *c);

/* As cl_cut_open_partial, but in constant memory: the caller has to find the
 * newest version of each row. */
struct err *cl_cut_open_unmerged(
    struct filestore *s, struct arena *a, uint64_t us, struct cl_cut **out);
/* The same for the exact stamp of a cut that was opened before. */
struct err *cl_cut_reopen_unmerged(
    struct filestore *s, struct arena *a, cl_stamp until, struct cl_cut **out);
/* Starts a pass over such a cut. With `only_catalog` it skips the base's other
 * files. */
void cl_cut_rewind(struct cl_cut *c, bool only_catalog);
/* Starts a pass over just those other files. */
void cl_cut_rewind_base(struct cl_cut *c);
/* Gives the next version, which may be a tombstone or newer than the cut. Those
 * for which cl_cut_in_base is true come last. Otherwise as cl_cut_next. */
struct err *cl_cut_next_version(
    struct cl_cut *c, struct str *key, struct str *value);

/* Returns the newest stamp of an archive, or 0 if it cannot be read. */
cl_stamp cl_archive_newest(struct filestore *s, struct arena *a);

/* Stamps that can be restored, both ends included. */
struct cl_period {
	/* order_u64 compares the first field. */
	cl_stamp from, to;
};

struct cl_backup_report {
	bool is_archive;
	uint32_t format;
	struct cl_backup_source source; /* of the newest intact base */
	uint32_t bases;                 /* intact ones; a backup has one */
	uint32_t bases_removed; /* oldest ones whose folders were deleted */
	uint64_t segments;
	struct cl_backup_totals in_bases, in_segments;
	size_t n_periods;
	const struct cl_period *periods; /* ascending; with all tables */
	struct cl_omissions omitted;     /* of all chains */
	/* The files are intact, but their newest state lacks tables. */
	bool partial;
};

/* Reads and checks every file. Returns the first problem. The report is filled
 * even then, with what can still be restored. 22023: it is `partial`. */
struct err *cl_backup_verify(
    struct filestore *s, struct arena *a, struct cl_backup_report *r);
/* Appends the report as lines of text. */
void cl_backup_report_text(struct buf *b, const struct cl_backup_report *r);

/* Formats a stamp as "2026-01-31 12:00:00.123456+00". */
const char *cl_backup_time(struct arena *a, cl_stamp stamp);

#endif
