/*
 * ATTACH and DETACH PARTITION (doc/internals/partitioning.md).  The rows of one
 * key belong in the default partition (table 0) or in their own (table 1).  Each
 * change is a transaction that moves them to the other table.  A writer and a
 * reader plan with catalogs of any age.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.
 */

#define CHANGES 3
#define WRITES  2

/* The catalog is the number of its entries.  A change has three: its holds, the
 * mark "committing", and the one that publishes it.  An undone change is last. */
#define COMMITTING(c) ((c) % 3 == 2)
#define VERSION(c)    ((c) / 3)
#define HOME(c)       (VERSION(c) % 2)

byte catalog;
byte accepted;  /* the lowest schema version whose writes the nodes accept */
byte rows[2];   /* committed rows of the key, by table */
byte written;   /* acknowledged inserts */
bit prepared;   /* a write has passed the version check, and will commit */
bit committed;  /* the table in which the last committed change put the rows */
byte leased;    /* a gateway with a catalog lease has at least this catalog */

inline announce()
{
#ifdef UNANNOUNCED
	skip;
#else
	accepted = VERSION(catalog) + 1;
#endif
#ifndef PAST_PREPARED
	!prepared;
#endif
}

active proctype changer()
{
	byte moved;
	bit from;

	do
	:: VERSION(catalog) < CHANGES ->
		/* ATTACH follows the move of the rows; DETACH precedes it. */
		atomic { from = HOME(catalog); moved = rows[from] }
		catalog++;
		announce();
		if
		:: from == 1 -> moved = rows[from];
#ifndef UNVALIDATED
		:: from == 0 && rows[from] > moved -> break;
		:: from == 0 && rows[from] == moved;
#else
		:: from == 0;
#endif
		fi;
#ifndef HOLDS_UNANNOUNCED
		leased = catalog;
#endif
		catalog++;
		atomic {
			rows[from] = rows[from] - moved;
			rows[1 - from] = rows[1 - from] + moved;
			committed = 1 - from;
			assert(rows[committed] == written);
		}
		catalog++;
	:: else -> break;
	od;
}

active proctype writer()
{
	byte known;

end:	do
	:: atomic { known < catalog -> known++ }
	:: atomic { written < WRITES && VERSION(known) >= accepted -> prepared = 1 }
	   atomic {
		prepared = 0;
		rows[HOME(known)]++;
		written++;
		assert(rows[committed] == written);
	}
	od;
}

active proctype reader()
{
	byte known, plan;
	bit table; /* where the snapshot has the rows */

again:	do
	:: atomic { known < catalog -> known++ }
	:: plan = known; break;
	od;
#if LEASED
	if
	:: (plan >= leased
#ifndef HOLDS_IGNORED
	   && plan % 3 == 0
#endif
	   ) -> table = committed;
		if
#ifndef REPLY_UNCHECKED
		:: plan < leased;
#else
		:: false;
#endif
		:: else -> assert(HOME(plan) == table);
		fi;
		goto again;
	:: else;
	fi;
#endif
	table = committed;
#ifndef UNCONFIRMED
	known = catalog;
	if
	:: skip;
	/* The snapshot was too far ahead, and has later commits too. */
	:: table = committed;
#ifndef UNFENCED
	   known = catalog;
#endif
	fi;
#endif
	if
#ifndef NOT_REPLANNED
	:: VERSION(known) != VERSION(plan) -> goto again;
#endif
#ifndef COMMIT_IGNORED
	:: COMMITTING(known) -> goto again;
#endif
	:: else -> assert(HOME(plan) == table);
	fi;
}
