/* What COMMIT sees to when rows go that foreign keys refer to.  The statement
 * has looked for their children, but more may have come since.  So their keys
 * are locked first: whoever commits a child has a shared lock on its parent's
 * key meanwhile, and finds it gone afterwards.  Then, with nobody else on the
 * way, it is looked again, for children of which the write set knows nothing.
 */
#ifndef GATEWAY_TXN_FENCE_H
#define GATEWAY_TXN_FENCE_H

#include "expr/type.h"
#include "gateway/kv/staged.h"
#include "gateway/txn/overlay.h"

struct gw_fence;
struct sql_env;
struct sql_get_req;

/* Set c->unfenced and c->keys_off to the foreign keys that the session ignores
 * now: for deleting a row of t, and for writing one over the change `old`. The
 * first notes the removal of a referenced key, or fails as gw_view_may_remove.
 */
struct err *gw_fence_mark_parent(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_table *t,
    struct gw_row_change *c);
void gw_fence_mark_child(const struct sql_env *env, const struct cl_table *t,
    const struct gw_row_change *old, struct gw_row_change *c);
/* A statement that is applied in batches locks a parent, and then commits the
 * deletes of its children. So it has to meet the parent's hold at that lock. */
struct err *gw_fence_before_batch(
    struct gw_stmt *s, struct arena *a, const struct sql_get_req *what);

/* Of one write set, in `a`. */
struct gw_fence *gw_fence_new(struct gw_stmt *s, struct arena *a,
    const struct ex_env *ex, struct gw_overlay_view v);
/* *fenced: the change takes away what others may refer to. */
struct err *gw_fence_add(
    struct gw_fence *f, const struct gw_row_change *c, bool *fenced);
/* What looking for all these children takes, as if it was so many bytes. */
size_t gw_fence_bytes(const struct gw_fence *f);
/* Whether the definition of a child table has changed since gw_fence_new, so
 * that a search may have been refused. `f` may be NULL. */
bool gw_fence_is_outdated(const struct gw_fence *f);
/* For gw_transact.look: fine when there are no such children. */
struct err *gw_fence_look(void *fence, struct arena *a, bool *fine);

#endif
