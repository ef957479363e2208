/* The pages of a RESTORE, for one row and its entry; see README.md. */
#define ATTEMPTS 3
#define WRITES   2

bool present[WRITES], deleted, committed;
byte version[WRITES];	/* that each write's group knows; pages use 0 */
byte left[ATTEMPTS + 1];	/* the writes that an attempt has yet to make */
bool refused[ATTEMPTS + 1];
byte attempts;

/* An attempt runs at any time, also after the gateway has given it up. */
active [ATTEMPTS] proctype node() {
	byte a = _pid + 1;

end:	do
	:: atomic { left[a] ->
		left[a]--;
		if
		:: version[left[a]] -> refused[a] = true
		:: !version[left[a]] && !present[left[a]] -> present[left[a]] = true
		:: else ->
#ifdef EQUAL_IS_DUPLICATE
			assert(false)
#else
			skip
#endif
		fi;
		assert(!deleted || (!present[0] && !present[1])) }
	od
}

active proctype gateway() {
	do
	:: atomic { attempts < ATTEMPTS -> attempts++; left[attempts] = WRITES }
	:: attempts && !left[attempts] && !refused[attempts] -> break
	od;
#ifndef UNFENCED
	if
	:: attempts > 1 -> version[0] = 1; version[1] = 1
	:: else
	fi;
#endif
	assert(present[0] && present[1]);
	committed = true
}

active proctype client() {
	atomic { committed -> present[0] = false; present[1] = false; deleted = true }
}
