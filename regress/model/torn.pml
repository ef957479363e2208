/*
 * An election after some logs were torn (storage/raft/torn.h).
 *
 * A majority has acknowledged the last entry. Then any replicas restart with a torn
 * log, and any of those lose that entry, but one holder keeps it. Answers arrive in
 * any order, and a replica may restart once more. The wait never expires.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

#ifndef N
#define N 3
#endif

#define BIT(i)      (1 << (i))
#define ALL         (BIT(N) - 1)
#define ONE(m, i)   (((m) >> (i)) & 1)
#define COUNT(m)    (ONE(m, 0) + ONE(m, 1) + ONE(m, 2) + ONE(m, 3))
#define MAJORITY(m) (2 * COUNT(m) > N)

byte holders, torn;
byte answered[4];
bool restarted;

#ifdef ANY_QUORUM
#define COMPARED(i) MAJORITY(answered[i] | BIT(i))
#else
#define COMPARED(i) ((answered[i] | BIT(i)) == ALL)
#endif

#ifdef OWN_LOG_ONLY
#define KNOWN(i) BIT(i)
#else
#define KNOWN(i) (answered[i] | BIT(i))
#endif

#ifdef TORN_ARE_SILENT
#define ANSWERS(j) (!ONE(torn, j))
#else
#define ANSWERS(j) true
#endif

#ifdef NOT_STORED
#define STILL_TORN(i) (torn & ~BIT(i))
#else
#define STILL_TORN(i) torn
#endif

#define VOTES(i, c)                                                            \
	(i < N && (!ONE(torn, i) || COMPARED(i)) &&                            \
	    (ONE(holders, c) || !(holders & KNOWN(i))))
#define WINS(c)                                                                \
	(VOTES(c, c) &&                                                        \
	    2 * (VOTES(0, c) + VOTES(1, c) + VOTES(2, c) + VOTES(3, c)) > N)

#define ASK(i, j)                                                              \
	:: d_step {                                                            \
		ONE(torn, i) && i != j && j < N && ANSWERS(j) &&               \
		!ONE(answered[i], j) && !COMPARED(i) ->                        \
		answered[i] = answered[i] | BIT(j)                             \
	}

#define STEPS(i)                                                               \
	ASK(i, 0) ASK(i, 1) ASK(i, 2) ASK(i, 3)                                \
	:: d_step {                                                            \
		ONE(torn, i) && !restarted ->                                  \
		restarted = true; answered[i] = 0; torn = STILL_TORN(i)        \
	}                                                                      \
	:: WINS(i) -> assert(ONE(holders, i)); break

init
{
	byte lost;

	atomic {
		select(holders : 0 .. ALL);
		select(torn : 0 .. ALL);
		select(lost : 0 .. ALL);
		MAJORITY(holders) && holders & ~(lost & torn);
		holders = holders & ~(lost & torn);
		lost = 0
	}
	do
	STEPS(0)
	STEPS(1)
	STEPS(2)
	STEPS(3)
	:: else -> assert(false) /* no replica can ever be elected */
	od
}
