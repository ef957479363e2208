/*
 * Gateways store a table's statistics at its nodes without consensus
 * (doc/internals/statistics.md).  Any write may be lost, late or repeated, and
 * a gateway's clock may be behind.
 *
 * Each rule is in force unless the model is made with -D and its name;
 * README.md says what each stands for.
 */

#define NODES 3

byte stored[NODES];
byte acknowledged; /* the highest version of a finished ANALYZE */

inline survey(newest)
{
	d_step {
		newest = stored[0];
#ifndef FIRST_ANSWER
		newest = (stored[1] > newest -> stored[1] : newest);
		newest = (stored[2] > newest -> stored[2] : newest);
#endif
	}
}

inline put(node)
{
	d_step {
#ifdef LAST_WRITE_WINS
		stored[node] = version;
#else
		stored[node] = (version > stored[node] -> version : stored[node]);
#endif
		acknowledged = (version > acknowledged -> version : acknowledged)
	}
}

active [3] proctype gateway()
{
	byte version, seen;

	atomic {
		survey(seen);
		assert(seen >= acknowledged);
		select(version : 1 .. 3);
#ifndef CLOCK_ALONE
		version = (version > seen -> version : seen + 1);
#endif
		assert(version > acknowledged)
	}
	do
	:: put(0)
	:: put(1)
	:: put(2)
	:: break
	od
}
