/*
 * A child commits on a lease of its parent's key, while another transaction
 * removes that key (doc/internals/foreign-keys.md).  The two groups have
 * unrelated clocks, and the parent's leader may change.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 */

#define LEASE 2
#define TIME  5

/* The parent's group. */
bit parent = 1, locked;
byte logged;    /* the stamp of its last entry */
byte clock;     /* of its leader */
byte granted;   /* the end of that leader's last lease */
byte inherited; /* `logged` when that leader took over */

/* The child's group. */
bit child;
byte child_stamp; /* its next entry is above this */

active proctype adder()
{
	byte end;

	atomic {
#ifndef PAST_LOCKS
		!locked &&
#endif
		parent ->
#ifdef FROM_CLOCK
		end = clock + LEASE;
#else
		end = logged + LEASE;
#endif
		granted = (end > granted -> end : granted)
	};
	atomic {
#ifndef NEVER_ENDS
		child_stamp < end ->
#endif
		child_stamp++;
		child = 1
	}
}

active proctype remover()
{
	byte bound;

	atomic {
		locked = 1;
		bound = granted;
#ifndef NOT_INHERITED
		bound = (inherited + LEASE > bound -> inherited + LEASE : bound)
#endif
	};
	/* The search for children. */
	atomic {
#ifndef UNFENCED
		child_stamp = (bound > child_stamp -> bound : child_stamp);
#endif
		if
		:: child -> locked = 0; goto done
		:: else
		fi
	};
	atomic { parent = 0; locked = 0 };
done:
	skip
}

active proctype world()
{
	do
	:: atomic { clock < TIME -> clock++ }
	:: atomic { logged < clock -> logged = clock }
	:: atomic { child_stamp < TIME -> child_stamp++ }
	:: atomic { granted = 0; inherited = logged; clock = logged }
	od
}

active proctype no_orphan()
{
	atomic { child && !parent -> assert(false) }
}
