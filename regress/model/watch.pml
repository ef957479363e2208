/*
 * A transaction deletes a parent with one log entry while others add children
 * (doc/internals/foreign-keys.md).  The leader of the parent's group may change
 * at any time, and a deposed leader may still answer WATCH.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * A child holds a shared lock on the parent's key from its precondition check
 * until its entry is applied.  A new leader applies or discards the entries of
 * earlier terms before it serves.
 */

#define CHILDREN 2
#define TERMS    3
#ifndef PREPARED
#define PREPARED 0 /* 1: the delete is a part of a two-phase commit */
#endif

bit parent = 1;
byte children;

/* The current leader's memory. */
byte term = 1;
byte serial;
byte mark;
byte queued;   /* children that wait for the key lock, or have it */
byte shared;   /* children that have it */
byte appended; /* their entries that are not applied yet */
bit exclusive;

bit prepared; /* in the log */

inline relies()
{
#ifndef UNMARKED
	mark = serial
#else
	skip
#endif
}

active [CHILDREN] proctype child()
{
	byte begun;

#ifdef MARKS_EARLY
	/* It marks the key, and then waits for a row lock. */
	relies();
	atomic { begun = term; queued++ };
#else
	atomic { relies(); begun = term; queued++ };
#endif
	atomic {
		if
		:: begun != term -> goto done
		:: begun == term && !exclusive && !parent -> queued--; goto done
		:: begun == term && !exclusive && parent -> shared++; appended++
		fi
	};
	atomic {
		if
		:: begun == term -> appended--; children++; shared--; queued--
		:: else
		fi
	};
done:
	skip
}

active proctype remover()
{
	byte token_term, token, begun;
	bit holds;

again:
#ifdef SEARCHES_FIRST
	children == 0;
#endif
	atomic {
		if
#ifndef PAST_WRITES
		:: queued == 0 ->
#else
		:: true ->
#endif
			token_term = term;
			token = serial;
			serial++
		:: term > 1 ->
			/* A deposed leader answers. */
			token_term = term - 1;
			if
			:: token = 0
			:: token = 1
			fi
		fi
	};
#ifndef SEARCHES_FIRST
	children == 0;
#endif
#ifdef CHECKS_UNLOCKED
	holds = token_term == term && token < serial && mark <= token;
#endif
	atomic {
		shared == 0 -> exclusive = 1;
		begun = term;
#ifdef ANY_TERM
		holds = mark <= token
#else
#ifndef CHECKS_UNLOCKED
		holds = token_term == term && token < serial && mark <= token
#endif
#endif
	};
	atomic {
		if
		:: begun == term && holds -> parent = PREPARED; prepared = PREPARED
		:: else
		fi;
		exclusive = prepared
	};
	atomic {
		if
		:: prepared -> parent = 0
		:: true
		fi;
		prepared = 0; exclusive = 0
	};
	if
	:: parent && serial < 2 -> goto again
	:: else
	fi
}

active proctype elections()
{
	do
	:: atomic {
		term < TERMS -> term++;
		do
		:: appended -> appended--; children++
		:: appended -> appended--
		:: !appended -> break
		od;
		serial = 0; mark = 0; queued = 0; shared = 0;
#ifdef PART_UNLOCKED
		exclusive = 0
#else
		exclusive = prepared
#endif
	}
	od
}

active proctype no_orphan()
{
	atomic { !parent && children -> assert(false) }
}
