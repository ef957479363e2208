/* Writers of overlapping entries in one Raft group; see README.md. Entries i
 * and i + 1 conflict. Entry 0 exists at first, and writer 1 replaces it. */
#define N 5

bool applied[N], proposed[N], prepared[N], committed[N];
bit term;

#define NEAR(set) (set[me - 1] + set[me + 1])
#ifdef PAST_PROPOSALS
#define RIVALS NEAR(prepared)
#elif defined PAST_PREPARED
#define RIVALS NEAR(proposed)
#else
#define RIVALS (NEAR(proposed) + NEAR(prepared))
#endif
#ifdef UNCOUNTED
#define ALLOWED (me == 1 -> N : 0)
#else
#define ALLOWED (me == 1)
#endif

inline commit() {
	committed[me] = true;
	committed[0] = committed[0] && me != 1;
	assert(!NEAR(committed))
}

inline apply() {
	applied[me] = true;
	applied[0] = applied[0] && me != 1
}

proctype writer(byte me) {
	bit began;
	bool holds;

	atomic { !RIVALS -> proposed[me] = true; began = term };
	holds = NEAR(applied) <= ALLOWED;
	atomic {
#ifndef OLD_TERM
		holds = holds && began == term;
#endif
		if
		:: holds -> commit(); apply()
		:: holds -> prepared[me] = true
		:: true
		fi;
		proposed[me] = false };
	if
	:: atomic { prepared[me] -> commit() };
		atomic { apply(); prepared[me] = false }
	:: prepared[me] = false
	fi
}

/* A new leader knows only what is in the log. */
init {
	atomic {
		applied[0] = true; committed[0] = true;
		run writer(1); run writer(2); run writer(3) };
	atomic {
		term = 1;
		proposed[1] = false; proposed[2] = false; proposed[3] = false }
}
