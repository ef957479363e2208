/*
 * A row lock moves among three nodes while another session waits for it, and its
 * gateway may die (doc/internals/locking.md). A tick is half a second.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define NODES  3
#define SILENT 6
#define HALF   (SILENT / 2)

bool alive = true, known[NODES];
byte silence[NODES];	/* at each node that has a copy */
byte leader, unrenewed;
byte allowed = SILENT;	/* after the last renewal, until the lock is revoked */

inline move(to)
{
	if
	:: !known[to] ->
	   known[to] = true;
#ifndef SILENCE_DROPPED
	   silence[to] = (silence[leader] > HALF -> HALF : 0);
#endif
#ifdef NO_GRACE
	   silence[to] = (silence[to] -> SILENT : 0);
#endif
	   allowed = allowed + HALF
	:: else ->
#ifdef COPY_RENEWS
	   silence[to] = 0;
#endif
#ifdef OWN_RECORD_REPLACED
	   silence[to] = (silence[leader] > HALF -> HALF : silence[to]);
#endif
	   skip
	fi;
	leader = to
}

init {
	byte i;

	known[0] = true;
	do
	:: alive = false
	/* A renewal follows the heirs. */
	:: d_step { alive ->
		for (i : 0 .. NODES - 1) { silence[i] = 0 };
		unrenewed = 0; allowed = SILENT }
	/* A live gateway may be late, but stays within the limit. */
	:: d_step { silence[leader] <= SILENT && (!alive || unrenewed < SILENT) ->
		for (i : 0 .. NODES - 1) { silence[i] = silence[i] + known[i] };
		assert(unrenewed <= allowed);
		unrenewed++ }
	:: d_step { silence[leader] <= SILENT -> move((leader + 1) % NODES) }
	:: d_step { silence[leader] <= SILENT -> move((leader + 2) % NODES) }
	:: silence[leader] > SILENT -> assert(!alive); break
	od
}
