/*
 * A copy that knows that it has moved (doc/internals/node-identity.md).
 *
 * The original has four peers, which are bits of a mask. The links change at any
 * time, but not between the copy and the next heartbeat: a copy from the last
 * moments of a contact is a known limit.
 * Each rule is in force unless the model is made with -D and its name.
 */

#define COUNT(m) (((m) & 1) + ((m) >> 1 & 1) + ((m) >> 2 & 1) + ((m) >> 3 & 1))

byte linked;   /* peers that hear the original */
byte contacts; /* in the copy */
byte informed; /* peers that have heard the original after the copy */
byte answered; /* peers that have answered the copy's roll call */
bit copied, lacks_write;

#ifdef ANY_PEER
#define VOUCHED answered
#else
#define VOUCHED (answered & contacts)
#endif
#ifdef COUNTS_ITSELF
#define ENOUGH (COUNT(answered) + 1 > 4 - COUNT(answered))
#else
#define ENOUGH (COUNT(answered) >= 4 - COUNT(answered) + 1)
#endif

init
{
	do
	:: atomic { select(linked : 0 .. 15) }
	:: d_step { !copied -> copied = 1; contacts = linked; informed = linked }
	:: d_step {
		copied && COUNT(linked) >= 2 ->
		lacks_write = 1;
		informed = informed | linked
	}
	:: atomic {
		copied -> select(answered : 0 .. 15);
		assert(!lacks_write || (answered & informed) || !(VOUCHED || ENOUGH));
		answered = 0
	}
	od
}
