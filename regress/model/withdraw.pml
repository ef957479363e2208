/*
 * A retried commit meets a row lock while its first attempt may still arrive.
 * The gateway withdraws the operation, waits for the row, and commits under a
 * new operation id (doc/internals/locking.md).  The model claims that the
 * writes are applied once.  results.pml covers the record's durability.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

mtype = { none, done, failed };
mtype result = none;	/* the deduplication record of the first id */
bit answered;		/* the next operation has removed that record */
bit running;		/* the coordinator is preparing the first attempt */
byte applied;

active proctype first_attempt()
{
end:	atomic { result == none && !answered -> running = 1 }
	atomic {
		if
		:: result == none -> applied++; result = done
		:: skip /* a participant refuses */
		fi;
		running = 0;
		assert(applied <= 1)
	}
}

active proctype gateway()
{
	atomic {
#ifndef BESIDE_ATTEMPT
		!running;
#endif
		if
		:: result == done -> goto over
		:: else ->
#ifndef UNRECORDED
		   result = failed;
#endif
		   skip
		fi
	}
	atomic { applied++; answered = 1; result = none }
over:	assert(applied == 1)
}
