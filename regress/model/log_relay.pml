/*
 * A corrupt replica relays its log to a sound one (doc/internals/resync.md).
 *
 * A scrub has just found some replicas corrupt. The last entry was committed by a
 * majority, and the others may lack it. Replica 0 is sound, and the group has no leader.
 *
 * An election is one step of a majority, and it ends the previous term: lease.pml
 * covers leaders that overlap. So an entry is its term, and a log is a set of terms.
 * A snapshot has two steps. Between them the replica votes, but acknowledges nothing.
 *
 * There are FAULTS crashes of a leader, or timeouts before its entries have arrived.
 * Apart from them, every step makes progress, so a group that can never serve again
 * is a state without a step. Corrupt replicas pause between their elections: the
 * model lets one start only if it has an entry for a sound replica, or by a fault.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

#ifndef N
#define N 3
#endif
#ifndef FAULTS
#define FAULTS 2
#endif

#define NONE           N
#define BIT(i)         (1 << (i))
#define ONE(m, i)      (((m) >> (i)) & 1)
#define COUNT(m)       (ONE(m, 0) + ONE(m, 1) + ONE(m, 2) + ONE(m, 3))
#define MAJORITY(m)    (2 * COUNT(m) > N)
#define EACH(test, x)  (test(0, x) | test(1, x) << 1 | test(2, x) << 2 | (N > 3 && test(3, x)) << 3)

short log[4];
short compacted[4];  /* the entries that are gone from log[i] */
short committed = 1;
byte term;
byte leader = NONE;
byte corrupt;        /* replicas whose rows are wrong */
byte copying;        /* replicas between the two steps of a snapshot */
byte faults;

#define SOUND(i)    (!ONE(corrupt | copying, i))
#define RELAYS      (leader != NONE && ONE(corrupt, leader))
#define HAS(j, l)   (log[j] == log[l])
#define ACKS(j, l)  (HAS(j, l) && !ONE(copying, j))
/* The log with the later term, or else the longer one, is the larger number. */
#define VOTES(j, i) (log[j] <= log[i])
#define LACKS(j, i) (SOUND(j) && log[j] < log[i])
/* Entries alone can bring j up to date. */
#define REACHES(j, l) (!(compacted[l] & ~log[j]))
#define AWAITED(j, l) (!HAS(j, l) && REACHES(j, l))
#define USEFUL(j, i)  (LACKS(j, i) && REACHES(j, i))
#define ELECTABLE(j, x) (SOUND(j) && MAJORITY(VOTERS(j)))
#define VOTERS(i) (VOTES(0, i) | VOTES(1, i) << 1 | VOTES(2, i) << 2 | (N > 3 && VOTES(3, i)) << 3)
#define IS_COMMITTED (committed & BIT(term))

#ifdef ANY_LOG
#define WINS(i) (ONE(corrupt, i) || MAJORITY(VOTERS(i)))
#else
#define WINS(i) MAJORITY(VOTERS(i))
#endif

#ifdef NOT_RELAYED
#define MAY_RELAY(i) false
#else
#define MAY_RELAY(i) (ONE(corrupt, i) && !ONE(copying, i) && WINS(i))
#endif

/* May replica i compact entries that another one lacks? */
#define COMPACTS(i) (!ONE(corrupt, i) || (leader != NONE && !RELAYS))
#ifdef COMPACTED
#undef COMPACTS
#define COMPACTS(i) true
#endif
#ifdef FOLLOWER_COMPACTS
#undef COMPACTS
#define COMPACTS(i) (!ONE(corrupt, i) || (leader != NONE && leader != i))
#endif

#define RELAY_ENDS (!EACH(AWAITED, leader))
#ifdef WAITS_FOR_COMMIT
#undef RELAY_ENDS
#define RELAY_ENDS (IS_COMMITTED && !EACH(AWAITED, leader))
#endif

#ifdef SERVES
#define MAY_SERVE (leader != NONE && IS_COMMITTED)
#else
#define MAY_SERVE (leader != NONE && IS_COMMITTED && !RELAYS)
#endif

/* A sound leader sends snapshots before its first commit, which may need them. */
#ifdef SENDS_SNAPSHOT
#define MAY_SEND (leader != NONE)
#else
#define MAY_SEND (leader != NONE && !RELAYS)
#endif

inline elect(i)
{
	assert(!(committed & ~log[i]));
	leader = i;
	term++;
	assert(term < 15);
	log[i] = log[i] | BIT(term)
}

#define STEPS(i)                                                               \
	:: d_step { leader == NONE && SOUND(i) && WINS(i) -> elect(i) }        \
	:: d_step {                                                            \
		leader == NONE && MAY_RELAY(i) && !EACH(ELECTABLE, 0) &&       \
		EACH(USEFUL, i) -> elect(i)                                    \
	}                                                                      \
	:: d_step {                                                            \
		leader == NONE && MAY_RELAY(i) && faults < FAULTS ->           \
		faults++; elect(i)                                             \
	}                                                                      \
	:: d_step {                                                            \
		leader != NONE && AWAITED(i, leader) -> log[i] = log[leader]   \
	}                                                                      \
	:: d_step {                                                            \
		COMPACTS(i) && log[i] & committed & ~compacted[i] ->           \
		compacted[i] = log[i] & committed                              \
	}                                                                      \
	:: d_step {                                                            \
		MAY_SEND && leader != i && (!REACHES(i, leader) ||             \
		    (ONE(corrupt, i) && !ONE(copying, i))) ->                  \
		assert(!ONE(corrupt, leader));                                 \
		log[i] = log[leader];                                          \
		compacted[i] = log[i] & committed;                             \
		copying = copying | BIT(i)                                     \
	}                                                                      \
	:: d_step {                                                            \
		MAY_SEND && ONE(copying, i) && HAS(i, leader) ->               \
		assert(!ONE(corrupt, leader));                                 \
		copying = copying & ~BIT(i);                                   \
		corrupt = corrupt & ~BIT(i)                                    \
	}

init
{
	byte holders;

	atomic {
		select(corrupt : 1 .. BIT(N - 1) - 1);
		corrupt = corrupt << 1;
		select(holders : 0 .. BIT(N) - 1);
		MAJORITY(holders);
		log[0] = ONE(holders, 0);
		log[1] = ONE(holders, 1);
		log[2] = ONE(holders, 2);
		log[3] = ONE(holders, 3);
		holders = 0
	}
	do
	STEPS(0)
	STEPS(1)
	STEPS(2)
#if N > 3
	STEPS(3)
#endif
	:: d_step {
		leader != NONE && !IS_COMMITTED && MAJORITY(EACH(ACKS, leader)) ->
		committed = log[leader]
	}
	:: d_step { RELAYS && RELAY_ENDS -> leader = NONE }
	:: d_step { leader != NONE && faults < FAULTS -> faults++; leader = NONE }
	/* A correct read is no step, because it would hide a state without one. */
	:: d_step { MAY_SERVE && ONE(corrupt, leader) -> assert(false) }
	:: else ->
		/* The group has a leader that serves, and every replica is rebuilt. */
		assert(MAY_SERVE && !corrupt && !copying);
		break
	od
}
