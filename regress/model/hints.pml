/*
 * A scan with hints (cluster/scan_hints.h) over one row, whose columns a and b
 * each have a local index. An atomic step is an engine transaction.
 */
#define WRITES 3

bit a[WRITES + 1], b[WRITES + 1]; /* by version */
byte newest;
bool b_complete; /* until then its index lacks the row */

proctype writer()
{
	do
	:: atomic {
		newest < WRITES;
		newest++;
		if :: a[newest] = 0 :: a[newest] = 1 fi;
		if :: b[newest] = 0 :: b[newest] = 1 fi
	}
	:: b_complete = true
	od
}

/* SELECT a WHERE a = 1, in a snapshot. The view of the index has the entries of
 * the snapshot's version and of newer ones. */
proctype index_only()
{
	byte snapshot;
	bool found;

	snapshot = newest;
	atomic {
		found = a[snapshot] || a[newest];
#ifndef ENTRY_TRUSTED
		found = found && (newest == snapshot || a[snapshot]);
#endif
		assert(found == a[snapshot])
	}
}

#define MATCHES(v) (intersects -> a[v] && b[v] : a[v] || b[v])

/* WHERE a = 1 AND b = 1, or the same with OR, without a snapshot. */
proctype candidates(bool intersects)
{
	byte first, v;
	bool in_a, in_b, listed, found, always = true;

	first = newest;
#ifdef LISTED_APART
	in_a = a[newest];
#endif
	atomic {
#ifndef LISTED_APART
		in_a = a[newest];
#endif
		in_b = b_complete && b[newest];
		if
		:: intersects -> in_a = true /* a false positive of the Bloom filter */
		:: skip
		fi;
		listed = (intersects -> in_a && in_b : in_a || in_b);
#ifndef INCOMPLETE_USED
		listed = listed || !b_complete
#endif
	}
	atomic {
		found = listed;
#ifndef UNFILTERED
		found = found && MATCHES(newest);
#endif
		for (v : first .. newest) {
			always = always && MATCHES(v)
		}
		assert(!found || MATCHES(newest));
		assert(found || !always)
	}
}

init
{
	run writer();
	if
	:: run index_only()
	:: run candidates(true)
	:: run candidates(false)
	fi
}
