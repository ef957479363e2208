/* Values of type pg_lsn: eight big-endian bytes.
 *
 * The cluster's own LSNs are timestamps, but lag queries subtract them to get
 * bytes. So an LSN from a slot's view, or the current one, is *live*: in the
 * gateway's memory, the id of its database follows it. Only subtraction reads
 * that id, and no stored, binary or text form has it. */
#ifndef EXPR_SCALAR_LSN_H
#define EXPR_SCALAR_LSN_H

#include "expr/scalar/system_types.h"
#include "expr/val.h"

#define EX_LSN_BYTES      8u
#define EX_LIVE_LSN_BYTES 12u

struct val ex_lsn(struct arena *a, uint64_t position);
/* `database` is that of the slot, or 0 for the cluster's current LSN. */
struct val ex_live_lsn(struct arena *a, uint64_t position, uint32_t database);
uint64_t ex_lsn_position(struct val lsn);

/* These two accept a value of any type. */
static inline bool
ex_is_live_lsn(struct val v)
{
	return v.type == EX_PG_LSN && !v.null && v.u.s.len == EX_LIVE_LSN_BYTES;
}

static inline struct val
ex_plain_lsn(struct val v)
{
	if (ex_is_live_lsn(v))
		v.u.s.len = EX_LSN_BYTES;
	return v;
}

#endif
