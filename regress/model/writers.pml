/*
 * ON CONFLICT DO NOTHING meets a locked row (doc/internals/locking.md).  Two
 * transactions lock the row in turn.  Each may write it without telling the
 * leader, undo that write and write again, and then commits or rolls back.  A
 * commit of a write deletes the row.
 *
 * The model claims that the statement takes the row for a conflict only if no
 * write that preceded the statement deletes it.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

byte holder;		/* at the leader; 0: none */
byte writer;		/* the transaction whose buffer has the row */
bit granted[3];		/* the gateway knows of the transaction's lock */
bit present = 1;
byte earlier;		/* `writer` when the statement began */
bit deleted_by_earlier;
bit refused;
bit conflict;		/* the statement has done nothing */

active [2] proctype transaction()
{
	byte me = _pid + 1;

	atomic { holder == 0 -> holder = me }
	granted[me] = 1;
	if
	:: present -> writer = me
	:: skip
	fi;
	if
	:: atomic {	/* ROLLBACK TO keeps the lock, and refuses the waiter */
		writer == me ->
		writer = 0;
		earlier = (earlier == me -> 0 : earlier);
		refused = 1
	   }
	   if
	   :: writer = me
	   :: skip
	   fi
	:: skip
	fi;
	atomic {
		if
		:: writer == me ->
		   present = 0;
		   deleted_by_earlier = deleted_by_earlier || earlier == me
		:: skip /* it rolls back */
		fi;
		assert(!(conflict && deleted_by_earlier));
		holder = 0
	}
	atomic {
		granted[me] = 0;
		if
		:: writer == me -> writer = 0
		:: else
		fi
	}
}

active proctype statement()
{
	byte awaited, i;
	bit seen, only_locked;

	earlier = writer;
	atomic {	/* PEEK */
		seen = present;
		if
		:: holder == 0 -> goto decide
		:: else
		fi
	}
ask:	do		/* the gateways answer one by one, or not at all */
	:: i < 2 ->
	   atomic {
		i++;
		if
#ifndef ANY_CLAIM
		:: granted[i] && writer == i -> awaited = i
#endif
		:: granted[i] && writer != i -> only_locked = 1
#ifdef ANY_CLAIM
		:: granted[i] -> only_locked = 1
#endif
		:: !granted[i]
#ifdef SILENCE_PASSES
		:: true -> only_locked = 1
#endif
		fi
	   }
	:: i < 2 -> awaited = 0; only_locked = 0; break
	:: else -> break
	od;
	if
	:: !awaited && only_locked
	:: else ->
	   if
	   :: holder == 0 || (awaited && holder != awaited)
	   :: atomic { refused -> refused = 0; i = 0; awaited = 0; only_locked = 0 }
#ifndef REFUSAL_PASSES
	      goto ask
#endif
	   fi
	fi;
#ifndef FIRST_READ
	seen = present;
#endif
decide:	atomic {
		conflict = seen;
		assert(!(conflict && deleted_by_earlier))
	}
}
