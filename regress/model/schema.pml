/*
 * A transaction changes a table's definition, takes a name and writes rows
 * (doc/internals/schema-changes.md).  Its gateway may crash at any step, its
 * lock may be lost while it runs, and its proposals may arrive late or never.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * Each catalog entry and the commit of the rows are atomic.  Catalog entries are
 * conditional on `turn`, so that each applies only to the catalog that it was
 * decided on.
 */

#define RESOLVERS 2

mtype = { none, committed, aborted };

/* The catalog. */
byte turn;
bit record;    /* the transaction's record and holds */
bit published;
bit version;   /* of the table; the hold raises it */
bit name_taken; /* by another transaction */

/* The rows. */
mtype outcome = none;
bit locked;
bit rows;      /* of the transaction */
bit validated; /* the transaction has checked the table's rows */

/* Proposals of the owner that have not arrived; 0: none, else 1 + their turn. */
byte late_stage, late_publish;
bit late_commit;

bit has_rows;
bit passive; /* the first hold leaves the version as it is */
mtype told = none;

inline finish(commit)
{
	turn++;
	if
	:: record && commit ->
		assert(!name_taken);
		published = 1
	:: else
	fi;
	/* All or nothing, and as the client was told. */
	assert(!record || !has_rows || published == rows);
	assert(told != committed || published);
	assert(told != aborted || !published);
	record = 0
}

inline roll_back()
{
	atomic {
		printf("the owner rolls back\n");
		if
#ifdef UNDO_OUT_OF_TURN
		:: !record
		:: record -> finish(0)
#else
		:: finish(0)
#endif
		fi;
		told = aborted;
		locked = 0
	}
}

active proctype owner()
{
	if
	:: has_rows = 1
	:: skip
	fi;
	if
	:: passive = 1
	:: skip
	fi;
	locked = 1;
	atomic { !name_taken -> late_stage = 1 + turn };
	if
	:: record
	:: roll_back(); goto end
	fi;
	if
	:: !passive -> validated = 1
	:: passive
	:: atomic {
		passive && record ->
		printf("a later statement adds a constraint\n");
		turn++;
#ifndef STAYS_PASSIVE
		version = 1;
#endif
		validated = 1
	}
	fi;
	if
	:: roll_back()
	:: !has_rows ->
		atomic { record -> late_publish = 1 + turn };
		if
		:: atomic { published -> told = committed }
		:: skip
		fi
	:: has_rows ->
		atomic { record -> late_commit = 1 };
		if
		:: atomic { rows -> told = committed };
			atomic { finish(1) }
		:: !late_commit && !rows -> roll_back()
#ifdef UNKNOWN_UNDONE
		:: atomic { finish(0) }
#else
		:: printf("the outcome is unknown\n")
#endif
		fi
	fi;
end:
	locked = 0
}

/* Delivers proposals, and loses the lock with a leader or a gateway. */
active proctype network()
{
	do
	:: d_step {
		late_stage ->
		if
		:: late_stage == 1 + turn ->
			printf("the hold is stored\n");
			assert(told != aborted);
			turn++;
			record = 1;
			version = !passive
		:: else
		fi;
		late_stage = 0
	}
	:: atomic {
		late_publish ->
		if
		:: late_publish == 1 + turn -> finish(1)
		:: else
		fi;
		late_publish = 0
	}
	:: d_step {
		late_commit ->
		if
		:: outcome == none ->
			printf("the rows are committed\n");
			assert(record);
			rows = 1;
#ifndef OUTCOME_UNWRITTEN
			outcome = committed
#endif
		:: else
		fi;
		late_commit = 0
	}
	:: d_step { locked -> printf("the lock is lost\n"); locked = 0 }
	:: d_step {
#ifdef EXPIRED
		outcome == committed ->
#else
		outcome == committed && !record ->
#endif
		printf("the outcome row expires\n");
		outcome = none
	}
	od
}

active [RESOLVERS] proctype resolver()
{
	mtype found;

	record;
	atomic {
		outcome != none || !locked ->
#ifndef ABORT_UNRECORDED
		if
		:: outcome == none -> outcome = aborted
		:: else
		fi;
#endif
		found = outcome
	};
	atomic {
		record ->
		printf("another session ends the transaction\n");
		finish(found == committed)
	}
}

/* It has planned a write with the old definition. */
active proctype writer()
{
	atomic {
#ifndef UNFENCED
		version == 0 ->
#endif
		printf("a row of the old definition is written\n");
		assert(!validated)
	}
}

active proctype rival()
{
	atomic {
#ifdef NAMES_UNHELD
		!published ->
#else
		!published && !record ->
#endif
		printf("another transaction takes the name\n");
		turn++;
		name_taken = 1
	}
}
