/*
 * The archive of one table that becomes unreachable, and whose leader may lose its
 * history (doc/internals/backup.md). Version n has the timestamp n, and a set of
 * versions is a bit mask. A time that is not listed as omitted must be restored with
 * all its versions, and a full leader alone must not break the chain.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

#define VERSIONS 4
#define UP_TO(n) ((1 << (n)) - 1)

byte committed, applied;  /* at the leader, and at a follower */
byte horizon;             /* the leader has discarded the history up to here */
byte floor;               /* all replicas have dropped the tombstones up to here */
bit down;

byte until;               /* the end of the archive */
byte whole;               /* the table is omitted after this time */
byte segment[VERSIONS + 1];  /* the versions in the segment that ends there */
byte reads[VERSIONS + 1];    /* the end of the last segment that a time needs */

#ifdef LAGGING_FOLLOWER
#define CAUGHT_UP true
#else
#define CAUGHT_UP (applied == committed)
#endif

inline extend(from)
{
	for (t : from + 1 .. committed) { reads[t] = committed }
	until = committed
}

active proctype system()
{
	byte t, k, rows;

end:	do
	:: d_step { committed < VERSIONS -> committed++ }
	:: d_step { applied < committed -> applied++ }
	:: down = !down
	:: d_step { horizon = committed;
#ifdef HELD_DROPPED
		floor = applied
#else
		floor = whole
#endif
	}
	:: atomic { down && until < committed -> extend(until);
#ifdef UNRECORDED
		whole = until
#endif
	}
	:: atomic { !down && until < committed && (horizon <= whole || CAUGHT_UP) ->
		assert(floor <= whole);
		rows = UP_TO((horizon <= whole -> committed : applied));
#ifdef FROM_RETURN
		segment[committed] = rows & ~UP_TO(until);
#else
		segment[committed] = rows & ~UP_TO(whole);
#endif
#ifdef LATE_UNREAD
		extend(until);
#else
		extend(whole);
#endif
		whole = until }
	:: atomic { for (t : 1 .. whole) {
			rows = 0;
			for (k : 1 .. reads[t]) { rows = rows | segment[k] }
			assert((rows & UP_TO(t)) == UP_TO(t))
		} }
	od
}
