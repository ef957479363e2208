/*
 * Two transactions take conflicting locks on one row, which neither changes
 * (doc/internals/locking.md).  The leader changes between two nodes, with or
 * without the locks, revokes locks, and the row may leave the group and return.
 * The model claims that a transaction whose rival was granted the lock after it
 * does not commit, and that none fails while all changes are planned.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define EVENTS 4

/* By node and transaction: the token of a valid grant or cover, or 0. */
byte grant[4];
#define AT(node, t) grant[2 * (node) + (t)]

bit leader;
byte token = 1;		/* of the tenure at the end of the log */
byte lost, rivals;	/* in the leader's memory; a set of transactions */
byte holding, passed;	/* sets, which only the claims read */
bool faulty;

#define ME (1 << _pid)
#define OTHER (2 >> _pid)

inline lock()
{
	!AT(leader, 1 - _pid) ->
	if
	:: !AT(leader, _pid) -> AT(leader, _pid) = token
	:: else
	fi;
#ifndef RIVALS_UNRECORDED
	rivals = rivals | ME;
#endif
	passed = passed | (holding & OTHER);
	holding = holding | ME
}

active [2] proctype transaction()
{
	byte own;

	atomic { lock(); own = AT(leader, _pid) };
	if
	:: skip
	:: atomic {
		lock();
#ifdef LAST_TOKEN
		own = AT(leader, _pid)
#endif
	   }
	fi;
	atomic {
		if
		:: own == token || AT(leader, _pid) == own ||
#ifdef ANY_PREDECESSOR
		   (lost && !(rivals & OTHER)) ->
#else
		   (own == lost && !(rivals & OTHER)) ->
#endif
		   assert(!(passed & ME))
		:: else -> assert(faulty)
		fi;
		holding = holding & ~ME;
		AT(0, _pid) = 0;
		AT(1, _pid) = 0
	}
}

inline drop()
{
	AT(leader, 0) = 0;
	AT(leader, 1) = 0
}

active proctype cluster()
{
	byte events;

	for (events : 1 .. EVENTS) {
		if
		:: atomic { /* the successor fetches the locks and the rivals */
			leader = !leader;
#ifndef LOCKS_STAY
			AT(leader, 0) = AT(!leader, 0);
			AT(leader, 1) = AT(!leader, 1);
#endif
#ifdef RIVALS_STAY
			rivals = 0;
#endif
			token++
		   }
		:: atomic { /* it cannot, and the former leader keeps its table */
			faulty = true;
			leader = !leader;
#ifndef STALE_TRUSTED
			drop();
#endif
			lost = token;
			rivals = 0;
			token++
		   }
		:: atomic { /* a revocation */
			faulty = true;
			drop();
#ifndef REVOCATION_UNLOGGED
			lost = token;
			rivals = 0;
			token++
#endif
		   }
		:: atomic { /* the row returns from a group that lost its locks */
			faulty = true;
			passed = passed | holding;
#ifndef COVER_OUTLIVES_ADOPT
			drop();
#endif
#ifndef LOST_OUTLIVES_ADOPT
			lost = 0;
#endif
			token++
		   }
		fi
	}
}
