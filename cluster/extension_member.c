#include "cluster/extension_member.h"

#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "cluster/options.h"

bool
cl_can_join_extension(enum cl_kind kind)
{
	switch (kind) {
	case CL_SCHEMA:
	case CL_TABLE:
	case CL_SEQUENCE:
	case CL_VIEW:
	case CL_TYPE:
	case CL_ROUTINE:
	case CL_OPERATOR:
	case CL_CAST:
	case CL_EVENT_TRIGGER:
	case CL_COLLATION:
	case CL_TS_CONFIG:
	case CL_TS_DICTIONARY:
		return true;
	default:
		return false;
	}
}

const struct cl_object *
cl_extension_next_member(
    const struct cl_catalog *c, const struct cl_object *extension, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_DEPENDENTS, extension->id, at)))
		if (cl_object_extension(o) == extension->id)
			break;
	return o;
}

/* ---- configuration tables ---- */

bool
cl_config_next(struct str *list, uint32_t *oid, struct str *condition)
{
	struct str name;
	uint64_t number;

	if (!cl_options_next(list, &name, condition) ||
	    !str_u64(name, &number) || number > UINT32_MAX)
		return false;
	*oid = (uint32_t)number;
	return true;
}

void
cl_config_append(struct buf *list, uint32_t oid, struct str condition)
{
	buf_printf(list, "%u=%.*s", oid, STR_FMT(condition));
	buf_u8(list, 0);
}

/* ---- initial privileges ---- */

bool
cl_initial_acl_next(struct str list, size_t *at, struct cl_initial_acl *out)
{
	struct cl_default_acl d;

	if (!cl_defaults_next(list, at, &d))
		return false;
	*out = (struct cl_initial_acl){d.database, d.schema, d.kind, d.acl};
	return true;
}

void
cl_initial_acl_append(struct buf *list, const struct cl_initial_acl *x)
{
	cl_defaults_append(
	    list, &(struct cl_default_acl){x->oid, x->column, x->kind, x->acl});
}

const struct cl_object *
cl_initial_acl_object(
    const struct cl_catalog *c, const struct cl_initial_acl *x)
{
	switch (x->kind) {
	case CL_ACL_SCHEMA:
		return cl_find(c, CL_SCHEMA, x->oid);
	case CL_ACL_TYPE:
		return cl_find(c, CL_TYPE, x->oid);
	case CL_ACL_FUNCTION:
		return cl_find(c, CL_ROUTINE, x->oid);
	default:
		return cl_relation_by_oid(c, x->oid);
	}
}
