/* Log tails and a prepared transaction after a lost quorum; see README.md. */
#define TERMS 3
#define LENGTH 2
#define COMMIT 1
#define ABORT 2

/* The coordinator group. An entry is its term and its decision, if any. */
#define ENTRY(r, i) entries[(r) * (LENGTH + 1) + (i)]
#define TERM(r, i) (ENTRY(r, i) / 4)
#define DECISION(r, i) (ENTRY(r, i) % 4)
#define RANK(r) (TERM(r, last[r]) * 4 + last[r])
#define NEAREST (i < applied[best] -> (applied[best]) : \
	(i > last[best] -> (last[best]) : i))
#define SURVIVORS (quorum -> 2 : 1)
byte entries[3 * (LENGTH + 1)], last[3], applied[3];
byte term, leader, chosen[LENGTH + 1], outcome;

/* What a participant's survivor has. After COMPACTED, only a record without the
 * outcome remains of the Resolve. */
mtype = { NOTHING, PREPARED, RESOLVED, COMPACTED };
mtype part[2];
#define SOME(state) (part[0] == state || part[1] == state)
#define HAS_ROWS(p) (part[p] == PREPARED -> verdict == COMMIT : \
	part[p] != NOTHING && outcome == COMMIT)

bool proposed; /* a commit, so all parts were prepared */
bool quorum, final, doubt;
byte verdict;
hidden byte i, r, best;

inline elect(candidate, voter) {
	d_step { term < TERMS && RANK(candidate) >= RANK(voter) ->
		term++; leader = candidate }
}

inline append(decision) {
	d_step { term && last[leader] < LENGTH &&
		!(decision && DECISION(leader, last[leader])) ->
		proposed = proposed || decision == COMMIT;
		last[leader]++; ENTRY(leader, last[leader]) = 4 * term + decision }
}

inline replicate(to) {
	d_step { term && to != leader && TERM(leader, last[leader]) == term ->
		last[to] = last[leader];
		for (i : 1 .. LENGTH) {
			ENTRY(to, i) = ENTRY(leader, i);
			chosen[i] = ENTRY(to, i);
			outcome = outcome | DECISION(to, i)
		}
		skip }
}

inline apply(at) {
	d_step { applied[at] < last[at] &&
		ENTRY(at, applied[at] + 1) == chosen[applied[at] + 1] ->
		applied[at]++ }
}

inline survive(p) {
	if
	:: part[p] = NOTHING
	:: part[p] = PREPARED
	:: outcome -> part[p] = RESOLVED
	:: outcome -> part[p] = COMPACTED
	fi
}

/* Survivors compare only their tails and their last applied entries. */
inline cut_tails() {
#ifdef LONGEST_LOG
	best = last[1] > last[0];
#else
	best = RANK(1) > RANK(0);
#endif
	r = 1 - best;
#ifndef DIVERGENT_KEPT
	for (i : applied[r] + 1 .. last[r]) {
		last[r] = (TERM(r, i) != TERM(best, NEAREST) -> i - 1 : last[r])
	}
#endif
	for (i : 1 .. LENGTH) {
		assert(i > last[0] || i > last[1] || ENTRY(0, i) == ENTRY(1, i));
		assert(!chosen[i] || (i <= last[best] && ENTRY(best, i) == chosen[i]))
	}
}

inline decide() {
	for (r : 0 .. SURVIVORS - 1) {
#ifdef APPLIED_ONLY
		last[r] = applied[r];
#endif
		for (i : 1 .. last[r]) {
			if
			:: DECISION(r, i) && !final ->
				verdict = DECISION(r, i); final = i <= applied[r]
			:: else
			fi
		}
	}
	/* Only a Decide lists the participants. */
	doubt = verdict != COMMIT;
#ifndef RESOLVE_IGNORED
	verdict = (SOME(RESOLVED) -> outcome : verdict);
	final = final || SOME(RESOLVED);
#endif
#ifdef UNDECIDED_COMMITS
	verdict = (verdict -> verdict : COMMIT);
#endif
#ifndef PARTS_UNCOUNTED
	doubt = doubt || SOME(NOTHING);
#endif
#ifndef TAIL_TRUSTED
	doubt = doubt || (!final && !quorum && SOME(COMPACTED));
#endif
	doubt = doubt && verdict == COMMIT;
#ifndef ABORT_TRUSTED
	verdict = (verdict == ABORT && !final && !quorum -> 0 : verdict);
#endif
#ifndef SILENCE_TRUSTED
	doubt = doubt || (!verdict && !quorum)
#endif
}

init {
	do
	:: elect(0, 1) :: elect(0, 2) :: elect(1, 0)
	:: elect(1, 2) :: elect(2, 0) :: elect(2, 1)
	:: append(0) :: append(COMMIT) :: append(ABORT)
	:: replicate(0) :: replicate(1) :: replicate(2)
	:: apply(0) :: apply(1)
	:: break
	od;
	/* Replica 0 survives, and with a quorum replica 1 too. */
	atomic {
		survive(0); survive(1);
		if
		:: d_step { quorum = true; cut_tails(); skip }
		:: skip
		fi;
		d_step {
			decide();
			assert(doubt || HAS_ROWS(0) == HAS_ROWS(1));
			assert(doubt || outcome != COMMIT || HAS_ROWS(0));
			assert(!outcome || verdict == outcome ||
			    !(quorum || SOME(RESOLVED)));
			assert(verdict != COMMIT || proposed)
		}
	}
}
