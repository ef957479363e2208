/*
 * A slot moves, is called back, and is settled in the slot map (doc/internals/rebalancing.md,
 * "Moves").  Nobody looks at its members after that, so they must be those that the
 * map names, and stay so.
 *
 * Each rule has a name here and is in force unless the model is made with -D and
 * that name; README.md says what each stands for.
 *
 * The group's log is taken for granted: there is one true leader, whose changes are
 * committed at once, and others that have not noticed their end.  Questions and
 * answers that were sent once may come at any time.
 */

#define MEMBERS 2 /* who may lead, whichever others the group has */
#define TURNS   2

/* The catalog's versions: each wishes for the other one of two sets of members,
 * and SETTLED for nothing. */
#define SETTLED       (TURNS + 2)
#define WISH(version) ((version) % 2)

typedef member {
	bit leads;    /* as far as it knows */
	bit members;  /* of the group, by its log */
	bit moves;    /* a question has set it going, in this term */
	byte knows;   /* version of the catalog */
};
member m[MEMBERS];

byte leader;
bit members;  /* of the group */
byte catalog = 1;
byte wishes = 1; /* the last version that has one */
bit settled;  /* the members that the map names in the end */
byte done;    /* set of versions whose question was answered "done" */

/* ---- the group ---- */

inline elect(i)
{
	d_step {
		printf("%d is elected\n", i);
		leader = i;
		m[i].leads = 1;
		m[i].moves = 0;
		m[i].members = members
	}
}

inline follow_catalog(i)
{
	d_step {
		m[i].knows < catalog ->
		m[i].knows = (m[i].knows < wishes -> m[i].knows + 1 : SETTLED);
		printf("%d knows version %d\n", i, m[i].knows)
	}
}

inline set_going(i)
{
	d_step {
		m[i].leads && m[i].knows ->
#ifndef OLD_WISH
		m[i].knows = catalog;
#endif
		printf("%d is set going, by version %d\n", i, m[i].knows);
		m[i].moves = 1
	}
}

inline change(i)
{
	d_step {
		leader == i && m[i].moves && m[i].knows != SETTLED &&
		    members != WISH(m[i].knows) ->
		members = WISH(m[i].knows);
		m[i].members = members;
		printf("%d changes the members to %d\n", i, members);
		check()
	}
}

#ifdef UNCONFIRMED
#define LEADS(i) m[i].leads
#else
#define LEADS(i) (m[i].leads && leader == i)
#endif
#ifdef OLD_CATALOG
#define KNOWS(i, version) m[i].knows
#else
#define KNOWS(i, version) (m[i].knows >= version)
#endif
inline answer(i, version)
{
	d_step {
		version <= wishes && LEADS(i) && KNOWS(i, version) &&
		    (m[i].knows == SETTLED || m[i].members == WISH(m[i].knows)) ->
		printf("%d says that version %d is done\n", i, version);
		done = done | (1 << version)
	}
}

/* ---- the catalog's leader ---- */

inline turn()
{
	d_step {
		catalog <= TURNS ->
		catalog++;
		wishes++;
		printf("version %d wishes for %d\n", catalog, WISH(catalog))
	}
}

#ifdef ANY_ANSWER
#define IS_DONE done
#else
#define IS_DONE (done & (1 << catalog))
#endif
inline settle()
{
	d_step {
		catalog != SETTLED && IS_DONE ->
		settled = WISH(catalog);
		catalog = SETTLED;
		printf("settled on %d\n", settled);
		check()
	}
}

inline check()
{
	assert(catalog != SETTLED || members == settled)
}

#define STEPS(i)                                                               \
	:: elect(i)                                                            \
	:: follow_catalog(i)                                                   \
	:: set_going(i)                                                        \
	:: change(i)                                                           \
	:: answer(i, 1)                                                        \
	:: answer(i, 2)                                                        \
	:: answer(i, 3)

init
{
	do
	STEPS(0)
	STEPS(1)
	:: turn()
	:: settle()
	od
}
