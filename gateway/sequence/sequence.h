/* Values of sequences.  A sequence's state is a row of the default placement
 * (cluster/README.md).  The row's leader hands out the values
 * (doc/internals/leader-evaluation.md); below CL_FEATURE_LEADER_EVALUATION each
 * draw moves the row on by a compare-and-set.  Draws of one worker that come
 * while a request is in flight share the next one.  A draw whose outcome is
 * unknown is made again, which leaves a gap at most. */
#ifndef GATEWAY_SEQUENCE_SEQUENCE_H
#define GATEWAY_SEQUENCE_SEQUENCE_H

#include "gateway/worker/stmt.h"

/* Values first, first + increment, ... last are the caller's alone. */
struct gw_draw {
	int64_t first, last, increment;
};
/* At least one value and at most `want`, as many as there are before the limit.
 * 2200H at the limit, 42P01 when the sequence is gone, 53400 when too many wait
 * for it, else as a statement ends. In a fiber. */
struct err *gw_sequence_draw(struct gw_stmt *s, struct arena *a, uint32_t id,
    uint64_t want, struct gw_draw *out);

/* Where it stands: the last value drawn, or, not called, the next one. */
struct gw_seq_value {
	int64_t last;
	bool called;
};
struct err *gw_sequence_get(
    struct gw_stmt *s, struct arena *a, uint32_t id, struct gw_seq_value *out);
/* Sets it, whatever it is. 40003 when the outcome is unknown. */
struct err *gw_sequence_set(
    struct gw_stmt *s, struct arena *a, uint32_t id, struct gw_seq_value to);

/* ---- sequences that a block has set anew (sequence_own.c) ---- */

struct gw_overlay;
/* The block sets it: others who draw wait until the block ends. */
struct err *gw_sequence_own_begin(struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, const struct cl_sequence *q, struct gw_seq_value to);
/* The same with the value that it has. */
struct err *gw_sequence_own_take(struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, const struct cl_sequence *q);
/* The same as of others, if the block `o` (may be NULL) has set it; *own false:
 * nothing was done. */
struct err *gw_sequence_own_draw(struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q, uint64_t want, struct gw_draw *out, bool *own);
struct err *gw_sequence_own_get(struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q, struct gw_seq_value *out, bool *own);
struct err *gw_sequence_own_set(struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q, struct gw_seq_value to, bool *own);

/* ---- temporary sequences (sequence_temp.c) ---- */

struct gw_seq_value gw_sequence_temp_get(struct gw_stmt *s, uint32_t id);
void gw_sequence_temp_set(
    struct gw_stmt *s, uint32_t id, struct gw_seq_value to);
/* Draws one cache of values; 2200H at the limit. */
struct err *gw_sequence_temp_draw(
    struct gw_stmt *s, struct arena *a, uint32_t id, struct gw_draw *out);

/* ---- deciding: a pure function ---- */

/* Takes up to `want` values by the sequence's rules: false, and *v stays, at
 * the limit of one that does not cycle. */
bool gw_sequence_take(const struct cl_sequence *q, struct gw_seq_value *v,
    uint64_t want, struct gw_draw *out);

/* Locks the sequence's row, which makes the draws of other sessions wait. */
struct err *gw_sequence_lock(
    const struct gw_stmt *s, struct arena *a, const struct cl_sequence *q);
/* Waits for the other transactions that have drawn from the sequence so far.
 * With `exclusive` it returns with the row locked and no such transaction left.
 * Needs CL_FEATURE_SEQUENCE_USERS. Fails with 55P03, 40P01 or 57014. */
struct err *gw_sequence_await_users(struct gw_stmt *s, struct arena *a,
    const struct cl_sequence *q, bool exclusive);

/* Makes gw_table_await_writers on the sequence wait for the statement's block.
 * Does not yield. */
void gw_sequence_note_use(
    struct gw_stmt *s, struct arena *a, const struct cl_sequence *q);

#endif
