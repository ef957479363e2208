/* A gateway's cached roles during an outage of the catalog; see README.md.
 *
 * Times are kept as ages in ticks, which stop growing at EXPIRY. */
#define VOTERS   3
#define QUORUM   2
#define ISOLATED 2	/* isolated_cache_timeout */
#define EXPIRY   3	/* privilege_cache_timeout */

byte running = 7, has_change;	/* sets of voters */
byte change_age;
bool stopped_early;	/* a voter stopped soon after it had got the change */

bool cache, shown, required;	/* catalog versions at the worker */
byte connected_age, verified_age, previous_poll_age;

mtype = { PROBE, POLL, REPLY };
mtype request;		/* the one in flight, or 0 */
byte request_age, answered, refused;
bool reply_shows, other_answered, counts;

#define COUNT(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1))
#define OLDER(age) age = (age < EXPIRY -> age + 1 : EXPIRY)
#define RENEW(age, to) age = (to < age -> to : age)

#ifdef NO_ISOLATION
#define IS_ISOLATED false
#else
#define IS_ISOLATED (connected_age >= ISOLATED)
#endif

#ifdef NO_EXPIRY
#define ADMITS (!IS_ISOLATED)
#else
#define ADMITS (!IS_ISOLATED && verified_age < EXPIRY)
#endif

#ifdef FROM_REPLY
#define SENT 0
#else
#define SENT request_age
#endif

inline end_request() {
	request = 0; request_age = 0; answered = 0; refused = 0;
	reply_shows = false; other_answered = false; counts = false
}

inline verify(age) {
	RENEW(connected_age, age); RENEW(verified_age, age)
}

inline conclude() {
	counts = true;
#ifndef REJECTED_COUNTS
	counts = answered || other_answered;
#endif
#ifndef CACHE_BEHIND
	counts = counts && cache >= shown;
#endif
#ifndef SILENT_QUORUM
	counts = counts && VOTERS - COUNT(answered | refused) < QUORUM;
#endif
#ifndef PROBE_RESTORES
	counts = counts && !IS_ISOLATED;
#endif
	if :: counts -> RENEW(connected_age, SENT) :: else fi;
	end_request()
}

inline renew_lease() {
	shown = shown || reply_shows;
	if
#ifdef BEFORE_FETCH
	:: cache >= required -> verify(SENT)
#else
	:: cache >= shown -> verify(SENT)
	:: cache < shown && cache >= required -> verify(previous_poll_age)
#endif
	:: else
	fi;
	previous_poll_age = request_age; required = shown;
	end_request()
}

#define PROBED(v) (request == PROBE && !((answered | refused) & v))
#define VOTER(v)							\
	:: atomic { running & v -> running = running & ~v;		\
		stopped_early = stopped_early || (has_change & v && change_age < ISOLATED) } \
	:: atomic { !(running & v) -> running = running | v }		\
	:: atomic { PROBED(v) && running & v -> answered = answered | v; \
		shown = shown || has_change & v }			\
	:: atomic { PROBED(v) && !(running & v) -> refused = refused | v }

active proctype world() {
	do
	VOTER(1)
	VOTER(2)
	/* The third voter lacks the change, and may be running or not. */
	:: atomic { PROBED(4) -> answered = answered | 4 }
	:: atomic { PROBED(4) -> refused = refused | 4 }
	:: d_step { OLDER(connected_age); OLDER(verified_age); OLDER(previous_poll_age);
		if :: request -> OLDER(request_age) :: else fi;
		if :: has_change -> OLDER(change_age) :: else fi }
	/* The voters are alike, so one quorum stands for all. */
	:: atomic { !has_change && (running & 3) == 3 -> has_change = 3 }
	:: atomic { has_change && !cache -> cache = true; shown = true }
	:: atomic { !request -> request = PROBE }
	/* The node that the cache follows need not be a voter. */
	:: atomic { request == PROBE ->
		if :: other_answered = true :: skip fi;
		conclude() }
	/* A firewall around the gateway alone rejects all its connections. */
	:: atomic { !request -> refused = 7; conclude() }
	:: atomic { !request -> request = POLL }
	:: atomic { request == POLL && COUNT(running) >= QUORUM ->
		request = REPLY; reply_shows = has_change != 0 }
	:: atomic { request == REPLY -> renew_lease() }
	:: atomic { request == POLL -> end_request() }
	:: atomic { ADMITS && has_change && !cache ->
		assert(change_age < (stopped_early -> EXPIRY : ISOLATED)) }
	od
}
