/* The reads and row locks of statements that run speculatively
 * (doc/internals/speculation.md). Their table source answers from the rows that
 * it knows, guesses the others, and only records locks. Batched requests then
 * check the answers and take the locks. */
#ifndef GATEWAY_TXN_GUESS_H
#define GATEWAY_TXN_GUESS_H

#include "gateway/worker/stmt.h"
#include "sql/source.h"

struct gw_guesses;

/* Creates them in `a` for the statements that run inside `s`, which are planned
 * with `catalog`. `fixed` is the snapshot that those inherit, or NULL. */
struct gw_guesses *gw_guesses_new(struct arena *a, const struct gw_stmt *s,
    const struct cl_catalog *catalog, struct gw_snapshot *fixed);
/* Precedes the first pass of a batch without `fixed`. Its rows will come from
 * one snapshot, which spares their validation if the locks stay free. */
void gw_guesses_read_once(struct gw_guesses *g);
/* Begins a pass, which forgets the answers and keeps the known rows. Its first
 * `fetches` unknown reads go to the nodes, and later ones are guessed. */
void gw_guesses_begin(struct gw_guesses *g, uint32_t fetches);

/* ---- during a pass ---- */

/* As gw_ahead_source, for a statement whose session has guesses. */
struct sql_source *gw_guess_source(struct arena *a, struct gw_stmt *s);
/* Stands for a statement that the pass has left out, and that would have read
 * this row. Returns false if the row cannot be fetched for it. */
bool gw_guesses_expect(
    struct gw_guesses *g, const struct cl_table *t, struct str key);
/* The pass has left out a statement, so its later answers may be wrong. */
void gw_guesses_doubt(struct gw_guesses *g);
/* The batch has seen a value that orders it after its own snapshot, such as the
 * time. `g` may be NULL. */
void gw_guesses_must_validate(struct gw_guesses *g);
/* Abandons the speculation, and returns an error that unwinds the statements.
 */
struct err *gw_guesses_abandon(struct gw_guesses *g, struct arena *a);
/* The same for a statement that would be unsupported the next time too. */
struct err *gw_guesses_reject(struct gw_guesses *g, struct arena *a);
/* Returns such an error if it was abandoned, or if the pass takes too long. */
struct err *gw_guesses_check(struct gw_guesses *g, struct arena *a);
/* Abandons it unless speculation supports these writes. `g` may be NULL. */
struct err *gw_guesses_admit(
    struct gw_guesses *g, struct arena *a, const struct sql_write *w, size_t n);
/* Returns the lock that the pass has recorded for a row. `g` may be NULL. */
enum sql_row_lock gw_guesses_lock(
    const struct gw_guesses *g, uint32_t table, struct str key);
/* gw_guesses_unlock drops the locks that were recorded since the mark. */
uint32_t gw_guesses_mark(const struct gw_guesses *g);
void gw_guesses_unlock(struct gw_guesses *g, uint32_t mark);

struct gw_guess_state {
	bool abandoned;
	bool rejected;        /* by gw_guesses_reject, and before any guess */
	bool doubtful;        /* the pass has guessed a read */
	bool contended;       /* a lock was taken, or its row had changed */
	bool validates;       /* it has row locks, and reads without them */
	uint32_t requests;    /* that the pass would otherwise have sent */
	uint32_t round_trips; /* of all passes */
	uint32_t keys;        /* rows and ranges that the pass has used */
};
const struct gw_guess_state *gw_guesses_state(const struct gw_guesses *g);

/* ---- after a pass; these yield ---- */

enum gw_verdict {
	GW_GUESSED_RIGHT,
	GW_GUESSED_WRONG, /* another pass would get better answers */
	GW_GUESSES_FAILED /* a lock is taken, or a request has failed */
};

/* Fetches the reads that the pass has guessed; with `all`, also the keys that
 * it has assumed to be free and the parents that it has assumed to exist. */
enum gw_verdict gw_guesses_fetch(struct gw_guesses *g, bool all);
/* Takes the recorded locks, and then checks that all answers hold at one point
 * in time. Unless gw_guesses_keep follows, the caller releases the locks. */
enum gw_verdict gw_guesses_confirm(struct gw_guesses *g);
/* Makes the confirmed locks those of the transaction. Does not yield. */
void gw_guesses_keep(struct gw_guesses *g);

#endif
