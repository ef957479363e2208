/* Writing an archive: bases, which are backups, and after each base one chain
 * of segments with the row versions written since (cluster/README.md).
 *
 * The file HEAD is the commit point: a base or segment that it does not name is
 * no part of the archive. HEAD changes only by compare-and-swap, so a writer
 * that has been replaced gets FILESTORE_CHANGED. After cl_archive_claim no file
 * name is used twice, so its other requests touch nothing that HEAD names.
 *
 * The rules of backup.h for blocking, memory and errors apply.  After an error,
 * free the archive and open it again. */
#ifndef CLUSTER_BACKUP_ARCHIVE_H
#define CLUSTER_BACKUP_ARCHIVE_H

#include "cluster/backup/backup.h"
#include "cluster/backup/owner.h"

struct cl_archive;
struct cl_segment;

/* Where the archive ends. All fields are zero before the first base. */
struct cl_archive_state {
	uint32_t base;     /* number of the newest base, from 1 */
	cl_stamp from;     /* stamp of that base */
	uint64_t segments; /* length of its chain */
	cl_stamp until;    /* its chain ends at this stamp */
	/* Bytes in the files of that base, and of its segments. */
	uint64_t base_stored, chain_stored;
};

/* Opens an archive or an empty store, and takes the store's lock, if it is
 * free, until cl_archive_free. An archive that was never claimed can then be
 * written in format 1. 55006: such an archive is locked. 55000: the store holds
 * other files or another cluster's archive. XX001: HEAD is damaged. */
struct err *cl_archive_open(struct filestore *s, struct arena *a,
    const uint8_t cluster[16], struct cl_archive **out);
/* Returns the writer of the last claim, or 0. Does not block. */
uint64_t cl_archive_writer(const struct cl_archive *ar);
/* Whether both that writer and this process have got the lock. If the file
 * system shares locks, another writer has thus ended. Does not block. */
bool cl_archive_has_writers_lock(const struct cl_archive *ar);
/* Starts a new term for `writer`, which is not 0, and so fences all earlier
 * writers. Converts HEAD to format 2. */
struct err *cl_archive_claim(
    struct cl_archive *ar, struct arena *a, uint64_t writer);

/* ---- owners; these need CL_FEATURE_STANDBY ---- */

/* These three do not block. The results are valid until the archive changes. */
const struct cl_ownership *cl_archive_ownership(const struct cl_archive *ar);
const uint8_t *cl_archive_owner(const struct cl_archive *ar);
/* Whether the newest chain must not grow, because a takeover has broken it. */
bool cl_archive_is_closed(const struct cl_archive *ar);
/* As cl_archive_claim, and makes that cluster the owner. It will go on from the
 * state at `has`. 0 stands for the archive's end, and the next segment must
 * then be that of cl_segment_resume. */
struct err *cl_archive_take_over(struct cl_archive *ar, struct arena *a,
    const uint8_t cluster[16], uint64_t writer, cl_stamp has);
/* As cl_archive_claim, and turns the unfinished takeover into one that goes on
 * from the state at `has`. */
struct err *cl_archive_break(
    struct cl_archive *ar, struct arena *a, uint64_t writer, cl_stamp has);
/* As cl_archive_claim, and declares that the owner writes no more. */
struct err *cl_archive_release(
    struct cl_archive *ar, struct arena *a, uint64_t writer);
/* From now on each segment raises `writes_until` to so much above its end. 0
 * lets it lapse. Does not block. */
void cl_archive_limit_lag(struct cl_archive *ar, cl_stamp lag);
/* Marks the segment as the one with the new owner's catalog. Does not block. */
void cl_segment_resume(struct cl_segment *s);

/* The caller frees an open base or segment first. */
void cl_archive_free(struct cl_archive *ar);
/* Does not block. */
struct cl_archive_state cl_archive_state(const struct cl_archive *ar);

/* Returns the omissions of the newest chain, which are valid until the archive
 * changes. Does not block. */
const struct cl_omissions *cl_archive_omitted(const struct cl_archive *ar);
/* Returns the last stamp at which it lacks no table, or 0. Does not block. */
cl_stamp cl_archive_last_whole(const struct cl_archive *ar);

/* Checks that the newest base and its segments are still there, without reading
 * their rows. 58P01: a file is missing. XX001: one is truncated or replaced. */
struct err *cl_archive_check(const struct cl_archive *ar, struct arena *a);

/* Starts the next base. The caller fills it as any backup, calls
 * cl_archive_base_finish instead of cl_backup_finish, and then cl_backup_free.
 * The present chain may grow in the meantime. 55000: the stamp is below the
 * archive's `until`. */
struct err *cl_archive_base(struct cl_archive *ar, struct arena *a,
    const struct cl_backup_source *source, struct cl_backup **out);
/* Finishes the base and commits it. The next segment starts at its stamp. */
struct err *cl_archive_base_finish(struct cl_archive *ar, struct arena *a,
    struct cl_backup *b, struct cl_backup_totals *totals);

/* Removes the oldest bases, with their segments, that no restore at or after
 * `keep_from` needs; never the newest one, nor the last one with a table that
 * is missing at that time. Does not block if there is none. */
struct err *cl_archive_prune(
    struct cl_archive *ar, struct arena *a, cl_stamp keep_from);

/* Does a bounded step of packing the newest chain's segments, `window` at a
 * time, and of removing the files that packs have replaced. It needs
 * CL_FEATURE_BACKUP_PIECES. The archive stays usable after an error. */
#define CL_PACK_WINDOW 16u
struct err *cl_archive_pack(
    struct cl_archive *ar, struct arena *a, uint32_t window);

/* Starts the segment for stamps above the archive's `until` and up to `to`.
 * The archive must have a base, and `to` must be above `until`. Does not
 * block. */
struct cl_segment *cl_segment_begin(struct cl_archive *ar, cl_stamp to);
/* Adds a version of a row, live or tombstone. Any order and duplicates are
 * allowed. XX001: the row is malformed, or its stamp outside the interval. */
struct err *cl_segment_add(
    struct cl_segment *s, struct arena *a, struct str key, struct str value);
/* Sets the omissions that the chain has once the segment is committed. The
 * archive must have been claimed. Does not block. */
void cl_segment_omit(struct cl_segment *s, const struct cl_omissions *omitted);
/* Commits the segment. An exact one without versions only advances `until`.
 * `exact_from` is 0 if the segment has every version. Otherwise the state at
 * stamps between the segment's start and `exact_from`, both excluded, cannot
 * be restored. `totals` may be NULL. */
struct err *cl_segment_finish(struct cl_segment *s, struct arena *a,
    cl_stamp exact_from, struct cl_backup_totals *totals);
/* Frees the writer. If the segment is not finished, removes its file, and the
 * archive stays usable. */
void cl_segment_free(struct cl_segment *s);

/* Returns the number of a base that was begun after the newest one, or 0. Does
 * not block. */
uint32_t cl_archive_begun_base(const struct cl_archive *ar);

#endif
