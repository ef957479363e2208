/* Follows an archive while it grows, from a stamp on. It reads no base.
 * The rules of reader.h apply. */
#ifndef CLUSTER_BACKUP_TAIL_H
#define CLUSTER_BACKUP_TAIL_H

#include "cluster/backup/backup.h"
#include "cluster/backup/owner.h"

struct cl_head;

/* What HEAD said at one moment. */
struct cl_archive_view {
	const uint8_t *cluster, *owner;
	struct cl_ownership ownership;
	cl_stamp end;       /* of the chain that reaches furthest */
	cl_stamp whole_end; /* the same without omitted tables */
	const struct cl_head *head;
};

/* 55000: it is not the archive with that cluster id. */
struct err *cl_archive_view(struct filestore *s, struct arena *a,
    const uint8_t cluster[16], struct cl_archive_view *out);

/* Returns the stamp that a follower can reach from `since`. Does not block. */
cl_stamp cl_tail_reach(const struct cl_archive_view *v, cl_stamp since);
/* Returns the error of cl_tail_read unless that stamp is the archive's end.
 * Does not block. */
struct err *cl_tail_check(struct filestore *s, struct arena *a,
    const struct cl_archive_view *v, cl_stamp since);

/* The last segment that has been read, which saves a search. Zeros at first. */
struct cl_tail_cursor {
	uint64_t manifest, number, checksum;
	cl_stamp to;
};

struct cl_tail_request {
	const struct cl_archive_view *view;
	struct cl_tail_cursor *cursor;
	cl_stamp since;
	uint64_t bytes; /* after which it stops at the next complete state */
	/* Takes the versions in any order. The views last for one call. */
	void (*take)(void *arg, struct str key, struct str value);
	void *arg;
};

struct cl_tail_result {
	/* It has given all versions in (since, until], and no others. */
	cl_stamp until;
	/* Some that were replaced are missing, so only the state at `until`
	 * follows from them. */
	bool inexact;
	bool changes_owner; /* `until` is the `resumed` of a takeover */
};

/* Gives no version, and `until` = `since`, if the archive has nothing newer.
 * 72000: it has a gap after `since`. 57P03: it omits tables after `since`. */
struct err *cl_tail_read(struct filestore *s, struct arena *a,
    const struct cl_tail_request *req, struct cl_tail_result *out);

#endif
