/*
 * A replica that has fallen behind keeps the rows that equal the sender's
 * (doc/internals/resync.md, "Comparing rows").  A version is the index of the
 * entry that wrote or prepared it, and a deletion leaves no tombstone.  The
 * replica may take a new state at any time, as after a crash and a long wait.
 * The model claims that a complete replica has the group's rows, exactly their
 * index entries, their count, and the history of all versions.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define KEYS    2
#define ENTRIES 4
#define STALE   7 /* a version that the group has never had */
#define PREPARE KEYS /* in place of an entry's key */
#define BIT(v)  ((v) -> 1 << (v) : 0)
#define UPTO(v) ((2 << (v)) - 1)

#define FULL     0
#define CHECKED  1
#define TRUSTED  2
#define COMPLETE 3

/* The group, after each entry. */
typedef moment {
	byte key;
	byte rows[KEYS];
	byte history;  /* a bit for each version */
	byte prepared; /* the unresolved version; 0: none */
};
moment at[ENTRIES + 1];
byte last;

/* The replica. */
byte applied, row[KEYS], entry[KEYS], history;
short count;
bool damaged; /* in memory only */
bool gained;  /* key 1 was another group's when its row was stored */
byte mode = COMPLETE, pages, page_index[KEYS], since;
byte k;

inline append(which, version)
{
	last++;
	at[last].key = which;
	at[last].rows[0] = at[last - 1].rows[0];
	at[last].rows[1] = at[last - 1].rows[1];
	at[last].history = at[last - 1].history;
	at[last].prepared = at[last - 1].prepared;
	if
	:: which == PREPARE -> at[last].prepared = last
	:: else ->
		at[last].rows[which % KEYS] = version;
		at[last].history = at[last].history | BIT(at[last].rows[which % KEYS])
	fi
}

inline put(which, version)
{
	count = count + (version != 0) - (row[which] != 0);
	if
	:: version || entry[which] == row[which] -> entry[which] = version
	:: else
	fi;
	row[which] = version
}

inline take_state()
{
	if
	:: (mode == COMPLETE
#ifdef SINCE_ADVANCED
	   || true
#endif
	   ) -> since = applied;
#ifndef PREPARED_IGNORED
		since = (at[applied].prepared -> at[applied].prepared - 1 : since)
#endif
	:: else
	fi;
#ifdef UNFINISHED_TRUSTED
	mode = TRUSTED;
#endif
	mode = (mode > TRUSTED -> TRUSTED : mode);
#ifndef GAINED_TRUSTED
	mode = (gained && mode > CHECKED -> CHECKED : mode);
#endif
#ifndef DAMAGED_TRUSTED
	mode = (damaged -> FULL : mode);
#endif
	if
	:: mode != TRUSTED -> count = 0; since = 0
	:: else
	fi;
	damaged = false;
	gained = false;
	applied = last;
	pages = 0
}

inline take_page()
{
	k = pages;
	if
	:: !k && mode != TRUSTED ->
		history = 0;
		entry[0] = (mode == CHECKED && entry[0] == row[0] -> row[0] : 0);
		entry[1] = (mode == CHECKED && entry[1] == row[1] -> row[1] : 0)
	:: else
	fi;
	row[k] = (mode == FULL -> 0 : row[k]);
	count = count + (mode == CHECKED && row[k]);
	if
	:: row[k] == at[last].rows[k] ->
#ifndef KEPT_UNINDEXED
		entry[k] = (mode == CHECKED -> row[k] : entry[k])
#else
		skip
#endif
#ifdef DELETED_KEPT
	:: row[k] && !at[last].rows[k]
#endif
	:: else -> put(k, at[last].rows[k])
	fi;
	page_index[k] = last;
	pages++;
	k = 0
}

inline apply()
{
	applied++;
	k = at[applied].key;
	if
	:: k != PREPARE && (mode == COMPLETE ||
	       (k < pages && applied > page_index[k % KEYS])) ->
		put(k, at[applied].rows[k]);
		history = history | BIT(row[k])
	:: else
	fi;
	k = 0
}

#define MAY_WRITE (last < ENTRIES)
#define IS_SOUND  (mode == COMPLETE && !damaged && !gained)

active proctype group()
{
end:	do
	:: d_step { MAY_WRITE && !at[last].prepared -> append(0, last) }
	:: d_step { MAY_WRITE && !at[last].prepared -> append(0, 0) }
	:: d_step { MAY_WRITE -> append(1, last) }
	:: d_step { MAY_WRITE && !at[last].prepared -> append(PREPARE, 0) }
	:: d_step { MAY_WRITE && at[last].prepared ->
		append(0, at[last].prepared); at[last].prepared = 0 }
	:: d_step { applied < last && !gained -> apply() }
	:: d_step { IS_SOUND -> damaged = true; count++ }
	/* The node has the row or a stale one, with any entry, and no history. */
	:: d_step { IS_SOUND -> gained = true; row[1] = STALE; history = 0 }
	:: d_step { IS_SOUND -> gained = true; entry[1] = 0; history = 0 }
	:: d_step { take_state() }
	:: d_step { mode != COMPLETE && pages < KEYS -> take_page() }
	:: d_step { mode != COMPLETE && pages == KEYS && applied >= page_index[1] ->
		history = history | (at[applied].history & ~UPTO(since));
		mode = COMPLETE; pages = 0; since = 0;
		page_index[0] = 0; page_index[1] = 0 }
	:: d_step { IS_SOUND ->
		assert(row[0] == at[applied].rows[0] && row[1] == at[applied].rows[1]);
		assert(entry[0] == row[0] && entry[1] == row[1]);
		assert(count == (row[0] != 0) + (row[1] != 0));
		assert(history == at[applied].history) }
	od
}
