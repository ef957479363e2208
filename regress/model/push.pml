/*
 * Readers push a large transaction instead of waiting for its parts
 * (doc/internals/large-writes.md).  The model claims that a reader passes the
 * parts only if the transaction commits above its snapshot, or never, and was
 * not acknowledged before the snapshot began.
 *
 * The coordinator's clock and the snapshots are unrelated.  A deposed leader
 * keeps answering, and its successor knows nothing of the pushes.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define LATEST 4

byte clock[2];		/* of the first leader, and of its successor */
bit term;
bool sealed[2];		/* in that leader's log */
byte committed;		/* its timestamp; 0: undecided */
bool acknowledged;
byte passed;		/* the highest snapshot that has passed the parts */

/* What the participant's leader has learned. */
byte above;
byte fresh;		/* the readers that began before the last push */
byte begun;

active proctype gateway()
{
	byte newest = 1;

#ifndef NO_SEAL
	d_step {
		clock[term]++;
		newest = clock[term];
		sealed[term] = true;
		sealed[1] = true
	}
#endif
	atomic {
		if
#ifndef ANY_TERM
		:: term == 1 -> goto end
		:: else
#else
		:: skip
#endif
		fi;
		committed = newest;
		assert(committed > passed)
	}
	acknowledged = true;
end:	skip
}

active proctype failover()
{
	term = 1
}

active [2] proctype reader()
{
	byte snapshot, earlier;
	bool late, granted;

	atomic {
		select(snapshot : 1 .. LATEST);
		late = acknowledged;
		begun = begun | 1 << _pid
	}
	do
	:: atomic {
#ifdef OLD_PUSH
		above >= snapshot ->
#else
		above >= snapshot && fresh >> _pid & 1 ->
#endif
		assert(!late && (!committed || committed > snapshot));
		passed = (passed > snapshot -> passed : snapshot);
		break
	   }
	:: earlier = begun; /* the push leaves */
	   d_step {
#ifdef PAST_SEAL
		granted = !committed;
#else
		granted = !committed && !sealed[0];
#endif
#ifndef UNNOTED
		clock[0] = (granted && snapshot > clock[0] -> snapshot : clock[0])
#endif
	   }
	   d_step {
		above = (granted && snapshot > above -> snapshot : above);
		fresh = (granted -> fresh | earlier : fresh);
		earlier = 0;
		granted = false
	   }
	:: committed -> break /* it reads the parts, or is uncertain */
	od
}
