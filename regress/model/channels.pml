/* The listeners that a failed sender disconnects; see README.md.
 *
 * Channels are bits. Transaction t notifies 1 << t, the first one may also
 * notify LATE after its announcement, and none notifies UNUSED. The listening
 * worker has one listener for each channel. */
#define TXNS   2
#define LATE   4
#define UNUSED 8
#define ALL    15

mtype = { IDLE, UNANNOUNCED, IN_BATCH, OPEN, QUEUED, SENT, DONE };
mtype state[TXNS] = IDLE;
byte channels[TXNS];
bool alive = true;

bool in_flight, posted;		/* the batch; the listening worker is to get it */
bool batch_open, batch_overflows;
byte batch_list, batch_notifies;

bool listening, open;		/* the listening worker */
byte list;

/* For the claims. */
byte owed, received;
bool was_listed;		/* the worker's last batch could list its channels */

#define UNCOMMITTED(t) (state[t] == UNANNOUNCED || state[t] == IN_BATCH || state[t] == OPEN)
#define UNFINISHED(t)  (state[t] != IDLE && state[t] != DONE)

inline fill_batch() {
	for (t : 0 .. TXNS - 1) {
		/* A queued transaction may not fit. */
		if
		:: state[t] == QUEUED ->
			state[t] = SENT; batch_notifies = batch_notifies | channels[t]
		:: state[t] == QUEUED ->
			batch_open = true;
#ifndef QUEUED_UNLISTED
			batch_list = batch_list | channels[t]
#endif
		:: UNCOMMITTED(t) ->
			batch_open = true;
#ifdef LISTED_ONCE
			batch_list = batch_list | (state[t] == OPEN -> 0 : channels[t]);
#else
			batch_list = batch_list | channels[t];
#endif
			state[t] = (state[t] == OPEN -> OPEN : IN_BATCH)
		:: else
		fi
	};
	if
	:: batch_list -> batch_overflows = true;
#ifdef LIST_TRUNCATED
		batch_list = batch_list & 1
#else
		batch_list = 0
#endif
	:: skip
	fi;
	t = 0; in_flight = true; posted = listening
}

inline complete_batch() {
	for (t : 0 .. TXNS - 1) {
		if
		:: state[t] == IN_BATCH -> state[t] = OPEN
		:: state[t] == SENT -> state[t] = DONE
		:: else
		fi
	};
	t = 0; in_flight = false; batch_open = false; batch_overflows = false;
	batch_list = 0; batch_notifies = 0
}

#if defined(UNLISTED_SPARED)
#define DISCONNECTED (open -> list : 0)
#elif defined(LIST_IGNORED)
#define DISCONNECTED (open -> ALL : 0)
#else
#define DISCONNECTED (open -> (list -> list : ALL) : 0)
#endif

#define TRANSACTION(t)							\
	:: atomic { alive && state[t] == IDLE ->			\
		state[t] = UNANNOUNCED; channels[t] = 1 << t }		\
	:: atomic { alive && UNCOMMITTED(t) -> state[t] = DONE }	\
	:: atomic { alive && state[t] == OPEN -> state[t] = QUEUED;	\
		owed = owed | (listening -> channels[t] : 0) }

active proctype world() {
	byte t;

	do
	TRANSACTION(0)
	TRANSACTION(1)
	:: atomic { alive && state[0] == OPEN && !(channels[0] & LATE) ->
#ifndef LATE_UNANNOUNCED
		state[0] = UNANNOUNCED;
#endif
		channels[0] = channels[0] | LATE }
	:: atomic { alive && !in_flight -> fill_batch() }
	:: atomic { posted ->
		posted = false; open = batch_open; was_listed = !batch_overflows;
		received = received | batch_notifies;
#ifdef LISTS_ADD_UP
		list = (batch_overflows -> 0 : list | batch_list)
#else
		list = batch_list
#endif
		}
	:: atomic { alive && in_flight && !posted -> complete_batch() }
	/* The first LISTEN surveys the open commits, but not their channels. */
	:: atomic { !listening ->
		listening = true; open = alive && (UNFINISHED(0) || UNFINISHED(1));
#ifndef OLD_LIST_KEPT
		list = 0
#endif
		}
	:: atomic { listening ->
		listening = false; posted = false; was_listed = false;
		owed = 0; received = 0 }
	:: atomic { alive -> alive = false }
	/* The sender leaves the roster. */
	:: atomic { !alive && listening ->
		assert(!(owed & ~received & ~DISCONNECTED));
		assert(!was_listed || !(DISCONNECTED & (UNUSED | received))) }
	od
}
