/* The values that letters about the users of relations carry (uses.h). They are
 * on the wire. Only the workers and rules.c should need them. */
#ifndef GATEWAY_LOCK_USE_BITS_H
#define GATEWAY_LOCK_USE_BITS_H

#include "cluster/leases.h"

/* How a session uses a relation. */
enum gw_use {
	GW_HAS_READ = 1,
	GW_HAS_WRITTEN = 2, /* or has locked rows */
	/* A running statement or an open cursor names the relation, and so may
	 * yet reach its partitions, or other tables through foreign keys. */
	GW_IS_READING = 4,
	/* Beside GW_HAS_CHANGED alone, one that only locks rows does not count.
	 */
	GW_IS_WRITING = 8,
	GW_IN_SNAPSHOT = 16, /* any use above READ COMMITTED */
	/* In an earlier statement. The transaction has neither written nor
	 * locked the relation or its rows, so no node knows it. */
	GW_HAS_ONLY_READ = 32,
	GW_MAY_READ_AGAIN = 64, /* a block reads it without a table lock */
	/* Has written it in a snapshot that `needs_unread`, or has removed a
	 * key of it and the letter has this bit for a child too. Release 0.5.0
	 * sends this value with another meaning, so it counts only from
	 * CL_FEATURE_KEY_HOLDS on.
	 */
	GW_NEEDS_PARTNER = 128,
	GW_WRITES_UNLOCKED = 256, /* by COPY, or in a block without a key */
	GW_HAS_CHANGED = 512,     /* has written, and not only locked rows */
	/* As GW_IS_READING, unless the plan has pruned all of the letter's
	 * relations. From CL_FEATURE_LOCK_RULES on. */
	GW_MAY_REACH = 1024,
	/* A temporary table stores the type that has this id in its OID. Such a
	 * use outlasts transactions, so nothing waits for it. */
	GW_STORES_TYPE = 2048,
	GW_ALL_USERS = GW_HAS_READ | GW_HAS_WRITTEN | GW_IS_READING |
		       GW_IS_WRITING | GW_IN_SNAPSHOT
};

/* What a change does to a table. A letter has these bits beside the uses. */
enum gw_effect {
	GW_BREAKS_CURSORS = 4096,
	GW_TAKES_ROWS = 8192, /* its name stays, and shows other rows */
	/* Of an ancestor of that table. From CL_FEATURE_LOCK_RULES on, it also
	 * stands for the snapshots that must not find a partition empty. */
	GW_TAKES_ROWS_BELOW = 16384,
	GW_KEEPS_ROWS = 32768 /* in spite of its new generation */
};

/* What a user would notice of a change, in ascending order. */
enum gw_stake {
	GW_STAKE_STATEMENT = 0,   /* its running statement restarts */
	GW_STAKE_TRANSACTION = 1, /* its statements see two definitions */
	GW_STAKE_FAILURE = 2 /* it loses a cursor, or rows that it has used */
};

enum gw_gate_step {
	GW_GATE_NONE = 0,
	GW_GATE_CLOSE = 1,
	GW_GATE_OPEN = CL_GATE_OPEN,
	/* Sets the relations of a *lasting* gate, with intents in place of
	 * uses. It stops only transactions that do not use the relation yet. */
	GW_GATE_KEEP = 3
};

/* What a statement is about to do with a relation. A plain read has no bit. */
enum gw_intent {
	GW_TO_WRITE = 1,
	GW_TO_READ_IN_BLOCK = 2,
	GW_TO_OPEN_CURSOR = 4,
	/* The next two are only of transactions that can write, and have no
	 * lasting snapshot yet.
	 */
	GW_TO_READ_THEN_WRITE = 8,
	GW_TO_READ_LAZILY = 16, /* by a cursor that cannot read ahead */
	GW_TO_INSERT_UNLOCKED = 32,
	GW_TO_LOAD = 64,       /* with GW_TO_WRITE */
	GW_TO_LOCK_ROWS = 128, /* with GW_TO_WRITE, if it does no more */
	/* With GW_TO_WRITE. No node knows of a view's change, so such a
	 * statement never passes a lasting gate. */
	GW_TO_WRITE_VIEW = 256,
	GW_TO_ONLY_INSERT = 512, /* it needs none of the relation's rows */
	/* Only in a lasting gate, and stops no session. It replaces
	 * GW_TO_READ_THEN_WRITE while the gate's owner is idle. */
	GW_OWNER_IS_IDLE = 1024,
	/* Only in a lasting gate, and stops no session. The first write after a
	 * locking clause then asks a node. */
	GW_TO_WRITE_LOCKED = 2048,
	/* Only a strict reader has the last three, which is one above
	 * compatibility level 11. Gates have them from CL_FEATURE_LOCK_RULES
	 * on, also while the owner is idle. */
	GW_TO_READ_LAZILY_STRICTLY = 4096,
	GW_TO_READ_DEFINITION = 8192, /* it locks rows, or may write later */
	/* It has no snapshot yet, and does not pass at a timeout. */
	GW_TO_READ_STRICTLY = 16384
};

#endif
