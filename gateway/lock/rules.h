/* Turns the table in rules.def into the bits that a letter to the workers has
 * for one relation. Nothing here yields or has state. */
#ifndef GATEWAY_LOCK_RULES_H
#define GATEWAY_LOCK_RULES_H

#include "cluster/locks.h"
#include "cluster/msg.h"
#include "gateway/lock/use_bits.h"

enum gw_rule {
#define RULE(kind, ...) GW_RULE_##kind,
#include "gateway/lock/rules.def"
#undef RULE
	GW_RULES
};

/* The users of a rule. They are awaited at different times, or found under
 * different relations. */
enum gw_party {
	GW_READERS,
	GW_WRITERS,
	/* Under an ancestor of the relation: those that may yet read it. */
	GW_READERS_ABOVE,
	/* Under an ancestor or a foreign key's partner: running statements. */
	GW_WRITERS_NEARBY,
	/* Under both tables of a foreign key, if one of them is replaced. */
	GW_PARTNERS,
	/* These three are for the cells with NEWER. The first are transactions
	 * that can use the relation again. Only a statement that names a table
	 * tells that, so a partition or child counts all its readers. */
	GW_BLOCKS,
	GW_BLOCKS_OF_CHILD,
	GW_BLOCKS_ABOVE,
	/* These three are for LOCK TABLE, whose barriers find all others. */
	GW_PAST_READERS,
	GW_UNBARRED_USERS,
	GW_CONFLICTING_USERS, /* in PostgreSQL */
	/* These four give the intents (enum gw_intent) of a lasting gate. */
	GW_NEWCOMERS,
	GW_NEWCOMERS_ABOVE,
	GW_UNLOCKED_INSERTERS,
	GW_ROW_LOCKERS
};

/* Returns the uses (enum gw_use) of the party that the rule waits for, with its
 * effects; or 0. All workers understand them at that feature level. */
unsigned gw_rule_bits(enum gw_rule rule, enum gw_party party, uint32_t level);
/* The mode is SHARE or above. */
enum gw_rule gw_rule_of_lock(enum cl_table_mode mode);
/* Returns the uses of the relation that the letter concerns, or 0. */
unsigned gw_uses_wanted(const struct cl_users_get *m, uint32_t oid);

#endif
