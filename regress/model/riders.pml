/*
 * Riders (doc/internals/commit.md).  A parallel commit is acknowledged, and both
 * its parts are prepared.  The leaders of the coordinator (group 0) and of the
 * participant (group 1) note the outcome in memory until a carrier comes.  Either
 * can change at any step.  A witness applies the two logs at its own pace.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.  parallel.pml covers how the outcome is reached.
 */

#define ELECTIONS 3
#define COMMITTED 1 /* the commit timestamp */

mtype = { PREPARED, NOTED, APPENDED, APPLIED };

mtype part[2] = PREPARED;
byte last[2];    /* the timestamp of each log */
byte version[2]; /* of the rows, once they are appended */
bool mirrored[2];
bool notified, confirmed, forgotten;
byte elections;

#ifdef NOTIFIED_UNLOGGED
#define MAY_NOTIFY (part[0] != PREPARED)
#else
#define MAY_NOTIFY (part[0] == APPLIED)
#endif
#ifdef CONFIRMED_UNLOGGED
#define MAY_CONFIRM (part[1] != PREPARED)
#else
#define MAY_CONFIRM (part[1] == APPLIED)
#endif
#ifdef UNLOCKED_EARLY
#define IS_UNLOCKED(g) (part[g] != PREPARED)
#else
#define IS_UNLOCKED(g) (part[g] == APPLIED)
#endif
#ifdef CARRIER_STAMP
#define VERSION(g) last[g]
#else
#define VERSION(g) COMMITTED
#endif
#ifdef ANY_CARRIER
#define SUITS(g) true
#else
#define SUITS(g) (last[g] > COMMITTED)
#endif
#ifdef WITNESS_IGNORES
#define MAY_MIRROR(g) true
#else
#define MAY_MIRROR(g) (g == 0 || mirrored[0])
#endif

active [2] proctype group()
{
	do
	:: atomic { last[_pid] < COMMITTED + 2 -> last[_pid]++ }
	:: atomic {
		part[_pid] == NOTED && SUITS(_pid) ->
		part[_pid] = APPENDED;
		version[_pid] = VERSION(_pid);
		assert(version[_pid] <= last[_pid]);
	}
	:: atomic { part[_pid] == APPENDED -> part[_pid] = APPLIED }
	:: atomic {
		elections < ELECTIONS && part[_pid] != APPLIED ->
		elections++;
		part[_pid] = PREPARED;
	}
	:: atomic { /* a read at the commit timestamp */
		IS_UNLOCKED(_pid) ->
		assert(part[_pid] == APPLIED && version[_pid] == COMMITTED);
	}
	:: atomic {
		part[_pid] == APPLIED && MAY_MIRROR(_pid) ->
		mirrored[_pid] = true;
		assert(mirrored[0]);
	}
	od;
}

active proctype messages()
{
	do
	/* A recovery aborts if the participant has no part. */
	:: atomic { part[0] == PREPARED -> assert(part[1] != APPLIED); part[0] = NOTED }
	:: atomic { MAY_NOTIFY -> notified = true }
	:: atomic { notified && part[1] == PREPARED -> part[1] = NOTED }
	:: atomic { notified && MAY_CONFIRM -> confirmed = true }
	:: atomic { confirmed -> forgotten = true }
	/* The answer about a forgotten transaction is an abort. */
	:: atomic { part[1] == PREPARED -> assert(!forgotten) }
	od;
}
