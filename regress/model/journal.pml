/*
 * The start of a slot's journal (doc/internals/logical-replication.md). Two writers
 * with old catalogs commit in a group whose leader changes, while a slot is created
 * and a keeper removes records. Every commit above the slot's start must have its
 * record. The wait for open writers is left out, since it may miss any of them.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

#define JOURNALED 1
#define FENCED    2

byte catalog;     /* 0, JOURNALED or FENCED */
byte leader;      /* what the group's leader knows of it */
bit logged;       /* the group's log has the fence */
byte clock;
byte prepared;    /* transactions that the group has accepted, and not resolved */
byte stamp[2];
bit recorded[2];
bit started;
byte start;

inline check()
{
	assert(!started || stamp[0] <= start || recorded[0]);
	assert(!started || stamp[1] <= start || recorded[1])
}

active [2] proctype writer()
{
	byte known;
	bit missed;

	atomic { select(known : 0 .. catalog); missed = (known == 0) }
	atomic {
		select(known : known .. catalog);
#ifndef GATEWAY_UNCHECKED
		if
		:: missed && known == FENCED -> goto done
		:: else
		fi
#endif
	}
	atomic {
#ifndef LEADER_UNCHECKED
		if
		:: leader == FENCED && known < FENCED -> goto done
		:: else
		fi;
#endif
		prepared++
	}
	atomic { clock++; stamp[_pid] = clock; recorded[_pid] = !missed; prepared--; check() }
done:	skip
}

active proctype creator()
{
	catalog = JOURNALED;
	catalog = FENCED;
	atomic { leader = FENCED; logged = 1 }
#ifndef PREPARED_PASSED
	prepared == 0;
#endif
	atomic { start = clock; started = 1 }
}

active proctype election()
{
	atomic {
		select(leader : 0 .. catalog);
#ifndef UNLOGGED
		leader = (logged -> FENCED : leader)
#endif
	}
}

active proctype keeper()
{
	byte snapshot;
	bit unused;

#ifdef CATALOG_FIRST
	unused = (catalog == 0);
	snapshot = clock;
#else
	snapshot = clock;
	unused = (catalog == 0);
#endif
	atomic {
		recorded[0] = recorded[0] && !(unused && stamp[0] <= snapshot);
		recorded[1] = recorded[1] && !(unused && stamp[1] <= snapshot);
		check()
	}
}
