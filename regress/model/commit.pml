/*
 * One transaction over two groups, decided by a third: prepared in both, decided
 * once, told to both.  Whoever leads, however late a message comes, and whatever
 * is forgotten in the end, it is applied in both or in none, as its client is told.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * A group is its log, and what that makes of the transaction.  Messages are never
 * lost for good, and come again at any time: one that was sent once is a fact.
 */

#define GROUPS 2
#define BOTH   3 /* a set of groups */
/* Each group stamps its entries by a clock of its own. */
#define DEADLINE 1 /* that the transaction has, as a stamp */
#define EXTENDED 2 /* ... and the one that its gateway may move it to */
#ifndef LATEST
#define LATEST 2 /* when the world ends */
#endif

/* What is decided; one that is forgotten looks as if it never was. */
mtype = { undecided, commit, abort };

typedef group {
	byte deadline; /* of its Prepare; 0: not sent yet */
	bit prepared;
	bit knows;     /* that it was resolved here */
	byte clock;
	byte applied;  /* so many times */
	bit gave_up;   /* dropped what was prepared */
};
group g[GROUPS];

/* The group that decides: what its log says as far as it is applied, and what
 * comes behind that. */
mtype decision = undecided;
mtype log[2];
byte length;
byte clock;
bit same = 1;    /* its leader is still the one that began ... */
bit changed;     /* ... and that alone has what it writes itself locked */
byte deadline = DEADLINE; /* that the gateway goes by */
byte logged = DEADLINE;   /* the latest of the parts in this group's log */
byte kept_until;          /* an abort is not forgotten before */
bit committing;           /* the gateway has sent COMMIT */
byte yes;        /* groups that said they are prepared */
bit told_commit; /* messages that were sent */
bit told_abort;
bit result;      /* of the operation: kept for longer than it may be sent */
bit success;     /* the client was told ... */
bit retry;       /* ... or that surely nothing was applied */

#define HAS(set, i) ((set) & (1 << (i)))

#ifdef ANY_BALLOT
#define BEGAN_IT true
#else
#define BEGAN_IT same
#endif
#ifdef NO_DEADLINE
#define LATE(i) false
#else
#define LATE(i) (g[i].clock > g[i].deadline)
#endif

/* ---- a group that has a part ---- */

inline take_prepare(i)
{
	d_step {
		g[i].deadline && !g[i].prepared ->
		if
		:: g[i].knows || LATE(i) -> printf("%d: prepare is late\n", i)
		:: else ->
			printf("%d prepares\n", i);
			g[i].prepared = 1;
			yes = yes | (1 << i)
		fi
	}
}

/* The entry changes the rows, or drops them, and leaves the id. */
inline take_outcome(i, what)
{
	d_step {
		if
		:: g[i].prepared && what == commit ->
			printf("%d applies\n", i);
			g[i].applied++
		:: g[i].prepared && what == abort ->
			printf("%d gives up\n", i);
			g[i].gave_up = 1
		:: else
		fi;
		g[i].prepared = 0;
#ifndef NOT_REMEMBERED
		g[i].knows = 1;
#endif
		check()
	}
}

#ifdef EXTENSION_IGNORED
#define EXPIRED(i) (clock > g[i].deadline)
#else
#define EXPIRED(i) (clock > g[i].deadline && clock > logged)
#endif
/* Somebody met what is prepared, and asks the group that decides. It answers what
 * is applied; if that is nothing, and nobody else can decide, it appends. */
inline ask(i)
{
	d_step {
		g[i].prepared ->
		if
		:: decision == undecided && (!same || EXPIRED(i)) ->
#ifdef UNRECORDED
			told_abort = 1
#else
			append(abort, g[i].deadline)
#endif
#ifdef UNASKED
		:: decision == undecided && same && !EXPIRED(i) ->
			told_abort = 1
#endif
		:: decision == commit -> told_commit = 1
		:: decision == abort -> told_abort = 1
		:: else
		fi
	}
}

/* ---- the group that decides ---- */

inline append(what, until)
{
	if
	:: length < 2 ->
		printf("%e is appended\n", what);
		if
		:: decision == undecided && length == 0 -> kept_until = until
		:: else
		fi;
		log[length] = what;
		length++
	:: else
	fi
}

