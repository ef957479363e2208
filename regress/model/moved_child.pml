/*
 * A child changes its primary key, and so its shard, while its parent is removed
 * (doc/internals/foreign-keys.md).  The search for children reads one shard after
 * the other.  Row locks do not appear: the child takes none on its parent, and a
 * change of leader can lose any other.  The model claims that no orphan remains.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

bit parent = 1;
bit child[2] = { 1, 0 };
byte version;		/* of the child */
bit shared, exclusive;	/* key locks on the parent */

active proctype mover()
{
	bit at;

	do
	:: version < 4 ->
#ifndef PARENT_UNASKED
		atomic { !exclusive -> shared = 1 };
		if
		:: !parent -> break
		:: else
		fi;
#endif
#ifdef UNLOCKED_EARLY
		shared = 0;
#endif
		atomic {
			if
			:: child[at] ->
				child[at] = 0; at = !at; child[at] = 1; version++
			:: else -> break
			fi
		};
		shared = 0
	:: break
	od;
	shared = 0
}

/* Sets `found`, and `seen` to the version that was read. */
inline search(found, seen)
{
	found = 0;
	atomic { if :: child[0] -> found = 1; seen = version :: else fi };
	atomic { if :: child[1] -> found = 1; seen = version :: else fi }
}

active proctype remover()
{
	bit cascades, found;
	byte read, seen;

	search(cascades, read);
	atomic { !shared -> exclusive = 1 };
	search(found, seen);
	atomic {
		if
		:: cascades && version == read ->
			child[0] = 0; child[1] = 0; parent = 0
		:: !cascades && !found -> parent = 0
		:: else
		fi;
		exclusive = 0
	}
}

active proctype no_orphan()
{
end:	atomic { !parent && (child[0] || child[1]) -> assert(false) }
}
