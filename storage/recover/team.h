/* The processes of one recovery, one on each new node. They work in *rounds*:
 * each publishes a summary, and goes on when it has read those of all others.
 * If one of them fails or restarts, all fail. A team of one needs no network.
 */
#ifndef STORAGE_RECOVER_TEAM_H
#define STORAGE_RECOVER_TEAM_H

#include "storage/member/restore_nodes.h"
#include "storage/recover/survivor.h"

struct st_rc_team;

/* Starts to listen on the addresses of `client`. The caller leaves *out even
 * after an error. */
struct err *st_rc_team_open(struct st_node *client, struct arena *a,
    const struct st_restore_nodes *nodes, struct st_rc_team **out);
/* Lets the others read the new directory, until this process leaves. */
void st_rc_team_offer(struct st_rc_team *t, struct engine *engine);
/* For reading the new directory of the node at that position in the list. */
struct st_survivor *st_rc_team_directory(struct st_rc_team *t, uint32_t at);

/* Runs a round, and returns the summaries in the order of the nodes. The first
 * round waits without a limit for processes that have not started. */
struct err *st_rc_team_round(
    struct st_rc_team *t, struct arena *a, struct str own, struct str **all);
/* For long work between rounds: fails if another process has ended. It asks
 * only every few seconds. */
struct err *st_rc_team_watch(struct st_rc_team *t, struct arena *a);
/* Waits until no other process needs this one's last summary. */
void st_rc_team_linger(struct st_rc_team *t);
/* Stops serving. `t` may be NULL, or have left before. */
void st_rc_team_leave(struct st_rc_team *t);

/* Answers RECOVERY_GET. */
void st_rc_team_serve(struct st_request *r, const struct cl_recovery_get *m);

#endif