#ifdef COMMITS_LATE
#define IN_TIME true
#else
#define IN_TIME (clock <= deadline)
#endif
#ifdef NO_RESULT
#define WAS_DONE (decision == commit)
#else
#define WAS_DONE result
#endif
/* COMMIT comes when all are prepared: at any time, and again and again, since
 * answers get lost. */
inline decide()
{
	d_step {
		yes == BOTH && length == 0 ->
		committing = 1;
		if
		:: WAS_DONE -> success = 1
		:: !WAS_DONE && decision == abort ->
			printf("the client is told to retry\n");
			retry = 1
		:: !WAS_DONE && decision == undecided && BEGAN_IT && IN_TIME ->
			assert(!changed);
			append(commit, deadline)
		:: else -> append(abort, deadline)
		fi;
		check()
	}
}

/* Somebody could not prepare, or the client went. */
inline give_up()
{
	d_step {
		same && decision == undecided && length == 0 ->
		append(abort, deadline)
	}
}

#ifdef EXTENDED_LATE
#define IS_EARLY true
#else
#define IS_EARLY (clock <= DEADLINE)
#endif
/* The gateway prepares a part with a later deadline in this group. It goes by
 * that deadline only if the entry precedes the old one. */
inline extend()
{
	d_step {
		!committing && logged == DEADLINE && decision == undecided &&
		    length == 0 ->
		printf("the deadline is extended\n");
		logged = EXTENDED;
		if
		:: IS_EARLY -> deadline = EXTENDED
		:: else
		fi
	}
}

#ifdef SECOND_DECISION
#define COUNTS true
#else
#define COUNTS (decision == undecided)
#endif
inline apply()
{
	d_step {
		length > 0 ->
		if
		:: COUNTS ->
			printf("%e is decided\n", log[0]);
			decision = log[0];
			if
			:: decision == commit -> told_commit = 1; result = 1
			:: else -> told_abort = 1
			fi
		:: else
		fi;
		log[0] = log[1];
		log[1] = 0;
		length--;
		check()
	}
}

/* The next leader has any part of what was not applied. */
inline take_over(kept)
{
	d_step {
		same && kept <= length ->
		printf("another leads, with %d entries\n", kept);
		same = 0;
		length = kept;
		if
		:: kept < 2 -> log[1] = 0
		:: else
		fi;
		if
		:: kept < 1 -> log[0] = 0
		:: else
		fi
	}
}

#ifdef COMMIT_DROPPED
#define ALL_KNOW true
#else
#define ALL_KNOW (g[0].applied && g[1].applied)
#endif
#ifdef ABORT_DROPPED
#define IS_OVER true
#else
#define IS_OVER (clock > kept_until)
#endif
inline forget()
{
	d_step {
		(decision == commit && ALL_KNOW) ||
		    (decision == abort && IS_OVER) ->
		printf("the decision is forgotten\n");
		decision = undecided
	}
}

inline check()
{
	assert(g[0].applied <= 1 && g[1].applied <= 1);
	assert(!((g[0].applied || g[1].applied) && (g[0].gave_up || g[1].gave_up)));
	assert(!(success && (g[0].gave_up || g[1].gave_up)));
	assert(!(retry && (g[0].applied || g[1].applied)))
}

#define STEPS(i)                                                               \
	:: d_step { !g[i].deadline -> g[i].deadline = deadline }               \
	:: take_prepare(i)                                                     \
	:: ask(i)                                                              \
	:: told_commit -> take_outcome(i, commit)                              \
	:: told_abort -> take_outcome(i, abort)                                \
	:: d_step { g[i].clock < LATEST -> g[i].clock++ }                      \
	/* By an entry with a stamp above the deadline. */                     \
	:: d_step { g[i].knows && g[i].clock > g[i].deadline -> g[i].knows = 0 }

init
{
	do
	STEPS(0)
	STEPS(1)
	:: decide()
	:: give_up()
	:: extend()
	:: forget()
	:: apply()
	:: take_over(0)
	:: take_over(1)
	/* The locks were in the memory of who led before. */
	:: d_step { !same && decision == undecided && length == 0 -> changed = 1 }
	:: d_step { clock < LATEST -> clock++ }
	od
}
