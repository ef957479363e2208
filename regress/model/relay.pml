/* Notifications through a relay that loses its state; see README.md.
 *
 * Transaction t sends batch 2t - 1, which announces its commit, and then batch
 * 2t with its notification. A batch's number also serves as its serial. */
#define BATCHES 4
#define CHANGES 2

byte batch = 1;		/* the one that the sender is sending */
byte committed;		/* transactions */
byte sender_knows;	/* the last batch that it was told is complete */
bool alive = true, sender_attached = true;

byte seen, received;	/* the listener's last batch; its notifications */
bool open, dropped;

byte changes, completed, posted;	/* the relay's */
bool listed = true, attached = true;	/* the listener, there */
bool sender_listed = true, delivered;
bool inherited;		/* the listener came from an earlier relay */
byte stored;		/* in the catalog, from feature level 11 on */

/* With STRANGER, the listener's roster lacks the sender. Only the stored serial
 * protects it then, and the claim is about acknowledged notifications. */
#ifndef STRANGER
#define STRANGER 0
#endif

#ifndef EARLY_SERIAL
#define ALL_REPORTED (sender_attached || !sender_listed)
#else
#define ALL_REPORTED true
#endif

inline learn(serial) {
	if :: serial > completed -> completed = serial :: else fi;
	if :: attached && inherited && completed > seen -> dropped = true :: else fi
}

active proctype world() {
	do
	:: atomic { alive && batch <= BATCHES && batch % 2 == 0 && committed < batch / 2 ->
		committed++ }
	:: atomic { alive && sender_attached && !posted && batch <= BATCHES &&
	    (batch % 2 || committed == batch / 2) ->
		posted = batch; delivered = false }
	:: atomic { posted && attached && !delivered ->
		delivered = true;
#ifndef NO_NUMBERS
		if :: posted > seen ->
#else
		if :: true ->
#endif
			seen = posted; open = posted % 2;
			if :: !open -> received++ :: else fi
		:: else
		fi }
	/* The relay completes a batch; its reply can be lost. */
	:: atomic { posted && (delivered || !listed) ->
#if STRANGER && !defined(UNSTORED)
		if :: !delivered && stored <= seen -> stored = posted :: else fi;
#endif
		completed = posted; posted = 0;
		if :: alive -> sender_knows = batch; batch++ :: skip fi }
	:: atomic { listed -> listed = false; attached = false }
	:: atomic { !attached ->
		attached = true; listed = true;
#ifndef SILENT_EVICTION
		if :: completed > seen -> dropped = true :: else fi
#endif
		}
	:: atomic { changes < CHANGES ->
		changes++; completed = stored; posted = 0;
		attached = false; sender_attached = false; inherited = true }
	:: atomic { alive && !sender_attached ->
		sender_attached = true;
#ifndef NOT_INHERITED
		learn(sender_knows)
#endif
		}
	/* The relay's own serial is above those of all earlier relays. */
	:: atomic { attached && seen < sender_knows && !posted && ALL_REPORTED ->
		seen = sender_knows }
	:: atomic { alive -> alive = false }
	/* A dead sender leaves the roster that the listener has. */
	:: atomic { !alive && sender_listed && attached && !posted ->
		sender_listed = false;
#if !STRANGER && !defined(SILENT_DEATH)
		if :: !sender_attached -> dropped = true :: else fi;
#endif
#ifndef UNANNOUNCED
		if :: open -> dropped = true :: else fi
#endif
		}
	:: assert(received <= committed)
	:: atomic { attached && (alive -> sender_attached && batch > BATCHES : !sender_listed) ->
		assert(dropped || received >= (STRANGER -> sender_knows / 2 : committed)) }
	od
}
