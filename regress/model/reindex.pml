/* The swap of a unique index that a foreign key references; see README.md. */
#define ORIGINAL 0
#define COPY 1

bit published = ORIGINAL;	/* the index that new writers use */
bool held, announced;		/* the new versions: in the catalog, at the leaders */
bool entry[2] = true, locked[2];	/* the parent's entry rows */
bool parent = true, child;
byte prepared;

#define ACCEPTED(index) (index == COPY || !announced)

active proctype statement() {
	held = true;
#ifndef UNANNOUNCED
	announced = true;
#endif
#ifndef PAST_PREPARED
	!prepared;
#endif
	atomic { published = COPY; held = false }
}

/* One writer adds the child, and the other removes the parent. */
active [2] proctype writer() {
	bit index;
	bool fine;

#ifdef NO_HOLD
	index = held || published;
#else
	index = published;
#endif
end:	atomic { !locked[index] && ACCEPTED(index) ->
		locked[index] = true; prepared++;
		fine = (_pid == 1 -> entry[index] : !child) };
	atomic {
		if
		:: fine && _pid == 1 -> child = true
		:: fine && _pid == 2 -> parent = false; entry[index] = false; entry[COPY] = false
		:: else
		fi;
		locked[index] = false; prepared--;
		assert(parent || !child) }
}
