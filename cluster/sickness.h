/* What can keep a live node from doing a leader's work, and which of two nodes
 * is the fitter leader (doc/internals/sick-nodes.md). */
#ifndef CLUSTER_SICKNESS_H
#define CLUSTER_SICKNESS_H

#include "base/buf.h"

/* These bits are on the wire. First the causes: */
#define CL_SICK_DISK_SLOW    0x1u
#define CL_SICK_DISK_FULL    0x2u
#define CL_SICK_DISK_STALLED 0x4u
#define CL_SICK_NO_INBOUND   0x8u  /* other nodes cannot connect to it */
#define CL_SICK_NO_OUTBOUND  0x10u /* it cannot connect to other nodes */
#define CL_SICK_CLOCK        0x20u
#define CL_SICK_SLOW         0x40u /* by its delay, whatever the cause */
#define CL_SICK_NO_PROGRESS  0x80u /* heartbeats pass, but data does not */
#define CL_SICK_CAUSES       0xffu
/* With one of these causes a node is of no use as a follower either. */
#define CL_SICK_GRAVE                                                          \
	(CL_SICK_DISK_STALLED | CL_SICK_NO_INBOUND | CL_SICK_NO_OUTBOUND |     \
	    CL_SICK_NO_PROGRESS)
/* The causes have ended, but the node is not given groups back yet. */
#define CL_SICK_RECOVERING 0x100u
/* The node keeps time without its system clock, and so can still lead. */
#define CL_SICK_CLOCK_IGNORED 0x8000u
/* What operators are shown. */
#define CL_SICK_SHOWN                                                          \
	(CL_SICK_CAUSES | CL_SICK_RECOVERING | CL_SICK_CLOCK_IGNORED)
/* The node leaves some group to fitter nodes, and so asks for no lease. */
#define CL_SICK_YIELDS 0x200u
/* It yields for a grave cause, and is to be treated as dead. */
#define CL_SICK_WITHDRAWN 0x400u
/* Set in every report. A node reports once it serves. */
#define CL_SICK_REPORTED 0x800u
/* In a heartbeat: the sender cannot open new connections to the receiver. */
#define CL_SICK_CANNOT_CONNECT 0x1000u

/* A node's report on itself. */
struct cl_condition {
	uint64_t flags;
	uint64_t flush_us; /* how long a flush takes */
	uint64_t headroom; /* as engine_headroom */
	uint64_t delay_us; /* storage/raft/delay.h; 0: not measured */
};

/* Whether the delay of `other` is known, and a small part of `delay_us`. */
bool cl_is_quicker(const struct cl_condition *other, uint64_t delay_us);
/* Whether `other` would clearly lead better than `sick`. The relation is
 * asymmetric, so two nodes never yield to each other on the same reports. */
bool cl_is_fitter(
    const struct cl_condition *other, const struct cl_condition *sick);

/* Appends the causes in words, each after ", " unless `out` is empty. */
void cl_sickness_describe(struct buf *out, uint64_t flags);

#endif
