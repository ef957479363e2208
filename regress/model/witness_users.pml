/*
 * A schema change waits for the readers of two witnesses, whose catalogs lag, and
 * which may fall silent (doc/internals/table-users.md).
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define WITNESSES 2

bool changed, ended, writers_paused;
bool has_change[WITNESSES], silent[WITNESSES];
bool closed[WITNESSES], needs_change[WITNESSES];	/* its gate */
bool uses[WITNESSES], has_read[WITNESSES];		/* its one reader */

active [WITNESSES] proctype witness()
{
	bool plan;

end:	do
	:: atomic { !uses[_pid] && !has_read[_pid] && !closed[_pid] &&
		(!needs_change[_pid] || has_change[_pid]) ->
		uses[_pid] = true; plan = has_change[_pid] }
	:: atomic { uses[_pid] ->
		assert(silent[_pid] || plan == changed);
		uses[_pid] = false; has_read[_pid] = true }
	:: atomic { !silent[_pid] && changed && !has_change[_pid] -> has_change[_pid] = true }
	:: atomic { !silent[_pid] && !ended -> silent[_pid] = true }
#ifndef GATE_ENDLESS
	:: atomic { silent[_pid] && (closed[_pid] || needs_change[_pid]) ->
		closed[_pid] = false; needs_change[_pid] = false }
#endif
	od
}

#ifdef SILENT_AWAITED
#define SKIPS(i) false
#else
#define SKIPS(i) silent[i]
#endif

inline open_gates()
{
	writers_paused = false;
	for (i : 0 .. WITNESSES - 1) {
		if
		:: atomic { !silent[i] -> closed[i] = false;
#ifndef OPENED_EARLY
			needs_change[i] = changed
#endif
		   }
		:: else
		fi
	}
}

active proctype change()
{
	bool drained;
	byte i;

	do
	:: for (i : 0 .. WITNESSES - 1) { (!silent[i] && !uses[i]) || SKIPS(i) };
	   drained = true;
#ifdef WRITERS_FIRST
	   writers_paused = true;
#endif
	   for (i : 0 .. WITNESSES - 1) {
		assert(!writers_paused);
		if
		:: atomic { drained && !silent[i] ->
#ifndef NO_GATE
			closed[i] = true;
#endif
			drained = !uses[i] }
		:: !drained || SKIPS(i)
		fi
	   };
	   if
	   :: drained -> break
	   :: else -> open_gates()
	   fi
	od;
	writers_paused = true;
	changed = true;
	open_gates();
	ended = true
}

active proctype no_deadlock()
{
	timeout -> assert(ended && has_read[0] && has_read[1])
}
