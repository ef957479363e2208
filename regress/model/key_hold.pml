/*
 * A block replaces a child table and inserts a child, while another gateway
 * deletes that child's parent (doc/internals/foreign-keys.md).  The child's
 * leader and the deleter get each catalog at any time.  The model claims that
 * no committed child is an orphan.  With LOAD, the block only reads the parent.
 * With PARENT, it replaces the parent table and deletes the row, while a gateway
 * with the old catalog inserts a child.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define BEFORE    0
#define HELD      1
#define PUBLISHED 2

byte catalog, at_leader, at_deleter;
bool parent = true, new_child, locked;

#if PARENT
bool announced, prepared, leased, lease_ended;

active proctype replace_parent()
{
	announced = true;
#ifndef LOCKS_UNAWAITED
	!prepared;
#endif
#ifndef LEASES_UNAWAITED
	/* The child's group logs an entry above the lease's end. */
	lease_ended = true;
#endif
	/* The new table has no locks or leases of the old one. */
	parent = new_child
}

active proctype inserter()
{
	if
	:: atomic { !announced -> prepared = true }
	:: atomic { !announced -> leased = true }
	:: announced
	fi;
	atomic {
		new_child = prepared || (leased && !lease_ended);
		assert(parent || !new_child)
	};
	prepared = false
}
#else
active proctype news()
{
end:	do
	:: atomic { at_leader < catalog -> at_leader++ }
	:: atomic { at_deleter < catalog -> at_deleter++ }
	od
}

active proctype replace()
{
	catalog = HELD;
#ifndef UNANNOUNCED
	at_leader >= HELD;
#endif
#if LOAD
#ifndef REMOVALS_UNAWAITED
	!locked;
#endif
	new_child = parent;
#else
	/* The commit of the rows has a precondition on the parent. */
	atomic { !locked -> new_child = parent };
#endif
	catalog = PUBLISHED
}

active proctype deleter()
{
	bool searches_new, refused;
	byte shown;

	searches_new = at_deleter == PUBLISHED;
	locked = true;
	atomic {
		/* A leader has the new table, or else the old one, which is
		 * empty. It waits for a catalog that the deleter has shown. */
		!searches_new || at_leader == PUBLISHED;
		refused = (searches_new -> new_child : at_leader == PUBLISHED);
		shown = at_leader
	};
#ifndef CATALOG_BEHIND
	at_deleter >= shown;
#endif
	atomic {
#ifndef PASSES_HOLD
		refused = refused || at_deleter == HELD;
#endif
#ifndef OLD_TABLE_COUNTS
		refused = refused || (at_deleter == PUBLISHED && !searches_new);
#endif
	};
	atomic {
		parent = refused;
		locked = false;
		assert(parent || !new_child)
	}
}
#endif
