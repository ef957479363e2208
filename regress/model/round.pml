/*
 * A round for a snapshot, while a group moves (doc/internals/snapshots.md,
 * "Choosing T").  The round knows only the shard map.  If it counts the group as
 * covered, one node that answered must have the last acknowledged write.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.  Sets of nodes are bit masks.
 */

#define TURNS 3 /* changes of the target */

#define SIZE(s)   (((s) & 1) + ((s) >> 1 & 1) + ((s) >> 2 & 1) + ((s) >> 3 & 1))
#define MIN(x, y) ((x) < (y) -> (x) : (y))

/* The shard map.  Without a move, the three sets are equal. */
byte from = 7, to = 7, listed = 7;
byte fewest = 4;

byte voters = 7;
byte has = 3; /* the nodes whose logs have the write */
byte s, q, turns;

#ifdef ONLY_TARGET
#define ENDS SIZE(to)
#else
#ifdef ONLY_SOURCE
#define ENDS SIZE(from)
#else
#define ENDS MIN(SIZE(from), SIZE(to))
#endif
#endif

inline any_set(x)
{
	select (x : 1 .. 15);
}

/* Sets q to a quorum of the voters. */
inline any_quorum()
{
	any_set(q);
	q = q & voters;
	q = (2 * SIZE(q) > SIZE(voters) -> q : voters);
}

/* The quorum that commits a change of the voters has all earlier entries. */
inline change(node)
{
	voters = voters ^ node;
	any_quorum();
	has = has | q;
}

inline step()
{
	any_set(s);
	if
	:: SIZE(s) == 1 && (s & to & ~voters) -> change(s);
	:: SIZE(s) == 1 && (s & voters & ~to) && SIZE(voters) > SIZE(to) -> change(s);
	:: else;
	fi;
}

/* A move begins, is redirected or is cancelled. */
inline direct()
{
	any_set(s);
#ifndef REDIRECTED
	fewest = (SIZE(to) < MIN(SIZE(from), SIZE(s)) -> MIN(fewest, SIZE(to)) : fewest);
#endif
	to = s;
	listed = listed | s;
}

/* s is the set of nodes that answer. */
inline round()
{
	any_set(s);
	assert(SIZE(listed & ~s) > MIN(ENDS, fewest) / 2 || (has & s));
}

active proctype cluster()
{
	do
	:: atomic { turns < TURNS -> turns++; direct(); s = 0 }
	:: atomic { step(); s = 0; q = 0 }
	:: atomic { voters == to -> from = to; listed = to; fewest = 4 }
	:: atomic { any_quorum(); has = q; q = 0 }
	:: atomic { round(); s = 0 }
	od;
}
