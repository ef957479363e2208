/*
 * Two transactions change a partitioned table, its partition and a routine
 * (gateway/schema/minor.h), or lock the table in the weak modes of
 * cluster/locks.h.  Each runs up to STATEMENTS statements, and may abort at any
 * time.  schema.pml shows that its holds are published together or not at all.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * A step that is in conflict blocks, and is decided only when it can go on.  No
 * lock is lost.
 */

#ifndef STATEMENTS
#define STATEMENTS 3
#endif

#define PARENT  0
#define CHILD   1
#define ROUTINE 2

/* The bits of a definition. */
#define NOT_NULL 1 /* of both tables */
#define COLUMN   2 /* of both tables */
#define NEW_ID   4 /* of the child */
#define CALLS    8 /* of the child: its default needs the routine */
#define DROPPED  1 /* of the routine */

/* The modes of the lock on the parent, as bits. */
#define DEFINITION_READ 1
#define NEW_INDEX       2
#define WRITE_RULE      4
#define SCHEMA_CHANGE   8
#define ROW_EXCLUSIVE   16
#define SHARE           32

byte committed[3];

typedef transaction {
	bit holds[3];
	byte after[3];
	bit uses[3];
	bit is_local; /* its hold on the parent */
	byte modes;
	bit indexes, adds_rule
};
transaction txn[2];

#define OWN     txn[_pid]
#define OTHER   txn[1 - _pid]
#define SEEN(o) (OWN.holds[o] -> OWN.after[o] : committed[o])

#ifdef SHAPE_DECIDES
#define FIRST_STEP_IS_LOCAL 1
#else
#define FIRST_STEP_IS_LOCAL 0
#endif

#ifdef LOCAL_AGAIN
#define LOCAL(step) (step)
#else
#define LOCAL(step) ((step) && (OWN.is_local || !OWN.holds[PARENT]))
#endif

#ifdef STRONGER_UNCHECKED
#define MAY_HOLD_PARENT(step) \
	(OWN.holds[PARENT] || \
	    (!OTHER.holds[PARENT] && ((step) || !OTHER.uses[PARENT])))
#else
#define MAY_HOLD_PARENT(step) \
	(!OTHER.holds[PARENT] && (LOCAL(step) || !OTHER.uses[PARENT]))
#endif

#define MAY_HOLD_CHILD \
	(!OTHER.holds[CHILD] && (!OTHER.holds[PARENT] || OTHER.is_local))

#define FREE(modes_) (!(OTHER.modes & (modes_)))

#ifdef WEAK_MODE_KEPT
#define MAY_LOCK_TO_CHANGE (OWN.holds[PARENT] || !OTHER.modes)
#else
#define MAY_LOCK_TO_CHANGE (!OTHER.modes)
#endif

#ifdef RULE_AS_INDEX
#define RULE_MODE      NEW_INDEX
#define RULE_CONFLICTS (SCHEMA_CHANGE | WRITE_RULE | ROW_EXCLUSIVE)
#else
#define RULE_MODE      WRITE_RULE
#define RULE_CONFLICTS (~DEFINITION_READ)
#endif

#ifdef INDEX_UNLOCKED
#define INDEX_MODE 0
#else
#define INDEX_MODE NEW_INDEX
#endif

inline hold(o)
{
	OWN.after[o] = SEEN(o);
	OWN.holds[o] = 1
}

inline hold_parent(step, mode)
{
	OWN.is_local = LOCAL(step);
	OWN.modes = OWN.modes | mode;
	hold(PARENT)
}

/* The hold omits a need of the routine that is committed already. */
inline hold_child()
{
	hold(CHILD);
	OWN.uses[PARENT] = 1
}

inline forget()
{
	for (i : 0 .. 2) {
		OWN.holds[i] = 0;
		OWN.after[i] = 0;
		OWN.uses[i] = 0
	};
	OWN.is_local = 0;
	OWN.modes = 0;
	OWN.indexes = 0;
	OWN.adds_rule = 0
}

inline publish()
{
	printf("%d commits\n", _pid);
	/* A table lock excludes the changes that PostgreSQL's does. */
	assert(!OWN.indexes || FREE(ROW_EXCLUSIVE));
	assert(!OWN.adds_rule || FREE(ROW_EXCLUSIVE | SHARE));
	/* A copy could replace its source without the loss of a column. */
	assert(!has_copy || copy == (committed[PARENT] & COLUMN));
	for (i : 0 .. 2) {
		committed[i] = SEEN(i)
	};
	assert(!(committed[PARENT] & NOT_NULL) || committed[CHILD] & NOT_NULL);
	assert((committed[PARENT] & COLUMN) == (committed[CHILD] & COLUMN));
	assert(!(committed[CHILD] & CALLS) || !committed[ROUTINE])
}

