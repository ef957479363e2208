/*
 * A group is declared lost at any step of a handover, and its absent majority
 * returns (doc/internals/lost-groups.md). The keys move by a split, by the
 * departure of a table, or by an adoption. Raft within an epoch is one step.
 *
 * Each rule has a name here and is in force unless the model is made with -D
 * and that name; README.md explains the names.
 */

#define SURVIVOR 0
#define ABSENT   1	/* the two other replicas */
#define OLD      0
#define NEW      1

mtype = { SPLIT, DEPARTURE, ADOPTION };
mtype kind;

/* The catalog. */
bool intent = true, declared, accepted, marked[2];
bit owner = OLD;
byte new_group = 1;		/* its number and epoch */
bool same_founder = true;	/* of the source and the target */

/* The nodes. */
bool fenced[2], founded;
byte started[2];		/* the new group that each has started */
byte rows[2], current;		/* the last write, there and at the owner */
bool reported;			/* the catalog leader may commit the arrival */

inline declare()
{
	declared = true;
	marked[OLD] = true;
#ifndef OLD_REPORT_COUNTS
	reported = false;
#endif
	if
	:: kind == SPLIT ->
	   intent = false;
#ifndef NUMBER_REUSED
	   new_group++
#endif
	:: kind != SPLIT ->
#ifndef FIRST_EPOCH_OPENS
	   new_group++;
#endif
#ifdef ANY_FOUNDER
	   same_founder = kind != ADOPTION;
#endif
	   skip
	fi
}

init {
	if
	:: kind = SPLIT
	:: kind = DEPARTURE
	:: kind = ADOPTION
	fi;
	do
	/* The old epoch, which goes on among the absent nodes. */
	:: d_step { !fenced[ABSENT] && !rows[ABSENT] ->
		rows[ABSENT] = 1; current = (declared -> current : 1) }
	:: d_step { !fenced[ABSENT] -> fenced[ABSENT] = true }
	:: d_step { fenced[ABSENT] && !started[ABSENT] -> started[ABSENT] = 1 }
	:: d_step { !declared && (rows[SURVIVOR] != rows[ABSENT] ||
		fenced[SURVIVOR] != fenced[ABSENT]) ->
		rows[SURVIVOR] = rows[ABSENT]; fenced[SURVIVOR] = fenced[ABSENT] }
	:: d_step { !declared && started[ABSENT] && !reported -> reported = true }

	:: d_step { !declared && owner == OLD -> declare() }
	:: d_step { declared && !founded ->
		founded = true; current = rows[SURVIVOR];
#ifndef FENCE_KEPT
		fenced[SURVIVOR] = false
#endif
	   }

	/* The handover in the new epoch. Rows do not travel between nodes. */
	:: d_step { founded && intent && !fenced[SURVIVOR] -> fenced[SURVIVOR] = true }
	:: d_step { (founded || !declared) && intent && fenced[SURVIVOR] &&
		same_founder && started[SURVIVOR] != new_group ->
		started[SURVIVOR] = new_group }
	:: d_step { founded && started[SURVIVOR] == new_group && intent && !reported ->
		reported = true }
	:: d_step { intent && reported ->
		intent = false; owner = NEW;
#ifndef MARKS_LEFT_BEHIND
		marked[NEW] = marked[OLD]; marked[OLD] = false
#endif
	   }

	/* RESTORE LOST SHARDS, and a later split. */
	:: d_step { founded && !intent && marked[owner] &&
		(owner == NEW -> started[SURVIVOR] == new_group : !fenced[SURVIVOR]) ->
		rows[SURVIVOR] = 2; current = 2;
		marked[owner] = false; accepted = true }
	:: d_step { accepted && owner == OLD && !intent -> intent = true }

	/* A read at any node that can open the new group. */
	:: owner == NEW && !marked[NEW] ->
		assert(!declared || accepted);
		assert(started[ABSENT] != new_group || rows[ABSENT] == current);
		assert(started[SURVIVOR] != new_group || rows[SURVIVOR] == current);
		break
	:: else -> assert(false)	/* the keys stay unavailable */
	od
}
