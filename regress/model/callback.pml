/*
 * A node with a blocked port keeps a spare connection at a peer, which then calls
 * over it (doc/internals/sick-nodes.md). Frames and closes arrive in order, or
 * the connection dies unnoticed. Each connection has its own number.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define CONNECTIONS 3

mtype = { CALLBACK, PONG, HELLO, WELCOME, CLOSE,
	DIALING, SPARE, GREETING, OPEN, CLOSED };

chan up[CONNECTIONS] = [3] of { mtype };	/* from the blocked node */
chan down[CONNECTIONS] = [3] of { mtype };
mtype offered[CONNECTIONS], received[CONNECTIONS];	/* its two ends */
bool dead[CONNECTIONS];
bool stranger[CONNECTIONS];	/* it leads to another member at that address */
byte opened, faults, owned;	/* `owned`: connections that the caller has */

#define ANY(ends, state) (ends[0] == state || ends[1] == state || ends[2] == state)
#define CALLER_IDLE (!ANY(received, GREETING) && !ANY(received, OPEN))

active [CONNECTIONS] proctype connection()
{
	byte c = _pid;

	/* The node replaces a spare connection that is used or closed. */
end:	atomic {
		opened == c && !ANY(offered, DIALING) && !ANY(offered, SPARE);
		opened++; offered[c] = DIALING; up[c]!CALLBACK;
		if
		:: !faults -> faults++; stranger[c] = true
		:: skip
		fi
	}
end_open: do
	:: atomic { !faults -> faults++; dead[c] = true }

	/* The blocked node. Its first frame after PONG begins a handshake. */
	:: atomic { !dead[c] && down[c]?[PONG] -> down[c]?_; offered[c] = SPARE }
	:: atomic { !dead[c] && down[c]?[HELLO] -> down[c]?_;
		assert(offered[c] == SPARE); offered[c] = OPEN; up[c]!WELCOME }
	:: atomic { !dead[c] && down[c]?[CLOSE] -> down[c]?_; offered[c] = CLOSED }
#ifndef OFFER_ENDLESS
	/* Its timer is longer than the peer's. */
	:: atomic { dead[c] && (offered[c] == DIALING || offered[c] == SPARE) ->
		offered[c] = CLOSED }
#endif

	/* The peer. */
	:: atomic { !dead[c] && up[c]?[CALLBACK] -> up[c]?_; received[c] = SPARE;
#ifndef UNANSWERED
		down[c]!PONG
#endif
	   }
	:: atomic { !faults && received[c] == SPARE -> faults++;
		received[c] = CLOSED; down[c]!CLOSE }
	:: atomic { !dead[c] && up[c]?[WELCOME] -> up[c]?_;
		if
#ifndef OFFER_TRUSTED
		:: stranger[c] -> received[c] = CLOSED; owned--; down[c]!CLOSE
#endif
		:: else -> assert(!stranger[c]); received[c] = OPEN
		fi }
	:: atomic { dead[c] && (received[c] == GREETING || received[c] == OPEN) ->
		received[c] = CLOSED; owned-- }
	od
}

/* Two fibers of the peer share one connection, and wait for an offer. */
active [2] proctype caller()
{
	byte c;

end:	do
	:: CALLER_IDLE ->
end_wait:  atomic {
		ANY(received, SPARE);
		c = (received[0] == SPARE -> 0 : (received[1] == SPARE -> 1 : 2));
		if
#ifndef NOT_RECHECKED
		:: !CALLER_IDLE
#endif
		:: else -> received[c] = GREETING; down[c]!HELLO; owned++
		fi;
		assert(owned <= 1);
		c = 0
	   }
	od
}

active proctype connects()
{
	timeout -> assert(ANY(received, OPEN))
}
