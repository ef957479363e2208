/*
 * A block renames a parent and copies its rows (doc/internals/table-users.md).
 * A gateway that is cut off from the catalog writes through the old name, and
 * the leader of the child's group gets each catalog version at any later time.
 * The model claims that the copy has every such write.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

/* Step 1 is another change of the parent, and step 2 is the rename. */
byte step;
byte version[3];	/* of the parent, after each step */
byte known;		/* the step that the leader's catalog has */
byte announced;		/* the version in the group's log */
bit prepared, applied, copied;

active proctype renamer()
{
	atomic {
		if
		:: version[1] = 1
		:: skip
		fi;
		step = 1
	};
	atomic {
#ifdef VERSION_KEPT
		version[2] = 1;
#else
		version[2] = version[1] + 1;
#endif
		step = 2
	};
#ifndef UNANNOUNCED
	atomic { version[known] == version[2] -> announced = version[2] };
#endif
	atomic { !prepared -> copied = 1 }
}

/* A new leader may have an older catalog. */
active proctype leader()
{
end:	do
	:: atomic { known < step -> known++ }
	:: atomic { known > 0 -> known-- }
	od
}

active proctype writer()
{
end:	atomic {
#ifndef NAME_UNSTATED
		known < 2 &&
#endif
#ifndef LOG_IGNORED
		version[known] >= announced &&
#endif
		true -> prepared = 1
	};
	atomic { assert(!copied); applied = 1; prepared = 0 }
}
