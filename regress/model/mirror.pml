/*
 * A witness follows a transfer, and the cluster may be lost at any moment
 * (doc/internals/witnesses.md). The source's log has a write and the Freeze. The
 * target's has the Adopt and, after the arrival, a Prepare of the same row.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

byte source, logged, target; /* entries that are applied, or in the target's log */
bit polled, stored;          /* the arrival is in memory; in the catalog's replica */
bit doubt;

#ifdef MISSED_ADOPT
#define MISSES false
#else
#define MISSES (logged == 0)
#endif
#ifdef AHEAD_OF_CATALOG
#define MAY_APPLY true
#else
#define MAY_APPLY (stored || !polled || doubt)
#endif
/* The target's timestamp in the new cluster. An Adopt is above the Freeze. */
#ifdef OWN_STAMP
#define STAMP (target -> 2 + target : 0)
#else
#define STAMP (target -> 2 + target : source)
#endif

init
{
	do
	:: source < 2 -> source++
	:: logged == 0 && source == 2 && !polled -> logged++
	:: logged == 1 && polled -> logged++
	:: target < logged && MAY_APPLY -> target++
	:: !polled -> polled = 1; doubt = MISSES
	:: polled -> stored = 1
	/* A rebuild. Only the owner can write the row or resolve its Prepare. */
	:: !doubt ->
		assert(!stored || (source == 2 && STAMP >= source));
		assert(stored || target < 2);
		break
	od
}
