/*
 * Three transactions write or delete one row blindly, and record the change for
 * a slot (doc/internals/logical-replication.md).  The model claims that each
 * entry has the old row that the consumer has, and that all three commit.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define ABSENT 0

/* A row's value is also its version. */
byte row = 9, consumer = 9;

active [3] proctype writer()
{
	byte assumed, recorded, next;

	atomic { assumed = row; recorded = row };
	if
	:: next = ABSENT
	:: next = _pid + 1
	fi;
	do
	:: atomic {
		if
#ifndef UNCONDITIONED
		:: row != assumed -> skip
#endif
		:: else ->
		   assert(recorded == consumer);
		   row = next;
		   consumer = next;
		   break
		fi
	   };
	   assumed = row;
#ifndef UNCORRECTED
	   recorded = assumed
#endif
	od
}
