/*
 * DROP TABLE beside a gateway with an old catalog
 * (doc/internals/schema-changes.md).  Any replica may lead the table's group.
 * The model claims that no leader accepts a write after DROP has returned.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define NODES 3

bit informed[NODES];	/* the node's catalog has the hold or the drop */
bit held, dropped, returned;
bit marked;		/* committed in the group's log, so every leader has it */

active [NODES] proctype node()
{
end:	do
	:: atomic { (held || dropped) && !informed[_pid] -> informed[_pid] = 1 }
	:: atomic { !informed[_pid] && !marked -> assert(!returned) }
	od
}

active proctype drop()
{
#if STAGED
	/* The group may be unreachable.  DROP then fails, and drops nothing. */
	held = 1;
	if
	:: marked = 1
	:: informed[0] && informed[1] && informed[2]
#ifdef ONLY_WARNS
	:: skip
#else
	:: goto failed
#endif
	fi;
	dropped = 1;
#else
	dropped = 1;
	if
#ifdef MAJORITY_INFORMED
	:: informed[0] && informed[1]
#else
	:: informed[0] && informed[1] && informed[2]
#endif
#ifdef UNMARKED
	:: skip
#else
	:: marked = 1
#endif
	fi;
#endif
	returned = 1;
failed:	skip
}
