/*
 * Gateways keep one cumulative counter at three nodes without consensus
 * (doc/internals/counters.md).  Each operation misses one node, and the merges
 * of a reader may arrive at any later time.  A value is 16 * reset + count.
 *
 * Each rule is in force unless the model is made with -D and its name;
 * README.md says what each stands for.
 */

byte stored[3];
byte expected; /* after the operations that have ended */

inline merge(to, from)
{
#ifdef RESET_NOT_ORDERED
	to = (from % 16 > to % 16 || from / 16 > to / 16 -> from : to)
#else
	to = (from > to -> from : to)
#endif
}

inline survey()
{
	select(first : 0 .. 2);
	second = (first + 1) % 3;
	seen = stored[first];
	merge(seen, stored[second])
}

active proctype writer()
{
	byte first, second, seen, round;

	for (round : 1 .. 4) {
		survey();
		assert(seen == expected);
		if
		:: atomic {
#ifndef ADDED_TO_STALE
			merge(stored[first], seen);
#endif
			stored[first]++;
			merge(seen, stored[first]);
			expected++
		}
		:: seen = (seen / 16 + 1) * 16;
			expected = seen;
			merge(stored[first], seen)
		fi;
#ifndef NOT_SPREAD
		merge(stored[second], seen);
#endif
	}
}

active proctype reader()
{
	byte first, second, seen;

	survey();
	merge(stored[first], seen);
	merge(stored[second], seen)
}
