/*
 * A transaction writes a row that it has locked FOR UPDATE, while another one
 * takes a SHARE lock on the table (doc/internals/locking.md).  The model claims
 * that the write never commits under the granted lock.  Unless the writer's
 * worker misses the letters, the lock is not granted beside the open write.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

bit deaf;	/* the worker is outside the roster */
bit gate, asked, answered;
bit written;	/* and not yet committed */
bit unreported, in_flight;
bit noted;	/* the node counts the transaction as a writer */
bit barrier, granted;

active proctype writer()
{
	if
#ifndef GATE_IGNORED
	:: gate -> atomic { !barrier -> noted = 1; written = 1 }
	:: atomic { !gate -> unreported = 1; written = 1 }
#else
	:: atomic { unreported = 1; written = 1 }
#endif
	fi;
	assert(deaf || !granted);
	atomic {
#ifndef COMMIT_PASSES
		!barrier || noted;
#endif
		assert(!granted);
		written = 0; unreported = 0; in_flight = 0; noted = 0
	}
}

active proctype worker()
{
end:	atomic {
		asked;
		gate = !deaf;
#ifndef UNREPORTED
		in_flight = unreported && !deaf;
#endif
	}
#ifndef NOTE_UNAWAITED
	!in_flight;
#endif
	answered = 1
}

active proctype note()
{
end:	atomic { in_flight -> noted = !barrier; in_flight = 0 }
}

active proctype locker()
{
	if
	:: deaf = 1
	:: skip
	fi;
	asked = 1;
	answered;
	barrier = 1;
	atomic { !noted -> granted = 1; assert(deaf || !written) }
	atomic { granted = 0; barrier = 0 }
}
