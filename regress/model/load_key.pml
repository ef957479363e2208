/*
 * Load keys (doc/internals/load-keys.md): two loads of the same value, a writer
 * with an old catalog, and ADD PRIMARY KEY, which may be rolled back.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

bit claimed;       /* load_key in the stored catalog */
bit keyed;
byte version = 1;  /* in the catalog */
byte logged = 1;   /* the newest version in the group's log */
byte owners;       /* loads that use load keys */
bit stray;         /* a row's key is not its value */
bit stray_then;    /* the same, in the reader's snapshot */
bit keyed_then;

/* A load may have read the catalog at any earlier time. */
active [2] proctype load()
{
	bit seen;

	seen = claimed;
	atomic {
		if
#ifdef UNCONDITIONAL
		:: !seen && !keyed -> claimed = 1; owners++
#else
		:: !seen && !claimed && !keyed -> claimed = 1; owners++
#endif
		:: skip
		fi;
		assert(owners <= 1)
	}
}

/* It plans with version 1 for ever, and adds or removes a stray row. */
active proctype writer()
{
end:	do
	:: atomic { logged == 1 -> stray = !stray; assert(!(keyed && stray)) }
	od
}

active proctype reader()
{
	atomic { stray_then = stray; keyed_then = keyed };
end:	keyed;
#ifndef OLD_SNAPSHOT
	if
	:: !keyed_then /* 72000 */
	:: else -> assert(!stray_then)
	fi
#else
	assert(!stray_then)
#endif
}

active proctype add_key()
{
	bit before, clean;

	atomic { version++; before = claimed };
#ifndef UNANNOUNCED
	logged = version;
#endif
#ifdef UNVERIFIED
	clean = 1;
#else
	clean = !stray;
#endif
	atomic {
		if
		:: clean && claimed -> keyed = 1; assert(!stray)
		:: true ->
#ifdef CLAIM_UNDONE
			claimed = before;
#endif
			skip
		fi;
	}
}
