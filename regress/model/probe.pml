/*
 * A probe at CONSISTENCY ONE of an index that has just been built. The build
 * gives one old row its entry row, by a load or by a two-phase commit whose
 * Resolve may follow the publication. One follower applies the log at any pace.
 */
mtype = { EMPTY, LOAD, PREPARE, RESOLVE };

chan entries = [5] of { mtype, byte };
byte clock, published, applied, prepared;
bool has_entry;

inline append(what) { atomic { clock++; entries ! what, clock } }

active proctype build()
{
	bool two_phases;

	if
	:: append(LOAD)
	:: append(PREPARE); two_phases = true
	fi;
#ifdef CLOCK_UNOBSERVED
	published = 1;
#else
	published = clock + 1;
#endif
	if
	:: two_phases -> append(RESOLVE)
	:: else
	fi
}

active [2] proctype other_write() { append(EMPTY) }

active proctype follower()
{
	mtype kind;

	do
	:: atomic {
		entries ? kind, applied;
		has_entry = has_entry || kind == LOAD || kind == RESOLVE;
		prepared = (kind == PREPARE -> applied : (kind == RESOLVE -> 0 : prepared))
	}
	od
}

active proctype probe()
{
	bool refused;

	atomic {
		published;
#ifndef LAG_IGNORED
		refused = applied < published;
#endif
#ifndef PAST_PREPARED
		refused = refused || (prepared && prepared <= published);
#endif
		assert(refused || has_entry)
	}
}
