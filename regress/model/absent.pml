/*
 * A sample that must not replace another is written as a loose row, while two
 * transactions write it in chunks (doc/internals/time-series.md).  The keys
 * differ, so no lock orders the writes.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

byte clock;       /* the timestamp of the last log entry */
byte prepared[2]; /* 0: the chunk is not prepared */
byte chunk[2];    /* commit timestamps; 0: not committed */
byte loose;

#define UPTO(stamps, t) \
	((stamps[0] && stamps[0] <= t) || (stamps[1] && stamps[1] <= t))

active [2] proctype bulk()
{
	d_step { clock++; prepared[_pid] = clock };
	d_step {
		chunk[_pid] = prepared[_pid];
		prepared[_pid] = 0;
		assert(!UPTO(chunk, loose))
	}
}

active proctype conditional()
{
	byte at;
	bool found;

	found = UPTO(chunk, clock);
	d_step { clock++; at = clock };
#ifndef PAST_CHUNKS
	!UPTO(prepared, at);
#endif
#ifndef UNVALIDATED
	found = UPTO(chunk, at);
#endif
	d_step { loose = (found -> 0 : at); assert(!UPTO(chunk, loose)) }
}
