/* A sick node leaves its group to fitter nodes (storage/raft/sickness.c).
 * README.md has the claims and the rules. */

#define WELL    0
#define SLOW    1
#define STALLED 2
#define DEAD    3
#define NONE    3

byte grade[3];
byte seen[9];      /* seen[3 * i + j]: the last report of j that i has */
bool behind[3];    /* it cannot win an election until a leader has fed it */
bool resort[3];    /* it leads as the last resort */
byte leader = 0;
byte lease = 0;    /* the only node for which the others would vote */
byte faults = 3;
byte elections;    /* since the last fault or report */

#define FITTER(i, j) (seen[3 * i + j] < grade[i])
#if defined(ALWAYS_YIELDS)
#define YIELDS(i) (grade[i] != WELL)
#elif defined(NEVER_YIELDS)
#define YIELDS(i) false
#else
#define YIELDS(i) (FITTER(i, (i + 1) % 3) && FITTER(i, (i + 2) % 3))
#endif
#ifdef KEEPS_LEASE
#define RENEWS(i) (grade[i] != DEAD)
#else
#define RENEWS(i) (grade[i] != DEAD && !YIELDS(i))
#endif
#define WORKS(i) (grade[i] < STALLED)
#define QUORUM (WORKS(0) + WORKS(1) + WORKS(2) >= 2)
#define ELECTABLE(i) (WORKS(i) && !behind[i] && QUORUM)
#define MAY_WIN(i) (leader == NONE && ELECTABLE(i) && (lease == NONE || lease == i))
#define OUTDONE(i) (grade[(i + 1) % 3] < grade[i] && grade[(i + 2) % 3] < grade[i])

inline elect(i) {
	leader = i; lease = i; elections++;
	assert(elections <= 2)
}

inline hear(i, j) {
	seen[3 * i + j] != grade[j] -> seen[3 * i + j] = grade[j]; elections = 0
}

active [3] proctype node()
{
	do
	:: atomic { faults > 0 ->
		faults--; elections = 0;
		if
		:: grade[_pid] = WELL
		:: grade[_pid] = SLOW
		:: grade[_pid] = STALLED
		:: grade[_pid] = DEAD
		:: leader != NONE && leader != _pid -> behind[_pid] = true
		:: skip
		fi }
	:: d_step { hear(_pid, (_pid + 1) % 3) }
	:: d_step { hear(_pid, (_pid + 2) % 3) }
	:: d_step { leader == _pid &&
		(grade[_pid] == DEAD || (YIELDS(_pid) && !resort[_pid])) ->
		leader = NONE }
	:: d_step { lease == _pid && !RENEWS(_pid) -> lease = NONE }
	:: d_step { MAY_WIN(_pid) && !YIELDS(_pid) -> elect(_pid) }
	:: d_step { leader != NONE && WORKS(leader) && WORKS(_pid) && behind[_pid] ->
		behind[_pid] = false }
	od
}

#ifdef NO_LAST_RESORT
#define RESORTS(i) false
#else
#define RESORTS(i) MAY_WIN(i)
#endif

/* The timers are long: they expire only when nothing else can happen. */
active proctype timers()
{
	do
	:: atomic { timeout ->
		if
		:: resort[0] || resort[1] || resort[2] ->
			resort[0] = false; resort[1] = false; resort[2] = false
		:: RESORTS(0) -> resort[0] = true; elect(0)
		:: RESORTS(1) -> resort[1] = true; elect(1)
		:: RESORTS(2) -> resort[2] = true; elect(2)
		:: else ->
			assert(!(ELECTABLE(0) || ELECTABLE(1) || ELECTABLE(2)) ||
			    (leader != NONE && WORKS(leader) && !OUTDONE(leader)));
			break
		fi }
	od
}
