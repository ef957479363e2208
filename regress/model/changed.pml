/*
 * The archiver asks the leaders of two groups whether a table has changed in an
 * interval (doc/internals/backup.md). Its one key passes between the groups.
 * Only writes with a timestamp in the interval are modelled.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

bit owner;
byte version;		/* of the placement */
bit prepared, written;
bit fenced[2];		/* it stamps nothing in the interval any more */
bit noted[2];		/* in the record of its leader's node */
bit below_floor[2];	/* that record does not cover the interval */
bit done, listed;

#ifdef INSTALL_UNNOTED
#define INSTALLED 0
#else
#define INSTALLED written
#endif

/* A node restarts, or forgets the table. */
inline forget(g)
{
#ifndef NO_FLOOR
	below_floor[g] = below_floor[g] || noted[g];
#endif
	noted[g] = 0
}

/* The new leader's node has only the rows that the group owns now. */
inline elect(g)
{
	noted[g] = owner == g && INSTALLED;
	below_floor[g] = 0
}

active proctype cluster()
{
end:	do
	:: d_step { !prepared && !fenced[owner] -> prepared = 1 }
	:: d_step { prepared -> prepared = 0; written = 1; noted[owner] = 1 }
	:: d_step { !prepared && version < 3 ->
		/* The target's nodes are the source's, and hold its rows. */
		fenced[!owner] = fenced[!owner] || fenced[owner];
		owner = !owner;
		noted[owner] = noted[owner] || written;
		version++ }
	:: d_step { forget(0) }
	:: d_step { forget(1) }
	:: d_step { elect(0) }
	:: d_step { elect(1) }
	:: d_step { done -> assert(listed || !written) }
	od
}

inline ask(g)
{
#ifndef UNFENCED
	fenced[g] = 1;
#endif
#ifndef PREPARED_UNLISTED
	listed = listed || (prepared && owner == g);
#endif
	listed = listed || noted[g] || below_floor[g]
}

active proctype archiver()
{
	byte asked;

	do
	:: asked = version;
		d_step { ask(0) };
		d_step { ask(1) };
		if
#ifndef UNCOMPARED
		:: asked != version
#endif
		:: else -> break
		fi
	od;
	done = 1
}
