/* A table lock steps back from a cycle; see README.md. */
#define NODES 2

bool barrier[NODES];
byte writers[NODES] = {1, 0};	/* transactions with row locks in the table */
bool locked;		/* the table lock is granted */
bool other_row = true;	/* the late writer holds a row of another table */
bool done;		/* and released */
bool behind;		/* it waits at the barrier of node 1 */

/* It has written at node 0, and then needs the other row. */
active proctype early() {
	!other_row -> writers[0]--
}

active proctype late() {
	behind = true;
	atomic {
#ifdef WRITER_PASSES
		(!barrier[1] || writers[0]);
#else
		!barrier[1];
#endif
		behind = false;
		writers[1]++
	};
	other_row = false;
	atomic { assert(!locked); writers[1]-- }
}

/* Each node confirms once, and is not asked again. */
active proctype locker() {
again:	barrier[1] = true;
	barrier[0] = true;
	!writers[1];
	if
	:: !writers[0]
#ifndef STAYS_AHEAD
	:: writers[0] && behind ->
		barrier[0] = false;
		barrier[1] = false;
#ifndef RETURNS_AT_ONCE
		!writers[0];
#endif
		assert(!other_row);	/* or the same cycle forms again */
		goto again
#endif
	fi;
	locked = true;
	atomic { locked = false; barrier[0] = false; barrier[1] = false; done = true }
}

active proctype no_deadlock() {
	timeout -> assert(done && !other_row)
}
