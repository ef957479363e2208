/*
 * One sample of a time-series table is written several times while the leader
 * compacts its window (doc/internals/time-series.md).  A write goes to the
 * sample's loose row or to a new chunk, at once or as a prepared transaction.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * A write's value is its commit timestamp.
 */

#define WRITERS 3
#define MERGES  2
#define ROWS    6 /* the loose row, and a chunk for each writer and merge */

byte stamp[ROWS]; /* that the row's sample has; 0: there is no row */
byte value[ROWS];
byte clock;             /* the timestamp of the last log entry */
byte prepared[WRITERS]; /* 0: it is not */
bit locked;             /* a prepared transaction writes the loose row */
byte newest;            /* the committed write with the highest timestamp */
byte other;             /* the timestamp of another sample of the window */
byte acknowledged;      /* the highest timestamp of an acknowledged write */
byte i, best;

/* The row that a scan returns, among those up to a timestamp; ROWS: none. */
inline choose(upto)
{
	best = ROWS;
	for (i : 0 .. ROWS - 1) {
		if
		:: stamp[i] && stamp[i] <= upto &&
		   (best == ROWS || stamp[i] >= stamp[best]) -> best = i
		:: else
		fi
	}
}

inline check()
{
	choose(255);
	assert(best < ROWS && value[best] == newest)
}

inline commit(row, at)
{
	stamp[row] = at;
	value[row] = at;
	newest = (at > newest -> at : newest);
	acknowledged = (at > acknowledged -> at : acknowledged);
	assert(at > earlier);
	check()
}

/* The timestamp of a write's entry. */
inline advance()
{
#ifndef UNORDERED
	clock = (earlier > clock -> earlier : clock);
#endif
	clock++
}

active [WRITERS] proctype writer()
{
	byte row, decided;
	byte earlier; /* `acknowledged` when the write began */

	atomic {
		earlier = acknowledged;
		if
		:: row = 0
		:: row = 1 + _pid
		fi
	};
	if
	:: d_step { !row -> clock++; other = clock }
	:: d_step { row || !locked -> advance(); commit(row, clock) }
	:: d_step {
		row || !locked -> advance();
		prepared[_pid] = clock;
		locked = locked || !row
	   };
	   /* The coordinator of the first writer has a clock that is ahead. */
	   d_step {
		decided = prepared[_pid] + (_pid -> 0 : 2);
		acknowledged = (decided > acknowledged -> decided : acknowledged)
	   };
	   d_step {
		clock = (decided > clock -> decided : clock) + 1;
		commit(row, decided);
		prepared[_pid] = 0;
		locked = locked && row
	   }
	fi
}

active [MERGES] proctype merge()
{
	byte upto, input[ROWS], merged_stamp, merged_value;
	bool holds;

	d_step {
		upto = clock;
#ifndef PAST_PREPARED
		for (i : 0 .. WRITERS - 1) {
			if
			:: prepared[i] && prepared[i] <= upto ->
				upto = prepared[i] - 1
			:: else
			fi
		}
#endif
		skip
	};
	d_step {
		choose(upto);
		if
		:: best < ROWS ->
			merged_stamp = (other > stamp[best] && other <= upto ->
					other : stamp[best]);
			merged_value = value[best]
		:: else
		fi;
		for (i : 0 .. ROWS - 1) {
			input[i] = (stamp[i] <= upto -> stamp[i] : 0)
		};
		skip
	};
	d_step {
		!locked || !input[0] ->
		holds = merged_stamp > 0;
#ifndef UNCONDITIONED
		for (i : 0 .. ROWS - 1) {
			holds = holds && (!input[i] || input[i] == stamp[i])
		};
#endif
		if
		:: holds ->
			clock++;
			for (i : 0 .. ROWS - 1) {
				stamp[i] = (input[i] -> 0 : stamp[i])
			};
#ifdef RESTAMPED
			merged_stamp = clock;
#endif
			stamp[1 + _pid] = merged_stamp;
			value[1 + _pid] = merged_value;
			check()
		:: else
		fi
	}
}
