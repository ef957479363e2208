/*
 * A placement is retired and removed, while a group that stays may get a part of a
 * transaction that it decides (doc/internals/rebalancing.md, "Retiring placements").
 * Once it is removed nobody can say how that ended: no such part is left then, and
 * none comes.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * Of three members any two are a majority, so an election or a commit is one step of
 * two of them.  A log is the ballot of its last entry, and how far the part is in it.
 */

#define MEMBERS 3
#ifndef CAMPAIGNS
#define CAMPAIGNS 3
#endif

/* How far the part is; within a ballot it only grows. */
#define NONE     0
#define PREPARED 1
#define RESOLVED 2

mtype = { in_use, retired, removed };

typedef member {
	byte promised;
	byte last;    /* ballot of its last entry */
	byte logged;  /* the part, by its log ... */
	byte applied; /* ... and by what it has applied of that */
	bit leads;    /* as far as it knows, in the ballot that it promised */
	bit serves;   /* its first entry is applied */
	bit knows;    /* that the placement is retired */
	bit told;     /* it has said so to the catalog's leader */
};
member m[MEMBERS];

mtype placement = in_use;
byte ballots;
byte committed = NONE;
bit all_clear; /* an answer that was sent, and may come at any time */

/* ---- the group that stays ---- */

inline follow(j, ballot)
{
	m[j].promised = ballot;
	m[j].leads = 0;
	m[j].serves = 0
}

#define BEHIND(i, j)                                                           \
	(m[i].last < m[j].last ||                                              \
	    (m[i].last == m[j].last && m[i].logged < m[j].logged))
inline elect(i, j)
{
	d_step {
		ballots < CAMPAIGNS && !BEHIND(i, j) ->
		printf("%d is elected by %d\n", i, j);
		ballots++;
		follow(i, ballots);
		follow(j, ballots);
		m[i].leads = 1;
		m[i].last = ballots
	}
}

#define ACCEPTS(j, i) (m[j].promised <= m[i].promised)
inline replicate(i, j)
{
	d_step {
		m[i].leads && ACCEPTS(j, i) ->
		printf("%d commits its log with %d\n", i, j);
		follow(j, m[i].promised);
		m[j].last = m[i].last;
		m[j].logged = m[i].logged;
		m[i].applied = m[i].logged;
		m[i].serves = 1;
		committed = m[i].logged;
		check()
	}
}

#ifdef PREPARES_ON
#define REFUSES(i) false
#else
#define REFUSES(i) m[i].knows
#endif
inline prepare(i)
{
	d_step {
		m[i].serves && m[i].logged == NONE && !REFUSES(i) ->
		printf("%d appends the part\n", i);
		m[i].logged = PREPARED
	}
}

inline resolve(i)
{
	d_step {
		m[i].serves && m[i].logged == PREPARED && placement != removed ->
		printf("%d appends its outcome\n", i);
		m[i].logged = RESOLVED
	}
}

/* What it knew of the catalog may not have been on its disk. */
inline restart(i)
{
	d_step {
		printf("%d restarts\n", i);
		follow(i, m[i].promised);
#ifdef OLD_CATALOG
		m[i].knows = 0
#else
		m[i].knows = (placement != in_use)
#endif
	}
}

/* ---- the catalog's leader, and what it is told ---- */

inline inform(i)
{
	d_step {
		placement == retired ->
		printf("%d says that it knows\n", i);
		m[i].knows = 1;
		m[i].told = 1
	}
}

#ifdef MAJORITY_KNOWS
#define ASKS (m[0].told + m[1].told + m[2].told > MEMBERS / 2)
#else
#define ASKS (m[0].told + m[1].told + m[2].told == MEMBERS)
#endif
#ifdef FROM_APPLY
#define HAS_COME(i) (m[i].applied != NONE)
#else
#define HAS_COME(i) (m[i].logged != NONE)
#endif
#ifdef UNTIL_APPEND
#define HAS_GONE(i) (m[i].logged == RESOLVED)
#else
#define HAS_GONE(i) (m[i].applied == RESOLVED)
#endif
#ifdef EARLY
#define SERVES(i) m[i].leads
#else
#define SERVES(i) m[i].serves
#endif
#ifdef UNCONFIRMED
#define CONFIRMS(j, i) true
#else
#define CONFIRMS(j, i) ACCEPTS(j, i)
#endif
inline answer(i, j)
{
	d_step {
		ASKS && m[i].knows && SERVES(i) && CONFIRMS(j, i) &&
		    (!HAS_COME(i) || HAS_GONE(i)) ->
		printf("%d says that it has no such part\n", i);
		all_clear = 1
	}
}

inline become(state)
{
	printf("the placement is %e\n", state);
	placement = state;
	check()
}

inline check()
{
	assert(!(placement == removed && committed == PREPARED))
}

#define WITH(i, j)                                                             \
	:: elect(i, j)                                                         \
	:: replicate(i, j)                                                     \
	:: answer(i, j)
#define STEPS(i, j, k)                                                         \
	WITH(i, j)                                                             \
	WITH(i, k)                                                             \
	:: prepare(i)                                                          \
	:: resolve(i)                                                          \
	:: restart(i)                                                          \
	:: inform(i)

init
{
	do
	STEPS(0, 1, 2)
	STEPS(1, 0, 2)
	STEPS(2, 0, 1)
	:: d_step { placement == in_use -> become(retired) }
	:: d_step { placement == retired && all_clear -> become(removed) }
	od
}
