/*
 * A function ends any process that calls it on a certain row
 * (doc/internals/crash-containment.md).  A client sends statements to one Raft
 * group of three nodes, and scans to all nodes at once.  A node may also be
 * killed while the others are up.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

#define NODES      3
#define STATEMENTS 4

bit down[NODES], suspects[NODES];
bit unapplied[NODES]; /* an entry has the row, and an index calls the function */
bit asked[NODES];     /* a scan of all leaders will meet the row here */
byte n_down, leader;
byte killed; /* 1 + the node that is down without having crashed, or 0 */

inline end(n)
{
	down[n] = 1;
	suspects[n] = 0;
	n_down++;
	assert(n_down - (killed > 0) <= 1)
}

active [NODES] proctype node()
{
	do
	:: atomic { down[_pid] -> down[_pid] = 0; n_down--;
		killed = (killed == _pid + 1 -> 0 : killed) }
	:: atomic { n_down == 0 -> killed = _pid + 1; end(_pid) }
	:: atomic { down[leader] && !down[_pid] && n_down == 1 -> leader = _pid }
	:: atomic { !down[_pid] && asked[_pid] ->
		asked[_pid] = 0;
		if
#ifdef FAN_OUT_TRUSTED
		:: !suspects[_pid] -> end(_pid)
#endif
		:: suspects[_pid] = 1
		fi
	}
	:: atomic { !down[_pid] && unapplied[_pid] ->
#ifdef APPLIED_IN_NODE
		end(_pid)
#else
		unapplied[_pid] = 0
#endif
	}
	od
}

active proctype gateway()
{
	byte sent, crashes;
	bit running, poisoned, lost;

	do
	:: atomic { !running && sent < STATEMENTS ->
		sent++;
		lost = 0;
		crashes = 0;
		if
		:: running = 1; poisoned = 1
		:: running = 1; poisoned = 0
		:: asked[0] = 1; asked[1] = 1; asked[2] = 1
		:: unapplied[0] = 1; unapplied[1] = 1; unapplied[2] = 1
		fi
	}
	:: atomic { running && down[leader] ->
#ifdef LOST_IS_FAILED
		assert(poisoned);
#endif
		lost = 1
	}
	:: atomic { running && !down[leader] && n_down <= 1 ->
		if
		:: !poisoned -> running = 0
		:: poisoned && (lost || suspects[leader]) ->
#ifndef FORGOTTEN
			suspects[leader] = 1;
#endif
			running = 0
		:: else ->
			crashes++;
			assert(crashes == 1);
			end(leader);
#ifndef RETRY_TRUSTED
			lost = 1
#endif
		fi
	}
	od
}
