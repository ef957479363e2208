#include "expr/user_type.h"

#include "base/fiber.h"
#include "base/guard.h"
#include "expr/record/composite.h"

void
ex_user_types_use(const struct ex_user_types *hook)
{
	*fiber_local() = hook;
}

const struct ex_user_types *
ex_user_types(void)
{
	return *fiber_local();
}

bool
ex_row_type_inherits(uint32_t child, uint32_t ancestor)
{
	const struct ex_user_types *hook = *fiber_local();

	return child != ancestor && ex_type_kind(child) == EX_KIND_TABLE_ROW &&
	       ex_type_kind(ancestor) == EX_KIND_TABLE_ROW &&
	       !((child | ancestor) & EX_USER_ARRAY) && hook &&
	       hook->inherits && hook->inherits(hook->arg, child, ancestor);
}

bool
ex_quotes_all(void)
{
	const struct ex_user_types *hook = *fiber_local();

	return hook && hook->quotes_all && hook->quotes_all(hook->arg);
}

static void
describe_composite(
    struct arena *a, const struct ex_composite *c, struct ex_user_type *out)
{
	struct ex_field *fields = NEW_N(a, struct ex_field, c->n_fields);

	for (uint32_t i = 0; i < c->n_fields; i++)
		fields[i] = (struct ex_field){
		    c->fields[i].name.p, c->fields[i].type, -1};
	out->name = c->type.name;
	out->shape = (struct ex_shape){c->n_fields, fields, NULL};
}

bool
ex_user_type(struct arena *a, uint32_t oid, struct ex_user_type *out)
{
	const struct ex_user_types *hook = *fiber_local();
	const struct ex_composite *composite = ex_composite(oid);

	*out = (struct ex_user_type){0};
	if (composite) {
		describe_composite(a, composite, out);
		/* The hook qualifies the name. */
		if (hook && hook->describe)
			(void)hook->describe(hook->arg, a, oid, out);
		return true;
	}
	return hook && hook->describe && ex_type_kind(oid) != EX_KIND_BUILTIN &&
	       !(oid & EX_USER_ARRAY) && hook->describe(hook->arg, a, oid, out);
}

struct err *
ex_user_type_get(struct arena *a, uint32_t oid, struct ex_user_type *out)
{
	if (ex_user_type(a, oid, out))
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "type with OID %u does not exist", oid);
}

struct err *
ex_user_type_fields(struct arena *a, uint32_t oid, struct ex_user_type *out)
{
	const struct ex_user_types *hook = *fiber_local();

	*out = (struct ex_user_type){.name = "", .nameless = true};
	if (hook && hook->describe && ex_type_kind(oid) == EX_KIND_TABLE_ROW &&
	    !(oid & EX_USER_ARRAY) && hook->describe(hook->arg, a, oid, out))
		return NULL;
	return ex_user_type_get(a, oid, out);
}

struct err *
ex_user_field_check(
    struct arena *a, const struct ex_user_type *t, uint32_t i, struct val v)
{
	const struct ex_user_types *hook = *fiber_local();
	struct guard_frame *guard;
	struct err *e;

	if (!t->domains || !t->domains[i])
		return NULL;
	ASSERT(hook && hook->check_domain);
	/* The session caches the constraints. */
	guard = guard_suspend();
	e = hook->check_domain(hook->arg, a, t->domains[i], v);
	guard_resume(guard);
	return e;
}
