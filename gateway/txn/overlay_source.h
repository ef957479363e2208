/* The table source (sql/source.h) of a statement in a transaction that keeps
 * its writes: reads show the cluster's rows with the transaction's own writes
 * laid over them, and writes go nowhere but into the overlay. */
#ifndef GATEWAY_TXN_OVERLAY_SOURCE_H
#define GATEWAY_TXN_OVERLAY_SOURCE_H

#include "gateway/txn/overlay.h"
#include "gateway/txn/pin.h"
#include "gateway/txn/reads.h"
#include "gateway/worker/stmt.h"

struct sql_plan;

/* When what is written is applied. */
enum gw_applied {
	GW_AT_COMMIT,     /* of the block that the statement is in */
	GW_AT_ITS_END,    /* the statement is a transaction by itself */
	GW_BATCH_BY_BATCH /* it is applied bit by bit, as far as it gets */
};

/* As the transaction has it when the statement begins. */
struct gw_overlay_rules {
	enum gw_applied applied;
	const struct gw_pins *pins; /* NULL: rows of any partition */
	bool validate; /* UPDATE and DELETE: COMMIT asks for the stamp read */
	/* What is read is remembered there, and a row that others have changed
	 * meanwhile ends the transaction. NULL: as READ COMMITTED. */
	struct gw_reads *reads;
	bool repeatable;  /* the latter, with or without `reads` */
	bool captures;    /* its writes are changes for slots (capture.h) */
	size_t bytes_max; /* 0: none */
	const char *bytes_name; /* the setting that says so */
	uint16_t depth;         /* how many statements this one runs inside */
	/* The state that it reads; NULL: the present one. */
	const struct gw_overlay_view *view;
	/* Gives the default placement its shards, if it has none; may be NULL.
	 */
	struct err *(*place_default)(const struct gw_stmt *s, struct arena *a);
};

/* In `a`; it holds a reference to the overlay of a block (one of the
 * statement's own has `a` as its parent), and reads the state in which it is
 * now: what the statement itself writes is not seen by its reads. `env` and `s`
 * outlive it. */
struct sql_source *gw_overlay_source_new(struct arena *a, struct gw_stmt *s,
    struct gw_overlay *o, const struct gw_overlay_rules *rules,
    const struct sql_env *env);
/* Lets the source retain the rows that the plan may look up by ctid. */
void gw_overlay_source_expect(
    struct sql_source *s, const struct sql_plan *plan);
struct gw_overlay *gw_overlay_source_buffer(struct sql_source *s);
/* Makes a statement that was a transaction by itself the first one of a block
 * with these rules. Returns its overlay, with a reference for the block. */
struct gw_overlay *gw_overlay_source_promote(
    struct sql_source *s, const struct gw_overlay_rules *rules);

#endif
