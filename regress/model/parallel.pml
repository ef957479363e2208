/*
 * Parallel commit (doc/internals/commit.md).  One operation writes to
 * three groups, and is attempted twice.  Group 0 coordinates, and its leader can
 * change at any step: an entry that is only appended then survives or not.  A
 * Prepare can arrive at any time after it was sent, also repeatedly.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.  commit.pml covers locks, deadlines and forgetting.
 */

#ifndef ATTEMPTS
#define ATTEMPTS 2
#endif
#ifndef READER
#define READER 0 /* 1: with timestamps and a snapshot reader */
#endif
#define ELECTIONS 2

#define MAX(x, y) ((x) > (y) -> (x) : (y))

mtype = { NONE, APPENDED, PREPARED, VETOED, COMMIT, ABORT };

typedef attempt {
	mtype part[3] = NONE; /* part[0] is the commit record */
	byte stamp[3];
	bool sent;
	bool running;  /* its coordinator has not answered */
	bool deposed;  /* that node has lost the term of the attempt */
	bool gave_up;
	bool answered[3]; /* the coordinator knows that the part is prepared */
	mtype appended = NONE, decision = NONE;
	bool with_result;
	byte committed;
	mtype found[3] = NONE; /* by the recovery */
	bool acknowledged, refused;
};

attempt t[ATTEMPTS];
byte begun, elections;
bool result; /* the deduplication record */
byte last[3], newest; /* timestamps: of each log, and of all writes */

#define HIGHEST(x) MAX(x.stamp[0], MAX(x.stamp[1], x.stamp[2]))
#define UNDECIDED(x) (x.appended == NONE && x.decision == NONE)
#define IS_OPEN(x) (x.part[0] == APPENDED || x.part[0] == PREPARED)

inline stamp_part(x, g)
{
#if READER
	if
	:: last[g]++;
	:: last[g] = last[g] + 3; /* this clock is ahead */
	fi;
	x.stamp[g] = last[g];
#ifndef ROUND_WITHOUT_PREPARES
	newest = MAX(newest, last[g]);
#endif
#else
	skip;
#endif
}

inline append_commit(x)
{
	x.appended = COMMIT;
	last[0] = MAX(last[0], x.committed);
	newest = MAX(newest, x.committed);
}

inline apply_decide(x)
{
	x.decision = x.appended;
	x.appended = NONE;
	x.part[0] = (IS_OPEN(x) -> x.decision : x.part[0]);
	assert(x.decision == COMMIT || !x.acknowledged);
	assert(x.decision == ABORT || !x.refused);
	assert(x.decision == ABORT || t[0].decision != COMMIT || ATTEMPTS == 1 ||
	    t[ATTEMPTS - 1].decision != COMMIT);
	result = result || (x.decision == COMMIT && x.with_result);
}

/* The effect of a change of leader on one attempt. */
inline elect(x)
{
	if
	:: x.part[0] == APPENDED -> x.part[0] = PREPARED;
	:: x.part[0] == APPENDED -> x.part[0] = NONE; x.appended = NONE;
	:: else;
	fi;
	if
	:: x.appended != NONE -> apply_decide(x);
	:: x.appended = NONE;
	fi;
	x.deposed = x.running;
	x.found[1] = NONE;
	x.found[2] = NONE;
}

#ifdef ACKNOWLEDGED_UNLOGGED
#define HAS_RECORD(x) true
#else
#define HAS_RECORD(x) x.answered[0]
#endif
#ifdef OWN_STAMP
#define COMMIT_STAMP(x) x.stamp[0]
#else
#define COMMIT_STAMP(x) HIGHEST(x)
#endif
#ifdef RECOVERED_LATER
#define RECOVERED_STAMP(x) (MAX(last[0], HIGHEST(x)) + 1)
#else
#define RECOVERED_STAMP(x) COMMIT_STAMP(x)
#endif
#ifdef REFUSED_UNLOGGED
#define MAY_REFUSE(x) x.gave_up
#else
#define MAY_REFUSE(x) (x.gave_up && x.decision == ABORT)
#endif
#ifdef RECOVERED_BESIDE
#define IS_ORPHAN(x) true
#else
#define IS_ORPHAN(x) (!x.running || x.deposed)
#endif
#define RECOVERS(x) (x.part[0] == PREPARED && UNDECIDED(x) && IS_ORPHAN(x))

