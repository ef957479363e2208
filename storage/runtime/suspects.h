/* The functions that a node suspects, because a request that called them has
 * crashed. Sets of them are those of ex_untrusted_calls. Suspicion only causes
 * evaluation in the sandbox, so it never fails an innocent request. */
#ifndef STORAGE_RUNTIME_SUSPECTS_H
#define STORAGE_RUNTIME_SUSPECTS_H

#include "storage/runtime/node_int.h"

uint64_t st_suspects(const struct st_node *n);
/* Returns which of a request's calls need the sandbox, for ex_sandbox_new. A
 * `repeated` request may have ended a node. One that fans out runs on other
 * nodes too. */
uint64_t st_sandboxed_calls(
    const struct st_node *n, uint64_t calls, bool repeated, bool fans_out);
/* If `e` is a crash, reports it and suspects the request's calls. */
void st_suspects_note(
    struct st_node *n, const struct err *e, uint32_t table, uint64_t calls);

#endif
