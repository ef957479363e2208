/* Which calls a node may evaluate in its own process
 * (doc/internals/crash-containment.md).
 *
 * Comparisons and integer arithmetic are *trusted* everywhere. Other calls are
 * *simple* or *complex*. A simple one is a short routine that interprets no
 * language and builds no nested value, or a comparison of any kind. A spatial
 * predicate is simple too: it decides the frequent cases itself, and passes the
 * others to sandbox_call_library. */
#ifndef EXPR_PUSHDOWN_TRUST_H
#define EXPR_PUSHDOWN_TRUST_H

#include "cluster/catalog.h"
#include "expr/expr.h"

#define EX_COMPLEX_CALLS (UINT64_C(1) << 63)
#define EX_LIBRARY_CALLS (UINT64_C(1) << 62)
#define EX_ALL_CALLS     UINT64_MAX

/* Returns the untrusted functions that e calls, as a Bloom filter with one bit
 * for each, and with EX_COMPLEX_CALLS if any is complex. EX_LIBRARY_CALLS is
 * set if a complex one is EX_SANDBOXED. e may be NULL. */
uint64_t ex_untrusted_calls(const struct expr *e);
/* The same for the expressions and the predicate of an index. */
uint64_t ex_index_untrusted_calls(const struct cl_index *x);
/* Whether the call is trusted or a cast, whatever its arguments call. */
bool ex_call_is_elementary(const struct expr *call);

#endif
