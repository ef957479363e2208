/* A backup set: the backups of a schedule, each in a folder of one store.
 *
 * The file SCHEDULE is the commit point, and changes only by compare-and-swap.
 * Each attempt reserves a number there, which is part of its folder's name.
 * Only the newest attempt can commit, so the folders of all other attempts that
 * SCHEDULE does not list can be removed at any later time.
 *
 * All functions that return an error block. FILESTORE_CHANGED: another writer
 * was faster. After an error, open the set again. */
#ifndef CLUSTER_BACKUP_BACKUP_SET_H
#define CLUSTER_BACKUP_BACKUP_SET_H

#include "cluster/backup/reader.h"

#define CL_SET_NAME "SCHEDULE"

struct cl_set_attempt {
	/* order_u64 compares the first field. */
	uint64_t number;     /* from 1 */
	uint64_t started_us; /* Unix time */
};

struct cl_backup_set {
	struct filestore *store;
	struct arena *arena; /* also for errors */
	struct str stored;   /* SCHEDULE as last read or written */

	uint8_t cluster[16];
	uint32_t id; /* random; tells this set's folders from all others */
	uint64_t created_us;
	struct cl_set_attempt last;
	uint64_t writer;    /* of the last attempt; 0: it is committed */
	uint64_t forgotten; /* folders up to this number are never removed */
	struct cl_set_attempt *backups; /* the committed ones, oldest first */
	uint32_t n, cap;
};

/* Reads SCHEDULE. The caller sets `store`, `arena` and `cluster`, and for the
 * case that there is no such file yet, `id` and `created_us`. 55000: the set
 * belongs to another cluster. */
struct err *cl_set_open(struct cl_backup_set *s);
/* Adds the newest backups to the error of a reader that was given the address
 * of a whole set. */
struct err *cl_set_explain(struct filestore *files, struct err *e);
const char *cl_set_folder(
    const struct cl_backup_set *s, const struct cl_set_attempt *at);
/* Starts an attempt, which becomes s->last, and so fences the previous one. */
struct err *cl_set_begin(
    struct cl_backup_set *s, uint64_t writer, uint64_t now_us);
/* Takes over the last attempt, which is not committed, and fences its writer.
 */
struct err *cl_set_continue(struct cl_backup_set *s, uint64_t writer);
/* Lists the last attempt, whose backup must be finished. */
struct err *cl_set_commit(struct cl_backup_set *s);

/* Finds the nth newest backup, from 1, whose files and tables are all there.
 * *out is NULL if there are fewer. Reads only the ends of the files. */
struct err *cl_set_find_whole(const struct cl_backup_set *s, uint32_t nth,
    const struct cl_set_attempt **out, struct cl_backup_report *report);
/* Returns the tables that the newest backup lacks; none if it is unreadable. */
struct cl_omissions cl_set_omitted(const struct cl_backup_set *s);
/* Finds the parent for the next backup: the newest one, if it is whole and
 * fewer than `most` incremental backups lead up to it. Otherwise sets NULL. */
struct err *cl_set_find_parent(
    const struct cl_backup_set *s, uint32_t most, const char **address);
/* Takes the backups off the list that started before `before_us`, and are older
 * than the `keep` newest whole ones. Such a partial backup also goes if
 * the next `keep` backups have all its tables. A backup stays as long as the
 * next one is based on it. */
struct err *cl_set_expire(
    struct cl_backup_set *s, uint64_t before_us, uint32_t keep);
/* Removes the files of expired backups and of failed attempts. */
struct err *cl_set_sweep(const struct cl_backup_set *s);

#endif
