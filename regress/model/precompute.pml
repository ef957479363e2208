/*
 * Replicas compute the index entries of a costly row before it is appended
 * (doc/internals/crash-containment.md).  A leader gets some costly writes and a
 * cheap one.  It has one follower, which may fall sick at any time.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

#define WRITES  3
#define THREADS 2
#ifdef NO_SPARE_THREAD
#define PERMITS THREADS
#else
#define PERMITS (THREADS - 1)
#endif

byte running; /* costly jobs at the leader */
bit asked[WRITES], follower_has[WRITES];
bit sick;
byte appended;

active [WRITES] proctype costly()
{
	if
	:: atomic { running < PERMITS -> running++ };
		asked[_pid] = 1;
		running--
	:: /* Only the leader's cache still has the result. */
#ifdef CACHED_NOT_ASKED
		skip
#else
		asked[_pid] = 1
#endif
	fi;
#if defined(SICK_AWAITED)
	!asked[_pid] || follower_has[_pid];
#elif !defined(NOT_AWAITED)
	!asked[_pid] || follower_has[_pid] || sick;
#endif
	/* The append: a healthy follower will not compute in log order. */
	assert(follower_has[_pid] || sick);
	appended++
}

active [WRITES] proctype follower()
{
end:	atomic { asked[_pid - WRITES] && !sick -> follower_has[_pid - WRITES] = 1 }
}

active proctype cheap()
{
	assert(running < THREADS)
}

active proctype fault()
{
	if
	:: sick = 1
	:: skip
	fi;
	timeout -> assert(appended == WRITES)
}
