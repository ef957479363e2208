/*
 * A migration locks a table, copies it and drops it
 * (doc/internals/locking.md).  The node may miss the barrier or lose it.  The
 * model claims that a committed copy has every acknowledged row.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define WRITES 2

bit barrier;	/* in the node's memory */
bit announced;	/* the node refuses the old schema version */
bit dropped;
byte prepared, rows, copied;

active [WRITES] proctype writer()
{
end:	atomic { !barrier && !announced -> prepared++ }
	atomic { prepared--; rows++; assert(!dropped) }
}

active proctype restart()
{
	barrier = 0
}

active proctype migration()
{
	if
	:: barrier = 1; !prepared
	:: skip /* the node is unreachable */
	fi;
	copied = rows;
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
	barrier = 0
}
