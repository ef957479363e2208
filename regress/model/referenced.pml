/*
 * DETACH of a referenced partition (doc/internals/foreign-keys.md).  The
 * partition has one parent.  A writer with a catalog of any age adds children.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.
 */

bit detached;
bit held;     /* the nodes refuse children of the old schema version */
bit prepared; /* a child has passed the version check, and will commit */
bit child;

active proctype detacher()
{
	do
	:: skip;
#ifndef CHILD_UNHELD
		held = 1;
#endif
#ifndef PAST_PREPARED
		!prepared;
#endif
		if
#ifndef UNCHECKED
		:: child -> held = 0;
#endif
		:: else -> break;
		fi;
	od;
	atomic { detached = 1; assert(!child) }
}

active proctype writer()
{
	bit knows; /* that the partition is detached */

end:	do
	:: atomic { detached && !knows -> knows = 1 }
	:: atomic { child && !held -> child = 0 }
	:: atomic { !knows && !held -> prepared = 1 }
	   atomic { prepared = 0; child = 1; assert(!detached) }
	od;
}
