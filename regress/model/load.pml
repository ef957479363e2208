/* The bulk load of one unique value, without row locks; see README.md.
 * The rows are in one group and the entry in another. */
#define NONE 2

bool has[2] = true;	/* as committed */
bool shown[2] = true;	/* as applied in the rows' group */
byte prepared[2];	/* the stamp of a row's unresolved Prepare */
byte owner = NONE;
byte stamp;		/* of the entry or its tombstone; 0: neither exists */
byte floor, clock;

inline put(row) { owner = row; clock++; stamp = clock }

/* The entry's key is locked from the check to the write, so those are one step. */
active [2] proctype writer() {
	byte turns, seen;

	do
	:: turns == 3 -> break
	:: atomic { turns < 3 -> turns++; seen = owner; clock++; prepared[_pid] = clock };
		atomic {
			if
			:: seen != owner
			:: has[_pid]	/* it keeps the value, and leaves the entry's key alone */
			:: seen == owner && has[_pid] -> has[_pid] = false;
				if
				:: owner == _pid -> put(NONE)
#ifndef NO_TOMBSTONE
				:: owner == NONE -> put(NONE)
#endif
				:: else
				fi
			:: seen == owner && !has[_pid] && owner == NONE -> has[_pid] = true; put(_pid)
			:: else
			fi;
			seen = 0 };
		atomic { shown[_pid] = has[_pid]; prepared[_pid] = 0 }
	od
}

active proctype sweeper() {
end:	do
	:: atomic { owner == NONE && stamp -> floor = stamp; stamp = 0 }
	od
}

/* Its proposal may arrive at any later time, and repeatedly. */
active proctype loader() {
	byte as_of;

end_read:
	atomic {
		shown[0] -> as_of = clock;
#ifndef PREPARED_IGNORED
		as_of = (prepared[0] -> prepared[0] - 1 : as_of)
#endif
	};
end:	do
	:: atomic { (owner == NONE
#ifndef TOMBSTONE_IGNORED
		&& stamp <= as_of
#endif
#ifndef FLOOR_IGNORED
		&& floor <= as_of
#endif
		) -> put(0); assert(has[0]) }
	od
}
