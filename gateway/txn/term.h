/* Terms keep a process that has lost its lock from committing. A term is a
 * random value in a row of the outcomes table. Its holder's transactions
 * require that row unchanged, and a successor begins by replacing it.
 *
 * A claim is a further row, which only one term can insert. It expires like an
 * outcome. */
#ifndef GATEWAY_TXN_TERM_H
#define GATEWAY_TXN_TERM_H

#include "gateway/txn/outcome.h"

/* What a session adds to its commits. */
enum gw_term_use {
	GW_TERM_NONE,
	GW_TERM_BEGIN,   /* it stores the term */
	GW_TERM_REQUIRE, /* it requires the term, if it writes */
	GW_TERM_CLAIM    /* it requires the term, and inserts the claim */
};

struct gw_term {
	enum gw_term_use use;
	uint32_t extension; /* the term's row lasts as long as this one */
	uint8_t value[16];
	uint8_t claim[16]; /* an id that begins with a time (gw_outcome_id) */
};

/* Precedes COMMIT. `defines` says that the transaction has schema changes.
 * Once the term has ended, this fails, or else COMMIT does with 40001. */
struct err *gw_term_attach(const struct gw_term *t, const struct gw_stmt *s,
    struct arena *a, struct gw_overlay *o, bool defines);
/* Whether `e`, which may be NULL, is that failure of gw_term_attach. */
bool gw_term_has_ended(const struct err *e);

enum gw_claim { GW_CLAIM_FREE, GW_CLAIM_OWN, GW_CLAIM_TAKEN };
/* Finds out which term has t->claim. */
struct err *gw_term_read_claim(const struct gw_term *t, const struct gw_stmt *s,
    struct arena *a, enum gw_claim *out);

#endif
