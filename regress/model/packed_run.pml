/*
 * Two jobs of one node under snapshot isolation. One stores the keys 0 and 2 as
 * a pack. The other stores the key 1, after its thread has looked that key up
 * and may have noted that no pack covers it. They write no common record, so the
 * engine finds no conflict.
 */
#define COMMITTING 255

bool has_pack, is_loose, is_in_pack;
byte clock, packed_at;
bool committing[2];
byte ended[2];

inline begin(seen, what)
{
#ifdef CLOCK_AFTER_SNAPSHOT
	seen = what;
	begun = clock
#else
	begun = clock;
	seen = what
#endif
}

inline validate(me)
{
	valid = true;
#ifndef COMMITTED_IGNORED
	valid = valid && ended[1 - me] <= begun;
#endif
#ifndef COMMITTING_IGNORED
	valid = valid && !committing[1 - me];
#endif
	committing[me] = valid
}

inline publish(me)
{
	committing[me] = false;
	clock++;
	ended[me] = clock
}

active proctype packer()
{
	byte begun;
	bool sees_key, valid;

	begin(sees_key, is_loose);
	if
	:: sees_key
	:: else ->
		atomic {
			validate(0);
#ifndef CLEAR_DURING_COMMIT
			packed_at = (valid -> COMMITTING : packed_at)
#endif
		}
		if
		:: valid ->
#ifdef PUBLISHED_EARLY
			atomic { publish(0); packed_at = clock }
			has_pack = true
#else
			has_pack = true;
			atomic { publish(0); packed_at = clock }
#endif
		:: else /* it retries with loose records */
		fi
	fi
}

active proctype writer()
{
	byte begun, noted;
	bool sees_pack, clear, valid;

	begin(sees_pack, has_pack);
	clear = !sees_pack;
	noted = begun;
	do
	:: !valid ->
		begin(sees_pack, has_pack);
#ifndef CLEAR_FOR_EVER
		clear = clear && noted >= packed_at;
#endif
		assert(!(clear && sees_pack));
#ifdef ONLY_PACKER_VALIDATES
		atomic { valid = true; committing[1] = true }
#else
		atomic { validate(1) }
#endif
	:: else -> break
	od;
	atomic { is_in_pack = sees_pack; is_loose = !sees_pack }
	atomic { publish(1) }
}

active proctype lookup()
{
	assert(!(has_pack && is_loose))
}
