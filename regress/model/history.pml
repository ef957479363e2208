/*
 * A new replica receives a row and then its old versions, while the sender
 * writes and prunes (doc/internals/resync.md, "History").  A version is its
 * timestamp.  A node's history is the set of versions whose predecessor it
 * has.  The model claims that a complete replica has every version above its
 * horizon, and that this horizon is not above the hold.  The leader may lose
 * its history to a full disk; a follower keeps it, but may lag.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define WRITES 5
#define HOLD   2
#define BIT(v)  (1 << (v))
#define UPTO(v) (BIT((v) + 1) - 1)

byte newest, history, horizon;          /* the leader */
byte applied;                           /* the follower, which never prunes */
byte given;                             /* the version in the page of rows */
bool from_follower;
byte row, copied, own_horizon;          /* the receiver, on disk */
bool has_row, lacks, complete;
byte position, upto;                    /* the receiver, in memory */
bool knows_hold;

active proctype cluster()
{
end:	do
	:: d_step { newest < WRITES -> newest++; history = history | BIT(newest) }
	:: d_step { horizon < HOLD && horizon < newest ->
		horizon++; history = history & ~BIT(horizon) }
	:: d_step { horizon = newest; history = 0 }
	:: d_step { applied < newest -> applied++ }
	/* The page of rows, and later entries. */
	:: d_step { !has_row && newest -> row = newest; given = row; has_row = true;
#ifdef LEFT_BEHIND
		own_horizon = row
#else
		lacks = true
#endif
	   }
	:: d_step { has_row && row < newest -> row++; copied = copied | BIT(row) }
	/* A page of history has one version. */
	:: d_step { lacks && !upto -> upto = row }
#ifndef GAP_COPIED
	:: d_step { position < upto && !from_follower && horizon > HOLD ->
		from_follower = true; position = 0 }
#endif
	:: d_step { (position < upto && from_follower
#ifndef LAGGING_SENDER
		&& applied >= given
#endif
		) -> position++;
		copied = copied | (UPTO(applied) & BIT(position)) }
	:: d_step { (position < upto && !from_follower
#ifndef GAP_COPIED
		&& horizon <= HOLD
#endif
		) -> position++;
		copied = copied | (history & BIT(position));
		if
		:: (horizon > own_horizon
#ifdef HORIZON_ONCE
		   && position == 1
#endif
		   ) -> own_horizon = (horizon < upto -> horizon : upto)
		:: else
		fi }
	:: d_step { has_row && (!lacks || (upto && position == upto)) ->
		lacks = false; complete = true }
	/* The receiver restarts, asks the voters, or prunes. */
	:: d_step { position = 0; upto = 0; knows_hold = false; from_follower = false;
#ifdef UNRECORDED
		lacks = false
#endif
	   }
	:: knows_hold = true
	:: d_step { own_horizon < row && ((knows_hold && own_horizon < HOLD)
#ifdef UNASKED
		|| !knows_hold
#endif
		) -> own_horizon++; copied = copied & ~UPTO(own_horizon) }
	:: d_step { complete ->
		assert((copied | UPTO(own_horizon)) == UPTO(row));
		assert(own_horizon <= HOLD) }
	od
}
