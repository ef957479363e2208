/*
 * Snapshot reads (doc/internals/snapshots.md).  Two groups hold one row each.  One
 * transaction writes one of the rows with a single entry.  Another commits in two
 * phases, coordinated by either group or by a third one.  A reader reads both rows
 * twice, at a timestamp that comes from a round or from its first leader.
 * With -DLOCAL=1 the timestamp may also be a guess, a round omits the third group, and
 * leaders use their timelines.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * Clocks are arbitrary: any timestamp may leap ahead, and a new leader knows only
 * its log.  A write holds the row's lock until it is applied or resolved, so a
 * group has at most one entry that is appended but not applied.
 */

#ifndef ELECTIONS
#define ELECTIONS 1
#endif
#ifndef LEAPS
#define LEAPS 1
#endif

#define WINDOW 1 /* how far above its log a leader may serve */
#define LEAP   3
#define THIRD  2 /* a group that only coordinates */
#define SINGLE 0 /* the transactions */
#define DOUBLE 1

#define MAX(a, b)     ((a) > (b) -> (a) : (b))
#define VERSION(w, g) version[2 * (w) + (g)]
#define BIT(w, g)     (1 << (2 * (w) + (g)))
#define AT(w, g)      (VERSION(w, g) && VERSION(w, g) <= T -> BIT(w, g) : 0)
#define DOUBTED(w, g) (VERSION(w, g) > T && VERSION(w, g) <= limit[g])
#define NEWER(g)      (DOUBTED(SINGLE, g) || DOUBTED(DOUBLE, g))
#define STRICT        (uncertain && (step == 1 || (step == 0 && guessed)))
#define UNKNOWN       255

/* The groups. */
byte clock[3];    /* the leader issues timestamps above it */
byte applied[3];  /* the timestamp of the last applied entry */
byte appended[3]; /* of an entry that is not applied yet, or 0 */
byte prepared[2]; /* of a Prepare that is not resolved yet, or 0 */
bit locked[2];
byte version[4];
byte newest;      /* what a round finds at least */
byte served[2];   /* the highest timestamp at which the leader has read */
bit handing[2];   /* the leader has named it to a successor */
byte elections, leaps;
/* The timeline at the moment when the reader began. */
byte applied_then[2] = UNKNOWN, limit[2] = UNKNOWN;
bit by_third;     /* the third group coordinates */

/* What the claims need: sets of BIT. */
byte acknowledged, written_by_double;

/* The leader of g appends an entry with a timestamp above `floor`. */
inline append(g, floor)
{
	clock[g] = MAX(clock[g], floor) + 1;
	if
	:: leaps < LEAPS -> leaps++; clock[g] = clock[g] + LEAP
	:: true
	fi;
	appended[g] = clock[g]
}

/* The entry is committed.  A new leader may have discarded it first. */
inline apply(g)
{
	applied[g] = appended[g];
	appended[g] = 0
}

inline write(w, g, stamp)
{
	VERSION(w, g) = stamp;
	locked[g] = 0
}

active proctype single()
{
	bit g;

	atomic {
		if
		:: !locked[0] -> g = 0
		:: !locked[1] -> g = 1
		fi;
		locked[g] = 1;
		append(g, 0)
	};
	atomic {
		if
		:: appended[g] ->
			apply(g);
			write(SINGLE, g, applied[g]);
			newest = MAX(newest, applied[g]);
			acknowledged = acknowledged | BIT(SINGLE, g)
		:: else -> locked[g] = 0
		fi
	}
}

active proctype two_phase()
{
	byte coordinator, g, floor, committed;

	atomic {
		if
		:: coordinator = 0; written_by_double = BIT(DOUBLE, 0) | BIT(DOUBLE, 1)
		:: coordinator = 1; written_by_double = BIT(DOUBLE, 0) | BIT(DOUBLE, 1)
		:: coordinator = THIRD; written_by_double = BIT(DOUBLE, 0) | BIT(DOUBLE, 1)
		:: coordinator = THIRD; written_by_double = BIT(DOUBLE, 0)
		:: coordinator = THIRD; written_by_double = BIT(DOUBLE, 1)
		fi;
		by_third = coordinator == THIRD
	};
	do
	:: atomic {
		g < 2 && (g == coordinator || !(written_by_double & BIT(DOUBLE, g))) -> g++
	}
	:: atomic {
		g < 2 && g != coordinator && (written_by_double & BIT(DOUBLE, g)) && !locked[g] ->
		locked[g] = 1;
		append(g, 0)
	};
	atomic {
		if
		:: appended[g] ->
			apply(g);
			prepared[g] = applied[g];
			newest = MAX(newest, applied[g]);
#ifndef BELOW_PREPARES
			floor = MAX(floor, applied[g]);
#endif
			g++
		:: else -> locked[g] = 0
		fi
	}
	:: atomic {
		g == 2 && (coordinator == THIRD || !locked[coordinator % 2]) ->
		if
		:: coordinator != THIRD -> locked[coordinator] = 1
		:: else
		fi;
		append(coordinator, floor)
	};
	atomic {
		if
		:: appended[coordinator] ->
			apply(coordinator);
			committed = applied[coordinator];
			if
			:: coordinator != THIRD ->
				write(DOUBLE, coordinator, committed);
				newest = MAX(newest, committed)
			:: else ->
#ifndef DECISION_UNCOUNTED
				newest = MAX(newest, committed)
#else
				skip
#endif
			fi;
			acknowledged = acknowledged | written_by_double;
			floor = 0;
			break
		:: else -> locked[coordinator] = 0
		fi
	}
	od;

	/* Resolve entries, in any order. */
	do
	:: atomic {
		if
		:: prepared[0] -> g = 0
		:: prepared[1] -> g = 1
		fi;
#ifndef RESOLVED_BELOW
		append(g, committed);
#else
		append(g, 0);
#endif
		apply(g);
#ifndef OWN_STAMP
		write(DOUBLE, g, committed);
#else
		write(DOUBLE, g, applied[g]);
#endif
#ifndef LIMIT_UNRAISED
		limit[g] = (prepared[g] <= applied_then[g] -> MAX(limit[g], committed) : limit[g]);
#endif
		prepared[g] = 0
	}
	od
}

