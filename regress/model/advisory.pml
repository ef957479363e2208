/*
 * One exclusive advisory lock, two sessions, and a lock manager whose leader
 * changes (doc/internals/locking.md, "The lock manager").  The model claims
 * that two sessions never believe at the same time that they hold the lock.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 *
 * Every request carries the session's complete state.  A request may be handled
 * late, also after the session has sent a later one, and an answer may be late
 * or lost.  Times are counters that tick together, in the lock manager's ticks:
 * TRUST is how long a session with the slowest allowed clock trusts its lock.
 */

#ifndef ELECTIONS
#define ELECTIONS 2
#endif
#ifndef LEASE
#define LEASE 2
#endif
#ifdef NO_MARGIN
#define TRUST (LEASE + 1)
#else
#define TRUST LEASE
#endif

#define NONE       0
#define EMPTY_LIST 1
#define WANTS      2
#define HOLDS      3
#define OK         4
#define LOST       5

typedef session {
	bit believes;
	byte trust;    /* ticks until it ends itself */
	byte asked;   /* its current request ... */
	bit in_flight; /* ... has not been handled yet */
	byte answer;
	byte age;      /* of that request */
	byte late;    /* an earlier request that is still on its way */
	bit overtaken; /* the leader has handled a later one */
};
session s[2];

/* The leader's memory. */
byte lease[2]; /* ticks until the session's lock expires; 0: it has none */
byte recovery; /* ticks until the leader may grant */
/* The locks that a deposed leader still has in memory. */
bit deposed_has[2];
bit marked; /* in the replicated log: leases may exist */
byte elections;

#define DOWN(x) x = (x > 0 -> x - 1 : 0)

inline end_request(i)
{
	if
	:: s[i].in_flight -> s[i].late = s[i].asked; s[i].overtaken = 0
	:: else
	fi;
	s[i].asked = NONE; s[i].answer = NONE; s[i].in_flight = 0; s[i].age = 0
}

inline tick(i)
{
	DOWN(lease[i]);
	DOWN(s[i].trust);
	if
	:: s[i].asked != NONE && s[i].age < TRUST -> s[i].age++
	:: else
	fi;
#ifndef TRUSTED_FOREVER
	if
	:: s[i].believes && s[i].trust == 0 -> s[i].believes = 0; end_request(i)
	:: else
	fi
#else
	skip
#endif
}

#ifdef NO_RECOVERY
#define RECOVERED true
#else
#define RECOVERED (recovery == 0)
#endif
#ifdef UNMARKED
#define MARKED true
#else
#define MARKED marked
#endif

inline handle(i, request, reply)
{
	if
	:: request == EMPTY_LIST -> lease[i] = 0; reply = NONE
	:: request == HOLDS ->
		if
		:: lease[i] > 0 || recovery > 0 -> lease[i] = LEASE; reply = OK
		:: else -> reply = LOST
		fi
	:: request == WANTS ->
		if
#ifdef REPORT_GRANTS
		:: lease[i] > 0 -> lease[i] = LEASE; reply = OK
#endif
		:: lease[1 - i] == 0 && RECOVERED && MARKED ->
			lease[i] = LEASE; reply = OK
		:: else -> lease[i] = 0; reply = NONE
		fi
	fi
}

inline steps(i)
{
	if
	:: d_step { s[i].asked == NONE ->
		s[i].asked = (s[i].believes -> HOLDS : WANTS); s[i].in_flight = 1 }
	:: d_step { s[i].asked == NONE ->
		printf("%d unlocks\n", i);
		s[i].believes = 0; s[i].trust = 0;
		s[i].asked = EMPTY_LIST; s[i].in_flight = 1 }
	:: d_step { s[i].asked != NONE -> end_request(i) }
	:: d_step { s[i].in_flight ->
		printf("the leader handles request %d of %d\n", s[i].asked, i);
		handle(i, s[i].asked, s[i].answer);
		s[i].in_flight = 0; s[i].overtaken = (s[i].late != NONE) }
#ifdef UNCONFIRMED
	:: d_step { s[i].in_flight && s[i].asked == HOLDS && deposed_has[i] ->
		printf("a deposed leader renews %d\n", i);
		s[i].answer = OK; s[i].in_flight = 0 }
#endif
	:: d_step { s[i].late != NONE ->
		if
#ifndef ANY_ORDER
		:: s[i].overtaken
#endif
		:: else ->
			printf("the leader handles late request %d of %d\n", s[i].late, i);
			handle(i, s[i].late, s[i].late)
		fi;
		s[i].late = NONE; s[i].overtaken = 0 }
	:: d_step { s[i].answer == LOST -> s[i].believes = 0; end_request(i) }
	:: d_step { s[i].answer == OK ->
#ifdef FROM_ANSWER
		s[i].trust = TRUST;
#else
		s[i].trust = TRUST - s[i].age;
#endif
		s[i].believes = s[i].trust > 0;
		printf("%d trusts its lock for %d ticks\n", i, s[i].trust);
		end_request(i);
		assert(!(s[0].believes && s[1].believes)) }
	fi
}

#ifdef CLEARS_EARLY
#define UNUSED (lease[0] == 0 && lease[1] == 0)
#else
#define UNUSED (lease[0] == 0 && lease[1] == 0 && recovery == 0)
#endif

active proctype world()
{
	do
	:: steps(0)
	:: steps(1)
	:: d_step { printf("tick\n"); tick(0); tick(1); DOWN(recovery) }
	:: d_step { !marked -> marked = 1 }
	:: d_step { marked && UNUSED -> printf("unmarked\n"); marked = 0 }
	:: d_step { elections < ELECTIONS ->
		printf("a new leader is elected\n");
		elections++;
#ifdef UNCONFIRMED
		deposed_has[0] = lease[0] > 0; deposed_has[1] = lease[1] > 0;
#endif
		lease[0] = 0; lease[1] = 0;
		s[0].overtaken = 0; s[1].overtaken = 0;
		recovery = (marked -> LEASE : 0) }
	od
}
