/*
 * Positions in logical replication (doc/internals/logical-replication.md). A
 * publisher commits transactions 1, 2, ...; a slot keeps their records; two workers
 * of one subscription, which may overlap, copy and apply them. The subscriber must
 * have each exactly once and in order, and the next one must stay available.
 *
 * Each rule is in force unless the model is made with -D and its name. A worker can
 * die at any step, and its commit can still arrive afterwards.
 */

#define COMMITS 3
#define WORKERS 2

byte committed;  /* by the publisher */
byte confirmed;  /* the slot's position, as its sender has reported it */
byte stored;     /* ... and in the catalog */
byte pruned;     /* the records up to here are gone */

byte rows;       /* the subscriber has the transactions up to this one */
byte position;   /* its progress row: the stream, ... */
bit copied;
byte copied_at;  /* ... and the snapshot of the copy */

typedef worker {
	bit runs;
	byte at;        /* the progress that it has read or written */
	bit has_copy;
	byte copy;
	byte received;
};
worker w[WORKERS];

/* A commit that is under way. */
typedef flight {
	bit flying;
	byte from;
	bit had_copy;
	byte to;
	byte first;     /* the rows of the transactions first .. to */
	bit copies;
};
flight f[WORKERS];
bit orphan[WORKERS]; /* its worker has died */

inline confirm(n)
{
	confirmed = (n > confirmed -> n : confirmed)
}

inline land(i)
{
	if
#ifndef UNCONDITIONAL
	:: f[i].from != position || f[i].had_copy != copied ->
		w[i].runs = (orphan[i] -> w[i].runs : 0)
#else
	:: false
#endif
	:: else ->
		if
		:: f[i].copies ->
			assert(!copied);
			copied = 1;
			copied_at = f[i].to;
			rows = f[i].to
		:: else ->
			if
			:: f[i].first <= f[i].to ->
				assert(f[i].first == rows + 1);
				rows = f[i].to
			:: else
			fi;
#ifdef POSITION_APART
			if
			:: position = f[i].to
			:: w[i].runs = 0
			fi
#else
			position = f[i].to
#endif
		fi;
		if
		:: !orphan[i] ->
			w[i].at = position;
			w[i].has_copy = 1;
			w[i].copy = copied_at
		:: else
		fi
	fi;
	f[i].flying = 0;
	orphan[i] = 0
}

inline send(i, last, is_copy)
{
	f[i].flying = 1;
	f[i].from = w[i].at;
	f[i].had_copy = w[i].has_copy;
	f[i].to = last;
	f[i].copies = is_copy
}

proctype work(byte i)
{
	byte start;

end:	do
	:: atomic { !w[i].runs ->
		w[i].runs = 1;
		w[i].at = position;
		w[i].has_copy = copied;
		w[i].copy = copied_at;
		w[i].received = (confirmed > position -> confirmed : position);
		start = w[i].received }
	:: atomic { w[i].runs -> w[i].runs = 0; orphan[i] = f[i].flying }
	:: atomic { w[i].runs && !w[i].has_copy && !f[i].flying -> send(i, committed, 1) }
	:: atomic { w[i].runs && w[i].has_copy && w[i].received < committed ->
		/* A worker that has fallen behind another finds the slot invalid. */
		assert(w[i].received >= pruned || w[i].at < position);
		w[i].received++ }
	:: atomic { w[i].runs && w[i].received > start && !f[i].flying ->
		send(i, w[i].received, 0);
#ifdef COPY_IGNORED
		f[i].first = start + 1;
#else
		f[i].first = (w[i].copy > start -> w[i].copy : start) + 1;
#endif
		start = w[i].received }
#ifdef CONFIRMS_RECEIVED
	:: atomic { w[i].runs -> confirm(w[i].received) }
#else
	:: atomic { w[i].runs -> confirm(w[i].at) }
#endif
	:: atomic { f[i].flying -> land(i) }
	od
}

active proctype cluster()
{
	atomic { run work(0); run work(1) }
end:	do
	:: atomic { committed < COMMITS -> committed++ }
	:: atomic { stored = (confirmed > stored -> confirmed : stored) }
	:: atomic { confirmed = stored } /* all nodes forget the report */
#ifdef UNHELD
	:: atomic { pruned = committed }
#else
	:: atomic { pruned = stored }
#endif
	od
}
