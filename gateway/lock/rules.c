#include "gateway/lock/rules.h"

#include "cluster/feature.h"

enum cell { PASS, LESS, NEWER, WAIT };

static const struct rule {
	enum cell read, snapshot, scan, locked, written;
	unsigned effects, later;
} rules[] = {
#define RULE(                                                                  \
    kind, read, snapshot, scan, locked, written, effects, later, text)         \
	{read, snapshot, scan, locked, written, effects, later},
#include "gateway/lock/rules.def"
#undef RULE
};

static unsigned
if_awaited(enum cell cell, unsigned uses)
{
	return cell == WAIT ? uses : 0;
}

static unsigned
writers(enum cell locked, enum cell written)
{
	return if_awaited(written,
	    GW_IS_WRITING | (locked == WAIT ? GW_HAS_WRITTEN : GW_HAS_CHANGED));
}

/* A rule that waits for plain readers waits for every user, so also for a
 * statement that has written no row and has thus passed the change's hold. */
static unsigned
readers(const struct rule *r)
{
	return if_awaited(r->read, GW_ALL_USERS) |
	       if_awaited(r->snapshot, GW_IN_SNAPSHOT) |
	       if_awaited(r->scan, GW_IS_READING);
}

/* Most snapshots that have not reached a truncated partition find it empty, as
 * in PostgreSQL (kv/snapshot_schema.h). After a rewrite they would fail. */
static unsigned
readers_above(const struct rule *r, uint32_t level)
{
	bool prunes = level >= CL_FEATURE_LOCK_RULES;
	bool empties = r->effects & GW_TAKES_ROWS;

	return (prunes && empties ? 0
				  : if_awaited(r->snapshot, GW_IN_SNAPSHOT)) |
	       if_awaited(r->scan, prunes ? GW_MAY_REACH : GW_IS_READING) |
	       (r->effects & GW_BREAKS_CURSORS) |
	       (empties ? GW_TAKES_ROWS_BELOW : 0);
}

static unsigned
newcomers(unsigned later, uint32_t level)
{
	const unsigned strict = GW_TO_READ_DEFINITION | GW_TO_READ_STRICTLY;

	if (level < CL_FEATURE_LOCK_RULES)
		return later & ~strict;
	return later |
	       (later & GW_TO_READ_LAZILY ? GW_TO_READ_LAZILY_STRICTLY : 0);
}

unsigned
gw_rule_bits(enum gw_rule rule, enum gw_party party, uint32_t level)
{
	const struct rule *r = &rules[rule];

	ASSERT(rule < GW_RULES);
	switch (party) {
	case GW_READERS:
		return readers(r) | r->effects;
	case GW_WRITERS:
		return writers(r->locked, r->written);
	case GW_READERS_ABOVE:
		return readers_above(r, level);
	case GW_WRITERS_NEARBY:
		return if_awaited(r->written, GW_IS_WRITING);
	case GW_PARTNERS:
		return if_awaited(r->locked, GW_NEEDS_PARTNER);
	case GW_BLOCKS:
		return r->read == NEWER ? GW_MAY_READ_AGAIN : 0;
	case GW_BLOCKS_OF_CHILD:
		return r->read == NEWER ? GW_HAS_READ | GW_IS_READING : 0;
	case GW_BLOCKS_ABOVE:
		return r->scan == NEWER ? GW_MAY_REACH : 0;
	case GW_PAST_READERS:
		return if_awaited(r->read, GW_HAS_ONLY_READ);
	case GW_UNBARRED_USERS:
		return if_awaited(r->read, GW_MAY_READ_AGAIN) |
		       (r->later & GW_TO_LOAD ? GW_WRITES_UNLOCKED : 0);
	case GW_CONFLICTING_USERS:
		return readers(r) | writers(r->locked, r->written);
	case GW_NEWCOMERS:
		return newcomers(r->later, level);
	case GW_NEWCOMERS_ABOVE:
		return newcomers(r->later & GW_TO_READ_LAZILY, level);
	case GW_UNLOCKED_INSERTERS:
		return if_awaited(r->written, GW_TO_INSERT_UNLOCKED);
	case GW_ROW_LOCKERS:
		return r->locked == PASS && level >= CL_FEATURE_LOCKING_CLAUSES
			   ? if_awaited(r->written, GW_TO_WRITE_LOCKED)
			   : 0;
	}
	UNREACHABLE();
}

enum gw_rule
gw_rule_of_lock(enum cl_table_mode mode)
{
	ASSERT(mode >= CL_SHARE && mode <= CL_ACCESS_EXCLUSIVE);
	return (enum gw_rule)(GW_RULE_LOCKS_SHARE + (mode - CL_SHARE));
}

unsigned
gw_uses_wanted(const struct cl_users_get *m, uint32_t oid)
{
	for (uint32_t low = 0, high = m->n_relations; low < high;) {
		uint32_t middle = low + (high - low) / 2;

		if (m->relations[middle].oid == oid)
			return m->relations[middle].uses;
		if (m->relations[middle].oid < oid)
			low = middle + 1;
		else
			high = middle;
	}
	return 0;
}
