/* What a worker records of its sessions' uses of relations (uses.h). */
#ifndef GATEWAY_LOCK_USES_INT_H
#define GATEWAY_LOCK_USES_INT_H

#include "cluster/leases.h"
#include "gateway/lock/uses.h"
#include "gateway/worker/worker.h"

/* Relations share so many records of ended transactions. */
#define ENDED_SLOTS 1021u

/* The reads, writes or locks of one relation by one transaction. */
struct access {
	uint64_t first_portal; /* 0: there are none */
	uint64_t first_statement, last_statement;
	uint32_t savepoint; /* of the first one */
};

struct use {
	uint32_t oid;
	struct access read, write, lock;
	struct access change;  /* as `write`, but without mere row locks */
	struct access removal; /* of referenced keys */
	struct access kept;    /* gw_uses_keep_key */
	/* Of a partition or a foreign key's child, by statements that would
	 * lock or change its rows. */
	struct access search, search_to_change;
	/* The writes of its partitions or children through it, with the
	 * cl_table_name_hash that they rely on (parent_uses.h). */
	struct access through;
	uint32_t name;
	uint64_t entered_statement; /* the last gw_parent_enter */
	uint64_t load_statement;    /* the last COPY */
	uint64_t needed_statement; /* the last one that names it for its rows */
	bool read_in_block, without_key, overtaken;
	bool has_rows; /* it has locked or written some, even if undone */
	bool may_write_later; /* read with GW_TO_READ_THEN_WRITE */
	bool passed_idle;     /* a lasting gate, whose owner was idle */
};

struct gw_worker_uses {
	struct list sessions, gates;
	struct cond changed;
	/* By OID: at or above the snapshot and commit of each transaction above
	 * READ COMMITTED that has used the relation and has ended. */
	cl_stamp ended[ENDED_SLOTS];
	uint64_t doubt_until_us; /* one of those may commit later */
};

struct gw_uses {
	struct list link;
	struct gw_worker *worker;
	struct arena *arena;
	struct gw_ops *ops;
	const struct gw_uses_ops *session;
	void *arg;

	struct use *items;
	uint32_t n, cap;
	struct arena *index_arena;
	struct map *index; /* positions from 1; NULL while the uses are few */

	uint64_t statement;   /* counts the outermost ones */
	uint64_t transaction; /* its first statement */
	uint64_t portal;      /* 0 between statements */
	uint32_t savepoint;
	unsigned intent; /* of the running statement */
	uint32_t gated;  /* gw_uses_take_gated */
	bool in_snapshot;
	bool timed_out; /* the transaction has passed a lasting gate for that */
	/* The last session whose uncommitted change or lock the transaction has
	 * passed where PostgreSQL waits; or 0. */
	uint32_t passed_owner;

	/* The ids of the gate at which it waits, and of one that its statement
	 * may pass; or 0. */
	uint64_t stopped_at, admitted_at;
	uint32_t kept_out_by; /* the owner of that gate if it lasts, or 0 */
	/* Renewals of that gate in a row that name the session as a victim. */
	unsigned cycles_seen;
	bool passes_lasting; /* for the rest of the statement */
	const struct cl_lock_info *waits;
	uint32_t n_waits;
	uint64_t waits_since_us;

	/* overtaken.c: the committed definitions at the last statement, and the
	 * relations that have lost their names since then. All may be NULL. */
	struct cl_catalog *committed;
	struct gw_outdated *outdated;
	struct arena *outdated_arena;
};

/* Adds the relation if it is new. The result is valid until the next call. */
struct use *gw_use_of(struct gw_uses *u, uint32_t oid);
/* Makes the running statement the first one of x if it has none. Returns x. */
struct access *gw_use_note(const struct gw_uses *u, struct access *x);

static inline bool
gw_use_is_earlier(const struct gw_uses *u, const struct access *x)
{
	return x->first_portal && x->first_portal != u->portal;
}

static inline uint32_t
pid_of(const struct gw_uses *u)
{
	return cl_session_pid(u->ops->session);
}

#endif
