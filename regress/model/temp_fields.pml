/* A temporary table's records while their type gains and loses fields; see
 * README.md.
 *
 * Fields are bits, in the order of their positions. A record is the set of the
 * fields whose values it has, but the session knows only their number. */
#define LAST_FIELD 8

byte type = 3, next_field = 4;

byte noted, committed_noted;
byte old_row, new_row;		/* committed; of the open transaction */
bool exists, committed_exists, has_changed;
byte plan;			/* the type that a running INSERT was planned with */

byte field, position, kept;

/* The values of `row` are those of the first fields of the type. */
#define FITS(row) (!((row) & ~type) && (!(type & ~(row)) || (row) < LOWEST(type & ~(row))))
#define LOWEST(set) ((set) & -(set))

inline note() {
	for (field : 0 .. 3) {
		if
		:: type & 1 << field && 1 << field > noted -> noted = noted | 1 << field
		:: else
		fi
	};
	field = 0
}

/* Removes the values at the positions of the noted fields that are gone. */
inline rewrite() {
	position = noted; kept = 0;
	do
	:: old_row ->
		if
		:: !position || type & LOWEST(position) -> kept = kept | LOWEST(old_row)
		:: else
		fi;
		old_row = old_row & ~LOWEST(old_row);
		position = position & ~LOWEST(position)
	:: else -> break
	od;
	old_row = kept; position = 0; kept = 0
}

inline follow() {
	if
	:: exists && !has_changed ->
#ifndef NOT_REWRITTEN
		rewrite();
#endif
		noted = type; committed_noted = type
	:: else
	fi
}

#ifdef UNCHECKED
#define USABLE true
#else
#define USABLE (!(noted & ~type))
#endif

active proctype world() {
	do
	:: atomic { next_field <= LAST_FIELD ->
		type = type | next_field; next_field = next_field * 2 }
	:: type = type & ~1
	:: type = type & ~2
	:: type = type & ~4
	:: atomic { !plan && !exists -> exists = true; has_changed = true }
	/* A statement begins. It reads both rows, and may insert one. */
	:: atomic { !plan && exists ->
		follow();
		if
		:: USABLE ->
#ifndef NOTED_AT_COMMIT
			note();
#endif
			assert(FITS(old_row) && FITS(new_row));
			if :: plan = type :: skip fi
		:: else
		fi }
	:: atomic { plan -> new_row = plan; plan = 0; has_changed = true }
	:: atomic { !plan && has_changed ->
		if :: !committed_exists -> note() :: else fi;
		if :: new_row -> old_row = new_row :: skip fi;
		new_row = 0; has_changed = false;
		committed_exists = exists; committed_noted = noted }
	:: atomic { !plan ->
		new_row = 0; has_changed = false;
		exists = committed_exists; noted = committed_noted }
	od
}
