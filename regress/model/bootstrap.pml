/*
 * Nodes with the same command line create at most one cluster
 * (doc/internals/node-identity.md).
 *
 * Node 0 is the first of the list. Cluster ids count from 1. A request that was
 * sent once can arrive at any later time, and at any node. The survey that
 * precedes a proposal is left out, because safety does not depend on it.
 * Each rule is in force unless the model is made with -D and its name.
 */

#define IDS 3

byte consent[3]; /* on disk */
byte member[3];  /* on disk: the cluster */
byte joining[3]; /* in memory: the cluster that it has asked to admit it */
byte drawn;      /* ids so far */
byte sent;       /* bits: ids for which requests exist */
byte answered;   /* bits: names under which node 0 has got a consent */
byte created;    /* the cluster */
byte keeper;     /* keeps its directory, at least for one round of requests */

#define BIT(i) (1 << (i))

#ifdef MEMBER_CONSENTS
#define WAITS(i) true
#else
#define WAITS(i) (!member[i] && !joining[i])
#endif
#ifdef CONSENTS_TWICE
#define FREE(i, id) true
#else
#define FREE(i, id) (!consent[i] || consent[i] == id)
#endif
#ifdef ANY_NAME
#define ADVERTISES(i, name) true
#else
#define ADVERTISES(i, name) (i == name)
#endif
#ifdef MAJORITY
#define ENOUGH (answered != 0)
#else
#define ENOUGH (answered == (BIT(1) | BIT(2)))
#endif

inline crash(i)
{
	joining[i] = 0;
	answered = (i == 0 -> 0 : answered);
#ifdef NOT_STORED
	consent[i] = 0
#endif
}

/* Only the process that sent a request gets its reply. */
#define REQUEST(i, name, id)                                                   \
	:: d_step {                                                            \
		(sent & BIT(id)) && ADVERTISES(i, name) && WAITS(i) && FREE(i, id) -> \
		consent[i] = id;                                               \
		answered = (consent[0] == id -> answered | BIT(name) : answered) \
	}
#define REQUESTS(i, name) REQUEST(i, name, 1) REQUEST(i, name, 2) REQUEST(i, name, 3)

#define STEPS(i)                                                               \
	:: d_step { crash(i) }                                                 \
	:: d_step { keeper != i -> crash(i); consent[i] = 0; member[i] = 0 }   \
	:: d_step {                                                            \
		created && !member[i] && FREE(i, created) -> joining[i] = created \
	}                                                                      \
	:: d_step { joining[i] -> member[i] = joining[i]; joining[i] = 0 }     \
	:: d_step { member[i] && !answered -> keeper = i }

init
{
	select(keeper : 0 .. 2);
	do
	STEPS(0)
	STEPS(1)
	STEPS(2)
	REQUESTS(1, 1)
	REQUESTS(1, 2)
	REQUESTS(2, 1)
	REQUESTS(2, 2)
	:: d_step {
		!member[0] && !joining[0] && !consent[0] && drawn < IDS ->
		drawn++;
		consent[0] = drawn;
		sent = sent | BIT(drawn)
	}
	:: d_step {
		!member[0] && !joining[0] && ENOUGH ->
		assert(!created);
		created = consent[0];
		member[0] = created;
		answered = 0
	}
	od
}
