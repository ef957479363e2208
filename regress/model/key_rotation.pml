/*
 * The cluster key changes from OLD to NEW while processes connect to each other
 * (doc/internals/transport.md).  Process 0 may be of a release that sends no
 * tags; it then never gets another file.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

#define N 3

#define OLD 1
#define NEW 2

/* The file of each process: 0 has OLD, 1 has NEW and OLD, 2 has NEW. */
byte step[N];
#define has(p, key) ((key) == OLD -> step[p] < 2 : step[p] > 0)
#define current(p)  (step[p] > 0 -> NEW : OLD)
#define oldest(p)   (step[p] < 2 -> OLD : NEW)

/* The key of the connection from one process to the next, or 0. */
byte conn[N];
#define next(p) (((p) + 1) % N)

bit untagged;  /* process 0 is of the older release */
bit removable; /* the operator has seen the first step complete */
bit outsider;  /* a holder of OLD has a connection to process 1 */

/* A connection is opened or replaced. */
inline connect(p)
{
	if
#ifdef NOT_NEGOTIATED
	:: conn[p] = current(next(p))
#else
	:: untagged && p == 0 ->
#ifdef UNTAGGED_GETS_CURRENT
		conn[p] = current(next(p))
#else
		conn[p] = oldest(next(p))
#endif
	:: else ->
		conn[p] = (has(next(p), current(p)) -> current(p) : oldest(next(p)))
#endif
	fi;
	assert(has(p, conn[p]))
}

/* The process closes the connections that used OLD, which must be none. */
inline remove(p)
{
	step[p] = 2;
	assert(conn[p] != OLD && conn[(p + N - 1) % N] != OLD);
#ifndef STAYS_CONNECTED
	outsider = outsider && p != 1
#endif
}

active [N] proctype process()
{
	do
	:: atomic { connect(_pid) }
	:: atomic { conn[_pid] = 0 }
	:: atomic { step[_pid] == 0 && !(untagged && _pid == 0) -> step[_pid] = 1 }
	:: atomic { step[_pid] == 1 && removable -> remove(_pid) }
	od
}

active proctype operator()
{
	do
	:: atomic { step[0] == 0 -> untagged = 1 }
	:: atomic {
#ifndef SKIPS_A_PROCESS
		step[0] > 0 &&
#endif
#ifndef IGNORES_CONNECTIONS
		conn[0] != OLD && conn[1] != OLD && conn[2] != OLD &&
#endif
		step[1] > 0 && step[2] > 0 -> removable = 1
	   }
	:: atomic { has(1, OLD) -> outsider = 1 }
	:: assert(!(outsider && step[1] == 2))
	od
}
