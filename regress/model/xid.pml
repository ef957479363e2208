/*
 * Transaction ids and snapshots (doc/internals/transaction-ids.md).  The model
 * claims that a snapshot counts an id as finished only if the transaction's
 * rows are in that snapshot or will never be in any.
 *
 * It takes from snapshot.pml that a log gains no entry at or below a timestamp
 * at which it was read.  Each rule has a name here and is in force unless the
 * model is made with -D and that name; README.md explains the names.
 */

#define WRITERS 3

byte now = 1; /* the newest timestamp */
/* Timestamps; 0: it has not happened. */
byte id[WRITERS], listed[WRITERS], unlisted[WRITERS], committed[WRITERS];

active [WRITERS] proctype writer()
{
#ifdef ID_FIRST
	atomic { now++; id[_pid] = now }
	atomic { now++; listed[_pid] = now }
#else
	atomic { now++; id[_pid] = now; listed[_pid] = now }
#endif
end:	atomic {
#ifndef UNFENCED
		!unlisted[_pid];
#endif
		now++;
		committed[_pid] = now;
		unlisted[_pid] = (unlisted[_pid] -> unlisted[_pid] : now)
	}
}

/* Locks get lost, so a live writer may be taken for dead at any time. */
active proctype reaper()
{
end:	atomic { listed[0] && !unlisted[0] -> now++; unlisted[0] = now }
}

active proctype reader()
{
	byte snapshot, bound, at, i;
	bit running[WRITERS];

	snapshot = now;
	d_step {
		at = snapshot;
		bound = snapshot;
#ifdef NEWEST_REGISTRY
		at = now;
#endif
#ifdef BOUND_BY_CLOCK
		bound = now;
#endif
		for (i : 0 .. WRITERS - 1) {
			running[i] = listed[i] && listed[i] <= at &&
			    !(unlisted[i] && unlisted[i] <= at)
		}
		skip
	}
	d_step { /* at any later time */
		for (i : 0 .. WRITERS - 1) {
			assert(!committed[i] || (committed[i] <= snapshot) ==
			    (id[i] <= bound && !running[i]))
		}
		skip
	}
}
