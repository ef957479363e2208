/*
 * A batch keeps the reads of its snapshot if its row lock has been free since
 * that snapshot began (doc/internals/speculation.md).  A rival precedes the
 * batch in one of four ways, and changes a row that the batch only reads.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * Every event takes one tick.  All clocks have the same rate.
 */

byte now = 1;
byte changes; /* of the row that is only read */
byte before;  /* rivals that must precede the batch if it locks now */

/* The current leader's memory. */
bit row_lock, key_lock, barrier, batch_lock;
bit recording;
bit own_slot;      /* the slot has the hash of the batch's key */
byte slot, evicted; /* times of releases */
byte all, led;

inline release()
{
	if
	:: recording && !own_slot -> evicted = slot; own_slot = 1; slot = now
	:: recording && own_slot -> slot = now
	:: else
	fi
}

inline row_locker()
{
	atomic { !batch_lock -> row_lock = 1; now++ };
	atomic { changes++; before++; now++ };
	atomic {
		row_lock = 0;
#ifndef ROW_LOCKS_UNRECORDED
		release();
#endif
		now++
	}
}

/* It passes the row locks without taking one, and a later one may be granted. */
inline single_statement()
{
	atomic { !batch_lock -> key_lock = 1; now++ };
	atomic { changes++; before++; now++ };
	atomic {
		key_lock = 0;
#ifndef KEY_LOCKS_UNRECORDED
		release();
#endif
		now++
	}
}

/* It locks the table that the batch only reads. */
inline table_locker()
{
	atomic { !batch_lock -> barrier = 1; now++ };
	atomic { changes++; before++; now++ };
	atomic {
		barrier = 0;
#ifndef BARRIERS_UNRECORDED
		all = now;
#endif
		now++
	}
}

/* It changes the row, and then runs ON CONFLICT DO NOTHING on the batch's. */
inline skipping_insert()
{
	atomic { changes++; now++ };
	atomic {
		!batch_lock -> before++;
#ifndef LOOKS_UNRECORDED
		release();
#endif
		now++
	}
}

active proctype rival()
{
	if
	:: row_locker()
	:: single_statement()
	:: table_locker()
	:: skipping_insert()
	fi
}

active proctype other_key()
{
	atomic {
		recording ->
#ifndef EVICTED_FORGOTTEN
		if
		:: own_slot -> evicted = slot
		:: else
		fi;
#endif
		own_slot = 0; slot = now; now++
	}
}

/* Another batch makes the leader record, also after an election. */
active proctype other_batch()
{
	atomic {
		!recording -> recording = 1;
#ifndef UNRECORDED_TIME
		all = now;
#endif
		now++
	}
}

/* The locks follow their rows.  The new leader has recorded those of other
 * groups for a long time. */
active proctype election()
{
	atomic {
		recording = 1; own_slot = 0; slot = 0; evicted = 0; all = 0;
#ifndef ANY_TENURE
		led = now;
#endif
		now++
	}
}

active proctype batch()
{
	byte begun, seen, sent, since, free, due;

#ifdef BEGINS_LATE
	atomic { seen = changes; now++ };
	atomic { begun = now; now++ };
#else
	atomic { begun = now; now++ };
	atomic { seen = changes; now++ };
#endif
	atomic {
		sent = now;
		if
		:: now++
		:: now = now + 10 /* the request is late */
		fi
	};
	atomic {
		!row_lock -> batch_lock = 1;
		since = (own_slot -> slot : evicted);
		since = (all > since -> all : since);
		since = (led > since -> led : since);
		since = (recording -> since : now);
#ifndef BESIDE_COMMIT
		since = (key_lock -> now : since);
#endif
#ifndef BESIDE_BARRIER
		since = (barrier -> now : since);
#endif
		free = now - since;
		due = before;
		now++
	};
	atomic {
		if
#ifdef FROM_REQUEST
		:: sent < begun + free
#else
		:: now < begun + free
#endif
		:: else -> seen = changes /* the validation */
		fi;
		assert(seen >= due)
	}
}
