/*
 * A group is declared lost, and its nodes come back (doc/internals/lost-groups.md).
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * Nodes 0 to 2 have the old epoch. Node 3 has only rows from before a move. The
 * rows are one number: the last write. Raft within an epoch is one step.
 */

#define NODES 4
#define OLD   3
#define NONE  NODES
#define STALE 9 /* the rows of node 3 */
#define BACKUP 7

typedef node {
	bit up;
	bit knows;  /* its catalog has the new epoch */
	bit joined; /* it has a complete replica of the new epoch */
	byte logged; /* the last write in its log of the old epoch */
	byte rows;
};
node n[NODES];

byte writes;          /* of the old epoch */
bit declared, marked, founded, consented;
byte founder = NONE;
byte floor;           /* what the founder had acknowledged when it was chosen */
byte current;         /* the rows of the new epoch */

#define QUORUM_UP (n[0].up + n[1].up + n[2].up >= 2)

#ifdef OLD_EPOCH_RUNS
#define RUNS_OLD(i) (i < OLD && n[i].up)
#else
#define RUNS_OLD(i) (i < OLD && n[i].up && !n[i].knows)
#endif

#ifdef WITH_QUORUM
#define MAY_DECLARE true
#else
#define MAY_DECLARE (!QUORUM_UP)
#endif

/* A node without a replica founds the epoch only if no other can. */
#define MAY_FOUND(i) (n[i].up && (i < OLD || n[0].up + n[1].up + n[2].up == 0))

#ifdef EMPTY_IS_COMPLETE
#define SERVES(i) (n[i].up && n[i].knows && founded)
#else
#define SERVES(i) (n[i].up && n[i].joined)
#endif

proctype life(byte i)
{
end:	do
	:: n[i].up = !n[i].up
	:: d_step { n[i].up && declared -> n[i].knows = 1 }
	/* Nodes with an old catalog go on writing, also after the declaration. */
	:: d_step { RUNS_OLD(i) && RUNS_OLD((i + 1) % OLD) && writes < 1 ->
		writes++;
		n[i].logged = writes;
		n[(i + 1) % OLD].logged = writes }
	:: d_step { RUNS_OLD(i) -> n[i].rows = n[i].logged }
	:: d_step { !declared && MAY_DECLARE && MAY_FOUND(i) ->
		assert(!QUORUM_UP);
		declared = 1;
#ifndef UNMARKED
		marked = 1;
#endif
		founder = i;
		floor = n[i].logged }
	:: d_step { founder == i && n[i].up && n[i].knows && !founded ->
		if
#ifndef WITHOUT_TAIL
		:: i < OLD -> n[i].rows = n[i].logged
#endif
#ifndef STALE_ROWS_KEPT
		:: i >= OLD -> n[i].rows = 0
#endif
		:: else
		fi;
		current = n[i].rows;
		assert(current >= floor && current != STALE);
		founded = 1;
		n[i].joined = 1 }
	/* A Raft snapshot. */
	:: d_step { founded && n[i].up && n[i].knows && !n[i].joined ->
		n[i].rows = current;
		n[i].joined = 1 }
	/* A read, from a gateway that knows the new epoch. */
	:: d_step { SERVES(i) && !marked -> assert(consented && n[i].rows == current) }
	od
}

inline write_new(value)
{
	current = value;
	for (k : 0 .. NODES - 1) {
		n[k].rows = (n[k].joined -> value : n[k].rows)
	}
}

init {
	byte k;
	bit delayed; /* a write of a RESTORE that has failed is still on its way */

	atomic {
		n[OLD].rows = STALE;
		for (k : 0 .. NODES - 1) {
			n[k].up = 1;
			run life(k)
		}
	}
end:	do
	:: d_step { founded && marked -> delayed = 1 }
#ifdef LATE_RESTORE
	:: atomic { delayed ->
#else
	:: atomic { delayed && marked ->
#endif
		assert(!consented);
		write_new(BACKUP);
		delayed = 0 }
	:: d_step { marked -> consented = 1; marked = 0 }
	od
}
