/*
 * A parallel commit that its gateway drives, and readers of known commits
 * (doc/internals/commit.md).  Group 0 coordinates.  A request arrives at most
 * once, at any time.  A change of leader may lose an appended Decide, what a
 * recovery has found, and what a leader has heard.  A gateway that takes no
 * further step is dead.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.
 */

#define MAX(x, y) ((x) > (y) -> (x) : (y))
#define HIGHEST MAX(stamp[0], MAX(stamp[1], stamp[2]))

mtype = { NONE, PREPARED, REFUSED, VETOED, COMMIT, ABORT };

mtype part[3] = NONE;   /* part[0] is the commit record */
mtype answer[3] = NONE; /* to the gateway, which may never get it */
mtype found[3] = NONE;  /* by the recovery */
mtype appended = NONE, decision = NONE;
byte stamp[3], served[3];
byte reported;  /* the commit timestamp that the gateway has acknowledged */
byte known[3];  /* the same, as each leader has heard it */
byte proposed, committed; /* of the appended Decide, and of the applied one */
bool gave_up, failed;
bool expired, decided_late;

#define UNDECIDED (appended == NONE && decision == NONE)
#ifdef RECORD_AFTER_ABORT
#define ADMITS(g) true
#else
#define ADMITS(g) (g != 0 || UNDECIDED)
#endif

inline decide(outcome)
{
	appended = outcome;
	proposed = 0;
	decided_late = expired;
}

active [3] proctype group()
{
	do
	:: atomic { answer[_pid] == NONE -> answer[_pid] = REFUSED }
	:: atomic {
		answer[_pid] == NONE && part[_pid] == NONE && !expired && ADMITS(_pid) ->
		part[_pid] = PREPARED;
		answer[_pid] = PREPARED;
		if
		:: stamp[_pid] = served[_pid] + 1;
		:: stamp[_pid] = 2; /* this clock is ahead */
		fi;
	}
	:: atomic { known[_pid] != reported -> known[_pid] = reported }
	:: atomic { known[_pid] -> known[_pid] = 0 }
	:: atomic { part[_pid] == PREPARED && decision != NONE -> part[_pid] = decision }
	:: atomic {
		_pid != 0 && part[0] == PREPARED && UNDECIDED && found[_pid] == NONE ->
		found[_pid] = (part[_pid] == PREPARED -> PREPARED : VETOED);
#ifndef NO_VETO
		part[_pid] = (part[_pid] == NONE -> VETOED : part[_pid]);
#endif
	}
	od;
}

active proctype coordinator()
{
	do
#ifdef RECORD_ABORTED
	:: atomic { UNDECIDED -> decide(ABORT) }
#else
	:: atomic { UNDECIDED && (part[0] != PREPARED || gave_up) -> decide(ABORT) }
#endif
	:: atomic {
		UNDECIDED && part[0] == PREPARED ->
		if
		:: known[0] -> decide(COMMIT); proposed = known[0];
		:: found[1] == PREPARED && found[2] == PREPARED -> decide(COMMIT); proposed = HIGHEST;
		:: found[1] == VETOED || found[2] == VETOED -> decide(ABORT);
		:: else;
		fi;
	}
	:: atomic {
		appended != NONE ->
		decision = appended;
		appended = NONE;
		committed = MAX(committed, proposed);
		part[0] = (part[0] == PREPARED -> decision : part[0]);
	}
	:: atomic { appended = NONE; found[1] = NONE; found[2] = NONE } /* an election */
	:: expired = true;
	:: atomic {
		expired && (decision == ABORT || (part[1] == COMMIT && part[2] == COMMIT)) ->
		decision = NONE;
	}
	:: atomic {
		assert(!failed || !committed);
		assert(!reported || !committed || reported == committed);
		assert(!reported || (part[0] != ABORT && part[1] != ABORT && part[2] != ABORT));
	}
	od;
}

active proctype gateway()
{
	if
	:: atomic {
#ifdef ACKNOWLEDGED_EARLY
		answer[1] == PREPARED && answer[2] == PREPARED ->
#else
		answer[0] == PREPARED && answer[1] == PREPARED && answer[2] == PREPARED ->
#endif
#ifdef OWN_STAMP
		reported = stamp[0];
#else
		reported = HIGHEST;
#endif
	}
	:: gave_up = true;
		if
		:: answer[0] == REFUSED || answer[1] == REFUSED || answer[2] == REFUSED;
		:: decision == ABORT && !decided_late;
#ifdef LATE_ABORT_TRUSTED
		:: decision == ABORT;
#endif
#ifdef ABORT_ASSUMED
		:: true;
#endif
		fi;
		failed = true;
	fi;
}

/* Reads group 1 at the snapshot 1. */
active proctype reader()
{
	bool saw;

	served[1] = 1;
	atomic {
		part[1] != PREPARED || stamp[1] > 1 || known[1];
#ifdef ANY_SNAPSHOT
		saw = part[1] == PREPARED && stamp[1] == 1;
#else
		saw = part[1] == PREPARED && known[1] == 1;
#endif
		saw = saw || (part[1] == COMMIT && committed == 1);
	}
	atomic { decision != NONE -> assert(saw == (committed == 1)) }
}
