/*
 * An INSERT commits a predicted value, and one of its PARTS requests carries
 * the draw (doc/internals/leader-evaluation.md). The attempt commits once all
 * parts are logged, unless the gateway has ended it first, by a withdrawal
 * (withdraw.pml) or an abort (driven.pml). A request may arrive at any time or
 * never. README.md explains the names of the rules.
 */

#ifndef PARTS
#define PARTS 1
#endif

mtype = { undecided, committed, ended };
mtype attempt = undecided;
byte last;	/* the sequence's position */
byte guess;	/* in the requests; 0 until they are sent */
byte floor;	/* the position when the statement began */
byte drawn;	/* by the attached draw */
bit mine[5];
byte logged, rows;
bit answered;

inline draw(value)
{
	last++;
	value = last;
	mine[last] = 1
}

inline insert(value)
{
	assert(mine[value] && value > floor && !rows);
	rows++
}

active proctype carrier()
{
end:	d_step { guess -> draw(drawn) };
	if
#ifdef UNCOMPARED
	:: logged++
#else
	:: drawn == guess -> logged++
#endif
	:: skip	/* refused for any reason */
	fi;
	answered = 1
}

active proctype other_part()
{
end:	guess && PARTS > 1 -> logged++
}

/* The leader, or the recovery of a parallel commit. */
active proctype decision()
{
end:	d_step {
#ifdef NO_CARRIER
		attempt == undecided && logged >= PARTS - 1 ->
#else
		attempt == undecided && logged >= PARTS ->
#endif
		attempt = committed;
		insert(guess)
	}
}

active proctype rival()
{
	last++;
	last++
}

active proctype gateway()
{
	byte value;
	bit lost;

	floor = last;
	if
	:: guess = 1
	:: guess = 2
	:: guess = 3
	fi;
	if
#ifdef REDRAWN
	:: answered -> value = (drawn == guess -> drawn : 0)
#else
	:: answered -> value = drawn
#endif
	:: lost = 1
	fi;
#ifdef RESENT
	logged = logged + lost;
#endif
	atomic {
		if
		:: attempt == committed -> goto done
#ifdef NOT_WITHDRAWN
		:: attempt != committed && lost
#endif
		:: else -> attempt = ended
		fi
	};
	if
	:: !value -> d_step { draw(value) }
	:: else
	fi;
	assert(lost || value == drawn);
	d_step { insert(value) };
done:	assert(rows == 1)
}
