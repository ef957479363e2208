/*
 * The life of an entry table. One row, whose value is 0 or 1, is in group ROW,
 * and its entries are in group ENTRY. Each gateway and each leader acts on any
 * catalog version that has existed. Commits and the backfill are atomic here
 * (commit.pml, load.pml). Each group counts its own timestamps.
 */
#define NONE     0
#define BUILDING 1
#define READY    2
#define RETIRING 3
#define DROPPED  4

#define ROW   0
#define ENTRY 1

#define EXISTS(version) (version != NONE && version != DROPPED)
#define MAX(a, b) (a > b -> a : b)

byte catalog, since, fence[2], clock[2];
bit value, entry[2];

/* One snapshot, and what it contains. */
byte snapshot;
bit value_then, entry_then[2];
bool was_read;

inline any_version(v) { v = 0; do :: v < catalog -> v++ :: break od }

inline set_entry(key, to)
{
	entry[key] = to;
	entry_then[key] = (clock[ENTRY] <= snapshot -> to : entry_then[key])
}

inline log_fence(group, version, above)
{
	atomic { fence[group] = version; clock[group] = MAX(clock[group], above) + 1 }
}

inline barrier(version)
{
	atomic { log_fence(ROW, version, 0); highest = clock[ROW] };
	atomic { log_fence(ENTRY, version, 0); highest = MAX(highest, clock[ENTRY]) };
#ifndef ONE_ROUND
	log_fence(ROW, version, highest);
	log_fence(ENTRY, version, highest)
#endif
}

proctype driver()
{
	byte highest;

	catalog = BUILDING;
#ifndef BACKFILL_UNFENCED
	log_fence(ROW, BUILDING, 0);
#endif
	atomic { clock[ENTRY] = MAX(clock[ROW], clock[ENTRY]) + 1; set_entry(value, 1) };
	barrier(BUILDING);
	atomic { since = highest; catalog = READY };
#ifndef UNRETIRED
	catalog = RETIRING;
	barrier(RETIRING);
#endif
	catalog = DROPPED
}

proctype writer()
{
	byte gateway, leader;

	atomic {
		any_version(gateway);
		any_version(leader);
		if
#ifndef OLD_LEADER_WRITES
		:: leader < fence[ROW]
#endif
#ifndef OLD_WRITER
		:: EXISTS(leader) && !EXISTS(gateway)
#endif
		:: else ->
			clock[ROW]++;
			if
			:: EXISTS(gateway) ->
#ifndef WRITE_UNFENCED
				fence[ROW] = MAX(fence[ROW], BUILDING);
#endif
				clock[ROW] = MAX(clock[ROW], clock[ENTRY] + 1);
				clock[ENTRY] = clock[ROW];
				set_entry(value, 0);
				set_entry(1 - value, 1)
			:: else
			fi;
			value = 1 - value;
			value_then = (clock[ROW] <= snapshot -> value : value_then)
		fi;
		gateway = 0;
		leader = 0
	}
}

/* Its gateway has the version READY. It reads the row at any later time. */
proctype reader()
{
	byte leader;

	atomic {
		catalog >= READY;
		any_version(leader);
		was_read = leader == BUILDING || leader == READY;
#ifndef OLD_LEADER_READS
		was_read = was_read && leader >= fence[ENTRY];
#endif
#ifndef OLD_SNAPSHOT
		was_read = was_read && snapshot >= since;
#endif
		clock[ENTRY] = MAX(clock[ENTRY], snapshot);
		leader = 0
	};
	assert(!was_read || (entry_then[value_then] && !entry_then[1 - value_then]))
}

init
{
	atomic {
		select (snapshot : 0 .. 14);
		run driver();
		run writer();
		run writer();
		run writer();
		run reader()
	}
}
