/* A schema change in a block, beside the users of its table; see README.md. */
#define WORKERS 2

bool held, changed;		/* the catalog: the hold, and its publication */
bool has_change[WORKERS];	/* what each worker has fetched */
bool closed[WORKERS], needs_change[WORKERS];	/* its gate */
bool uses[WORKERS], waits[WORKERS], overtaken[WORKERS];	/* its one session */
bool lasting[WORKERS], was_idle;	/* the gate of a TRUNCATE, and its owner */
bool needs_rows[WORKERS];	/* its write is more than an INSERT */
bool retries;			/* the first attempt does not wait for users */
bool truncates, failed;		/* the change; it has lost a deadlock */

#if LOCKERS
bool locks[WORKERS];		/* outlasts the use by its statement */
bool lockable, spares;		/* the hold; the running change ignores locks */

#define SEES_HOLD (held || (changed && !has_change[_pid]))

inline begin_statement() {
	atomic { !closed[_pid] || (locks[_pid] && !spares) -> uses[_pid] = true }
}

inline await_hold() {
	waits[_pid] = SEES_HOLD;
	atomic { !SEES_HOLD -> waits[_pid] = false }
}

active [WORKERS] proctype locker() {
	bool buffered;		/* the table's version in the write buffer */

	begin_statement();
	if
	:: lockable
	:: else -> await_hold()
	fi;
	atomic { locks[_pid] = true; buffered = has_change[_pid]; uses[_pid] = false };
	if
	:: assert(!held || lockable)
	:: begin_statement();
#ifndef WRITE_PASSES
		await_hold();
#endif
#ifndef UNADOPTED
		buffered = has_change[_pid];
#endif
#ifdef WRITE_AS_LOCK
		uses[_pid] = false;
#endif
		assert(!held && buffered == changed)
	fi;
	atomic { uses[_pid] = false; locks[_pid] = false }
}
#elif VIEW
/* The change replaces a view. No hold stops a write to the view's old table. */
active [WORKERS] proctype writer() {
	atomic {
		!closed[_pid] && (!needs_change[_pid] || has_change[_pid]) &&
#ifdef VIEW_WRITER_PASSES
		    (!lasting[_pid] || was_idle);
#else
		    !lasting[_pid];
#endif
		uses[_pid] = true
	};
	atomic { assert(!held && has_change[_pid] == changed); uses[_pid] = false }
}
#else
active [WORKERS] proctype session() {
	bool plan, may_write;

	if
	:: may_write = true
	:: may_write = true; needs_rows[_pid] = true
	:: skip
	fi;
	plan = has_change[_pid];
	atomic {
		!closed[_pid] && (!needs_change[_pid] || has_change[_pid]) &&
#if STRICT
		    !(may_write && lasting[_pid]);
#else
		    !(may_write && lasting[_pid] && !was_idle);
#endif
		uses[_pid] = true;
#ifndef NOT_REPLANNED
		plan = has_change[_pid]
#endif
	};
	if
	:: skip				/* it only reads */
	:: atomic { may_write -> waits[_pid] = held };
		atomic { !held -> waits[_pid] = false };
#if !STRICT
		if
		:: overtaken[_pid] && !(truncates && needs_rows[_pid]) -> plan = changed
		:: else
		fi;
#endif
		assert(!held)		/* a hold would fail its write */
	fi;
	atomic { assert(plan == changed); uses[_pid] = false }
}
#endif

active proctype fetcher() {
end:	do
	:: atomic { changed && !has_change[0] -> has_change[0] = true }
	:: atomic { changed && !has_change[1] -> has_change[1] = true }
	od
}

#ifdef NOT_OVERTAKEN
#define GONE(i) (!uses[i])
#elif LOCKERS
#define GONE(i) (!uses[i] && (spares || !locks[i]))
#elif defined(LOSER_OVERTAKEN)
#define GONE(i) (!uses[i] || waits[i])
#else
#define GONE(i) (!uses[i] || (waits[i] && !(truncates && needs_rows[i])))
#endif

#if LOCKERS
#define LOSES(i) true
#else
#define LOSES(i) needs_rows[i]
#endif

inline open_gates() {
	for (i : 0 .. WORKERS - 1) {
		atomic {
			closed[i] = false;
#ifndef OPENED_EARLY
			needs_change[i] = changed
#endif
		}
	}
}

/* A letter reaches the workers one by one. */
inline exclude() {
	do
	:: for (i : 0 .. WORKERS - 1) {
			if
			:: GONE(i) || !retries
			:: waits[i] && truncates && LOSES(i) -> goto deadlock
			fi
		};
		drained = true;
		for (i : 0 .. WORKERS - 1) {
			atomic {
#ifndef NO_GATE
				closed[i] = true;
#endif
				overtaken[i] = waits[i];
				drained = drained && GONE(i) }
		};
		if
		:: drained -> retries = false; break
		:: else -> retries = true; open_gates()
		fi
	od
}

#if LOCKERS
/* The block adds a foreign key, and then makes a second change. */
active proctype migration() {
	bool drained;
	byte i;

	spares = true;
	exclude();
	atomic { held = true; lockable = true };
	open_gates();
	if
	:: truncates = true
#ifdef ALWAYS_BARRED
	:: skip
#else
	:: goto commit
#endif
	fi;
#ifndef LOCKS_IGNORED
	spares = false;
#endif
	exclude();
	lockable = false;
	open_gates();
commit:	atomic { changed = true; held = false };
	goto done;
deadlock:
	atomic { failed = true; held = false };
done:	skip
}
#else
active proctype change() {
	bool drained;
	byte i;

	if
	:: truncates = true
#if !VIEW
	:: skip
#endif
	fi;
	exclude();
#if STRICT && !defined(ALTER_UNGATED)
	for (i : 0 .. WORKERS - 1) { lasting[i] = true };
#elif !defined(NO_LASTING_GATE)
	for (i : 0 .. WORKERS - 1) { lasting[i] = truncates };
#endif
	held = true;
	open_gates();
	if
	:: was_idle = true
	:: skip
	fi;
#ifndef LATE_READERS
	exclude();
#endif
	atomic { changed = true; held = false };
	open_gates();
	goto done;
deadlock:
	atomic { assert(was_idle); failed = true; held = false };
done:	for (i : 0 .. WORKERS - 1) { lasting[i] = false }
}
#endif

active proctype no_deadlock() {
	timeout -> assert((changed || failed) && !uses[0] && !uses[1])
}
