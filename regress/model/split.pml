/*
 * One key is handed over from an old Raft group to a new one on the same three nodes
 * (doc/internals/groups.md, "The handover").  The key may belong to a range that splits
 * off or to a table that leaves.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * Raft itself is taken as given: each group has one committed log, and the old group's
 * leader has a tail that is committed or lost.  A row is the set of writes that it has
 * seen.  Both groups use the same row on a node.
 */

#define NODES 3
#ifndef RESYNCS
#define RESYNCS 1
#endif
#ifndef RESTARTS
#define RESTARTS 1
#endif

/* Rows. */
#define MISSING 0
#define FIRST   1
#define RETRIED 2 /* an operation that the gateway sends twice */
#define PART    4 /* a prepared write */
#define LATER   8 /* a write to the new group */

mtype = { write, prepare, resolve, fence };

typedef node {
	byte row;
	byte applied;     /* of the old group's log */
	bit incomplete;   /* a snapshot of the old group is being installed */
	bit knows;        /* its catalog has the arrival */
	bit started;      /* it has a complete replica of the new group ... */
	bit flushed;      /* ... on disk ... */
	bit told;         /* ... and has told the old group's leader */
	byte new_applied; /* of the new group's log */
	bit lost;
};
node m[NODES];

/* The old group's log counts from 1; entries behind `committed` are the leader's tail. */
mtype entry[6];
byte value[6]; /* the row after each entry */
byte last, committed;
byte fence_at, write_at, prepare_at, resolve_at; /* 0: not in the log */
byte leader;

byte new_value[3];
byte new_last;

byte current = FIRST; /* all committed writes */
byte attempts = 2;    /* of RETRIED, on their way to the old group */
bit rerouted, repeated, done, arrived;
byte resyncs = RESYNCS, restarts = RESTARTS, elections = 1, losses = 1;

#define LIVE(i)      (!m[i].lost)
#define FENCED(i)    (fence_at && m[i].applied >= fence_at)
#define CAN_LEAD(i)  (LIVE(i) && !m[i].incomplete && m[i].applied == committed)
#define SERVES       (LIVE(leader) && !m[leader].incomplete)
#define HAS(i)       (LIVE(i) && m[i].started)
#define SAFE(i)      (HAS(i) && m[i].flushed)
#define EXPECTED(i)  (m[i].new_applied -> new_value[m[i].new_applied] : value[committed])
#define IS_RIGHT(i)  (!HAS(i) || m[i].row == EXPECTED(i))

inline check()
{
	assert(IS_RIGHT(0) && IS_RIGHT(1) && IS_RIGHT(2));
	/* Never fewer replicas than the disks that may still be lost, and one. */
	assert(!arrived || SAFE(0) + SAFE(1) + SAFE(2) > losses)
}

/* ---- the old group's leader ---- */

inline append(kind, adds, at)
{
	last++;
	entry[last] = kind;
	value[last] = value[last - 1] | adds;
	at = last;
	printf("the leader appends %e\n", kind)
}

#ifdef WRITES_ON
#define ACCEPTS (!FENCED(leader))
#else
#define ACCEPTS (!fence_at)
#endif
#ifdef REFUSED_AT_APPEND
#define HAS_LEFT fence_at
#else
#define HAS_LEFT FENCED(leader)
#endif
#ifdef REROUTED
#define MAY_REROUTE arrived
#else
#define MAY_REROUTE false
#endif
#ifdef WITH_PARTS
#define NO_PART true
#else
#ifdef APPLIED_PARTS
#define NO_PART (!prepare_at || prepare_at > m[leader].applied || resolve_at)
#else
#define NO_PART (!prepare_at || resolve_at)
#endif
#endif

inline commit()
{
	committed++;
	printf("entry %d is committed\n", committed);
	if
	:: value[committed] != value[committed - 1] ->
		assert(!fence_at || fence_at > committed);
		assert(!(entry[committed] == write && (current & RETRIED)));
		current = value[committed]
	:: else
	fi
}

#define FORGET(at) at = (at > committed -> 0 : at)
inline elect(i)
{
	d_step {
		CAN_LEAD(i) && i != leader && (elections || !SERVES) ->
		printf("%d leads the old group; the tail is lost\n", i);
		elections = 0;
		leader = i;
		do
		:: last > committed -> entry[last] = 0; value[last] = 0; last--
		:: else -> break
		od;
		FORGET(fence_at);
		FORGET(write_at);
		FORGET(prepare_at);
		FORGET(resolve_at)
	}
}

/* ---- a replica of the old group ---- */

