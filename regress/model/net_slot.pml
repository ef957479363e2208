/*
 * The start of a slot of net changes (doc/internals/logical-replication.md). Two
 * writers make changes that row versions do not describe, so neither may commit
 * above the slot's start. The relay reaches the gateway of writer 0, whose COMMIT
 * must succeed, and has dropped that of writer 1 and that of a rewrite, whose new
 * table no leader fences.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

#define CREATED  1
#define FENCED   2
#define FINISHED 3

#if defined(GATEWAY_UNCHECKED)
#define REFUSES false
#elif defined(BINDS_LATE)
#define REFUSES (known[_pid] == FINISHED)
#else
#define REFUSES (known[_pid] >= FENCED)
#endif

byte catalog;
byte known[2];    /* the catalog of each writer's gateway */
bit fenced;       /* the group's leader knows the fence */
bit logged;
bit changed[2];   /* the transaction is open, and has made its change */
byte prepared;
bit sealed;       /* the catalog says that the rewrite is committing */
bit cut_off = 1;  /* another gateway and its shard reach only each other */
bit started;      /* later commits are above the slot's start */

active [2] proctype writer()
{
	bit names_fence;

	atomic {
#ifndef WRITE_UNCHECKED
		if
		:: known[_pid] >= CREATED -> goto done
		:: else
		fi;
#endif
		changed[_pid] = 1
	}
	atomic {
		if
		:: REFUSES -> goto refused
		:: else -> names_fence = (known[_pid] >= FENCED)
		fi
	}
	atomic {
#ifndef LEADER_UNCHECKED
		if
		:: fenced && !names_fence -> goto refused
		:: else
		fi;
#endif
		prepared++
	}
	atomic { assert(!started); prepared--; goto done }
refused:
	assert(_pid == 1);
done:	changed[_pid] = 0
}

/* This writer's shard logs no fence until the partition heals. */
active proctype isolated()
{
end:	do
	:: atomic { cut_off -> assert(!started) }
	:: cut_off = 0; break
	od
}

active proctype rewrite()
{
end:	atomic {
#ifndef SEAL_UNCHECKED
		catalog < FENCED;
#endif
		sealed = 1
	}
	atomic { assert(!started); sealed = 0 }
}

active proctype polls()
{
end:	do
	:: atomic { known[0] < catalog -> known[0]++ }
	:: atomic { known[1] < catalog -> known[1]++ }
	od
}

active proctype creator()
{
#ifdef STARTS_EARLY
	started = 1;
#endif
	catalog = CREATED;
#ifndef NO_WAIT
	known[0] == CREATED && !changed[0];
#endif
	catalog = FENCED;
#ifndef CUT_OFF_SKIPPED
	!cut_off;
#endif
#ifndef SEALED_PASSED
	!sealed;
#endif
	atomic { fenced = 1; logged = 1 }
#ifndef PREPARED_PASSED
	prepared == 0;
#endif
	started = 1;
	catalog = FINISHED;
#ifdef SWITCH_UNFENCES
	fenced = 0
#endif
}

active proctype election()
{
#ifdef UNLOGGED
	fenced = 0
#else
	fenced = logged
#endif
}
