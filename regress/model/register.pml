/* Writers beside a CONCURRENTLY statement; see README.md. */
#define WRITERS 2

bool record, changed;		/* the catalog: the pending record, the new index */
bool has_record, has_change;	/* what the writers' gateway has fetched */
bool acknowledged;
bool timed_out;			/* the wait for the gateway to have the change */
bool barrier;			/* closed, at the node */
byte unsent, in_flight, registered;	/* sets of writers */

active proctype statement() {
	record = true;
#ifndef UNACKNOWLEDGED
	acknowledged;
#endif
	do
	:: barrier = true;
		if
		:: !registered -> break
		:: else -> barrier = false
		fi
	od;
	changed = true;
#ifndef UNSPREAD
	if
	:: has_change
	:: timed_out = true
	fi;
#endif
	barrier = false
}

active proctype gateway() {
end:	do
	:: atomic { has_record = record; has_change = changed }
	:: atomic { record ->		/* a letter */
		in_flight = in_flight | unsent; unsent = 0;
#if defined(UNANSWERED)
		acknowledged = acknowledged || has_record
#elif defined(OLD_CATALOG)
		acknowledged = acknowledged || !in_flight
#else
		acknowledged = acknowledged || (has_record && !in_flight)
#endif
		}
	/* The node refuses a background registration at a closed barrier. */
	:: atomic { registered = registered | (barrier -> 0 : in_flight); in_flight = 0 }
	od
}

active [WRITERS] proctype writer() {
	byte me = 1 << _pid;
	bool knows_index, locks_rows;

	if
	:: atomic { !has_record -> unsent = unsent | me }
	:: atomic { !barrier -> registered = registered | me; locks_rows = true };
		knows_index = has_change
	:: has_record ->
		atomic {
#ifndef PAST_BARRIER
			!barrier;
#endif
			registered = registered | me };
#ifndef NOT_REPLANNED
		has_change = changed;
#endif
		knows_index = has_change
	fi;
	atomic {			/* COMMIT */
		assert(knows_index == changed || (locks_rows && timed_out));
		unsent = unsent & ~me; in_flight = in_flight & ~me;
		registered = registered & ~me }
}
