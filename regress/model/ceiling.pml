/*
 * A deferred round (doc/internals/snapshots.md, "Ceilings").  A write reaches a
 * quorum of three nodes, and any of them reveals it to the reader's gateway or to
 * another one.  If that happened before the snapshot began, the ceiling must cover it.
 *
 * Each rule is in force unless the model is built with -D and the rule's name;
 * README.md lists them.  Sets of nodes are bit masks.
 */

#define SIZE(s) (((s) & 1) + ((s) >> 1 & 1) + ((s) >> 2 & 1) + ((s) >> 3 & 1))
#define ALL     15

byte voters = 7;
byte has;                /* the nodes whose logs have the write */
byte at_base, at_begin;  /* what their timelines say of those moments */
byte shared;             /* they have served another gateway since the base */
bit revealed, heard;

active proctype cluster()
{
	byte node;

	do
	:: atomic {
		select (node : 0 .. 3);
		node = 1 << node;
		if
		:: node & voters -> has = has | node
		:: (node & has) && SIZE(has) > 1 ->
			revealed = 1;
			if
			:: shared = shared | node
			::
#ifndef OWN_UNHEARD
				heard = 1
#else
				skip
#endif
			fi
		:: /* It restarts, and knows only its present. */
			at_base = at_base | (has & node);
			at_begin = at_begin | (has & node);
			shared = shared | node
		:: voters == 7 ->
			/* The fourth node replaces the first. */
			voters = 14;
			has = (SIZE(has) > 1 -> has | 8 : 0);
#ifndef BEFORE_MOVE
			at_begin = has
#endif
		fi;
		node = 0
	}
	od
}

active proctype reader()
{
	byte answers;
	bit needed, own, covered, alone;

	atomic { at_base = has; shared = 0 };
	atomic { at_begin = has; needed = revealed; own = heard };
	atomic {
		select (answers : 1 .. ALL);
		covered = (at_begin & answers) != 0;
#ifndef OTHERS_IGNORED
		alone = !(shared & answers);
#else
		alone = 1;
#endif
#ifndef SILENT_AGREES
		alone = alone && answers == ALL;
#endif
#ifdef NO_BASE
		at_base = 0;
#endif
		covered = covered && (!alone || own || (at_base & answers));
#ifndef MINORITY
		needed = needed && SIZE(answers & voters) > 1;
#endif
		assert(covered || !needed)
	}
}
