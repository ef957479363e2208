/*
 * The archive omits group 0 of a table, and one key moves between the groups 0
 * and 1 (doc/internals/backup.md). Each segment has a new version of the key.
 *
 * Each rule is in force unless the model is made with -D and its name.
 */

bit owner;
byte transfers;

#ifdef OWNERS_COMPARED
#define STATE owner
#else
#define STATE transfers
#endif

active proctype balancer()
{
end:	do
	:: d_step { transfers < 4 -> transfers++; owner = !owner }
	od
}

active proctype archiver()
{
	byte before, until;
	bit owner_then, missed, whole;

	before = STATE;
	do
	:: d_step { until = STATE; owner_then = owner }
		missed = missed || owner == 0;	/* the scan */
#ifndef UNWATCHED
		whole = whole || before != until || until != STATE;
#endif
		before = until;
		assert(!missed || whole || owner_then == 0)
	od
}
