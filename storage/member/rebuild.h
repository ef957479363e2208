/* A cluster made of what a witness has, when no majority of the others comes
 * back (--rebuild).
 *
 * What the witness has applied is what there is: ends of logs beyond that go,
 * since nobody can tell any more what became of them.  It becomes the only
 * member of all groups, under a new cluster id, so that nobody who was lost can
 * come back and disagree.  Transactions are finished by the rules of old: what
 * was decided is carried out, the rest is aborted (witness.h).  A crash on the
 * way leaves it to the next start. */
#ifndef STORAGE_MEMBER_REBUILD_H
#define STORAGE_MEMBER_REBUILD_H

#include "storage/runtime/node_int.h"

/* At a start, before anything is loaded, when that is wanted, or an earlier
 * start began it: the identity, and the groups' records. 55000: this is no
 * witness's directory, or what is in it may not be whole. */
struct err *st_rebuild(struct st_node *n, struct arena *a);
/* Once the catalog's copy is loaded: its objects. */
struct err *st_rebuild_catalog(struct st_node *n, struct arena *a);

#endif
