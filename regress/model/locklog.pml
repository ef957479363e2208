/*
 * One exclusive lock whose grants are logged (doc/internals/locking.md, "The
 * lock log"). The model claims that two sessions never both believe that they
 * hold it. advisory.pml covers the timing of leases, so a lease here ends only
 * when its session no longer believes in it.
 *
 * A session's requests are handled at once, except for one list without locks,
 * which may reach a later leader.
 */

bit believes[2];
bit delayed[2]; /* an empty list is on its way */
bit logged[2];  /* the committed row has the lock */

/* The leader's memory. */
bit granted[2];
bit restored[2]; /* it has handled no request of the session yet */
bit writing[2], written[2]; /* an entry in progress, and its row */

#ifdef UNLOGGED
#define COVERED(i) true
#else
#ifdef WHILE_WRITING
#define COVERED(i) logged[i]
#else
#define COVERED(i) (logged[i] && !writing[i])
#endif
#endif

inline steps(i)
{
	if
	:: d_step { !believes[i] ->
		printf("%d requests the lock\n", i);
		restored[i] = 0; granted[i] = !granted[1 - i] }
	:: d_step { granted[i] && !restored[i] && COVERED(i) ->
		printf("%d hears of its grant\n", i);
		believes[i] = 1;
		assert(!believes[1 - i]) }
	:: d_step { believes[i] ->
		printf("%d reports its lock\n", i);
		restored[i] = 0; assert(granted[i]) }
	:: d_step { believes[i] -> printf("%d unlocks\n", i); believes[i] = 0 }
	:: d_step { !believes[i] -> granted[i] = 0; restored[i] = 0 }
	:: d_step { !believes[i] -> delayed[i] = 1 }
#ifdef NO_CHALLENGE
	:: d_step { delayed[i] && restored[i] ->
		printf("an old list of %d arrives\n", i);
		delayed[i] = 0; granted[i] = 0; restored[i] = 0 }
#endif
	:: d_step { !writing[i] -> writing[i] = 1; written[i] = granted[i] }
	:: d_step { writing[i] -> logged[i] = written[i]; writing[i] = 0 }
	fi
}

inline restore(i)
{
	writing[i] = 0;
	restored[i] = logged[i];
#ifdef NOT_RESTORED
	granted[i] = 0
#else
	granted[i] = logged[i]
#endif
}

active proctype world()
{
	do
	:: steps(0)
	:: steps(1)
	:: d_step { printf("a new leader is elected\n"); restore(0); restore(1) }
	od
}
