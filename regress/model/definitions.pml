/* The catalog lease of a gateway worker; see README.md. Timers count down. */
#define LEASE 3

bool committed, posted, answered, acknowledged;	/* one catalog change */
byte patience;		/* until its session stops waiting */

bool polling, replied;	/* the worker's poll; a reply can be late or lost */
byte poll_worth;	/* what is left of a lease that began when it was sent */
bool reply_shows, reply_has_letter;
byte lease;
bool required, fetched;	/* the worker knows of the change; it has it */

bool listed, addressed;	/* the worker, at the relay */
byte kept, old_leases;	/* until it may be evicted; until a new relay may post */

#define DOWN(t) t = (t -> t - 1 : 0)

active proctype world() {
	do
	:: atomic { DOWN(patience); DOWN(poll_worth); DOWN(lease); DOWN(kept); DOWN(old_leases) }
	:: atomic { polling = true; replied = false; poll_worth = LEASE }
	:: atomic { polling ->
		polling = false; replied = true; listed = true;
#ifndef EARLY_EVICTION
		kept = LEASE;
#endif
		reply_shows = committed; reply_has_letter = addressed }
	:: atomic { replied ->
		replied = false;
#ifdef FROM_REPLY
		poll_worth = LEASE;
#endif
		lease = poll_worth;
		required = required || reply_shows;
		answered = answered || reply_has_letter }
	:: atomic { committed -> fetched = true }
	:: atomic { !kept -> listed = false; addressed = false }
	/* A new relay, which does not know the worker. */
	:: atomic { listed = false; addressed = false; posted = false;
#ifndef OLD_LEASES_IGNORED
		old_leases = LEASE
#endif
		}
	:: atomic { !committed -> committed = true; patience = LEASE }
#if SENDER
	:: atomic { committed && !posted && !old_leases -> posted = true;
#ifndef REPLY_IGNORED
		required = true
#endif
		}
#else
	:: atomic { committed && !posted && !old_leases -> posted = true; addressed = listed }
#endif
	:: atomic { committed && (!patience || (posted && (answered || !addressed))) ->
		acknowledged = true }
	/* A statement starts. */
	:: atomic { lease && (fetched || !required) -> assert(fetched || !acknowledged) }
	od
}