#ifdef INCOMPLETE_STARTS
#define IS_WHOLE(i) true
#else
#define IS_WHOLE(i) (!m[i].incomplete)
#endif
#ifdef LATE_START
#define IN_TIME(i) true
#else
#define IN_TIME(i) (!m[i].knows)
#endif
/* A table that has left the group before, and returned, is fenced in a replica that
 * has applied nothing since. */
#ifdef EARLIER_FENCE
#define HAS_FENCE(i) (FENCED(i) || !m[i].applied)
#else
#define HAS_FENCE(i) FENCED(i)
#endif
#define MAY_START(i) (HAS_FENCE(i) && IS_WHOLE(i) && IN_TIME(i) && !m[i].started)
#ifdef LATE_WRITES
#define WRITES(i) true
#else
#define WRITES(i) (!m[i].knows)
#endif
inline apply(i)
{
	d_step {
		LIVE(i) && m[i].applied < committed ->
		m[i].applied++;
		printf("%d applies entry %d\n", i, m[i].applied);
		if
		:: value[m[i].applied] != value[m[i].applied - 1] && WRITES(i) &&
		    !m[i].incomplete ->
			m[i].row = value[m[i].applied]
		:: entry[m[i].applied] == fence && MAY_START(i) ->
			m[i].started = 1
		:: else
		fi;
		check()
	}
}

#ifdef ONLY_AT_FENCE
#define IS_ASKED false
#else
#define IS_ASKED true
#endif
inline start(i)
{
	d_step {
		LIVE(i) && IS_ASKED && MAY_START(i) ->
		printf("%d starts the new group on request\n", i);
		m[i].started = 1;
		check()
	}
}

inline flush(i)
{
	d_step { HAS(i) && !m[i].flushed -> m[i].flushed = 1 }
}

#ifdef UNFLUSHED
#define TELLS(i) HAS(i)
#else
#define TELLS(i) SAFE(i)
#endif
inline tell(i)
{
	d_step {
		TELLS(i) && !m[i].told && !done ->
		printf("%d reports that it has started the new group\n", i);
		m[i].told = 1
	}
}

#ifdef READS_ON
#define BY_FENCE(i) false
#else
#define BY_FENCE(i) FENCED(i)
#endif
#ifdef READS_BY_FENCE
#define BY_CATALOG(i) false
#else
#define BY_CATALOG(i) m[i].knows
#endif
/* The leader's read is linearizable.  Any other replica's may be old. */
#define READS(i) (LIVE(i) && !m[i].incomplete && !BY_FENCE(i) && !BY_CATALOG(i))
inline read(i)
{
	d_step {
		READS(i) && (m[i].row == MISSING ||
		    (i == leader && CAN_LEAD(i) && m[i].row != current)) ->
		printf("%d answers a read with %d\n", i, m[i].row);
		assert(false)
	}
}

/* ---- a snapshot of the old group ---- */

#ifdef STARTED_CLEARED
#define REPLACES(i) (!m[i].knows)
#else
#define REPLACES(i) (!m[i].knows && !m[i].started)
#endif
inline resync(i)
{
	d_step {
		resyncs && LIVE(i) && i != leader && CAN_LEAD(leader) &&
		    !m[0].incomplete && !m[1].incomplete && !m[2].incomplete ->
		printf("%d installs the old group's state\n", i);
		resyncs--;
		m[i].incomplete = 1;
		m[i].applied = committed;
		m[i].row = (REPLACES(i) -> MISSING : m[i].row);
		check()
	}
}

#ifdef FROZEN_UNSENT
#define SENDS (!m[leader].knows && !FENCED(leader))
#else
#define SENDS (!m[leader].knows)
#endif
#ifdef ANY_CATALOG
#define AS_NEW(i) true
#else
#define AS_NEW(i) (m[i].knows >= m[leader].knows)
#endif
inline page(i)
{
	d_step {
		LIVE(i) && m[i].incomplete && SERVES && AS_NEW(i) &&
		    m[i].applied <= m[leader].applied ->
		printf("%d installs the old group's rows\n", i);
		m[i].row = (REPLACES(i) && SENDS -> m[leader].row : m[i].row);
		m[i].applied = m[leader].applied;
		m[i].incomplete = 0;
		check()
	}
}

/* ---- the new group ---- */

#ifdef OPENS_EARLY
#define OPEN(i) (LIVE(i) && (m[i].knows || m[i].started))
#else
#define OPEN(i) (LIVE(i) && m[i].knows)
#endif
#define UP(i) (OPEN(i) && m[i].started)
#ifdef EMPTY_LEADS
#define LEADS_NEW(i) (OPEN(i) && m[i].new_applied == new_last)
#else
#define LEADS_NEW(i) (UP(i) && m[i].new_applied == new_last)
#endif
#define NEW_QUORUM (UP(0) + UP(1) + UP(2) > NODES / 2)

