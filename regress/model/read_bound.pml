/*
 * Read bounds (doc/internals/snapshots.md, "Read bounds").  Node 0 leads a group
 * of three, and serves snapshots above its log.  Node 1 succeeds it with one more
 * vote.  Any node may restart.  No clock and no lease restrains the leader, and a
 * heartbeat may arrive at any time.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.
 */

#define TOP 2 /* the highest timestamp; the log ends at 0 */

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))

byte flushed[3]; /* the clock bound on disk */
byte given[3];   /* what a vote reports; at node 0, what it has served */
bit voted[3];    /* on disk: the node has left the leader's term */
bit listed[3];   /* in memory: its replies say so */
bit restarted[3];
byte granted[3]; /* as the leader has heard */
bit leading = 1, elected;
byte served, floor;

active [3] proctype node()
{
	byte bound;

end:	do
	:: atomic { flushed[_pid] < TOP -> flushed[_pid]++ }
	:: atomic {
		!restarted[_pid] -> restarted[_pid] = 1;
		listed[_pid] = 0;
		given[_pid] = flushed[_pid];
		leading = leading && _pid
	}
	:: atomic {
		_pid -> select (bound : 1 .. TOP);
#ifndef UNFLUSHED
		bound = MIN(bound, flushed[_pid]);
#endif
		given[_pid] = MAX(given[_pid], bound);
		if
#ifndef DEAF
		:: listed[_pid] -> leading = 0
#endif
#ifndef ANY_PROCESS
		/* A new process that has voted does not acknowledge the term again. */
		:: voted[_pid] && !listed[_pid]
#endif
		:: else -> granted[_pid] = bound
		fi;
		bound = 0
	}
	:: atomic {
		!voted[_pid] && !elected && (_pid == 1 || voted[1]) ->
		voted[_pid] = 1;
		listed[_pid] = 1;
		leading = leading && _pid;
#ifdef UNREPORTED
		floor = given[1];
#else
		floor = MAX(floor, given[_pid]);
#endif
		elected = _pid != 1
	}
	od
}

active proctype reader()
{
end:	do
	:: atomic {
		(leading && served < TOP
#ifndef OWN_UNFLUSHED
		&& served < flushed[0]
#endif
#ifndef UNGRANTED
		&& served < MAX(granted[1], granted[2])
#endif
		) -> served++;
		given[0] = served
	}
	:: atomic { elected -> assert(floor >= served) }
	od
}
