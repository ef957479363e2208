/* Copies of values that may be large. A copy of more than GUARD_COPY_AT_ONCE
 * bytes may yield, also outside guards, so both sides must belong to the
 * caller's session. In a guard with a check it may not return. */
#ifndef BASE_GUARD_COPY_H
#define BASE_GUARD_COPY_H

#include "base/buf.h"
#include "base/guard.h"

/* No frame, and so no object of the catalog, is larger. */
#define GUARD_COPY_AT_ONCE (4u << 20)

void guard_copy_large(char *to, struct str from);
/* Appends `s` between two quotes, with `escape` before each quote or escape in
 * it. Calls guard_poll for each byte. */
void guard_quoted(struct buf *b, struct str s, char quote, char escape);

static inline struct str
guard_copy(void *to, struct str from)
{
	if (from.len > GUARD_COPY_AT_ONCE)
		guard_copy_large(to, from);
	else if (from.len)
		memcpy(to, from.p, from.len);
	return str_of(to, from.len);
}

static inline void
guard_append(struct buf *b, struct str from)
{
	if (from.len <= GUARD_COPY_AT_ONCE) {
		buf_put(b, from.p, from.len);
		return;
	}
	guard_copy_large(buf_reserve(b, from.len), from);
	b->len += from.len;
}

#endif
