/* DROP TYPE beside another session's temporary table; see README.md. */
#define OWNER     1	/* the worker of the table's session */
#define BYSTANDER 2

bool committed, current;	/* the table exists; in the open transaction */

byte roster = OWNER | BYSTANDER, pending;
bool posted, found;

mtype = { IDLE, ASKING, DECIDED, DROPPED, FAILED };
mtype change = IDLE;

/* For the claims. */
bool excused;		/* the table is newer than the DROP, or its worker was silent */
bool existed;		/* at some time during the DROP */

#if defined(DROP_UNCOMMITTED)
#define STORES current
#elif defined(CREATE_UNCOMMITTED)
#define STORES committed
#else
#define STORES (committed || current)
#endif

active proctype world() {
	do
	:: atomic { !current && change != DROPPED ->
		current = true;
		if :: change != IDLE -> excused = true; existed = true :: else fi }
	:: current = false
	:: committed = current
	:: current = committed
	:: atomic { change == IDLE ->
		existed = committed || current;
#ifdef UNASKED
		change = DECIDED
#else
		change = ASKING
#endif
		}
	:: atomic { change == ASKING && !posted -> posted = true; pending = roster }
	:: atomic { pending & OWNER -> pending = pending & ~OWNER; found = STORES }
	:: atomic { pending & BYSTANDER -> pending = pending & ~BYSTANDER }
	/* Silent workers leave the roster, and may return. */
	:: atomic { roster = roster & ~OWNER; pending = pending & ~OWNER; excused = true }
	:: atomic { roster = roster & ~BYSTANDER; pending = pending & ~BYSTANDER }
	:: roster = roster | OWNER
	:: roster = roster | BYSTANDER
	/* A new relay has lost the letter, and the sender repeats it. */
	:: atomic { change == ASKING ->
		posted = false; pending = 0; found = false;
#ifdef ROSTER_FORGOTTEN
		roster = 0
#endif
		}
	:: atomic { change == ASKING && posted && !pending ->
		assert(!found || existed);
		change = (found -> FAILED : DECIDED) }
	/* The sender's deadline passes. */
	:: atomic { change == ASKING ->
#ifdef TIMEOUT_PASSES
		change = DECIDED
#else
		change = FAILED
#endif
		}
	:: atomic { change == DECIDED -> change = DROPPED }
	:: assert(change != DROPPED || excused || (!committed && !current))
	od
}
