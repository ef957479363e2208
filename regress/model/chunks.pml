/*
 * Three transactions write one row whose value is small or in chunks
 * (doc/internals/large-values.md).  Each reads the row, may read it again for
 * its commit, and then commits in one step if its precondition holds.  The
 * model claims that the chunks which exist are always those of the row.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define SMALL 0
#define ANY   255

/* A value id is a bit, and `chunks` is a set of them. */
byte pointer = 1, chunks = 1;
byte stamp;

active [3] proctype writer()
{
	byte seen, seen_stamp, old, next, wanted;

	do
	:: atomic { seen = pointer; seen_stamp = stamp; old = SMALL };
	   wanted = ANY;
	   if
	   :: next = SMALL
	   :: next = 2 << _pid
	   :: seen != SMALL -> next = seen;
#ifndef CARRIED_BLINDLY
	      wanted = seen_stamp
#endif
	   fi;
	   if
	   :: seen != SMALL || next != SMALL ->
	      atomic {
		old = pointer;
		if
		:: old != SMALL && wanted == ANY -> wanted = stamp
		:: else
		fi
	      }
	   :: else
	   fi;
	   atomic {
		if
		:: wanted != ANY && wanted != stamp -> skip
#ifndef BLIND_UNCHECKED
		:: wanted == ANY && pointer != SMALL -> skip
#endif
		:: else ->
		   if
		   :: old != next -> chunks = chunks & ~old
		   :: else
		   fi;
		   if
		   :: next != seen -> chunks = chunks | next
		   :: else
		   fi;
		   pointer = next;
		   stamp++;
		   assert(chunks == pointer);
		   break
		fi
	   }
	od
}
