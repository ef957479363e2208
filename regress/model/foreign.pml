/*
 * ADD FOREIGN KEY beside a gateway with an old catalog
 * (doc/internals/foreign-keys.md).  That gateway checks no constraint, and the
 * leaders of the two tables learn of the new one at any time.  The model claims
 * that a validated foreign key has no orphan.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define CHILD  0
#define PARENT 1

bit row[2] = { 0, 1 };
bit refuses[2];		/* the leader has the table's new schema version */
bit added, validated;

active [2] proctype leader()
{
end:	do
	:: atomic { added && !refuses[_pid] -> refuses[_pid] = 1 }
	:: atomic {
		!refuses[_pid] -> row[_pid] = !row[_pid];
		assert(!(validated && row[CHILD] && !row[PARENT]))
	   }
	od
}

active proctype alter()
{
	added = 1;
#ifndef CHILD_UNANNOUNCED
	refuses[CHILD] = 1;
#endif
#ifndef PARENT_UNANNOUNCED
	refuses[PARENT] = 1;
#endif
	if
	:: row[CHILD] ->
	   if
	   :: row[PARENT] -> validated = 1
	   :: else
	   fi
	:: else -> validated = 1
	fi;
	assert(!(validated && row[CHILD] && !row[PARENT]))
}
