/*
 * Copies of data directories (doc/internals/node-identity.md).
 *
 * A member's original advances its generation, crashes and restarts. Its disk
 * is copied at any moment, and the copy starts repeatedly. One peer hears the
 * heartbeats and may restart; a second one hears none. A copy of a peer may
 * have met the member's copy in another network.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

#define GENERATIONS 3
#define STARTS      4
#define ORIGINAL    0
#define COPY        1
#define INFORMED    0
#define UNINFORMED  1
#define FORKED      2

typedef directory {
	byte incarnation;
	byte life[STARTS + 2]; /* by incarnation */
	byte generation[STARTS + 2]
}
typedef sighting { byte incarnation, life, generation }

directory dir[2];
sighting seen[3];
byte stored; /* the informed peer's generation on disk */
byte issued, lives = 1;
bit runs = 1, copied;
bit known, known_on_disk; /* that peer has seen progress since the copy */

#define NOW(d) dir[d].incarnation
#define DIVERGED(d, p) (dir[d].life[seen[p].incarnation] != seen[p].life)
#ifdef NO_GENERATION
#define STALE(d, p) false
#else
#define STALE(d, p) (!DIVERGED(d, p) && \
	dir[d].generation[seen[p].incarnation] < seen[p].generation)
#endif
#define REFUSES(d, p) (DIVERGED(d, p) || STALE(d, p))

inline begin(d)
{
	lives++;
	dir[d].generation[NOW(d) + 1] = dir[d].generation[NOW(d)];
	NOW(d)++;
	dir[d].life[NOW(d)] = lives
}

inline meet(d, p)
{
	seen[p].incarnation = NOW(d);
	seen[p].life = dir[d].life[NOW(d)];
	seen[p].generation = 0
}

active proctype world()
{
	byte i;

	d_step {
		NOW(ORIGINAL) = 1; dir[ORIGINAL].life[1] = 1;
		meet(ORIGINAL, INFORMED); meet(ORIGINAL, UNINFORMED);
		meet(ORIGINAL, FORKED)
	}
end:	do
	:: d_step { runs && issued < GENERATIONS -> issued++ }
	:: d_step { runs -> dir[ORIGINAL].generation[NOW(ORIGINAL)] = issued }
	:: d_step { runs ->
#ifdef UNFLUSHED
		seen[INFORMED].generation = issued;
#else
		seen[INFORMED].generation = dir[ORIGINAL].generation[NOW(ORIGINAL)];
#endif
		known = known || copied && NOW(COPY) >= NOW(ORIGINAL) &&
		    seen[INFORMED].generation > dir[COPY].generation[NOW(ORIGINAL)];
		printf("a heartbeat announces %d\n", seen[INFORMED].generation) }
	:: d_step {
#ifndef NOT_STORED
		stored = seen[INFORMED].generation;
#endif
		known_on_disk = known }
	:: d_step { seen[INFORMED].generation = stored; known = known_on_disk;
		printf("the informed peer restarts\n") }
	:: d_step { !copied -> copied = 1; NOW(COPY) = NOW(ORIGINAL);
		for (i : 0 .. STARTS + 1) {
			dir[COPY].life[i] = dir[ORIGINAL].life[i];
			dir[COPY].generation[i] = dir[ORIGINAL].generation[i]
		}
		i = 0; printf("the disk is copied\n") }
	:: d_step { runs -> runs = 0; printf("the original crashes\n");
		issued = dir[ORIGINAL].generation[NOW(ORIGINAL)] }
	:: d_step { !runs && lives <= STARTS -> printf("the original starts\n");
		assert(!REFUSES(ORIGINAL, INFORMED));
		assert(!REFUSES(ORIGINAL, UNINFORMED));
#ifdef COPY_BELIEVED
		assert(!REFUSES(ORIGINAL, FORKED));
#else
		assert(!STALE(ORIGINAL, FORKED));
#endif
		begin(ORIGINAL); meet(ORIGINAL, INFORMED); stored = 0; runs = 1;
		known = copied; known_on_disk = copied }
	:: d_step { copied && lives <= STARTS -> begin(COPY); meet(COPY, FORKED);
		printf("the copy starts in another network\n") }
	:: atomic { copied &&
#ifndef NO_TWIN_CHECK
	    !runs &&
#endif
#ifndef NO_ROLL_CALL
	    !REFUSES(COPY, INFORMED) &&
#endif
	    !REFUSES(COPY, UNINFORMED) ->
		printf("the copy is accepted, as if the node had moved\n");
		assert(!runs && !known);
		break }
	od
}
