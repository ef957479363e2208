/* Sites that share an archive, and change roles; see README.md. */
#ifndef LAG
#define LAG 0
#endif
#ifndef SITES
#define SITES 2
#endif
#ifndef COMMITS
#define COMMITS 3
#endif
#ifndef TAKEOVERS
#define TAKEOVERS 3
#endif

mtype = { PRIMARY, STANDBY, DEMOTING, PROMOTING, DISPLACED };

/* A history is a number with a leading 1, and two bits for each commit. */
#define LENGTH(h) (h >= 64 -> 3 : (h >= 16 -> 2 : (h >= 4 -> 1 : 0)))
#define FIRST(h, n) ((h) >> 2 * (LENGTH(h) - (n)))
#define IS_PREFIX(x, y) (LENGTH(x) <= LENGTH(y) && FIRST(y, LENGTH(x)) == x)

byte log = 1, owner, takeovers;	/* HEAD */
bool released, resumed = true;
byte lost_at[SITES];		/* the log when that site last lost the archive */

mtype role[SITES];
byte rows[SITES] = 1;
bool open[SITES];	/* some leader has a catalog in which it is the primary */
bool leased[SITES];	/* archive_max_lag has not passed since its last swap */
bool current[SITES];	/* HEAD is as its archiver has read it */
byte commits;

#define OWNS(s) (owner == s && !released)
#define OTHERS(a) (a[0] + a[1] + (SITES > 2 -> a[SITES - 1] : 0) - a[me])

#ifdef ANY_OWNER
#define MAY_READ true
#else
#define MAY_READ (OWNS(me))
#endif
#ifdef UNCONDITIONAL
#define UNCHANGED true
#else
#define UNCHANGED (current[me])
#endif
#ifdef EARLY_RELEASE
#define COMPLETE true
#else
#define COMPLETE (IS_PREFIX(boundary, log))
#endif
#ifdef ANY_RIVAL
#define NO_RIVAL true
#else
#define NO_RIVAL (followed == takeovers || released)
#endif
#ifdef SKIP_BACKLOG
#define CAUGHT_UP true
#else
#define CAUGHT_UP (rows[me] == log)
#endif
#ifdef NO_WAIT
#define WAITED true
#else
#define WAITED (!OTHERS(leased))
#endif

inline change_head() {
	current[0] = false; current[1] = false; current[SITES - 1] = false
}

inline check() {
	assert(role[me] != STANDBY || IS_PREFIX(rows[me], log));
	assert(role[owner] != PRIMARY || !resumed || IS_PREFIX(log, rows[owner]))
}

proctype site(byte me) {
	byte followed;		/* the takeovers that a promotion may replace */
	byte boundary;		/* of a demotion, or 0 */
	byte from, to;		/* a replay that is on its way */
	bool writes, took;

end:	do
	/* Commits. */
	:: d_step { open[me] && commits < COMMITS && (!LAG || leased[me]) ->
		commits++; rows[me] = rows[me] * 4 + commits;
#if LAG
		assert(owner == me || role[owner] != PRIMARY);
#endif
		check() }
	:: d_step { open[me] && role[me] != PRIMARY -> open[me] = false }
#if LAG
	:: d_step { leased[me] -> leased[me] = false }
#endif

	/* The archiver. It may go on after its site has changed its role. */
	:: d_step { (role[me] == PRIMARY || role[me] == DEMOTING) && !current[me] && MAY_READ ->
		current[me] = true; writes = true }
	:: d_step { writes && UNCHANGED ->
		assert(OWNS(me));
		log = (LENGTH(rows[me]) > LENGTH(log) ->
		    FIRST(rows[me], LENGTH(log) + 1) : log);
#if LAG
		leased[me] = true;
#endif
		writes = false; change_head(); check() }
#ifdef LEASE_BEFORE_SWAP
	:: d_step { writes -> leased[me] = true }
#endif

	/* A demotion. */
	:: d_step { role[me] == PRIMARY -> role[me] = DEMOTING; boundary = 0 }
	:: d_step { role[me] == DEMOTING && !boundary ->
#ifndef UNFENCED
		open[me] = false;
#endif
		boundary = rows[me] }
	:: d_step { role[me] == DEMOTING && boundary && OWNS(me) && COMPLETE ->
		released = true; leased[me] = false; change_head();
		assert(log == rows[me]);
		role[me] = STANDBY; boundary = 0; check() }

	/* The replay. */
	:: d_step { (role[me] == STANDBY || role[me] == PROMOTING) && !from &&
		rows[me] != log && IS_PREFIX(rows[me], log) ->
		from = rows[me]; to = FIRST(log, LENGTH(from) + 1) }
	:: d_step { (role[me] == STANDBY || role[me] == PROMOTING) &&
		rows[me] != log && IS_PREFIX(rows[me], log) ->
		rows[me] = FIRST(log, LENGTH(rows[me]) + 1); check() }
	:: d_step { from ->
		if
#ifdef UNCONDITIONED_REPLAY
		:: true ->
#else
		:: (role[me] == STANDBY || role[me] == PROMOTING) && rows[me] == from ->
#endif
			assert(IS_PREFIX(rows[me], to)); rows[me] = to
		:: else
		fi;
		from = 0; to = 0; check() }

	/* A promotion. */
	:: d_step { role[me] == STANDBY && takeovers < TAKEOVERS ->
		role[me] = PROMOTING; followed = takeovers - !resumed }
	:: d_step { role[me] == PROMOTING && !took && takeovers < TAKEOVERS && NO_RIVAL ->
		assert(resumed);
		lost_at[owner] = log; owner = me; takeovers++; took = true;
		released = false; resumed = false; followed = 0; change_head() }
	:: d_step { role[me] == PROMOTING && !took && followed != takeovers ->
		role[me] = STANDBY; followed = 0 }
	:: d_step { role[me] == PROMOTING && took && CAUGHT_UP && WAITED ->
		role[me] = PRIMARY; open[me] = true; resumed = true; took = false;
		change_head(); check() }

	/* The former primary. */
	:: d_step { (role[me] == PRIMARY || role[me] == DEMOTING) && owner != me ->
		role[me] = DISPLACED; boundary = 0 }
	:: d_step { role[me] == DISPLACED -> open[me] = false;
#ifndef KEEPS_WRITES
		rows[me] = lost_at[me];
#endif
		role[me] = STANDBY; check() }
	od
}

init {
	atomic {
		role[0] = PRIMARY; open[0] = true; role[1] = STANDBY;
		role[SITES - 1] = STANDBY;
		run site(0); run site(1);
#if SITES > 2
		run site(2)
#endif
	}
}
