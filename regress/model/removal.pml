/*
 * A serializable transaction reads one table, truncates another, and writes no
 * row (doc/internals/serializable.md).  A writer changes the first table.  A
 * reader of the second one runs on a worker that may fail and be replaced; it
 * may itself be the writer.
 *
 * The model claims that the truncation skips its validation only if it can be
 * ordered at its snapshot: no reader of the old rows follows the writer.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

byte clock = 1;
byte written;		/* the stamp of the write; 0: none yet */
byte ended;		/* the worker's record of the second table */
byte roster = 1, known = 1;	/* at the relay; at the truncating worker */
bool in_use, closed, dead;
byte position;		/* of the reader in the serial order; 0: none */

active proctype writer()
{
	atomic { if :: !written -> clock++; written = clock :: else fi }
}

active proctype reader()
{
	byte seen;

	atomic { seen = clock }
end:	atomic { !closed && !dead -> in_use = true; position = seen }
	atomic {
		if
		:: !written && in_use -> clock++; written = clock; position = clock
		:: skip
		fi
	}
	atomic {
#ifndef ENDED_UNRECORDED
#ifdef SNAPSHOT_RECORDED
		if :: in_use -> ended = seen :: else fi;
#else
		if :: in_use -> ended = position :: else fi;
#endif
#endif
		in_use = false
	}
}

active proctype failure()
{
	atomic { dead = true; in_use = false; ended = 0 }
	roster++
}

active proctype truncation()
{
	byte snapshot, began;
	bool answered, observed;

	atomic { began = known; snapshot = clock }
#ifndef NO_GATE
	atomic { !in_use -> closed = true }
#endif
	known = roster;		/* the poll that brings the letter */
	atomic { answered = !dead; observed = ended > snapshot || in_use }
#ifdef SILENCE_TRUSTED
	answered = true;
#endif
	if
	:: !observed && known == began && answered ->
	   assert(!(written > snapshot && position >= written))
	:: else
	fi
}
