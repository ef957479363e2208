/* How far a subscription has come. This is a row of the outcomes table, and
 * each transaction of the subscription replaces it on the condition that it is
 * unchanged. So rows and position commit together, and of two workers that
 * apply the same changes only one succeeds. */
#ifndef GATEWAY_REPLICATION_PROGRESS_H
#define GATEWAY_REPLICATION_PROGRESS_H

#include "gateway/session/context.h"

/* Tables are copied in the order of their serials. */
struct gw_copied {
	uint32_t serial; /* the last of a run of tables */
	uint64_t lsn;    /* their copies have the commits below it */
};

struct gw_progress {
	uint64_t lsn; /* the end of the last commit that was applied */
	struct gw_copied *copied;
	uint32_t n_copied;
};

/* Leaves out the runs that the stream has passed, except for the last. */
struct str gw_progress_encode(struct arena *a, const struct gw_progress *p);
/* Empty bytes are the start. Returns false if they are malformed. */
bool gw_progress_decode(
    struct arena *a, struct str bytes, struct gw_progress *out);
/* Returns false if the table has yet to be copied. Otherwise the commits from
 * *from on are to be applied to it. */
bool gw_progress_table(
    const struct gw_progress *p, const struct cl_subscribed *t, uint64_t *from);
void gw_progress_add_copied(
    struct arena *a, struct gw_progress *p, struct gw_copied run);

/* Reads the newest progress, and its encoding into *bytes. */
struct err *gw_progress_read(const struct gw_stmt *s, struct arena *a,
    uint32_t subscription, struct gw_progress *out, struct str *bytes);
/* Adds the replacement to the session's block. 40001, now or at COMMIT, unless
 * the stored encoding is `before`. */
struct err *gw_progress_replace(struct gw_session *s, struct arena *a,
    uint32_t subscription, struct str before, struct str after);

#endif
