/*
 * Transactions lock a predicted key while they draw the real one
 * (doc/internals/leader-evaluation.md). Another transaction alters the sequence
 * and then inserts. The model claims that all of them end, that each writes
 * with the lock of its own key and of no other, and that no prediction locks
 * an existing row. README.md explains the names of the rules.
 */

#define KEYS 3
#define FREE 255

byte next;
byte owner[KEYS] = FREE;
bit row[KEYS];
bit altered;

inline insert(key)
{
	atomic { owner[key] == FREE || owner[key] == _pid -> owner[key] = _pid };
	d_step { assert(!row[key]); row[key] = 1; owner[key] = FREE }
}

active [2] proctype inserter()
{
	byte guess, value = FREE;
	bit locked, asked;

	select(guess : 0 .. 2);
	do
	:: d_step {
		!locked -> locked = 1;
		if
#ifdef LOCKS_ROWS
		:: owner[guess] == FREE ->
#else
		:: owner[guess] == FREE && !row[guess] ->
#endif
			assert(!row[guess]);
			owner[guess] = _pid
		:: else
		fi
	}
	:: d_step { !asked && !altered -> asked = 1; value = next; next++ }
#ifndef DRAW_WAITS
	:: d_step { !asked && altered -> asked = 1 }
#endif
	:: locked && asked -> break
	od;
#ifndef KEPT
	if
	:: value != guess && owner[guess] == _pid -> owner[guess] = FREE
	:: else
	fi;
#endif
	if
	:: value == FREE -> d_step { !altered -> value = next; next++ }
	:: else
	fi;
	assert(value == guess || owner[guess] != _pid);
	insert(value)
}

active proctype alterer()
{
	byte value;

	d_step { altered = 1; value = next; next++ };
	insert(value);
	altered = 0
}

active proctype no_deadlock()
{
	timeout -> assert(row[0] && row[1] && row[2])
}
