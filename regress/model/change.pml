/*
 * Clients increment one row while it is below BOUND, and its leader evaluates
 * each request on the newest entry (doc/internals/leader-evaluation.md).  Each
 * increment is applied at most once, none is lost, RETURNING gives the value that
 * the client's own entry wrote, and "no row" is true of the committed row.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * A request is evaluated and appended in one step.  A new leader keeps a prefix of
 * the uncommitted entries, and applies it before it serves.  A client may retry
 * at any time; late attempts and deadlines are in results.pml.  Client PLAIN
 * reads the applied row and writes under the exclusive lock.
 */

#define CLIENTS 3
#define PLAIN   2
#define BOUND   2

mtype = { idle, appended, waiting, answered };

typedef entry {
	byte client, value;
};
entry log[CLIENTS + 1]; /* appended and not applied */
byte length;
byte row;
bit serves = 1;

typedef session {
	mtype state = idle;
	byte kept;   /* the deduplication record's reply; 0: none */
	byte wrote;  /* by its applied entry */
	byte behind; /* waiting: entries that have to be applied first */
};
session c[CLIENTS];
byte k;

#define IS_AT(i, at) (length > at && log[at].client == i)
#define IN_LOG(i)    (IS_AT(i, 0) || IS_AT(i, 1) || IS_AT(i, 2))
#ifdef ON_APPLIED
#define NEWEST row
#else
#define NEWEST (length > 0 -> log[length - 1].value : row)
#endif
#ifdef SHARED_WITH_ALL
#define LOCKED(i) false
#else
#define LOCKED(i) (i == PLAIN -> length > 0 : IN_LOG(PLAIN))
#endif
#define SEES(i) (i == PLAIN -> row : NEWEST)
#ifdef PENDING_IGNORED
#define PENDING(i) false
#else
#define PENDING(i) IN_LOG(i)
#endif

inline no_row(i)
{
	printf("%d is told: no row\n", i);
	assert(row >= BOUND && c[i].wrote == 0);
	c[i].state = answered
}

inline request(i)
{
	d_step {
		c[i].state == idle && serves && !LOCKED(i) && !PENDING(i) &&
		length < CLIENTS ->
		if
		:: c[i].kept ->
#ifdef REPLY_NOT_KEPT
			assert(row == c[i].wrote);
#else
			assert(c[i].kept == c[i].wrote);
#endif
			c[i].state = answered
		:: !c[i].kept && SEES(i) < BOUND ->
			log[length].value = SEES(i) + 1;
			log[length].client = i;
			printf("%d appends %d\n", i, log[length].value);
			length++;
			c[i].state = appended
		:: else ->
#ifdef TOLD_EARLY
			no_row(i)
#else
			c[i].state = waiting;
			c[i].behind = length
#endif
		fi
	}
}

inline answer(i)
{
	d_step {
		(c[i].state == waiting && c[i].behind == 0) ||
		(c[i].state == appended && c[i].kept) ->
		if
		:: c[i].state == waiting -> no_row(i)
		:: else -> c[i].state = answered
		fi
	}
}

inline retry(i)
{
	d_step { c[i].state != answered -> c[i].state = idle; c[i].behind = 0 }
}

inline apply()
{
	d_step {
		length > 0 ->
		printf("%d is applied\n", log[0].value);
		assert(log[0].value == row + 1 && c[log[0].client].wrote == 0);
		row = log[0].value;
		c[log[0].client].wrote = row;
		c[log[0].client].kept = row;
		length--;
		for (k : 0 .. CLIENTS - 1) {
			log[k].client = log[k + 1].client;
			log[k].value = log[k + 1].value;
			c[k].behind = (c[k].behind > 0 -> c[k].behind - 1 : 0)
		}
		k = 0;
		serves = serves || length == 0
	}
}

inline take_over(keeps)
{
	d_step {
		keeps <= length ->
		printf("a new leader keeps %d entries\n", keeps);
		length = keeps;
		serves = (length == 0);
		for (k : 0 .. CLIENTS - 1) {
			c[k].state = (c[k].state == answered -> answered : idle);
			c[k].behind = 0
		}
		k = 0
	}
}

active proctype group()
{
	do
	:: request(0)
	:: request(1)
	:: request(2)
	:: answer(0)
	:: answer(1)
	:: answer(2)
	:: retry(0)
	:: retry(1)
	:: retry(2)
	:: apply()
	:: take_over(0)
	:: take_over(1)
	:: take_over(2)
	od
}
