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
bool waited[NODES];	/* the node has a record of the session, without locks */
byte silence[NODES];	/* at each node that has a record */
byte leader, unrenewed;
byte allowed = SILENT;	/* after the last renewal, until the lock is revoked */

inline move(to)
{
	if
#ifdef IDLE_RECORD_KEPT
	:: !known[to] && waited[to] -> known[to] = true
#endif
	:: !known[to] ->
	   known[to] = true;
	   silence[to] = 0;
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
	waited[1] = true;
	do
	:: alive = false
	/* A renewal follows the heirs. */
	:: d_step { alive ->
		for (i : 0 .. NODES - 1) { silence[i] = (known[i] -> 0 : silence[i]) };
		unrenewed = 0; allowed = SILENT }
	/* A live gateway may be late, but stays within the limit. */
	:: d_step { silence[leader] <= SILENT && (!alive || unrenewed < SILENT) ->
		for (i : 0 .. NODES - 1) {
			silence[i] = silence[i] +
			    (known[i] || (waited[i] && silence[i] <= SILENT))
		};
		assert(unrenewed <= allowed);
		unrenewed++ }
	:: d_step { silence[leader] <= SILENT -> move((leader + 1) % NODES) }
	:: d_step { silence[leader] <= SILENT -> move((leader + 2) % NODES) }
	:: silence[leader] > SILENT -> assert(!alive); break
	od
}
