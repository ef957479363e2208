/*
 * Two serializable transactions in one Raft group each read the row that the
 * other writes (doc/internals/serializable.md).  Each asks the leader to validate
 * its read, or commits in two phases.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

mtype = { NONE, PREPARED, APPENDED, APPLIED };

mtype write[2] = NONE;
byte stamp[2];
byte clock, applied_stamp;

/* The leader's journal has every applied write above its floor. */
bit journal;
bit journaled[2];
byte floor;

inline apply(k)
{
	write[k] = APPLIED;
	journaled[k] = journal;
	applied_stamp = (stamp[k] > applied_stamp -> stamp[k] : applied_stamp);
	assert(write[1 - k] != APPLIED)
}

inline validate(other, since, holds)
{
	if
	:: !journal ->
		journal = 1;
#ifdef JOURNAL_FROM_START
		floor = 0
#else
		floor = applied_stamp
#endif
	:: else
	fi;
	holds = floor <= since && !(journaled[other] && stamp[other] > since);
#ifndef PAST_UNAPPLIED
	holds = holds && write[other] != APPENDED;
#endif
#ifndef PAST_PREPARED
	holds = holds && write[other] != PREPARED;
#endif
}

active [2] proctype transaction()
{
	byte me = _pid, other = 1 - _pid, since;
	bit holds;

	atomic {
		since = applied_stamp;
		if
		:: write[other] == APPLIED -> goto done
		:: else
		fi
	};
	if
	:: skip ->
#ifdef CHECKS_EARLY
		atomic { validate(other, since, holds) };
#endif
		atomic {
#ifndef CHECKS_EARLY
			validate(other, since, holds);
#endif
			if
			:: holds -> clock++; stamp[me] = clock; write[me] = APPENDED; goto done
			:: else
			fi
		}
	:: skip
	fi;
	write[me] = PREPARED;
	/* The gateway repeats the read at the commit timestamp. */
	atomic {
		write[other] != APPENDED ->
		clock++;
		stamp[me] = clock;
		if
		:: write[other] != NONE -> write[me] = NONE; goto done
		:: else
		fi
	};
	atomic { apply(me) };
done:
	skip
}

active [2] proctype replica()
{
	byte k = _pid - 2;

end:
	do
	:: atomic { write[k] == APPENDED -> apply(k) }
	/* A new leader discards the entry, and has no journal. */
	:: atomic { write[k] == APPENDED -> write[k] = NONE }
	:: atomic { journal -> journal = 0; journaled[0] = 0; journaled[1] = 0 }
	/* The journal forgets its oldest writes. */
	:: atomic {
		journaled[k] -> journaled[k] = 0;
#ifndef FORGETS_SILENTLY
		floor = (stamp[k] > floor -> stamp[k] : floor)
#endif
	}
	od
}