/* A new leader may have lagged when the reader began. */
inline forget(g)
{
	applied_then[g] = UNKNOWN;
#ifndef FOLLOWER_TIMELINE
	limit[g] = UNKNOWN
#else
	limit[g] = 0
#endif
}

/* An entry that survives an election is one that was applied before it. */
active proctype leaders()
{
	bit g;
	byte named;

	do
	:: atomic {
		elections < ELECTIONS -> elections++;
		if
		:: g = 0
		:: g = 1
		fi;
		appended[g] = 0;
#ifndef NO_JUMP
		applied[g] = applied[g] + WINDOW;
#endif
		clock[g] = applied[g];
		served[g] = 0;
		forget(g);
		g = 0
	}
	:: atomic {
		elections < ELECTIONS -> elections++;
		if
		:: g = 0
		:: g = 1
		fi;
#ifndef UNNAMED
		named = served[g];
#endif
#ifndef SERVES_ON
		handing[g] = 1
#endif
	};
	atomic {
		!appended[g] -> applied[g] = MAX(applied[g], named);
		clock[g] = applied[g];
		served[g] = 0;
		forget(g);
		handing[g] = 0;
		named = 0;
		g = 0
	}
	od
}

active proctype reader()
{
	byte T, step, before, seen, rows;
	bit g, uncertain, had_part, guessed;

	atomic {
		before = acknowledged;
#if LOCAL
		applied_then[0] = applied[0]; limit[0] = applied[0];
		applied_then[1] = applied[1]; limit[1] = applied[1];
#endif
		if
		:: uncertain = 1
#if LOCAL
		:: uncertain = 1; guessed = 1; select (T : 0 .. LEAP)
		:: T = MAX(applied[0], applied[1]);
#ifndef NEVER_WIDENED
			T = (by_third && prepared[0] + prepared[1] -> newest : T)
#endif
#else
		:: T = newest
#endif
		fi
	};
	do
	:: atomic {
		step < 4 && !handing[step % 2] -> g = step % 2;
		if
		:: uncertain && step == 0 && !guessed ->
			T = applied[0];
#if LOCAL
			T = (appended[0] -> appended[0] - 1 : T + WINDOW);
#endif
			had_part = prepared[0] != 0
		:: else
		fi;
#ifndef CLOCK_UNRAISED
		clock[g] = MAX(clock[g], T)
#endif
	};
	atomic {
		(!handing[g]
#ifndef CLOCK_UNRAISED
		/* Otherwise the leader has changed, and the gateway sends the read again. */
		&& clock[g] >= T
#endif
#ifndef PAST_APPENDED
		&& (!appended[g] || appended[g] > T)
#endif
#ifndef PAST_PREPARED
		&& (!prepared[g] || prepared[g] > T)
#endif
#ifndef PAST_LATER_PREPARED
		&& (!prepared[g] || prepared[g] <= T || prepared[g] > applied_then[g] || !STRICT)
#endif
		) ->
#ifndef UNLOGGED
		if
		:: applied[g] + WINDOW < T ->
			/* An empty entry.  One that was appended before it would do as well. */
			if
			:: appended[g] -> goto again
			:: else -> clock[g] = MAX(clock[g], T); applied[g] = clock[g]
			fi
		:: else
		fi;
#endif
		served[g] = MAX(served[g], T);
		rows = AT(SINGLE, g) | AT(DOUBLE, g);
		if
#ifndef CERTAIN_ELSEWHERE
		:: STRICT && NEWER(g) -> goto restart
#endif
#ifndef CERTAIN_AT_FIRST
		:: uncertain && step == 0 && had_part && NEWER(g) -> goto restart
#endif
		:: else
		fi;
		if
		:: step < 2 -> seen = seen | rows
		:: else -> assert(rows == (seen & (BIT(SINGLE, g) | BIT(DOUBLE, g))))
		fi;
		if
		:: step == 1 ->
			assert((seen & before) == before);
			assert(!(seen & written_by_double) ||
			       (seen & written_by_double) == written_by_double);
			before = 0
		:: else
		fi;
		step++;
		goto again;
restart:
		T = newest;
		uncertain = 0;
		seen = 0;
		step = 0;
again:
		rows = 0;
		had_part = 0
	}
	od
}
