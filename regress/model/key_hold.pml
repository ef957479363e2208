/*
 * A block replaces a child table and inserts a child, while another gateway
 * deletes that child's parent (doc/internals/foreign-keys.md).  The child's
 * leader and the deleter get each catalog at any time.  The model claims that
 * no committed child is an orphan.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define BEFORE    0
#define HELD      1
#define PUBLISHED 2

byte catalog, at_leader, at_deleter;
bool parent = true, new_child, locked;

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
	/* The commit of the rows has a precondition on the parent. */
	atomic { !locked -> new_child = parent };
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
