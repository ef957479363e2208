/*
 * The online table rewrite (doc/internals/table-rewrite.md): copy, hold,
 * catch-up and swap, while gateways with old catalogs write to the table.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * The old table has two keys, each in a group of its own.  The new table is
 * keyed by the value, so two old rows with the same value are a duplicate.
 */

#define KEYS   2
#define VALUES 2
#ifndef WRITES
#define WRITES 4
#endif

#define ABSENT 0

mtype = { copying, held, swapped, undone };

typedef group {
	byte value;    /* of the row in the old table */
	byte stamp;
	byte version;  /* the newest schema version in its log */
	bit sent;      /* a write is on its way ... */
	bit accepted;  /* ... or is prepared, and not yet applied */
	byte wanted;   /* the value that the write brings */
	byte planned;  /* the version that it was planned with */
};
group g[KEYS];

typedef record {
	byte stamp; /* 0: no row, or no complete copy */
	byte copy;  /* the key of the copy in the new table */
};
record log[KEYS];

byte owner[VALUES + 1]; /* the new table: old key plus 1, by value */
mtype state = copying;
byte version = 1;
byte writes;
byte clock = 1;

#define HAS(k)                                                                 \
	(g[k].value == ABSENT -> owner[1] != k + 1 && owner[2] != k + 1 :      \
	    owner[g[k].value] == k + 1 && owner[3 - g[k].value] != k + 1)
#define EXACT     (HAS(0) && HAS(1))
#define DUPLICATE (g[0].value != ABSENT && g[0].value == g[1].value)

/* ---- writers ---- */

/* A gateway may still have version 1 at any time.  One that has a later version
 * knows of the hold, and waits for its end. */
#ifdef NO_HOLD
#define MAY_PLAN(v) (v <= version)
#else
#define MAY_PLAN(v) (v == 1)
#endif
inline send(k, v, with)
{
	d_step {
		!g[k].sent && writes < WRITES && MAY_PLAN(with) ->
		printf("a write of %d to key %d is sent\n", v, k);
		writes++;
		g[k].sent = 1;
		g[k].wanted = v;
		g[k].planned = with
	}
}

inline arrive(k)
{
	d_step {
		g[k].sent && !g[k].accepted ->
		g[k].accepted = g[k].planned >= g[k].version;
		g[k].sent = g[k].accepted;
		printf("key %d: accepted %d\n", k, g[k].accepted)
	}
}

inline apply(k)
{
	d_step {
		g[k].accepted ->
		printf("key %d is written and acknowledged\n", k);
		clock++;
		g[k].value = g[k].wanted;
		g[k].stamp = (g[k].value == ABSENT -> 0 : clock);
		g[k].sent = 0;
		g[k].accepted = 0;
		assert(state != swapped)
	}
}

#define WRITER(k)                                                              \
	:: send(k, ABSENT, 1)                                                  \
	:: send(k, 1, 1)                                                       \
	:: send(k, 2, 1)                                                       \
	:: send(k, 1, 2)                                                       \
	:: arrive(k)                                                           \
	:: apply(k)

active proctype writers()
{
	do
	WRITER(0)
	WRITER(1)
	od
}

/* ---- the rewrite ---- */

#ifdef PAST_PREPARED
#define READABLE(k) true
#else
#define READABLE(k) (!g[k].accepted)
#endif

inline fail()
{
	printf("the statement reports a duplicate\n");
	assert(state == held && DUPLICATE);
	state = undone
}

inline copy_row(k)
{
	atomic {
		READABLE(k) || state == undone;
		if
		:: state == undone || g[k].value == ABSENT || log[k].stamp
		:: else ->
			if
			:: !owner[g[k].value] ->
				printf("key %d is copied\n", k);
				owner[g[k].value] = k + 1;
				log[k].copy = g[k].value;
				log[k].stamp = g[k].stamp
#ifndef FAILS_EARLY
			:: owner[g[k].value] && state == copying ->
				printf("key %d is a duplicate for now\n", k);
#ifdef FAILURE_FORGOTTEN
				log[k].stamp = g[k].stamp
#endif
#endif
			:: else -> fail()
			fi
		fi
	}
}

#ifdef KEYS_ONLY
#define OUTDATED(k) (g[k].value == ABSENT)
#else
#ifdef DELETED_KEPT
#define OUTDATED(k) (g[k].value != ABSENT && log[k].stamp != g[k].stamp)
#else
#define OUTDATED(k) (log[k].stamp != g[k].stamp)
#endif
#endif
inline remove(k)
{
	atomic {
		READABLE(k);
		if
		:: OUTDATED(k) ->
			printf("the copy of key %d is removed\n", k);
			owner[log[k].copy] = 0;
			log[k].copy = 0;
			log[k].stamp = 0
		:: else
		fi
	}
}

/* The gateway may crash at any step.  Nothing then takes the old table's place,
 * so the model needs no step for that. */
active proctype rewrite()
{
	bool assumed; /* that the table is empty */

#if EMPTY
	/* The first look only decides which way is tried, so it may be wrong. */
	assumed = true;
#else
	copy_row(0);
	copy_row(1);
#endif
	d_step {
		printf("the table is held\n");
		state = (state == copying -> held : state);
		version++
	}
#ifndef UNANNOUNCED
	g[0].version = version;
	g[1].version = version;
#endif
#ifndef UNCONFIRMED
	atomic { READABLE(0) || !assumed; assumed = assumed && g[0].value == ABSENT };
	atomic { READABLE(1) || !assumed; assumed = assumed && g[1].value == ABSENT };
#endif
	if
	:: assumed -> goto swap
	:: else
	fi;
	remove(0);
#ifdef INTERLEAVED
	copy_row(0);
	remove(1);
#else
	remove(1);
	copy_row(0);
#endif
	copy_row(1);
swap:	skip;
	d_step {
		state == held ->
		printf("the tables are swapped\n");
		state = swapped;
		assert(EXACT)
	}
}
