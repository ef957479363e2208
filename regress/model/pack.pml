/* Writers that pack the segments of an archive; see README.md. */
#define N 3
#define FILE(first, last) ((first) * N + (last))

bit file[N * N];	/* the file with these segments exists */
hidden byte n, i, j, found;

inline verify() {
	for (n : 0 .. N - 1) {
		found = 0;
		for (i : 0 .. n) {
			for (j : n .. N - 1) {
				found = found | file[FILE(i, j)]
			}
		}
		assert(found)
	}
	skip
}

/* A writer may pause at any step, and so its requests arrive late. */
proctype writer() {
	byte first, last, from, to, steps;

end:	do
	:: atomic { steps < 2 -> steps++;
		select (first : 0 .. N - 2); select (last : first + 1 .. N - 1);
		select (from : first .. last); select (to : from .. last) }
		if
		:: file[FILE(first, last)] = 1
		:: skip		/* the upload fails, or was another's */
		fi;
		if
#ifdef UNVERIFIED
		:: true ->
#else
		:: file[FILE(first, last)] ->
#endif
			if
#ifndef NOT_LARGER
			:: from == first && to == last
#endif
			:: else -> d_step { file[FILE(from, to)] = 0; verify() }
			fi
		:: skip
		fi;
		atomic { first = 0; last = 0; from = 0; to = 0 }
	od
}

init {
	atomic {
		for (n : 0 .. N - 1) { file[FILE(n, n)] = 1 }
		run writer(); run writer()
	}
}
