/*
 * A reader confirms its catalog by a quorum of the catalog's replicas
 * (doc/internals/partitioning.md).  One change is logged by three replicas, and
 * then its transaction writes rows with stamp 1.  A fourth node has only rows.
 * The reader's catalog lacks the change.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.
 */

#define REPLICAS 3
#define NODES    4
#ifdef MINORITY
#define NEEDED 1
#else
#define NEEDED 2
#endif
#ifdef APPLIED_ONLY
#define HAS_CHANGE(i) applied[i]
#else
#define HAS_CHANGE(i) logged[i]
#endif

bit logged[NODES], applied[NODES];
bit stamp[NODES]; /* the newest write in the node's logs */
bit committed;

active [NODES] proctype node()
{
end:	do
	:: atomic { _pid < REPLICAS && !logged[_pid] -> logged[_pid] = 1 }
	:: atomic { !committed && logged[0] + logged[1] + logged[2] >= 2 -> committed = 1 }
	:: atomic { committed && logged[_pid] && !applied[_pid] -> applied[_pid] = 1 }
	:: atomic { committed && !stamp[_pid] -> stamp[_pid] = 1 }
	od;
}

/* The nodes answer at different times, or not at all.  The replicas are alike,
 * so one order of them stands for all. */
inline ask()
{
	clean[0] = 0;
	clean[1] = 0;
	for (i : 0 .. NODES - 1) {
		if
		:: atomic {
			newest = newest | stamp[i];
			if
			:: i < REPLICAS && !HAS_CHANGE(i) -> clean[stamp[i]]++;
			:: else;
			fi;
		}
		:: skip;
		fi;
	}
}

active proctype reader()
{
	byte i;
	byte clean[2]; /* replicas without the change, by their stamp */
	bit newest, snapshot, acknowledged;

	acknowledged = committed;
	ask();
	snapshot = newest;
#ifndef EARLY_ANSWER
	clean[0] = (snapshot -> 0 : clean[0]);
#endif
	if
	:: clean[0] + clean[1] < NEEDED -> ask();
	:: else;
	fi;
	assert(clean[0] + clean[1] < NEEDED || !(acknowledged || snapshot));
}
