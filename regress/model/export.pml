/* A gateway and the nodes that write files of its backup; see README.md. */
#define ATTEMPTS 2

bit marker = 1;
byte file[ATTEMPTS];	/* the attempt whose rows it has, plus 1 */
bit replied[ATTEMPTS];
byte adopted;		/* an attempt, plus 1 */
byte ended;

#ifdef SAME_NAME
#define NAME(attempt) 0
#else
#define NAME(attempt) (attempt)
#endif

/* Two attempts at one page, which may run at any time. */
active [ATTEMPTS] proctype node() {
	if
	:: marker ->
		file[NAME(_pid)] = _pid + 1;
		if
#ifdef UNCHECKED_AFTER
		:: true -> replied[_pid] = 1
#else
		:: marker -> replied[_pid] = 1
#endif
		:: else -> file[NAME(_pid)] = 0
		fi
	:: else
	fi;
	ended++
}

active proctype gateway() {
	byte i;

	if
	:: replied[0] -> adopted = 1
	:: replied[1] -> adopted = 2
	:: skip		/* the backup fails */
	fi;
#ifndef MARKER_LAST
	marker = 0;
#endif
	for (i : 0 .. ATTEMPTS - 1) {
		if
		:: !adopted || i != NAME(adopted - 1) -> file[i] = 0
		:: else
		fi
	}
	marker = 0;
	ended == ATTEMPTS;
	for (i : 0 .. ATTEMPTS - 1) {
		assert(file[i] == (adopted && i == NAME(adopted - 1) -> adopted : 0))
	}
}
