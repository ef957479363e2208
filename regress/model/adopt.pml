/*
 * A table returns to the Raft group that it once left (doc/internals/groups.md,
 * "Adoption").  Its one row is frozen in the source group, and the target group on the
 * same three nodes takes it over with an Adopt entry.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * The target's log has only one possible content, so a replica's log is its length.
 * Of the source group only this is kept: whether a replica is complete and fenced.
 */

#define NODES 3
#ifndef RESYNCS
#define RESYNCS 2
#endif

/* The target's log. */
#define OLD_WRITE 1
#define LEAVE     2
#define ADOPT     3
#define NEW_WRITE 4

/* Rows. */
#define MISSING 0
#define OLD     1 /* as it left the target */
#define FROZEN  2
#define NEW     3

typedef node {
	byte row;
	bit frozen;     /* the source replica is complete and has the fence */
	byte last, applied;
	bit incomplete; /* a snapshot of the target is being installed */
	bit knows;      /* its catalog has the arrival */
	bit lost;
};
node m[NODES];

byte leader, committed = LEAVE;
bit serves = 1; /* the leader has committed an entry of its own */
bit reported, arrived;
byte resyncs = RESYNCS, elections = 1, losses = 1;

#define LIVE(i)  (!m[i].lost)
#define WHOLE(i) (LIVE(i) && !m[i].incomplete)
#define IS_RIGHT(i)                                                            \
	(!WHOLE(i) || m[i].last < ADOPT ||                                     \
	    m[i].row == (m[i].applied == NEW_WRITE -> NEW : FROZEN))
#define HAS(i) (WHOLE(i) && m[i].last >= ADOPT)
#define IS_REPAIRED(i) (LIVE(i) && m[i].incomplete && m[i].last >= ADOPT)

inline check()
{
	assert(IS_RIGHT(0) && IS_RIGHT(1) && IS_RIGHT(2));
	assert(!arrived || HAS(0) + HAS(1) + HAS(2) + IS_REPAIRED(0) +
	    IS_REPAIRED(1) + IS_REPAIRED(2) > losses)
}

/* ---- the source group ---- */

#ifdef SOURCE_CLEARED
#define MAY_CLEAR(i) true
#else
#define MAY_CLEAR(i) (m[i].last < ADOPT)
#endif
#define IS_FROZEN(i) (LIVE(i) && m[i].frozen)
inline source_resync(i)
{
	d_step {
		resyncs && LIVE(i) && !m[i].knows && MAY_CLEAR(i) &&
		    IS_FROZEN(0) && IS_FROZEN(1) && IS_FROZEN(2) ->
		printf("%d begins a snapshot of the source\n", i);
		resyncs--;
		m[i].frozen = 0;
		m[i].row = MISSING;
		check()
	}
}

inline source_page(i, from)
{
	d_step {
		LIVE(i) && !m[i].frozen && IS_FROZEN(from) &&
		    m[i].knows >= m[from].knows ->
		printf("%d installs the source's rows from %d\n", i, from);
		m[i].row = (m[i].knows -> m[i].row : m[from].row);
		m[i].frozen = 1;
		check()
	}
}

/* ---- the target's log ---- */

#ifdef WITHOUT_ROWS
#define HAS_ROWS(i) true
#else
#define HAS_ROWS(i) m[i].frozen
#endif
#ifdef BEFORE_LEAVE
#define IS_PAST(i) true
#else
#define IS_PAST(i) (m[i].applied >= LEAVE)
#endif
#ifdef LATE_HOLD
#define IN_TIME(i) true
#else
#define IN_TIME(i) (!m[i].knows)
#endif
#ifdef INCOMPLETE_HOLDS
#define IS_WHOLE(i) true
#else
#define IS_WHOLE(i) (!m[i].incomplete)
#endif
#define HOLDS(i) (HAS_ROWS(i) && IS_PAST(i) && IN_TIME(i) && IS_WHOLE(i))
#ifdef OLD_CATALOG
#define AS_NEW(i) true
#else
#define AS_NEW(i) (m[i].knows >= m[leader].knows)
#endif

