/*
 * Three launchers of pg_cron take over at any time, and each tries to run one job
 * for two due times (doc/internals/scheduled-jobs.md).  The answer to a claim can
 * be lost.  The model claims that a due time starts at most one command, that of
 * two overlapping runs only one commits, and that every run gets an end.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define TIMES 2

byte term;         /* the launcher that stored its term last */
byte claim[TIMES]; /* the term that has the due time, or 0 */
byte starts[TIMES];
bool running[TIMES]; /* its row in cron.job_run_details says so */
byte commits;

inline end_open_runs()
{
	running[0] = false;
	running[1] = false
}

active [3] proctype launcher()
{
	byte me = _pid + 1, due = 0, seen;
	bool own;

#ifdef ENDS_RUNS_FIRST
	atomic { end_open_runs() };
	term = me;
#else
	term = me;
	atomic {
		if
		:: term == me -> end_open_runs()
		:: else
		fi
	};
#endif
	do
	:: due == TIMES -> break
	:: due < TIMES ->
	   own = false;
	   atomic {
		if
#ifdef CLAIM_OVERWRITES
		:: term == me ->
#else
		:: term == me && !claim[due] ->
#endif
		   claim[due] = me;
		   running[due] = true;
		   own = true
		:: else
		fi
	   };
	   if
	   :: skip
	   :: /* The answer is lost, so the launcher reads the claim. */
#ifdef ANY_CLAIM_IS_OWN
	      own = claim[due] != 0
#else
	      own = claim[due] == me
#endif
	   fi;
	   if
	   :: own ->
	      atomic {
		starts[due]++;
		assert(starts[due] == 1);
		seen = commits
	      };
	      atomic {
		if
#ifndef COMMIT_UNFENCED
		:: term != me -> skip
#endif
		:: else ->
		   assert(seen == commits);
		   commits++
		fi
	      };
	      atomic {
		if
		:: term == me -> running[due] = false
		:: else
		fi
	      }
	   :: else
	   fi;
	   due++
	od
}

active proctype observer()
{
	timeout -> assert(!running[0] && !running[1])
}
