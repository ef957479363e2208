/* The backfill of one unique value, beside writers without locks; see README.md. */
#define NONE 2

bool has[2] = true;	/* whether each row has the value */
byte version[2];
byte owner = NONE, stamp, clock;	/* the entry row; stamp 0: absent */
bool public;

inline put(row) { owner = row; clock++; stamp = clock }
inline verify() {
	assert(owner == NONE || has[owner]);
	assert(!public || ((!has[0] || owner == 0) && (!has[1] || owner == 1)))
}

/* Each row has one writer, so no writer may find a new version of its row. */
active [2] proctype writer() {
	byte read, seen;
	bool owned;

	do
	:: version[_pid] >= 3 -> break
	:: else ->
		read = version[_pid];
		atomic { seen = stamp; owned = owner == _pid };
		atomic {
			assert(read == version[_pid]);
			if
			:: has[_pid] && owned -> owner = NONE; stamp = 0;
				has[_pid] = false; version[_pid]++
			:: has[_pid] && !owned && (seen == stamp
#ifdef ABSENT_UNGUARDED
			    || !seen
#endif
#ifdef TAKEN_UNGUARDED
			    || seen
#endif
			    ) -> has[_pid] = false; version[_pid]++
			/* An update that keeps the value needs no lookup and no entry. */
			:: has[_pid] -> version[_pid]++
#ifdef CHANGE_LEFT
			:: has[_pid] -> has[_pid] = false; version[_pid]++
#endif
#ifdef ENTERING_LEFT
			:: !has[_pid] -> has[_pid] = true; version[_pid]++
#endif
			:: owner == NONE -> put(_pid); has[_pid] = true; version[_pid]++
			:: else
			fi;
			verify() }
	od
}

active proctype backfill() {
	byte row, read;

	do
	:: atomic { row == 2 -> public = true; verify() }; break
	:: row < 2 && (!has[row] || owner == row) -> row++
	:: atomic { row < 2 && has[row] -> read = version[row] };
		atomic {
#ifdef UNCHECKED_ROW
			read = version[row];
#endif
			if
			:: read == version[row] && owner == NONE -> put(row);
#ifdef TOUCHED
				version[row]++
#endif
			:: else
			fi;
			verify() }
	od
}