active [2] proctype session()
{
	byte i, n, child_id, copy;
	bit has_copy;

	atomic {
		if
		:: _pid == 0 -> committed[CHILD] = NOT_NULL
		:: _pid == 0 -> committed[CHILD] = NOT_NULL | CALLS
		:: _pid == 1 && committed[CHILD]
		fi
	};
	do
	:: d_step {
		n < STATEMENTS && MAY_LOCK_TO_CHANGE && MAY_HOLD_PARENT(1) ->
		printf("%d gives the parent a new owner\n", _pid);
		n++;
		hold_parent(1, SCHEMA_CHANGE)
	}
	:: d_step {
		n < STATEMENTS && MAY_LOCK_TO_CHANGE && MAY_HOLD_PARENT(0) &&
		    SEEN(CHILD) & NOT_NULL ->
		printf("%d sets NOT NULL only in the parent\n", _pid);
		n++;
		hold_parent(0, SCHEMA_CHANGE);
		OWN.after[PARENT] = OWN.after[PARENT] | NOT_NULL
	}
	:: d_step {
		n < STATEMENTS && MAY_LOCK_TO_CHANGE &&
		    MAY_HOLD_PARENT(FIRST_STEP_IS_LOCAL) ->
		printf("%d holds the parent to add a column\n", _pid);
		n++;
		hold_parent(FIRST_STEP_IS_LOCAL, SCHEMA_CHANGE);
		child_id = SEEN(CHILD) & NEW_ID
	};
		if
		:: d_step {
			MAY_HOLD_PARENT(0) && MAY_HOLD_CHILD ->
			printf("%d adds the column\n", _pid);
			assert(child_id == (SEEN(CHILD) & NEW_ID));
			child_id = 0;
			hold_parent(0, 0);
			hold_child();
			OWN.after[PARENT] = OWN.after[PARENT] | COLUMN;
			OWN.after[CHILD] = OWN.after[CHILD] | COLUMN
		}
		:: break
		fi
	:: d_step {
		n < STATEMENTS && MAY_HOLD_CHILD ->
		printf("%d truncates the child\n", _pid);
		n++;
		hold_child();
		OWN.after[CHILD] = OWN.after[CHILD] ^ NEW_ID
	}
	:: d_step {
		n < STATEMENTS && MAY_HOLD_CHILD && !(SEEN(PARENT) & NOT_NULL) ->
		printf("%d drops NOT NULL in the child\n", _pid);
		n++;
		hold_child();
		/* The bit 16 keeps the definition from being 0. */
		OWN.after[CHILD] = OWN.after[CHILD] & ~NOT_NULL | 16
	}
	:: d_step {
		n < STATEMENTS && MAY_HOLD_CHILD && !OTHER.holds[ROUTINE] &&
		    !SEEN(ROUTINE) ->
		printf("%d gives the child a default\n", _pid);
		n++;
#ifndef NEW_NEEDS_UNHELD
		OWN.uses[ROUTINE] = OWN.uses[ROUTINE] || !(SEEN(CHILD) & CALLS);
#endif
		hold_child();
		OWN.after[CHILD] = OWN.after[CHILD] | CALLS
	}
	:: d_step {
		n < STATEMENTS && !OTHER.holds[ROUTINE] && !OTHER.uses[ROUTINE] &&
#ifndef DEPENDENT_UNCLAIMED
		    (!(SEEN(CHILD) & CALLS) || MAY_HOLD_CHILD) &&
#endif
		    !SEEN(ROUTINE) ->
		printf("%d drops the routine with CASCADE\n", _pid);
		n++;
		hold(ROUTINE);
		OWN.after[ROUTINE] = DROPPED;
		if
		:: SEEN(CHILD) & CALLS ->
			hold_child();
			OWN.after[CHILD] = OWN.after[CHILD] & ~CALLS
		:: else
		fi
	}
	:: d_step {
		n < STATEMENTS && !has_copy && !OWN.holds[PARENT] ->
		printf("%d binds LIKE\n", _pid);
		n++;
		copy = committed[PARENT] & COLUMN
	};
		if
		:: d_step {
			FREE(SCHEMA_CHANGE) ->
			printf("%d locks the source of LIKE\n", _pid);
#ifndef SOURCE_UNLOCKED
			OWN.modes = OWN.modes | DEFINITION_READ;
#endif
#ifndef SOURCE_UNCOMPARED
			copy = committed[PARENT] & COLUMN;
#endif
			has_copy = 1
		}
		:: break
		fi
	:: d_step {
		n < STATEMENTS && MAY_HOLD_PARENT(0) &&
		    FREE(SCHEMA_CHANGE | WRITE_RULE | ROW_EXCLUSIVE) ->
		printf("%d creates an index\n", _pid);
		n++;
		hold_parent(0, INDEX_MODE);
		OWN.indexes = 1
	}
	:: d_step {
		n < STATEMENTS && MAY_HOLD_PARENT(1) && FREE(RULE_CONFLICTS) ->
		printf("%d creates a trigger\n", _pid);
		n++;
		hold_parent(1, RULE_MODE);
		OWN.adds_rule = 1
	}
	:: d_step {
		n < STATEMENTS &&
		    FREE(SCHEMA_CHANGE | WRITE_RULE | NEW_INDEX | SHARE) ->
		printf("%d locks in ROW EXCLUSIVE mode\n", _pid);
		n++;
		OWN.modes = OWN.modes | ROW_EXCLUSIVE
	}
	:: d_step {
		n < STATEMENTS &&
		    FREE(SCHEMA_CHANGE | WRITE_RULE | ROW_EXCLUSIVE) ->
		printf("%d locks in SHARE mode\n", _pid);
		n++;
		OWN.modes = OWN.modes | SHARE
	}
	:: atomic { publish(); forget(); break }
	:: break
	od;
	atomic { forget() }
}
