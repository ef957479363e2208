/* Connects a group to its Raft state machine (raft/raft.h). The files of this
 * folder report events to `st_group.core`, and then call st_group_drive, which
 * starts all I/O that Raft asks for. Other folders only read `st_group.raft`.
 */
#ifndef STORAGE_RAFT_DRIVER_H
#define STORAGE_RAFT_DRIVER_H

#include "storage/raft/group.h"

/* Performs the pending actions. Never waits. */
void st_group_drive(struct st_group *g);

/* Events that other folders report. Each is the library's function and a drive:
 * raft_vote, raft_leader_gone, raft_learn_commit and raft_force_commit. The
 * vote is on disk when st_log_promised returns. */
void st_group_promise(struct st_group *g, const struct raft_term *term);
void st_group_leader_gone(
    struct st_group *g, uint32_t member, const struct raft_term *left);
void st_group_learn_commit(struct st_group *g, const struct raft_position *at);
void st_group_force_commit(struct st_group *g);

/* Raft's messages as the node protocol carries them (cluster/msg.def). */
struct cl_append_head st_append_encode(
    const struct raft_append *m, struct st_gid gid);
struct raft_append st_append_decode(
    const struct cl_append_head *h, struct st_gid *gid);
struct cl_append_ack st_ack_encode(const struct raft_ack *a);
struct raft_ack st_ack_decode(const struct cl_append_ack *a);

#endif
