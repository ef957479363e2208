/* Writers of an archive in a store without locks; see README.md. */
#define TERMS 3
#define SEGMENTS 3
#define NAME(number, suffix) ((number) * (TERMS + 1) + (suffix))
#define NAMES NAME(SEGMENTS + 1, 0)

byte term, segments;		/* HEAD */
byte file[NAMES];		/* the upload that each file holds, or 0 */
byte committed[SEGMENTS + 1];	/* the upload that each commit meant */
byte uploads;
hidden byte n, t, found;

/* A reader takes the file with the highest term for each number. */
inline verify() {
	for (n : 1 .. SEGMENTS) {
		found = 0;
		for (t : 0 .. TERMS) {
#ifdef LOWEST_TERM
			found = (found -> found : file[NAME(n, t)])
#else
			found = (file[NAME(n, t)] -> file[NAME(n, t)] : found)
#endif
		}
		assert(!committed[n] || (n <= segments && found == committed[n]))
	}
	skip
}

/* An upload or a removal whose sender has stopped waiting. */
proctype late(byte name, upload) {
	d_step { file[name] = upload; verify() }
}

#ifdef UNCONDITIONAL
#define UNCHANGED true
#else
#define UNCHANGED (term == mine && segments == last)
#endif

/* A writer may take over at any time, since failure detectors err. */
active [2] proctype writer() {
	byte mine, last, suffix, upload;

end_claim:
	atomic { term < TERMS -> term++; mine = term; last = segments;
#ifdef NO_TERM
		suffix = 0
#else
		suffix = mine
#endif
	}
end_write:
	atomic { last < SEGMENTS && uploads < 5 -> uploads++; upload = uploads }
	if
	:: d_step { file[NAME(last + 1, suffix)] = upload; verify() }
	:: atomic {
		run late(NAME(last + 1, suffix), upload);
		run late(NAME(last + 1, suffix), 0) }
#ifdef SAME_TERM
		goto end_write
#else
		goto end_claim
#endif
	fi;
	if
	:: d_step { UNCHANGED -> last++; term = mine; segments = last;
		assert(!committed[last]);
		committed[last] = upload; suffix = 0; verify() }
		goto end_write
	:: goto end_claim
	fi
}