inline follow(i)
{
	d_step {
		LIVE(i) && LIVE(leader) && m[i].last < m[leader].last &&
		    (m[i].last + 1 != ADOPT || HOLDS(i)) &&
		    (m[i].last + 1 < ADOPT || AS_NEW(i)) ->
		m[i].last++;
		printf("%d appends entry %d\n", i, m[i].last);
		check()
	}
}

inline commit(i)
{
	d_step {
		LIVE(leader) && i != leader && WHOLE(i) && m[i].last == m[leader].last &&
		    (!serves || committed < m[i].last) ->
		printf("%d commits entry %d with %d\n", leader, m[i].last, i);
		committed = m[i].last;
		serves = 1
	}
}

/* A leader that does not serve yet knows an entry to be committed only if a replica has
 * applied it. */
#ifdef NOT_INFERRED
#define INFERS(i) false
#else
#define INFERS(i) (i == leader && m[i].knows && m[i].applied < ADOPT)
#endif
#define IS_APPLIED(e) (m[0].applied > e || m[1].applied > e || m[2].applied > e)
#define IS_KNOWN(e)   (serves -> e < committed : IS_APPLIED(e))
inline apply(i)
{
	d_step {
		LIVE(i) && m[i].applied < m[i].last &&
		    (IS_KNOWN(m[i].applied) || INFERS(i)) ->
		m[i].applied++;
		printf("%d applies entry %d\n", i, m[i].applied);
		/* The catalog says whether the table is this group's. */
		if
		:: m[i].applied == OLD_WRITE && m[i].knows && !m[i].incomplete ->
			m[i].row = OLD
		:: m[i].applied == NEW_WRITE && m[i].knows && !m[i].incomplete ->
			m[i].row = NEW
		:: else
		fi;
		check()
	}
}

/* An incomplete replica has acknowledged nothing since its snapshot began. */
#define ACKNOWLEDGED(j) (m[j].incomplete -> m[j].applied : m[j].last)
inline elect(i, j)
{
	d_step {
		WHOLE(i) && LIVE(j) && i != leader && m[i].last >= ACKNOWLEDGED(j) &&
		    m[i].last >= committed && m[i].applied >= LEAVE &&
		    (elections || !LIVE(leader)) ->
		printf("%d is elected by %d\n", i, j);
		elections = 0;
		leader = i;
		serves = 0;
		m[0].last = (m[0].last > m[i].last -> m[i].last : m[0].last);
		m[1].last = (m[1].last > m[i].last -> m[i].last : m[1].last);
		m[2].last = (m[2].last > m[i].last -> m[i].last : m[2].last)
	}
}

/* ---- a snapshot of the target ---- */

#ifdef SENDS_AHEAD
#define SENDS true
#else
#define SENDS (m[leader].applied < ADOPT || m[leader].knows)
#endif
#define GIVES(i)                                                               \
	(LIVE(i) && i != leader && WHOLE(leader) && SENDS &&                   \
	    m[i].knows >= m[leader].knows && m[i].applied <= m[leader].applied)
/* It was sent the entry too late. */
#define MISSED(i) (m[i].knows && m[i].last == LEAVE && m[leader].applied >= ADOPT)
/* Other snapshots begin only while the two other replicas have all that is committed. */
#define IS_CURRENT(i) (WHOLE(i) && m[i].last >= committed)
#define IS_SPARE(i)   (IS_CURRENT(0) + IS_CURRENT(1) + IS_CURRENT(2) - IS_CURRENT(i) == 2)
inline resync(i)
{
	d_step {
		GIVES(i) && m[i].last <= m[leader].applied &&
		    (MISSED(i) || (resyncs && IS_SPARE(i))) ->
		printf("%d installs the target's state\n", i);
		resyncs = (MISSED(i) -> resyncs : resyncs - 1);
		m[i].incomplete = 1;
		m[i].last = m[leader].applied;
		m[i].applied = m[i].last;
		check()
	}
}

