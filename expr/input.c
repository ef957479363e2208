#include "expr/input.h"

int32_t
ex_input_typmod(uint32_t type, int32_t typmod)
{
	return typmod >= 0 && (type == EX_INTERVAL ||
				  ex_type_elem(type) == EX_INTERVAL)
		   ? typmod
		   : -1;
}

struct err *
ex_assign_typmod(struct arena *a, int32_t typmod, struct val *v)
{
	const struct ex_type *t =
	    typmod < 0 || v->null ? NULL : ex_type(v->type);

	return t && t->apply_typmod ? t->apply_typmod(a, *v, typmod, false, v)
				    : NULL;
}

struct err *
ex_in_assigned(struct arena *a, const struct ex_env *env, uint32_t type,
    int32_t typmod, struct str text, struct val *out)
{
	TRY(ex_in(a, env, type, ex_input_typmod(type, typmod), text, out));
	return ex_assign_typmod(a, typmod, out);
}
