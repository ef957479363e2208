#include "expr/input.h"

#include "expr/user_type.h"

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

bool
ex_has_former_rules(const struct ex_env *env)
{
	const struct ex_user_types *hook = ex_user_types();

	if (env && env->former_rules)
		return env->former_rules(env->rules_arg);
	return hook && hook->former_rules && hook->former_rules(hook->arg);
}

struct err *
ex_in_field(struct arena *a, const struct ex_env *env, const struct ex_field *f,
    enum ex_former_input former, struct str text, struct val *out)
{
	int32_t typmod = ex_input_typmod(f->type, f->typmod);

	if (typmod >= 0 &&
	    (former == EX_FORMER_ALL || f->type != EX_INTERVAL) &&
	    ex_has_former_rules(env))
		typmod = -1;
	TRY(ex_in(a, env, f->type, typmod, text, out));
	return ex_assign_typmod(a, f->typmod, out);
}
