/*
 * A migration locks a table, copies it and empties or drops it
 * (doc/internals/locking.md).  The node may miss the barrier or lose it.  The
 * model claims that a committed copy has every acknowledged row.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define WRITES 2

bit barrier;	/* in the node's memory */
bit granted;	/* and not set again by a renewal */
bit announced;	/* the node refuses the old schema version */
bit dropped;
byte prepared, rows, copied, deleted;

active [WRITES] proctype writer()
{
end:	atomic { !barrier && !announced -> prepared++ }
	atomic { prepared--; rows++; assert(!dropped) }
}

active proctype restart()
{
	atomic { barrier = 0; granted = 0 }
	barrier = 1; /* the renewal */
#ifdef RENEWAL_TRUSTED
	granted = 1
#endif
}

active proctype migration()
{
	if
	:: barrier = 1; atomic { barrier && !prepared -> granted = 1 }
	:: skip /* the node is unreachable */
	fi;
	copied = rows;
	if
	:: deleted = rows;
	   if
	   :: granted || rows == copied -> assert(deleted == copied)
	   :: else
	   fi;
	   goto unlock
	:: skip
	fi;
#ifndef UNANNOUNCED
	announced = 1;
#endif
#ifndef PAST_PREPARED
	!prepared;
#endif
	if
#ifndef LOCK_TRUSTED
	:: rows != copied -> announced = 0
	:: else ->
#else
	:: true ->
#endif
	   atomic { dropped = 1; announced = 1; assert(copied == rows) }
	fi;
unlock:	barrier = 0
}