inline new_write(adds)
{
	printf("the new group commits write %d\n", adds);
	assert(!(current & adds));
	current = current | adds;
	new_last++;
	new_value[new_last] = current
}

inline new_apply(i)
{
	d_step {
		UP(i) && m[i].new_applied < new_last ->
		m[i].new_applied++;
		m[i].row = new_value[m[i].new_applied];
		m[i].flushed = 1
	}
}

inline new_read(i)
{
	d_step {
		LEADS_NEW(i) && m[i].row != current ->
		printf("%d leads the new group and answers with %d\n", i, m[i].row);
		assert(false)
	}
}

inline new_clear(i)
{
	d_step {
		OPEN(i) && !m[i].started && m[i].row != MISSING ->
		printf("%d clears the row for the new group's snapshot\n", i);
		m[i].row = MISSING
	}
}

inline new_snapshot(i, from)
{
	d_step {
		OPEN(i) && !m[i].started && m[i].row == MISSING && LEADS_NEW(from) ->
		printf("%d installs the new group's snapshot from %d\n", i, from);
		m[i].row = m[from].row;
		m[i].new_applied = new_last;
		m[i].started = 1;
		m[i].flushed = 1;
		check()
	}
}

/* ---- the catalog, and faults ---- */

#ifdef ONE_IS_ENOUGH
#define ENOUGH (m[0].told + m[1].told + m[2].told > 0)
#else
#define ENOUGH (m[0].told + m[1].told + m[2].told > NODES / 2)
#endif

inline learn(i)
{
	d_step {
		LIVE(i) && arrived && !m[i].knows ->
		printf("%d learns of the arrival\n", i);
		m[i].knows = 1
	}
}

inline restart(i)
{
	d_step {
		restarts && LIVE(i) ->
		printf("%d restarts\n", i);
		restarts--;
		m[i].started = m[i].flushed;
#ifdef OLD_CATALOG
		m[i].knows = 0;
#else
		m[i].knows = arrived;
#endif
		check()
	}
}

inline lose(i)
{
	d_step {
		losses ->
		printf("%d loses its disk\n", i);
		losses--;
		m[i].lost = 1;
		m[i].row = 0;
		m[i].applied = 0;
		m[i].incomplete = 0;
		m[i].knows = 0;
		m[i].started = 0;
		m[i].flushed = 0;
		m[i].new_applied = 0;
		check()
	}
}

#define STEPS(i, j, k)                                                         \
	:: elect(i)                                                            \
	:: apply(i)                                                            \
	:: start(i)                                                            \
	:: flush(i)                                                            \
	:: tell(i)                                                             \
	:: read(i)                                                             \
	:: resync(i)                                                           \
	:: page(i)                                                             \
	:: new_apply(i)                                                        \
	:: new_read(i)                                                         \
	:: new_clear(i)                                                        \
	:: new_snapshot(i, j)                                                  \
	:: new_snapshot(i, k)                                                  \
	:: learn(i)                                                            \
	:: restart(i)                                                          \
	:: lose(i)
#define FINISHED(i) (!LIVE(i) || (UP(i) && m[i].row == current))

init
{
	d_step {
		value[0] = FIRST;
		m[0].row = FIRST;
		m[1].row = FIRST;
		m[2].row = FIRST
	}
	do
	STEPS(0, 1, 2)
	STEPS(1, 0, 2)
	STEPS(2, 0, 1)
	:: d_step {
		SERVES && attempts && !write_at && ACCEPTS ->
		attempts--;
		append(write, RETRIED, write_at)
	}
	:: d_step {
		!rerouted && attempts &&
		    ((SERVES && !write_at && HAS_LEFT) || MAY_REROUTE) ->
		printf("the gateway routes the operation afresh\n");
		attempts--;
		rerouted = 1
	}
	:: d_step { SERVES && !prepare_at && ACCEPTS -> append(prepare, 0, prepare_at) }
	:: d_step {
		SERVES && prepare_at && !resolve_at -> append(resolve, PART, resolve_at)
	}
	:: d_step { SERVES && !fence_at && NO_PART -> append(fence, 0, fence_at) }
	:: d_step { SERVES && committed < last -> commit(); check() }
	:: d_step { SERVES && FENCED(leader) && ENOUGH && !done -> done = 1 }
	:: d_step {
		done && !arrived ->
		printf("the catalog commits the arrival\n");
		arrived = 1;
		check()
	}
	:: d_step { NEW_QUORUM && !(current & LATER) -> new_write(LATER) }
	:: d_step {
		NEW_QUORUM && rerouted && !repeated ->
		repeated = 1;
		new_write(RETRIED)
	}
	/* Progress: when no step is left, the handover is over. */
	:: timeout -> assert(FINISHED(0) && FINISHED(1) && FINISHED(2)); break
	od
}
