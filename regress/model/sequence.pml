/*
 * Two nodes hand out the values of a sequence from reservations
 * (doc/internals/leader-evaluation.md).  No value is handed out twice, and each
 * is above all that were acknowledged before its request began.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * The log is taken for granted: the true leader's entries commit, and a deposed
 * leader's never do.  A step is what happens under the row's lock.  A request
 * that a deposed leader serves began at that step, at the latest.
 */

#define AHEAD 2
#define LAST  7

typedef node {
	bit leads;      /* as far as it knows */
	byte row, stamp; /* as it has applied them */
	bit reserved;
	byte at, left, made; /* the position; values left; stamp of its entry */
};
node n[2];

byte leader;
byte row, stamp;
byte highest; /* of the acknowledged values */

inline write(i, value)
{
	row = value;
	stamp++;
	n[i].row = row;
	n[i].stamp = stamp
}

inline hand_out(by, value)
{
	printf("%d hands out %d\n", by, value);
	assert(value > highest);
	highest = value
}

#ifdef OUTLIVES
#define VALID(i) (n[i].reserved)
#else
#define VALID(i) (n[i].reserved && n[i].made == n[i].stamp)
#endif
#ifdef PAST_RESERVED
#define SUFFICES(i) VALID(i)
#else
#define SUFFICES(i) (VALID(i) && n[i].left > 0)
#endif
#ifdef UNCONFIRMED
#define CONFIRMED(i) true
#else
#define CONFIRMED(i) (i == leader)
#endif
#define NEXT(i) ((VALID(i) -> n[i].at : n[i].row) + 1)

inline draw(i)
{
	d_step {
		n[i].leads && SUFFICES(i) && n[i].at < LAST ->
		n[i].at++;
		n[i].left = (n[i].left > 0 -> n[i].left - 1 : 0);
		if
		:: CONFIRMED(i) -> hand_out(i, n[i].at)
		:: else
		fi
	}
}

inline reserve(i)
{
	d_step {
		n[i].leads && !SUFFICES(i) && NEXT(i) < LAST && stamp < LAST ->
		if
		:: i == leader ->
			n[i].at = NEXT(i);
			write(i, n[i].at + AHEAD);
			n[i].reserved = 1;
			n[i].left = AHEAD;
			n[i].made = stamp;
			hand_out(i, n[i].at)
		:: else ->
#ifdef UNCOMMITTED
			n[i].at = NEXT(i);
			hand_out(i, n[i].at);
#endif
			n[i].leads = 0
		fi
	}
}

inline give_back(i)
{
	d_step {
		n[i].leads && n[i].reserved && stamp < LAST ->
		if
#ifdef RETURNED_UNCHECKED
		:: i == leader ->
#else
		:: i == leader && n[i].made == n[i].stamp ->
#endif
			printf("%d sets the row back to %d\n", i, n[i].at);
			write(i, n[i].at)
		:: else
		fi;
		n[i].reserved = 0
	}
}

inline elect(i)
{
	d_step {
		printf("%d is elected\n", i);
		leader = i;
		n[i].leads = 1;
		n[i].row = row;
		n[i].stamp = stamp
	}
}

inline crash(i)
{
	d_step { n[i].leads = 0; n[i].reserved = 0 }
}

/* A gateway of an older level takes a value by a compare-and-set. */
inline write_directly()
{
	d_step {
		n[leader].leads && row < LAST && stamp < LAST ->
		write(leader, row + 1);
		hand_out(2, row)
	}
}

active proctype cluster()
{
	do
	:: draw(0)
	:: draw(1)
	:: reserve(0)
	:: reserve(1)
	:: give_back(0)
	:: give_back(1)
	:: elect(0)
	:: elect(1)
	:: crash(0)
	:: crash(1)
	:: write_directly()
	od
}
