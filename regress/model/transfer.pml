/*
 * A shard with one row passes back and forth between two Raft groups, and any transfer
 * may be cancelled (doc/internals/shards.md, "Transfers").
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * The logs have only committed entries; adopt.pml covers quorums and lost disks. A
 * leader acts by any past catalog, which stands for elections and delayed requests.
 * With -DREPLICA the model has a node that lags in both logs and keeps one row for
 * both groups. Without it, it has a prepared write and a retried operation.
 */

#ifndef TRANSFERS
#define TRANSFERS 2
#endif
#ifndef REPLICA
#define REPLICA 0
#endif
#define WRITES   2
#define VERSIONS (2 * TRANSFERS + 1)
#define ENTRIES  (TRANSFERS + WRITES + 2)

typedef catalog {
	bit owner, open;
	byte begun, sent[2], received[2];
};
catalog c[VERSIONS];
byte now;

/* A group's state after an entry, and the catalog of the leader that appended it. */
typedef entry {
	byte departure, adoption, row, version;
};
typedef group {
	entry e[ENTRIES];
	byte last;
	bit prepared;
};
group log[2];
byte newest;                /* the row's last written value */
byte frozen[TRANSFERS + 1]; /* its value at each Freeze */

#define AT(g, i) log[g].e[i]
#define END(g)   AT(g, log[g].last)

#ifdef UNKNOWN_FREEZE
#define KNOWS(g, i, v) true
#else
#define KNOWS(g, i, v) (AT(g, i).departure <= c[v].begun)
#endif
#ifdef SERVES_BEHIND
#define HAS_ARRIVAL(g, i, v) true
#else
#define HAS_ARRIVAL(g, i, v) (AT(g, i).adoption >= c[v].received[g])
#endif
#define IS_FROZEN(g, i, v) (c[v].open && AT(g, i).departure == c[v].begun)
#define OWNS(g, i, v)                                                          \
	(c[v].owner == g && KNOWS(g, i, v) && HAS_ARRIVAL(g, i, v) && !IS_FROZEN(g, i, v))
#define IS_AHEAD(g, i, v) (AT(g, i).adoption + c[v].open > c[v].begun)

inline append(g, v)
{
	AT(g, log[g].last + 1).departure = END(g).departure;
	AT(g, log[g].last + 1).adoption = END(g).adoption;
	AT(g, log[g].last + 1).row = END(g).row;
	log[g].last++;
#if REPLICA
	END(g).version = v
#endif
}

inline write(g, v)
{
	printf("group %d writes by catalog %d\n", g, v);
	assert(c[now].owner == g && !IS_FROZEN(g, log[g].last, now) && END(g).row == newest);
	append(g, v);
	newest++;
	END(g).row = newest
}

inline next_catalog()
{
	c[now + 1].owner = c[now].owner;
	c[now + 1].begun = c[now].begun;
	c[now + 1].sent[0] = c[now].sent[0];
	c[now + 1].sent[1] = c[now].sent[1];
	c[now + 1].received[0] = c[now].received[0];
	c[now + 1].received[1] = c[now].received[1];
	now++
}

#ifdef WITH_PARTS
#define IS_DRAINED(g) true
#else
#define IS_DRAINED(g) (!log[g].prepared)
#endif
#ifdef ANY_ORDER
#define IS_NEW(logged, v) (logged != c[v].begun && log[g].last < TRANSFERS)
#else
#define IS_NEW(logged, v) (logged < c[v].begun)
#endif

/* ---- an operation whose first attempt, at group 0, is delayed ---- */

bit in_flight, rerouted;
byte routed; /* the catalog of that attempt */
byte result; /* the index of its entry */

#ifdef OLD_ATTEMPT
#define IS_RECENT(v) true
#else
#define IS_RECENT(v) (c[routed].received[0] >= c[v].received[0])
#endif
#ifdef LEFT_EARLY
#define HAS_FENCE(i, v) true
#else
#define HAS_FENCE(i, v) (AT(0, i).departure >= c[v].sent[0])
#endif
#ifdef LEFT_BY_OLD_CATALOG
#define AS_NEW(v) true
#else
#define AS_NEW(v) (v >= routed)
#endif
#ifdef LEFT_WHEN_FROZEN
#define IS_AWAY(i, v) (c[v].owner != 0 || IS_FROZEN(0, i, v))
#else
#define IS_AWAY(i, v) (c[v].owner != 0)
#endif

/* ---- the lagging node ---- */

byte known, row, last[2], applied[2];

#define NEXT(g)     AT(g, last[g] + 1)
#define IS_ADOPT(g) (NEXT(g).adoption != AT(g, last[g]).adoption)
#ifdef BEFORE_FREEZE
#define SOURCE_IS_FROZEN(g) true
#else
#define SOURCE_IS_FROZEN(g) IS_FROZEN(1 - g, applied[1 - g], known)
#endif
#ifdef RETURNS_EARLY
#define IS_PAST(g) true
#else
#define IS_PAST(g) (AT(g, applied[g]).departure == AT(g, last[g]).departure)
#endif
#ifdef ADOPTS_LATE
#define IN_TIME(g) true
#else
#define IN_TIME(g) (NEXT(g).adoption > c[known].received[g])
#endif
#define MAY_ADOPT(g)                                                           \
	(known >= NEXT(g).version && IN_TIME(g) &&                             \
	    (!IS_AHEAD(g, last[g] + 1, known) || (SOURCE_IS_FROZEN(g) && IS_PAST(g))))
