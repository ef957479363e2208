/*
 * One range of the scan cache (storage/engine/segments.h). Its one row is a
 * version number, which each commit raises. An atomic step holds the lock.
 */
#define NONE 255

byte version, last_writer, ended;
bool running[3]; /* by the writer's number */
bool has_range;
byte range_writer, content = NONE;
byte change_writer, change_row = NONE; /* no writer: the key is not listed */

inline unlist()
{
	change_writer = 0;
	change_row = NONE
}

active [2] proctype writer()
{
	byte number;

	atomic {
		last_writer++;
		number = last_writer;
		running[number] = true;
		if
		:: has_range -> range_writer = last_writer; content = NONE; unlist()
		:: content != NONE -> change_writer = last_writer; change_row = NONE
		:: else
		fi
	}
	version++;
	atomic {
		running[number] = false;
		ended = (running[1] -> 0 : (running[2] -> 1 : last_writer))
	}
}

active [3] proctype reader()
{
	byte seen_ended, snapshot;

#ifdef ENDED_LATE
	snapshot = version;
	seen_ended = ended;
#else
	seen_ended = ended;
	snapshot = version;
#endif
	atomic {
		if
#ifdef USED_UNCHECKED
		:: content != NONE && !change_writer ->
#else
		:: content != NONE && !change_writer && range_writer <= seen_ended ->
#endif
			assert(content == snapshot)
#ifdef ROW_USED_UNCHECKED
		:: change_row != NONE ->
#else
		:: change_row != NONE && change_writer <= seen_ended ->
#endif
			assert(change_row == snapshot)
		:: else
		fi
	}
	/* It offers the row of the change, or fills the range. */
	atomic {
		if
#ifdef ROW_KEPT_UNCHECKED
		:: change_writer -> change_row = snapshot
#else
		:: change_writer && change_writer <= seen_ended -> change_row = snapshot
#endif
		:: true ->
#ifndef NEW_IS_CLEAN
			range_writer = (has_range -> range_writer : last_writer);
#endif
			has_range = true;
			if
#ifdef KEPT_UNCHECKED
			:: true ->
#else
			:: range_writer <= seen_ended ->
#endif
				content = snapshot;
				if
#ifndef CHANGE_LOST
				:: change_writer > seen_ended -> change_row = NONE
#endif
				:: else ->
#ifndef MARK_LOST
					range_writer = (change_writer > range_writer -> change_writer : range_writer);
#endif
					unlist()
				fi
			:: else
			fi
		fi
	}
}

active proctype eviction()
{
	atomic { has_range = false; range_writer = 0; content = NONE; unlist() }
}
