/*
 * A statement drops a schema and its tables in several catalog entries
 * (doc/internals/schema-changes.md). Its gateway may stop at any step, and other
 * sessions may revoke its reservation or give it up at any time.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * A batch has one hold. Each entry is atomic, and conditional on the record.
 */

#define OBJECTS 3 /* sets of objects are bit masks */
#define ALL     7
#define SCHEMA  4 /* held last here, which is the worst case */

mtype = { absent, open, published, undone };

mtype record = absent;
mtype told = open;
bit reserved;
byte held, dropped;
bit newcomer; /* a table that the statement has not seen */
bit seen;     /* a session has seen the drop */

#ifdef PUBLISHED_HIDDEN
#define VIEW dropped
#else
#define VIEW (dropped | (record == published -> held : 0))
#endif

#ifdef DECIDED_TWICE
#define UNDECIDED (record != absent)
#else
#define UNDECIDED (record == open)
#endif

active proctype owner()
{
	byte i;

	atomic { record = open; reserved = 1; newcomer = 0 };
	do
	:: atomic {
#ifdef REVOKED_UNNOTICED
		i < OBJECTS && record == open ->
#else
		i < OBJECTS && reserved ->
#endif
		printf("a batch of holds is stored\n");
		held = held | (1 << i);
		i++;
		reserved = i < OBJECTS
	}
	:: atomic { i == OBJECTS && UNDECIDED -> record = published };
		told = published;
		break
	:: atomic { UNDECIDED -> record = undone; reserved = 0 };
		told = undone;
		break
	od
}

active proctype others()
{
	do
	:: d_step { reserved -> printf("the reservation is revoked\n"); reserved = 0 }
	:: d_step {
		UNDECIDED ->
		printf("another session finds no lock and no outcome\n");
		record = undone;
		reserved = 0
	}
	:: d_step {
		record == published || record == undone ->
		printf("a batch of holds is released\n");
		dropped = dropped | (record == published -> held & ~(held - 1) : 0);
		held = held & (held - 1);
		record = (held -> record : absent)
	}
	:: d_step {
#ifndef UNRESERVED
		!reserved &&
#endif
		!((held | dropped) & SCHEMA) ->
		printf("another session creates a table in the schema\n");
		newcomer = 1
	}
	:: d_step {
		printf("a session reads the catalog\n");
		assert(VIEW == 0 || VIEW == ALL);
		assert(VIEW == ALL || (!seen && told != published));
		assert(VIEW == 0 || (!newcomer && told != undone));
		seen = VIEW == ALL
	}
	od
}
