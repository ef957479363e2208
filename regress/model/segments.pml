/*
 * One range of the scan cache (storage/engine/segments.h). Its rows are a
 * version number, which each commit raises. An atomic step holds the lock.
 */
#define NONE 255

byte version, last_writer, ended;
bool running[3]; /* by the writer's number */
bool has_range;
byte range_writer, content = NONE;

active [2] proctype writer()
{
	byte number;

	atomic {
		last_writer++;
		number = last_writer;
		running[number] = true;
		if
		:: has_range -> range_writer = last_writer; content = NONE
		:: else
		fi
	}
	version++;
	atomic {
		running[number] = false;
		ended = (running[1] -> 0 : (running[2] -> 1 : last_writer))
	}
}

active [2] proctype reader()
{
	byte seen_ended, snapshot;

#ifdef ENDED_LATE
	snapshot = version;
	seen_ended = ended;
#else
	seen_ended = ended;
	snapshot = version;
#endif
#ifdef USED_UNCHECKED
	assert(content == NONE || content == snapshot);
#else
	assert(content == NONE || range_writer > seen_ended || content == snapshot);
#endif
	atomic {
#ifndef NEW_IS_CLEAN
		range_writer = (has_range -> range_writer : last_writer);
#endif
		has_range = true;
#ifdef KEPT_UNCHECKED
		content = snapshot
#else
		content = (range_writer <= seen_ended -> snapshot : NONE)
#endif
	}
}

active proctype eviction()
{
	atomic { has_range = false; range_writer = 0; content = NONE }
}
