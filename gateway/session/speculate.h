/* Speculative execution of nested statements (doc/internals/speculation.md). A
 * batch of steps runs in a subtransaction without waiting for nodes. It is kept
 * if its reads and locks are confirmed, and otherwise undone and run again. */
#ifndef GATEWAY_SESSION_SPECULATE_H
#define GATEWAY_SESSION_SPECULATE_H

#include "sql/routine/steps.h"

struct gw_activation;
struct gw_session;
struct sql_prepared;
struct val;

/* Fewer statements save no round trip. */
#define GW_SPECULATION_STATEMENTS_MIN 6u

/* Runs all the steps; this is sql_env.run_steps. An error is that of a step
 * that ran without speculation, or is in `a`. */
struct err *gw_run_steps(
    void *session, struct arena *a, const struct sql_steps *steps);

bool gw_speculating(const struct gw_session *s);
/* Precedes an action that a rollback would not undo. During speculation it
 * returns an error instead, and the pass will not be kept. */
struct err *gw_speculation_refuse(struct gw_session *s, struct arena *a);
/* Whether the running speculation was abandoned for such an action, or for an
 * unsupported statement. */
bool gw_speculation_refused(const struct gw_session *s);
/* Refuses a volatile built-in function whose call cannot be taken back. */
struct err *gw_speculation_admit(
    struct gw_session *s, struct arena *a, unsigned properties);
/* Refuses a routine that optional steps must not call. */
struct err *gw_speculation_enter(
    struct gw_session *s, struct arena *a, const struct gw_activation *act);
/* Returns such an error if the running speculation is to end. */
struct err *gw_speculation_check(struct gw_session *s, struct arena *a);
/* A statement has failed. Returns whether a wrong guess may be the cause, so
 * that the routine is to go on and show which other rows it reads. */
bool gw_speculation_excuses(struct gw_session *s);
/* Whether the running pass only serves to find the rows that will be read. */
bool gw_speculation_scouts(const struct gw_session *s);
/* In such a pass, notes the rows that a statement names by key. Returns true if
 * running it would show no others, so that it is to be left out. `p` may be out
 * of date. */
bool gw_speculation_scout(struct gw_session *s, struct arena *a,
    const struct sql_prepared *p, const struct val *params, uint32_t n_params);

#endif
