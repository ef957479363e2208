/* The rounds of a recovery on several nodes; see README.md. */
#define N 3
#define LOADED 1
#define FENCED 2
#define LINGER 3

byte rounds[N];  /* that the process has published */
byte process[N]; /* 0: none is running */
bool loaded[N], identity[N], fenced, faults;

/* Sets `ok` unless another process has ended or was restarted. */
inline round(number) {
	rounds[me] = number + 1;
	ok = true;
	for (i : 0 .. N - 1) {
		if
#ifdef RESTART_UNNOTICED
		:: process[i] && rounds[i] > number
#else
		:: process[i] == 1 && rounds[i] > number
#endif
		:: process[i] != 1 -> ok = false
		fi
	}
}

proctype node(byte me)
{
	byte i;
	bool ok;

	round(0);
	if :: ok :: else -> goto failed fi;
	if :: loaded[me] = true :: faults = true; goto failed fi;
#ifndef FENCE_EARLY
	round(LOADED);
	if :: ok :: else -> goto failed fi;
#endif
	if
	:: me == 0 -> assert(loaded[0] && loaded[1] && loaded[2]); fenced = true
	:: me == 0 -> faults = true; goto failed
	:: else
	fi;
#ifndef FENCE_UNAWAITED
	round(FENCED);
	if :: ok :: else -> goto failed fi;
#endif
#if !defined NO_LINGER && !defined FENCE_UNAWAITED
	round(LINGER);
#endif
	assert(fenced);
	atomic { identity[me] = true; process[me] = 0; goto done }
failed:
	assert(faults);
	/* The next attempt may get as far as any round. */
	if :: process[me] = 0 :: atomic { process[me] = 2; rounds[me] = LINGER + 1 } fi;
done:
	skip
}

init
{
	atomic {
		process[0] = 1; process[1] = 1; process[2] = 1;
		run node(0); run node(1); run node(2)
	}
}
