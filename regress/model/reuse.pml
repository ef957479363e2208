/*
 * A cursor decides from a key's history whether the key still has the fetched
 * row (doc/internals/row-recheck.md).  The model claims that it is right.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define VERSIONS 6

/* The row of each version, which the cursor cannot see; 0 is a tombstone. */
byte row[VERSIONS];
bit newcomer[VERSIONS];
byte last;
bit locked;

active proctype transactions()
{
end:	do
	:: atomic {
		!locked && last + 1 < VERSIONS;
		last++;
		if
		:: !row[last - 1] -> row[last] = last
		:: row[last - 1] -> row[last] = 0
		:: row[last - 1] ->
		   row[last] = row[last - 1];
#ifdef INHERITED
		   newcomer[last] = newcomer[last - 1]
#endif
		:: row[last - 1] -> /* DELETE and INSERT leave no tombstone */
		   row[last] = last;
#ifndef UNFLAGGED
		   newcomer[last] = 1
#endif
		fi
	   }
	od
}

active proctype cursor()
{
	byte fetched, at;
	bool same = true;

end:	atomic { row[last] -> fetched = last }
	atomic { locked = 1; at = last }
	do
	:: at > fetched ->
	   same = same && row[at] && !newcomer[at];
#ifdef NEWEST_ONLY
	   at = fetched
#else
	   at--
#endif
	:: else -> break
	od;
#ifdef OWN_FLAG_COUNTS
	same = same && !newcomer[fetched];
#endif
	assert(same == (row[last] == row[fetched]))
}
