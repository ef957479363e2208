/*
 * A copy that is made anew, between leaders of different ballots (doc/internals/resync.md).
 * It takes the state of whichever leader it reaches, and leader
 * and copy tell each other what is committed without a majority being asked.  Still
 * no two members commit different entries at one index.  And a voter to whom no entries
 * can be sent any more can take the state instead: the leader may have nobody else.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * Of three voters any two are a majority, so an election or a commit is one step of
 * two of them.  An entry is its ballot; what is committed is applied.
 */

#define LEARNER 3 /* behind the voters */
#define ENTRIES 3
#ifndef CAMPAIGNS
#define CAMPAIGNS 3
#endif

typedef member {
	byte promised;
	bit leads;             /* as far as it knows, in that ballot */
	byte log[ENTRIES + 1]; /* by index; 0 behind the last */
	byte last;
	byte committed;
};
member m[LEARNER + 1];

byte ballots;
byte chosen[ENTRIES + 1]; /* what anybody has committed */
byte x;                   /* of loops; 0 between steps */

#define TOP(i)        m[i].log[m[i].last]
#define SAME(i, j, k) (m[i].log[k] == m[j].log[k])
#define ACCEPTS(j, i) (m[i].leads && m[j].promised <= m[i].promised)

inline follow(j, ballot)
{
	m[j].promised = (m[j].promised < ballot -> ballot : m[j].promised);
	m[j].leads = 0
}

inline commit(i, k)
{
	for (x : 1 .. k) {
		assert(!chosen[x] || chosen[x] == m[i].log[x]);
		chosen[x] = m[i].log[x]
	}
	x = 0;
	m[i].committed = (m[i].committed < k -> k : m[i].committed)
}

/* j's log, from that index on, becomes i's up to another. */
inline overwrite(j, i, from, upto)
{
	for (x : from .. ENTRIES) {
		m[j].log[x] = (x <= upto -> m[i].log[x] : 0)
	}
	x = 0;
	m[j].last = upto
}

/* ---- Raft ---- */

inline elect(i, j)
{
	d_step {
		ballots < CAMPAIGNS && (TOP(i) > TOP(j) ||
		    (TOP(i) == TOP(j) && m[i].last >= m[j].last)) ->
		printf("%d is elected by %d\n", i, j);
		ballots++;
		follow(i, ballots);
		follow(j, ballots);
		m[i].leads = 1
	}
}

inline append(i)
{
	d_step {
		m[i].leads && m[i].last < ENTRIES ->
		m[i].last++;
		printf("%d appends entry %d\n", i, m[i].last);
		TOP(i) = m[i].promised
	}
}

/* What a member knows to be committed it does not compare. */
#define HAS(j, i, k) (k <= m[j].committed || SAME(i, j, k))
inline send(i, j, k)
{
	d_step {
		ACCEPTS(j, i) && k <= m[i].last && HAS(j, i, k - 1) ->
		printf("%d sends entry %d to %d\n", i, k, j);
		follow(j, m[i].promised);
		if
		:: !HAS(j, i, k) ->
			assert(m[j].log[k - 1] <= m[i].promised);
			overwrite(j, i, k, k)
		:: else
		fi;
		commit(j, (k < m[i].committed -> k : m[i].committed));
		if
		:: j != LEARNER && m[i].log[k] == m[i].promised -> commit(i, k)
		:: else
		fi
	}
}

/* ---- the copy ---- */

/* As of any index that the leader has applied: it may not have got further. */
inline adopt(i, k)
{
	d_step {
		m[i].leads && k <= m[i].committed && k >= m[LEARNER].committed ->
		printf("the learner adopts the state of %d at %d\n", i, k);
#ifndef UNPROMISED
		follow(LEARNER, m[i].log[k]);
#endif
		overwrite(LEARNER, i, 1, k);
		commit(LEARNER, k)
	}
}

#ifdef PAGE_BY_INDEX
#define IS_PAGES(i, k) true
#else
#define IS_PAGES(i, k) SAME(i, LEARNER, k)
#endif
inline page(i, k)
{
	d_step {
		m[i].leads && k <= m[i].committed && k <= m[LEARNER].last &&
		    IS_PAGES(i, k) ->
		printf("the learner gets a page of %d at %d\n", i, k);
		commit(LEARNER, k)
	}
}

#ifdef ANSWER_BY_INDEX
#define IS_OWN(i, k) true
#else
#define IS_OWN(i, k) SAME(i, LEARNER, k)
#endif
inline learn(i, k)
{
	d_step {
		ACCEPTS(LEARNER, i) && k <= m[LEARNER].committed &&
		    k <= m[i].last && IS_OWN(i, k) ->
		printf("%d hears that the learner has applied %d\n", i, k);
		commit(i, k)
	}
}

/* ---- a voter that is behind ---- */

#ifdef UP_TO_DATE
#define KEEPS(j, i, k)                                                         \
	(TOP(j) > m[i].log[k] || (TOP(j) == m[i].log[k] && m[j].last > k))
#endif
#ifdef BY_LENGTH
#define KEEPS(j, i, k) (m[j].last > k)
#endif
#ifdef ANY_STATE
#define KEEPS(j, i, k) false
#endif
#if !defined(KEEPS)
#define KEEPS(j, i, k) (m[j].last > k && SAME(i, j, k))
#endif
/* The leader may be deposed, and may have cut its log up to k. */
inline replace(i, j, k)
{
	d_step {
		m[i].leads && k <= m[i].committed && k >= m[j].committed &&
		    !m[j].leads ->
		if
		:: KEEPS(j, i, k) -> assert(HAS(j, i, k))
		:: else ->
			printf("%d adopts the state of %d at %d\n", j, i, k);
			follow(j, m[i].log[k]);
			overwrite(j, i, 1, k);
			commit(j, k)
		fi
	}
}

#define AT(i, j, l, k)                                                         \
	:: send(i, j, k)                                                       \
	:: send(i, l, k)                                                       \
	:: send(i, LEARNER, k)                                                 \
	:: replace(i, j, k)                                                    \
	:: replace(i, l, k)                                                    \
	:: adopt(i, k)                                                         \
	:: page(i, k)                                                          \
	:: learn(i, k)
#define STEPS(i, j, l)                                                         \
	:: elect(i, j)                                                         \
	:: elect(i, l)                                                         \
	:: append(i)                                                           \
	AT(i, j, l, 1)                                                         \
	AT(i, j, l, 2)                                                         \
	AT(i, j, l, 3)

init
{
	do
	STEPS(0, 1, 2)
	STEPS(1, 0, 2)
	STEPS(2, 0, 1)
	od
}
