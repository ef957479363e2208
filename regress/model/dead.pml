/*
 * Declaring a node dead (doc/internals/self-repair.md).
 *
 * Three observers time the silence of one node. Their links to it fail one by
 * one, they restart, and they may be isolated. The catalog leader reads
 * the catalog, asks the observers one after the other, and proposes. A leader
 * may be replaced at any step.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

#define N     3
#define AFTER 2

bit ever[N];    /* it has reached the node since it started */
byte silent[N]; /* its timer */
byte truth[N];  /* ticks of a working network since it reached the node */
bit maintenance;

bit surveys, changed; /* the catalog has changed since the survey began */
byte next, answers, expired, vetoes;
byte rightly; /* answers whose `truth` was at least AFTER */
bit reached;  /* an observer answered while it was in contact */

inline forget()
{
	surveys = 0; changed = 0; next = 0; answers = 0; expired = 0;
	vetoes = 0; rightly = 0; reached = 0
}

inline decide()
{
	if
	:: (true
#ifndef BY_MINORITY
	    && answers * 2 > N
#endif
#ifdef BY_ONE
	    && expired > 0
#else
	    && expired * 2 > answers
#endif
#ifndef NO_VETO
	    && !vetoes
#endif
#ifndef UNCONDITIONAL
	    && !changed
#endif
	   ) ->
		printf("the node is declared dead\n");
		assert(rightly >= 2 && !reached && !maintenance)
	:: else
	fi;
	forget()
}

#ifdef WHILE_ISOLATED
#define ISOLATED_TICK 1
#else
#define ISOLATED_TICK 0
#endif
#define COUNT(timer, n) timer = timer + (timer < AFTER -> n : 0)

/* It gets an answer, gets none, is isolated, or restarts. */
#define OBSERVER(i)                                                            \
	:: d_step { ever[i] = 1; silent[i] = 0; truth[i] = 0 }                 \
	:: d_step { COUNT(silent[i], 1); COUNT(truth[i], 1) }                  \
	:: COUNT(silent[i], ISOLATED_TICK)                                     \
	:: d_step { ever[i] = 0; silent[i] = 0 }

init
{
	do
	OBSERVER(0)
	OBSERVER(1)
	OBSERVER(2)
	:: d_step { !maintenance -> maintenance = 1; changed = surveys }
	:: d_step { !surveys && !maintenance -> surveys = 1 }
	:: d_step { surveys -> forget() } /* another leader */
	:: d_step { surveys && next < N -> next++ } /* no answer */
	:: d_step {
		surveys && next < N ->
		answers++;
		expired = expired + (silent[next] >= AFTER);
		vetoes = vetoes || (ever[next] && silent[next] < AFTER);
		rightly = rightly + (truth[next] >= AFTER);
		reached = reached || (ever[next] && !truth[next]);
		next++
	   }
	:: d_step { next == N -> decide() }
	od
}
