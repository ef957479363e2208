/* A node that cannot do a leader's work leaves its groups to fitter nodes
 * (doc/internals/sick-nodes.md).
 *
 * Each node diagnoses itself, and reports its condition with every heartbeat
 * and every reply to one. No rule here affects safety: a sick node only steps
 * down, forgoes leases and refuses requests, which Raft allows at any time. */
#ifndef STORAGE_RAFT_SICKNESS_H
#define STORAGE_RAFT_SICKNESS_H

#include "storage/raft/link.h"
#include "storage/runtime/conn.h"

/* Once for each heartbeat interval: diagnoses this node, and steps down where
 * it has to. */
void st_sickness_review(struct st_node *n);
/* This node's report; all zero while it makes none. */
struct cl_condition st_sickness_report(const struct st_node *n);
/* The flags of a heartbeat on this link. */
uint64_t st_sickness_beat_flags(const struct st_link *l);
/* Records a report that came with a heartbeat (`inbound`) or with a reply.
 * Returns false if its sender is to be treated as dead. */
bool st_sickness_heard(struct st_link *l, struct cl_condition c, bool inbound);
/* The flags of this node or another; 0 without a recent report. */
uint64_t st_sickness_of(struct st_node *n, uint32_t member);

/* Whether the group's voters that are fitter than `member` form a quorum. */
bool st_sickness_shuns(const struct st_group *g, uint32_t member);
/* Whether this node, which leads the group, is about to step down. */
bool st_sickness_yields(const struct st_group *g);
/* The group is asked for and has no leader. Returns whether this node's
 * condition lets it start an election. */
bool st_sickness_may_stand(struct st_group *g);
/* Refuses a request that would only wait for this node's disk. */
struct err *st_sickness_admit(const struct st_request *r);

#endif
