#include "expr/digest.h"

#include <xxhash.h>

bool
ex_value_digest(struct arena *a, uint32_t column, struct val v, uint64_t *sum)
{
	const struct ex_type *t = ex_type(v.type);
	struct buf stored;

	if (!t || !t->row_enc)
		return false;
	buf_init(&stored, a);
	buf_u8(&stored, v.null);
	if (!v.null)
		t->row_enc(&stored, v);
	*sum += XXH3_64bits_withSeed(stored.p, stored.len, column);
	return true;
}
