/* Three nodes keep their time (cluster/timekeeper.h). A time is an error
 * against the real time, so a clock in holdover keeps its value. The system
 * clocks of the first WRONG nodes jump freely. Any node may restart, and may
 * reach only one peer, or none. */

#ifndef JOINS
#define JOINS 0
#endif
#ifndef WRONG
#define WRONG 1
#endif
#define BEHIND 0
#define RIGHT  1
#define AHEAD  2
#define MIN(x, y) ((x) < (y) -> (x) : (y))
#define MAX(x, y) ((x) > (y) -> (x) : (y))

byte machine[3] = RIGHT, calendar[3] = RIGHT;
byte lowest[3];       /* of the cluster time; the stored bound keeps it */
bool settled[3] = true;
bool stepped[3];     /* the expiry time omits a step to AHEAD */
byte logged;         /* the newest timestamp of the one log */
bool started_ahead;  /* a node started by a majority that was ahead */

#define ME      _pid
#define CLUSTER MAX(calendar[ME], lowest[ME])

inline note_step(to) {
#ifndef STEP_IS_AGE
	stepped[ME] = stepped[ME] || (to == AHEAD && CLUSTER < AHEAD);
#endif
	skip
}

inline start(peer) {
#ifdef OWN_AT_START
	calendar[ME] = machine[ME];
#else
	calendar[ME] = (settled[peer] -> calendar[peer]
				       : MIN(machine[ME], machine[peer]));
#endif
	started_ahead = started_ahead || (WRONG > 1 && calendar[ME] == AHEAD);
	stepped[ME] = lowest[ME] == AHEAD && calendar[ME] < AHEAD;
	settled[ME] = true
}

/* A node with an empty directory takes the time and the steps of a peer. */
inline join(peer) {
	calendar[ME] = calendar[peer];
	lowest[ME] = lowest[peer];
#ifdef NOT_INHERITED
	stepped[ME] = false
#else
	stepped[ME] = stepped[peer]
#endif
}

/* Two clocks are a majority, and the real time lies between them. */
inline steer(peer) {
#ifdef BY_ONE_CLOCK
	target = machine[ME];
#else
	target = MAX(calendar[ME], MIN(machine[ME], machine[peer]));
	target = MIN(target, MAX(machine[ME], machine[peer]));
#endif
	note_step(target);
	calendar[ME] = target;
	target = 0
}

inline lead() {
#ifndef NO_SLEW
	note_step(logged);
	lowest[ME] = MAX(lowest[ME], logged);
#endif
	assert(CLUSTER >= logged); /* the node can extend the log */
	logged = CLUSTER;
	lowest[ME] = logged;
	assert(WRONG > 1 || logged != AHEAD)
}

active [3] proctype node()
{
	byte target;

	do
	:: d_step { ME < WRONG -> machine[ME] = (machine[ME] + 1) % 3 }
#if JOINS
	:: d_step { ME == 2 -> join(0) }
#else
	:: settled[ME] = false
#endif
	:: d_step { !settled[ME] -> start((ME + 1) % 3) }
	:: d_step { !settled[ME] -> start((ME + 2) % 3) }
	:: d_step { settled[ME] -> steer((ME + 1) % 3) }
	:: d_step { settled[ME] -> steer((ME + 2) % 3) }
	:: d_step { settled[ME] -> lead() }
	:: d_step { /* expiry */
		settled[ME] ->
		assert(CLUSTER < AHEAD || stepped[ME] || started_ahead)
	   }
	od
}
