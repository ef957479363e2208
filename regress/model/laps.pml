/*
 * The reuse of one object id (doc/internals/ids.md).  Its former table has been
 * dropped, which two nodes and a gateway may have yet to learn.  Each node has a
 * replica of the table's group.  The model claims that the id's next owner gets
 * no row of the former one, and loses none of its own.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define NODES 2

/* The versions of the catalog. */
#define FORMER   0
#define DROPPED  1
#define CLEARING 2
#define CLEARED  3
#define REUSED   4

byte catalog = DROPPED, known[NODES], gateway;
bit buffered = 1;		/* a transaction has a row for the former table */
bit fenced;			/* the log has the fence */
bit logged[NODES];		/* the replica has yet to apply an old row */
bit old[NODES] = 1, new[NODES];	/* rows on its disk */
bit token[NODES];		/* it has installed a snapshot */
bit snapshots = 1;

#define OTHER (1 - _pid)

#ifdef NO_HORIZON
#define ADMITTED true
#else
#define ADMITTED (gateway >= CLEARING)
#endif

inline accept()
{
	logged[0] = 1;
	logged[1] = 1
}

active [NODES] proctype node()
{
end:	do
	:: atomic { known[_pid] < catalog -> known[_pid] = catalog }
	:: atomic { logged[_pid] -> logged[_pid] = 0; old[_pid] = 1 }
	:: atomic { known[_pid] >= CLEARING -> fenced = 1 }
	/* A node purges an id that its catalog takes for dropped. */
	:: atomic { known[_pid] == DROPPED || known[_pid] == CLEARING ->
		assert(!new[_pid]);
		old[_pid] = 0
	   }
	:: atomic { snapshots ->
		snapshots = 0;
		token[_pid] = 1;
		old[_pid] = old[OTHER];
		logged[_pid] = logged[OTHER]
	   }
	/* As the leader, it gets a row for the former table. */
	:: atomic { buffered && known[_pid] == FORMER && !fenced -> accept() }
	:: atomic { buffered && known[_pid] == REUSED && ADMITTED -> accept() }
	:: atomic { catalog == REUSED -> new[_pid] = 1; assert(!old[_pid]) }
	od
}

active proctype worker()
{
end:	do
	:: atomic { gateway < catalog ->
		gateway = catalog;
#ifndef OLD_TRANSACTION
		buffered = buffered && gateway < CLEARING
#endif
	   }
	od
}

#ifdef UNAPPLIED
#define CLEAR(n) (known[n] == CLEARING && fenced && !old[n])
#else
#define CLEAR(n) (known[n] == CLEARING && fenced && !old[n] && !logged[n])
#endif

active proctype leader()
{
	bit first[NODES];

	catalog = CLEARING;
end:	do
	:: atomic { CLEAR(0) -> first[0] = token[0] };
end1:	   atomic { CLEAR(1) -> first[1] = token[1] };
#ifdef ONE_PASS
	   break
#else
	   if
	   :: CLEAR(0) && first[0] == token[0] ->
		if
		:: CLEAR(1) && first[1] == token[1] -> break
		:: else
		fi
	   :: else
	   fi
#endif
	od;
	catalog = CLEARED;
#ifndef UNCONFIRMED
end2:	known[0] == CLEARED;
end3:	known[1] == CLEARED;
#endif
	catalog = REUSED
}