inline page(i)
{
	d_step {
		GIVES(i) && m[i].incomplete && m[i].last >= m[leader].applied ->
		printf("%d installs the target's rows\n", i);
		if
		:: m[i].knows -> m[i].row = (m[leader].knows -> m[leader].row : MISSING)
		:: else
		fi;
		m[i].applied = m[leader].applied;
		m[i].incomplete = 0;
		check()
	}
}

/* ---- the catalog, reads and faults ---- */

#ifdef ARRIVES_EARLY
#define HAS_SEEN(i) (m[i].last >= ADOPT)
#else
#define HAS_SEEN(i) (m[i].applied >= ADOPT)
#endif
#ifdef LEADER_REPORTS
#define MAY_REPORT(i) (i == leader && serves)
#else
#define MAY_REPORT(i) true
#endif
inline report(i)
{
	d_step {
		LIVE(i) && !reported && HAS_SEEN(i) && MAY_REPORT(i) ->
		printf("%d reports the adoption\n", i);
		reported = 1
	}
}

inline learn(i)
{
	d_step {
		LIVE(i) && arrived && !m[i].knows ->
		printf("%d learns of the arrival\n", i);
		m[i].knows = 1
	}
}

#ifdef READS_BEHIND
#define READS(i) (WHOLE(i) && m[i].knows)
#else
#define READS(i) (WHOLE(i) && m[i].knows && m[i].applied >= ADOPT)
#endif
inline read(i)
{
	d_step {
		READS(i) && m[i].row < FROZEN ->
		printf("%d answers a read with %d\n", i, m[i].row);
		assert(false)
	}
}

inline lose(i)
{
	d_step {
		losses ->
		printf("%d loses its disk\n", i);
		losses--;
		serves = (i == leader -> 0 : serves);
		m[i].lost = 1;
		m[i].row = 0;
		m[i].frozen = 0;
		m[i].last = 0;
		m[i].applied = 0;
		m[i].incomplete = 0;
		m[i].knows = 0;
		check()
	}
}

#define WITH(i, j)                                                             \
	:: source_page(i, j)                                                   \
	:: elect(i, j)
#define STEPS(i, j, k)                                                         \
	WITH(i, j)                                                             \
	WITH(i, k)                                                             \
	:: source_resync(i)                                                    \
	:: follow(i)                                                           \
	:: commit(i)                                                           \
	:: apply(i)                                                            \
	:: resync(i)                                                           \
	:: page(i)                                                             \
	:: report(i)                                                           \
	:: learn(i)                                                            \
	:: read(i)                                                             \
	:: lose(i)
#define LEADS       (LIVE(leader) && serves)
#define FINISHED(i) (!LIVE(i) || (WHOLE(i) && m[i].row == NEW))

init
{
	/* Node 2 lags in the target's log. */
	d_step {
		m[0].row = FROZEN; m[0].frozen = 1; m[0].last = LEAVE; m[0].applied = LEAVE;
		m[1].row = FROZEN; m[1].frozen = 1; m[1].last = LEAVE; m[1].applied = LEAVE;
		m[2].row = FROZEN; m[2].frozen = 1
	}
	do
	STEPS(0, 1, 2)
	STEPS(1, 0, 2)
	STEPS(2, 0, 1)
	:: d_step {
		LEADS && m[leader].last == LEAVE && HOLDS(leader) ->
		printf("%d appends Adopt\n", leader);
		m[leader].last = ADOPT;
		check()
	}
	:: d_step {
		reported && !arrived ->
		printf("the catalog commits the arrival\n");
		arrived = 1;
		check()
	}
	:: d_step {
		LEADS && m[leader].knows && m[leader].applied == ADOPT &&
		    m[leader].last == ADOPT ->
		printf("%d appends a write\n", leader);
		m[leader].last = NEW_WRITE
	}
	/* Progress: when no step is left, the adoption is over. */
	:: timeout -> assert(FINISHED(0) && FINISHED(1) && FINISHED(2)); break
	od
}
