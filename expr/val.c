#include "base/guard_copy.h"
#include "expr/type.h"

bool
val_has_bytes(uint32_t type)
{
	switch (type) {
	case EX_BOOL:
	case EX_INT2:
	case EX_INT4:
	case EX_INT8:
	case EX_OID:
	case EX_REGCLASS:
	case EX_FLOAT4:
	case EX_FLOAT8:
	case EX_DATE:
	case EX_TIME:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
	case EX_INTERVAL:
	case EX_VOID:
		return false;
	case EX_TEXT:
	case EX_UUID:
		return true;
	default:
		return !ex_type(type) || !ex_type(type)->by_value;
	}
}

struct val
val_copy(struct arena *a, struct val v)
{
	if (!v.null && val_has_bytes(v.type))
		v.u.s = guard_copy(arena_alloc_raw(a, v.u.s.len), v.u.s);
	return v;
}