#ifdef OLD_CATALOG
#define MAY_FOLLOW(g) true
#else
#define MAY_FOLLOW(g) (!IS_AHEAD(g, last[g], known) || known >= NEXT(g).version)
#endif
#define MAX(x, y)   (x > y -> x : y)
#define POSITION(g) MAX(AT(g, applied[g]).departure, AT(g, applied[g]).adoption)
#ifdef LATE_WRITES
#define IS_OVERTAKEN(g) false
#else
#define IS_OVERTAKEN(g) (AT(1 - g, applied[1 - g]).adoption > POSITION(g))
#endif
#ifdef SKIPS_BY_CATALOG
#define MAY_WRITE(g) (c[known].owner == g)
#else
#define MAY_WRITE(g) (c[known].owner == g || (c[known].sent[g] > POSITION(g) && !IS_OVERTAKEN(g)))
#endif
/* Until the disk shows a transfer, the row follows from the first owner's log. */
#define FOLLOWS_LOG (POSITION(0) || POSITION(1) || row == AT(0, applied[0]).row)
#define IS_RIGHT(g) (!OWNS(g, applied[g], known) || row == AT(g, applied[g]).row)

init
{
	bit g;
	byte v, i;

	do
	:: d_step {
		!c[now].open && c[now].begun < TRANSFERS ->
		next_catalog();
		c[now].begun++;
		c[now].open = 1;
		printf("catalog %d has intent %d\n", now, c[now].begun)
	}
	:: d_step {
		c[now].open ->
		next_catalog();
		printf("catalog %d cancels it\n", now)
	}
	:: d_step {
		c[now].open && END(1 - c[now].owner).adoption == c[now].begun ->
		next_catalog();
		c[now].sent[c[now].owner] = c[now].begun;
		c[now].owner = 1 - c[now].owner;
		c[now].received[c[now].owner] = c[now].begun;
		printf("catalog %d has the arrival\n", now);
		assert(END(c[now].owner).row == newest)
	}
	:: atomic {
		if :: g = 0 :: g = 1 fi;
		do :: v < now -> v++ :: break od;
		if
		:: c[v].open && c[v].owner == g && IS_NEW(END(g).departure, v) && IS_DRAINED(g) ->
			printf("group %d logs Freeze %d\n", g, c[v].begun);
			append(g, v);
			END(g).departure = c[v].begun;
			frozen[c[v].begun] = END(g).row
		:: c[v].open && c[v].owner != g && END(g).adoption < c[v].begun &&
		    END(1 - g).departure >= c[v].begun ->
			printf("group %d logs Adopt %d\n", g, c[v].begun);
			append(g, v);
			END(g).adoption = c[v].begun;
			END(g).row = frozen[c[v].begun]
#if REPLICA
		/* Leaders with older catalogs write in the other scope. */
		:: v == now && newest < WRITES && OWNS(g, log[g].last, v) -> write(g, v)
		:: !v && last[g] < log[g].last && (IS_ADOPT(g) -> MAY_ADOPT(g) : MAY_FOLLOW(g)) ->
			last[g]++;
			printf("the node appends entry %d of group %d\n", last[g], g)
		:: !v && applied[g] < last[g] ->
			applied[g]++;
			printf("the node applies entry %d of group %d\n", applied[g], g);
			if
			:: AT(g, applied[g]).adoption == AT(g, applied[g] - 1).adoption &&
			    AT(g, applied[g]).row != AT(g, applied[g] - 1).row && MAY_WRITE(g) ->
				row = AT(g, applied[g]).row
			:: else
			fi
		:: !v && known < now ->
			known++;
			printf("the node learns catalog %d\n", known)
		:: v == known && !IS_AHEAD(g, log[g].last, v) && !IS_AHEAD(1 - g, last[1 - g], v) ->
			printf("the node installs a snapshot of group %d\n", g);
			last[g] = log[g].last;
			applied[g] = last[g];
			row = (c[known].owner == g -> END(g).row : row)
#else
		:: newest < WRITES && OWNS(g, log[g].last, v) ->
			printf("group %d prepares by catalog %d\n", g, v);
			log[g].prepared = 1
		:: log[g].prepared ->
			log[g].prepared = 0;
			write(g, v)
		:: !in_flight ->
			printf("an attempt is sent by catalog %d\n", v);
			in_flight = 1;
			routed = v
		:: in_flight && !result && OWNS(0, log[0].last, v) && IS_RECENT(v) ->
			write(0, v);
			result = log[0].last
		/* A deposed leader answers the retry from any prefix of the log. */
		:: in_flight && !rerouted ->
			do :: i < log[0].last -> i++ :: break od;
			if
			:: IS_AWAY(i, v) && HAS_FENCE(i, v) && AS_NEW(v) && (!result || result > i) ->
				printf("the key has left, by entry %d and catalog %d\n", i, v);
				rerouted = 1
			:: else
			fi
#endif
		:: skip
		fi;
		assert(!(result && rerouted) && IS_RIGHT(0) && IS_RIGHT(1) && FOLLOWS_LOG);
		g = 0;
		v = 0;
		i = 0
	}
	od
}