inline coordinate(x)
{
	if
	:: x.part[0] == PREPARED && !x.deposed && !x.answered[0] -> x.answered[0] = true;
	:: x.part[1] == PREPARED && !x.answered[1] -> x.answered[1] = true;
	:: x.part[2] == PREPARED && !x.answered[2] -> x.answered[2] = true;
	:: !x.gave_up && HAS_RECORD(x) && x.answered[1] && x.answered[2] ->
		assert(x.decision != ABORT);
		x.acknowledged = true;
		x.running = false;
		if
		:: !x.deposed && UNDECIDED(x) ->
			x.with_result = true;
			x.committed = COMMIT_STAMP(x);
			append_commit(x);
		:: true;
		fi;
	/* A participant has refused, or is silent. */
	:: !x.gave_up ->
		x.gave_up = true;
		x.appended = (!x.deposed && UNDECIDED(x) -> ABORT : x.appended);
	/* In its own term, the coordinator takes any Decide for its abort. */
	:: MAY_REFUSE(x) || (x.gave_up && !x.deposed && x.decision != NONE) ->
		assert(x.decision != COMMIT);
		x.refused = true;
		x.running = false;
	:: x.running = false; /* the outcome is unknown */
	fi;
}

inline participate(x, g)
{
	if
	:: x.sent && x.part[g] == NONE -> x.part[g] = PREPARED; stamp_part(x, g);
	:: x.part[g] == PREPARED && x.decision != NONE ->
		x.part[g] = x.decision;
		last[g] = MAX(last[g], x.committed);
	:: RECOVERS(x) && x.found[g] == NONE ->
		x.found[g] = (x.part[g] == PREPARED -> PREPARED : VETOED);
#ifndef NO_VETO
		x.part[g] = (x.part[g] == NONE -> VETOED : x.part[g]);
#endif
	fi;
}

inline decide(x)
{
	if
	:: x.part[0] == APPENDED -> x.part[0] = PREPARED;
	:: x.part[0] != APPENDED && x.appended != NONE -> apply_decide(x);
	/* Without a commit record, a later leader aborts. */
#ifdef RECORD_ABORTED
	:: x.sent && UNDECIDED(x) && IS_ORPHAN(x) -> x.appended = ABORT;
#else
	:: x.sent && x.part[0] == NONE && UNDECIDED(x) -> x.appended = ABORT;
#endif
	:: RECOVERS(x) && (x.found[1] == VETOED || x.found[2] == VETOED) ->
		x.appended = ABORT;
#ifdef ONE_IS_ENOUGH
	:: RECOVERS(x) && x.found[1] == PREPARED ->
#else
	:: RECOVERS(x) && x.found[1] == PREPARED && x.found[2] == PREPARED ->
#endif
		assert(x.part[2] == PREPARED);
#ifndef RECOVERED_WITHOUT_RESULT
		x.with_result = true;
#endif
		x.committed = RECOVERED_STAMP(x);
		append_commit(x);
	fi;
}

#ifdef RETRIED_BESIDE
#define MAY_BEGIN true
#else
#define MAY_BEGIN (!IS_OPEN(t[0]))
#endif

active [ATTEMPTS] proctype transaction()
{
	atomic {
		begun == _pid && !result && MAY_BEGIN;
		begun++;
		t[_pid].part[0] = APPENDED;
		stamp_part(t[_pid], 0);
		t[_pid].sent = true;
		t[_pid].running = true;
	}
	do
	:: atomic { t[_pid].running -> coordinate(t[_pid]) }
	:: atomic { participate(t[_pid], 1) }
	:: atomic { participate(t[_pid], 2) }
	:: atomic { decide(t[_pid]) }
#ifdef REBUILD_RECOVERS
	/* A witness that has all Prepares, and no Decide, becomes a cluster. */
	:: t[_pid].part[0] != NONE && t[_pid].part[1] == PREPARED &&
	    t[_pid].part[2] == PREPARED -> assert(!t[_pid].refused);
#endif
	od;
}

active proctype leaders()
{
	do
	:: atomic {
		elections < ELECTIONS -> elections++;
		elect(t[0]);
#if ATTEMPTS > 1
		elect(t[1]);
#endif
	}
	od;
}

#if READER
#define SEES(g) (t[0].part[g] == COMMIT && t[0].committed <= snapshot)
#define IS_PREPARED(g) (t[0].part[g] == APPENDED || t[0].part[g] == PREPARED)

inline read(g)
{
	last[g] = MAX(last[g], snapshot);
	!IS_PREPARED(g) || (!strict && t[0].stamp[g] > snapshot);
	/* A strict read of a later version restarts the statement. */
	!strict || t[0].part[g] != COMMIT || SEES(g);
	assert(SEES(g) || !follows);
}

active proctype reader()
{
	byte snapshot;
	bool follows, strict, saw;

	if
	:: atomic { follows = t[0].acknowledged; snapshot = newest } /* a round */
	:: atomic { follows = t[0].acknowledged; snapshot = newest + 2 }
	:: atomic { /* group 0 is the anchor, and the first read is of another key */
		follows = t[0].acknowledged;
		snapshot = last[0];
#ifndef ANCHOR_SETTLED
		strict = IS_PREPARED(0);
#endif
	}
	fi;
	atomic { read(0); saw = SEES(0) }
	atomic { read(1); assert(saw == SEES(1)) }
}
#endif
