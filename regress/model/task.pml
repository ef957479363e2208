/* The pages of a task, with those of a table rewrite as their work; see
 * README.md. The old table has two rows. The new one is keyed by their value. */
#define ROWS     2
#define ATTEMPTS 3
#define NONE     0

byte value[ROWS], rest[ROWS];	/* the snapshot; value NONE: no row */
byte copy[3];			/* by value: the rest of its row, or NONE */
bool deleted[3];		/* it has a tombstone above the snapshot */

/* A unit is a set of rows with a position, and has one current attempt. */
byte rows[2], position[2], current[2];
bool repeated[2];

typedef attempt {
	byte left, declined;	/* sets of rows */
	byte covers, upto, copied;
	bool flagged
};
attempt sent[ATTEMPTS + 1];
byte attempts, covered, missing, copied;
bool swapped;

#define BIT(i)	(1 << (i))
#define LEFT(u)	(rows[u] & ~(BIT(position[u]) - 1))
#define EXACT(v) (copy[v] == (value[0] == v -> rest[0] : (value[1] == v -> rest[1] : NONE)))
#define DUPLICATE (value[0] != NONE && value[0] == value[1])
#ifdef UNFENCED
#define FENCED(v) false
#else
#define FENCED(v) deleted[v]
#endif

byte first[ROWS], first_rest[ROWS];	/* what the pages read */

inline write_row(a, i) {
	sent[a].left = sent[a].left & ~BIT(i);
	if
	:: copy[first[i]] == NONE && !FENCED(first[i]) -> copy[first[i]] = first_rest[i]; sent[a].copied++
	:: copy[first[i]] == first_rest[i] && sent[a].flagged -> sent[a].copied++
	:: else -> sent[a].declined = sent[a].declined | BIT(i)
	fi;
	assert(!swapped || (EXACT(1) && EXACT(2)))
}

/* An attempt runs at any time, also after the gateway has given it up. */
active [ATTEMPTS] proctype node() {
end:	do
	:: atomic { sent[_pid + 1].left & BIT(0) -> write_row(_pid + 1, 0) }
	:: atomic { sent[_pid + 1].left == BIT(1) -> write_row(_pid + 1, 1) }
	od
}

inline direct(u) {
	if
	:: !current[u] && LEFT(u) && attempts < ATTEMPTS ->
		attempts++; current[u] = attempts;
		if
		:: sent[attempts].upto = position[u] + 1
		:: sent[attempts].upto = ROWS
		fi;
		sent[attempts].covers = LEFT(u) & (BIT(sent[attempts].upto) - 1);
		sent[attempts].left = sent[attempts].covers;
		sent[attempts].flagged = repeated[u]
	:: current[u] && !sent[current[u]].left ->
		assert(!(covered & sent[current[u]].covers));
		covered = covered | sent[current[u]].covers;
		missing = missing | sent[current[u]].declined;
		copied = copied + sent[current[u]].copied;
		position[u] = sent[current[u]].upto; current[u] = 0
	:: current[u] -> current[u] = 0;
#ifndef UNMARKED
		repeated[u] = true
#endif
	fi
}

inline remove(i) {
	if
	:: (changed & ~missing) & BIT(i) -> copy[value[i]] = NONE; deleted[value[i]] = true
	:: else
	fi
}

inline insert(i) {
	if
#ifdef MISSING_FORGOTTEN
	:: changed & BIT(i) && value[i] != NONE ->
#else
	:: (changed | missing) & BIT(i) && value[i] != NONE ->
#endif
		if
		:: copy[value[i]] == NONE -> copy[value[i]] = rest[i]
		:: else -> assert(DUPLICATE); goto failed
		fi
	:: else
	fi
}

inline change(i) {
	if
	:: changed & BIT(i) -> select(v : 0 .. 2); value[i] = v; rest[i] = 3; v = 0
	:: else
	fi
}

active proctype gateway() {
	byte changed, v;

	atomic {
		select(v : 1 .. 2); value[0] = 1; value[1] = v;
		select(v : 1 .. 2); rest[0] = 1; rest[1] = v; v = 0;
		first[0] = value[0]; first[1] = value[1];
		first_rest[0] = rest[0]; first_rest[1] = rest[1];
		rows[0] = BIT(0) | BIT(1)
	};
end_pages:
	do
	:: atomic { direct(0) }
	:: atomic { direct(1) }
	:: atomic { !current[0] && !rows[1] ->	/* a split */
		rows[0] = BIT(0); rows[1] = BIT(1); repeated[1] = repeated[0];
#ifdef PART_FROM_START
		position[0] = 0;
#endif
		position[1] = position[0] }
	:: !LEFT(0) && !LEFT(1) -> break
	od;
	assert(covered == (BIT(0) | BIT(1)));
#ifndef UNCOUNTED
	if
	:: copied != (copy[1] != NONE) + (copy[2] != NONE) -> assert(DUPLICATE); goto failed
	:: else
	fi;
#endif
	select(changed : 0 .. 3);
	atomic { remove(0) }; atomic { remove(1) };
	atomic { change(0); change(1) };
	atomic { insert(0) }; atomic { insert(1) };
	atomic { swapped = true; assert(!DUPLICATE && EXACT(1) && EXACT(2)) };
failed:	skip
}
