/*
 * A statement follows its row through forwarding records
 * (doc/internals/row-recheck.md), while transactions update two rows, move them
 * and exchange their keys, or delete a row and insert another under its key.
 * The leader may lose the history of a key.  The model claims that the statement
 * restarts, or ends with the lock of its own row unless that was deleted.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#ifndef COMMITS
#define COMMITS 4
#endif

#define KEYS    3
#define NO_KEY  KEYS
#define DELETED (row[0] != WANTED && row[1] != WANTED && row[2] != WANTED)
#define WANTED  1
#define OTHER   2
/* Keys 0 and 2 share a bucket. */
#define BUCKET(k) records[(k) % 2]

typedef Record { byte stamp, origin, version, target };

Record records[2];
byte table_record;		/* its timestamp */
byte row[KEYS] = { WANTED, OTHER, 0 };
byte written[KEYS];		/* the version under each key */
byte locked;			/* the statement's keys, as bits */
byte clock;
byte mark[KEYS];		/* when a row last left without a record */
byte replaced[KEYS];		/* the last delete or insert in the history */

inline pick(k)
{
	if
	:: !(locked & 1) -> k = 0
	:: !(locked & 2) -> k = 1
	:: !(locked & 4) -> k = 2
	fi
}

/* Two records of one transaction in one bucket leave one without an origin. */
inline depart(from, to)
{
	if
	:: row[from] ->
	   BUCKET(from).origin = (BUCKET(from).stamp == clock -> NO_KEY : from);
	   BUCKET(from).stamp = clock;
	   BUCKET(from).version = written[from];
	   BUCKET(from).target = to
	:: else
	fi
}

active proctype transactions()
{
	byte a, b, moved;

	do
	:: atomic {
		clock < COMMITS && locked != 7;
		clock++;
		pick(a);
		pick(b);
		if
		:: a == b
		:: a == b && row[a] -> row[a] = OTHER; replaced[a] = clock
		:: a != b -> depart(a, b); depart(b, a)
		:: a != b -> table_record = clock
		:: a != b ->
		   mark[a] = (row[a] -> clock : mark[a]);
		   mark[b] = (row[b] -> clock : mark[b])
		fi;
		if
		:: a != b && (row[a] || row[b]) -> replaced[a] = clock; replaced[b] = clock
		:: else
		fi;
		moved = row[a]; row[a] = row[b]; row[b] = moved;
		written[a] = clock; written[b] = clock;
		a = 0; b = 0; moved = 0
	   }
	od
}

active proctype statement()
{
	byte key, seen, since;
	bit lost;

restart:
	atomic {
		if
		:: DELETED -> goto skipped
		:: else
		fi;
		locked = 0;
		key = (row[0] == WANTED -> 0 : (row[1] == WANTED -> 1 : 2));
		seen = written[key];
		since = clock
	}
follow:
	locked = locked | 1 << key;
	if
	:: lost = 0
	:: lost = row[key] && written[key] > seen
	fi;
	if
	:: row[key] && replaced[key] <= seen && !lost -> goto done
#ifdef OCCUPANT_TRUSTED
	:: row[key] -> goto done
#endif
	:: else
	fi;
#ifndef TABLE_IGNORED
	if
	:: table_record > since -> goto restart
	:: else
	fi;
#endif
	atomic {
		if
		:: BUCKET(key).stamp <= since ->
#ifndef MARK_IGNORED
		   if
		   :: mark[key] > seen -> goto restart
		   :: else
		   fi;
#endif
		   if
#ifdef LOST_HISTORY_TRUSTED
		   :: lost -> goto done
#else
		   :: lost -> goto restart
#endif
		   :: else -> goto skipped
		   fi
		:: else
		fi;
		if
		:: BUCKET(key).origin != key ->
#ifdef COLLISION_IGNORED
		   goto done
#else
		   goto restart
#endif
#ifndef ANY_VERSION
		:: BUCKET(key).version != seen -> goto restart
#endif
		:: else
		fi;
		seen = BUCKET(key).stamp;
		since = seen;
		key = BUCKET(key).target
	}
	goto follow;
skipped:
	assert(DELETED);
	goto finished;
done:
	assert(row[key] == WANTED);
finished:
	skip
}
