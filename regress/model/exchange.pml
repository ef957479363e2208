/* An exchange of one stream with two pages; see README.md. Two nodes store the
 * pages, and a step reads them back. */
#define PAGES    2
#define ATTEMPTS 3
#define BIT(i)   (1 << (i))

bool open[2], closing[2];
bool renewed = true;
byte blocks[2];			/* of each node: a set of attempts */
byte page_of[ATTEMPTS], node_of[ATTEMPTS];
byte in_flight, answered;	/* sets of attempts */
byte restarts;

inline forget(n) { open[n] = false; blocks[n] = 0 }

/* A request is served at any time, also after the gateway has given it up. */
active [ATTEMPTS] proctype request() {
end:	atomic { in_flight & BIT(_pid) ->
#ifdef OPENED_BY_USE
		open[node_of[_pid]] = true;
#endif
		if
		:: open[node_of[_pid]] ->
			blocks[node_of[_pid]] = blocks[node_of[_pid]] | BIT(_pid);
			answered = answered | BIT(_pid)
		:: else
		fi
	}
}

inline live(n) {
	if
	:: restarts < 1 -> restarts++; forget(n)
	:: closing[n] -> closing[n] = false; forget(n)	/* CLOSE */
#ifndef NO_LEASE
	:: open[n] && !renewed -> forget(n)
#endif
	fi
}

active proctype nodes() {
	do
	:: atomic { live(0) }
	:: atomic { live(1) }
	:: timeout -> assert(!open[0] && !open[1]); break
	od
}

inline read(n) {
#ifndef LOST_IS_EMPTY
	if
	:: !open[n] -> goto close	/* the gateway does the work */
	:: else
	fi;
#endif
	for (i : 0 .. ATTEMPTS - 1) {
		if
#ifdef VOIDED_READ
		:: blocks[n] & BIT(i) -> seen[page_of[i]]++
#else
		:: blocks[n] & ~voided & BIT(i) -> seen[page_of[i]]++
#endif
		:: else
		fi
	}
}

active proctype gateway() {
	byte page, attempt, voided, i, seen[PAGES];

	atomic { open[0] = true; open[1] = true };
	do
	:: page < PAGES && attempt < ATTEMPTS ->
		atomic {
			page_of[attempt] = page;
			select(i : 0 .. 1); node_of[attempt] = i;
			in_flight = in_flight | BIT(attempt);
			voided = voided | BIT(attempt)
		};
		if
		:: answered & BIT(attempt) -> voided = voided & ~BIT(attempt); page++
		:: skip
		fi;
		attempt++
	:: page == PAGES -> break
	:: goto close			/* a cancel */
	:: goto dead
	od;
	atomic { read(0) };
	atomic { read(1) };
	assert(seen[0] == 1 && seen[1] == 1);
close:	if				/* a CLOSE can be lost */
	:: atomic { closing[0] = true; closing[1] = true }
	:: skip
	fi;
dead:	renewed = false
}
