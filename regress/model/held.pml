/*
 * Transactions lock one row FOR UPDATE, and the leader may lose the lock
 * (doc/internals/locking.md).  The model claims that of two transactions that
 * held the row at the same time, at most one commits.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define N 3
#define FREE 255

byte owner = FREE;
byte version = 1, horizon = 1;
byte holding, committed;	/* sets of transactions */
byte rivals[N];

#define ME (1 << _pid)
#define AVAILABLE (owner == FREE || owner == _pid)

active [N] proctype transaction()
{
	byte read, i;

	d_step {
		owner == FREE -> owner = _pid; read = version;
		rivals[_pid] = holding;
		for (i : 0 .. N - 1) {
			rivals[i] = rivals[i] | ((holding >> i & 1) << _pid)
		}
		holding = holding | ME
	}
	holding = holding & ~ME; /* the client sends COMMIT */
	if
	:: skip /* it has writes */
	:: skip; /* it has none, and locks the row again */
	   atomic {
		if
		:: !AVAILABLE -> goto release
#ifndef VERSION_UNCHECKED
		:: version != read -> goto release
#endif
		:: else -> owner = _pid
		fi;
		if
		:: read >= horizon -> goto commit
#ifdef VERSION_UNCHECKED
		:: version != read -> goto commit
#endif
		:: else
		fi
	   }
	fi;
	atomic {
		AVAILABLE ->
		if
		:: version == read -> version++
		:: else -> goto release
		fi
	}
commit:	atomic { assert(!(rivals[_pid] & committed)); committed = committed | ME }
release:
	owner = (owner == _pid -> FREE : owner)
}

active [2] proctype loss()
{
	atomic {
		owner = FREE;
#ifndef NO_HORIZON
		horizon = version + 1
#endif
	}
}
