/*
 * Three replicas pass a group's row locks from term to term
 * (doc/internals/locking.md). A log is its last term, and a set of locks is
 * the number of grants that it reflects. A node that stops leaves its locks
 * with the others, and returns without any.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define NODES 3
#define TERMS 4
#define NEXT(n) (((n) + 1) % NODES)

byte last[NODES] = 1;	/* the last term in the log */
byte voted[NODES] = 1;
byte term[NODES] = {1, 0, 0};	/* whose locks the node has; 0: none */
byte locks[NODES];
bool elected[NODES] = {1, 0, 0};
byte terms = 1, grants;

#if defined SAME_TERM_ONLY
#define HAS(n, t) (term[n] == (t))
#elif defined EARLIER_TERM_TRUSTED
#define HAS(n, t) (term[n] > 0)
#else
#define HAS(n, t) (term[n] >= (t))
#endif

/* Its first entry is on a majority, and its lease may still run. */
#define LEADS(n) (elected[n] && last[n] == term[n] && \
	(last[NEXT(n)] == term[n] || last[NEXT(NEXT(n))] == term[n]))

inline elect(n, voter)
{
	terms < TERMS && last[n] >= last[voter] ->
	terms++;
	voted[n] = terms;
	voted[voter] = terms;
	elected[n] = false;
	elected[voter] = false;
	if
	:: HAS(0, last[n]) -> from = 0
	:: HAS(1, last[n]) -> from = 1
	:: HAS(2, last[n]) -> from = 2
	:: else -> assert(false)
	fi;
#ifndef LEADER_GOES_ON
	elected[from] = elected[from] && term[from] != last[n];
#endif
	locks[n] = locks[from];
	term[n] = terms;
	elected[n] = true;
	from = 0
}

inline offer(n, to)
{
	if
	:: term[to] < term[n] ->
	   term[to] = term[n]; locks[to] = locks[n]; elected[to] = false
	:: else
	fi
}

inline replicate(n, to)
{
	elected[n] && last[n] == term[n] && voted[to] <= term[n] ->
	last[to] = term[n];
	voted[to] = term[n];
	elected[to] = false
}

active [NODES] proctype replica()
{
	byte from;

end:	do
	:: atomic { elect(_pid, NEXT(_pid)) }
	:: atomic { elect(_pid, NEXT(NEXT(_pid))) }
	:: d_step { elected[_pid] -> last[_pid] = term[_pid] }
	:: d_step { replicate(_pid, NEXT(_pid)) }
	:: d_step { replicate(_pid, NEXT(NEXT(_pid))) }
	:: d_step { LEADS(_pid) && grants < 2 ->
		assert(locks[_pid] == grants);
		grants++;
		locks[_pid]++ }
	:: d_step {
		elected[_pid] = false;
		offer(_pid, NEXT(_pid));
		offer(_pid, NEXT(NEXT(_pid)));
		term[_pid] = 0;
		locks[_pid] = 0 }
	od
}
