/* The values that nextval returns during speculation. They are predicted, and
 * drawn with one request for each sequence after the pass. */
#ifndef GATEWAY_SESSION_SEQUENCE_GUESS_H
#define GATEWAY_SESSION_SEQUENCE_GUESS_H

#include "gateway/sequence/sequence.h"
#include "gateway/txn/guess.h"

#define GW_GUESSED_SEQUENCES_MAX 8u

/* What a session remembers of a sequence.  Values last + increment, ... cached
 * are its own and not used yet. */
struct seq_state {
	uint32_t id;    /* when it was last used; the map's key is the OID */
	uint32_t era;   /* of the cluster's role, at its last draw */
	bool valid;     /* currval() is defined */
	bool continues; /* this session has not restarted it since `last` */
	int64_t last, cached, increment;
	/* How many values the statement `stmt` is still going to ask for. */
	uint64_t stmt;
	uint64_t reserved;
	bool own; /* drawn from what the block keeps: for this statement only */
	uint8_t contended; /* nonzero if others drew between recent draws */
	/* The last transaction that drew a value, as transactions_ended + 1,
	 * and the monotonic time of its first draw. */
	uint64_t used_in, used_us;
	/* By EX_PREFETCH in the statement `stmt`; none if the increment is 0.
	 */
	struct gw_draw prefetched;
	int64_t predicted; /* by EX_PREDICT, for the first reserved value */
};

struct gw_sequence_guesses {
	struct gw_sequence_guess {
		struct seq_state *state, before;
		struct gw_draw values; /* predicted, or else drawn */
		bool drawn;
		uint64_t taken; /* by this pass */
	} items[GW_GUESSED_SEQUENCES_MAX];
	uint32_t n;
};

struct gw_session;
/* Returns those of the running speculation, or NULL (speculate.c). */
struct gw_sequence_guesses *gw_speculation_sequences(
    const struct gw_session *s);

/* Computes from + steps * increment, unless that is outside the sequence. */
bool gw_sequence_advance(
    const struct cl_sequence *q, int64_t from, uint64_t steps, int64_t *out);

/* Notes a draw for st, before st->last changes. */
void gw_sequence_note_draw(struct seq_state *st, const struct gw_draw *d);

/* Precedes a change of st. Returns NULL if there are too many sequences. */
struct gw_sequence_guess *gw_sequence_guess_for(
    struct gw_sequence_guesses *all, struct seq_state *st);
/* Takes the place of a draw. Returns false if there is no prediction. */
bool gw_sequence_guess(struct gw_sequence_guess *g, const struct cl_sequence *q,
    uint64_t want, struct gw_draw *out);
/* Undoes the pass. Values that were drawn are used by the next one. */
void gw_sequence_guesses_rewind(struct gw_sequence_guesses *all);
/* Whether the pass has predicted values that other sessions are likely to draw.
 */
bool gw_sequence_guesses_contended(const struct gw_sequence_guesses *all);
/* Draws as many values as the pass has predicted, and counts the requests in
 * *draws. Yields. */
enum gw_verdict gw_sequence_guesses_draw(struct gw_sequence_guesses *all,
    struct gw_stmt *s, struct arena *a, uint32_t *draws);

#endif
