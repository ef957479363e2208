/*
 * A node with damaged files returns as a new member, and keeps the old files while a
 * group may need them (doc/internals/damage.md).
 *
 * One group starts with one, two or three voters, which are bits of a mask. Member
 * i + 3 is the successor of member i. A commit is one step of a running majority.
 * Each rule is in force unless the model is made with -D and its name.
 */

#define BIT(i)         (1 << (i))
#define ONE(m, i)      (((m) >> i) & 1)
#define COUNT(m)       (ONE(m, 0) + ONE(m, 1) + ONE(m, 2) + ONE(m, 3) + ONE(m, 4) + ONE(m, 5))
#define MAJORITY(m, v) (2 * COUNT((m) & (v)) > COUNT(v))

byte voters;
byte files = 7;   /* members whose files exist, in use or set aside */
byte running = 7;
byte damaged;
byte written;     /* members whose files have the write */
bit acknowledged;

inline check()
{
	/* No leader can be elected without the write. */
	assert(!acknowledged || !MAJORITY(files & ~written, voters));
	/* The files that are left can still form a quorum. */
	assert(MAJORITY(files, voters))
}

inline commit(next)
{
	voters = next;
	written = (acknowledged -> written | (running & voters) : 0);
	check()
}

inline damage(i)
{
	damaged = damaged | BIT(i);
#ifdef SAME_ID
	written = written & ~BIT(i);
#else
	running = running & ~BIT(i);
	files = files | BIT(i + 3);
#endif
	check()
}

#define REDUNDANT(i) (!ONE(voters, i) || MAJORITY(running, voters))
#ifdef DISCARDS_AT_JOIN
#undef REDUNDANT
#define REDUNDANT(i) true
#endif
#ifdef ANY_REPLICA
#undef REDUNDANT
#define REDUNDANT(i) (running & voters)
#endif
#ifdef BY_SHARD_MAP
#undef REDUNDANT
#define REDUNDANT(i) (COUNT(voters) >= 3)
#endif

#define CHANGE(next)                                                           \
	MAJORITY(running, voters) && MAJORITY(running, next) ->                \
	commit(voters); commit(next)
/* A predecessor that returns takes its place back, by the same moves. */
#ifdef DISMISSES_AT_ONCE
#define DISMISS(s) ONE(voters, s) -> voters = voters & ~BIT(s); files = files & ~BIT(s); check()
#else
#define DISMISS(s) CHANGE(voters & ~BIT(s))
#endif
/* An operator can also start files that were set aside. */
#define TOGGLE(i) ONE(files, i) -> running = running ^ BIT(i)

#define STEPS(i, s)                                                            \
	:: d_step { TOGGLE(i) }                                                \
	:: d_step { TOGGLE(s) }                                                \
	:: d_step { !ONE(damaged, i) -> damage(i) }                            \
	:: d_step { ONE(running, s) && ONE(voters, i) && CHANGE(voters | BIT(s)) } \
	:: d_step { ONE(voters, s) && CHANGE(voters & ~BIT(i)) }               \
	:: d_step { ONE(running, i) && ONE(voters, s) && CHANGE(voters | BIT(i)) } \
	:: d_step { ONE(running, i) && ONE(voters, i) && DISMISS(s) }          \
	:: d_step {                                                            \
		ONE(running, s) && !ONE(running, i) && REDUNDANT(i) ->         \
		files = files & ~BIT(i);                                       \
		check()                                                        \
	}

init
{
	if
	:: voters = 1
	:: voters = 3
	:: voters = 7
	fi;
	do
	STEPS(0, 3)
	STEPS(1, 4)
	STEPS(2, 5)
	:: d_step { MAJORITY(running, voters) -> acknowledged = 1; commit(voters) }
	od
}
