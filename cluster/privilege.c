#include "cluster/privilege.h"

#include "cluster/acl_index.h"
#include "cluster/catalog_kind.h"
#include "cluster/extension_acl.h"
#include "cluster/roles.h"

/* ---- objects ---- */

static uint32_t
database_owner(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o = cl_find(c, CL_DATABASE, database);

	return o ? o->u.database.owner : CL_ROLE_POSTGRES;
}

static uint32_t
schema_owner(const struct cl_catalog *c, const struct cl_schema *s)
{
	if (s->owner)
		return s->owner;
	return str_eq(s->name, STR("public")) ? CL_ROLE_DATABASE_OWNER
					      : database_owner(c, s->database);
}

bool
cl_securable_of(const struct cl_catalog *c, const struct cl_object *o,
    struct cl_securable *out)
{
	enum cl_acl_kind kind = cl_kinds[o->kind].acl_kind;

	if (!kind)
		return false;
	*out = (struct cl_securable){
	    {c, cl_object_database(c, o), cl_object_stored_owner(o)}, kind,
	    cl_object_noun(o), cl_object_label(o), .stored = cl_object_acl(o),
	    .object_kind = o->kind, .object_id = o->id};
	if (kind == CL_ACL_RELATION)
		out->columns = cl_object_columns(o, &out->n_columns);
	else if (o->kind == CL_DATABASE)
		out->context.database = o->id;
	else if (o->kind == CL_SCHEMA)
		out->context.owner = schema_owner(c, &o->u.schema);
	else if (o->kind == CL_ROUTINE && o->u.routine.form != CL_FUNCTION)
		out->what = o->u.routine.form == CL_PROCEDURE ? "procedure"
							      : "aggregate";
	return true;
}

struct str *
cl_acl_field(struct cl_object *o)
{
	return &CL_FIELD(struct str, o, acl_at);
}

struct cl_column *
cl_acl_columns(struct arena *a, struct cl_object *o)
{
	uint32_t n;
	const struct cl_column *list = cl_object_columns(o, &n);
	struct cl_column *copy = NEW_N(a, struct cl_column, n + 1);

	for (uint32_t i = 0; i < n; i++)
		copy[i] = list[i];
	CL_FIELD(const struct cl_column *, o, columns.items) = copy;
	return copy;
}

static uint32_t
default_entries(const struct cl_securable *s, struct cl_grant *out)
{
	const struct cl_acl_context *x = &s->context;
	uint32_t n = cl_acl_default(s->kind, x->owner, out);

	if (s->kind != CL_ACL_SCHEMA || s->stored.len)
		return n;
	if (x->owner != CL_ROLE_DATABASE_OWNER &&
	    x->owner != database_owner(x->catalog, x->database))
		out[n++] = (struct cl_grant){
		    CL_ROLE_DATABASE_OWNER, x->owner, CL_USAGE | CL_CREATE};
	out[n++] = (struct cl_grant){CL_PUBLIC, x->owner, CL_USAGE};
	return n;
}

struct cl_acl
cl_securable_acl(struct arena *a, const struct cl_securable *s)
{
	struct cl_grant items[CL_ACL_DEFAULT_MAX];

	return cl_acl_is_default(s->stored)
		   ? cl_acl_copy(a, items, default_entries(s, items))
		   : cl_acl_decode(a, s->stored);
}

/* ---- checks ---- */

static uint32_t
stored_rights(const struct cl_securable *s, struct str stored, uint32_t role)
{
	const struct cl_acl_index *index = cl_acl_index_of(s, stored);
	const struct cl_acl_context *x = &s->context;
	uint32_t rights = 0;
	struct cl_grant g;

	if (index)
		return cl_acl_index_rights(index, x, role);
	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++)
		if (g.rights & ~rights && cl_acl_applies(x, role, g.grantee))
			rights |= g.rights;
	return rights;
}

static uint32_t
predefined_rights(const struct cl_securable *s, uint32_t role)
{
	bool schema = s->kind == CL_ACL_SCHEMA;
	uint32_t rights = 0;

	if (!schema && s->kind != CL_ACL_RELATION && s->kind != CL_ACL_SEQUENCE)
		return 0;
	if (cl_acl_applies(&s->context, role, CL_ROLE_READ_ALL_DATA))
		rights |= schema ? CL_USAGE : CL_SELECT;
	if (s->kind == CL_ACL_RELATION &&
	    cl_acl_applies(&s->context, role, CL_ROLE_MAINTAIN))
		rights |= CL_MAINTAIN;
	if (cl_acl_applies(&s->context, role, CL_ROLE_WRITE_ALL_DATA))
		rights |= schema ? CL_USAGE : CL_INSERT | CL_UPDATE | CL_DELETE;
	return rights;
}

uint32_t
cl_securable_rights(const struct cl_securable *s, uint32_t role)
{
	const struct cl_acl_context *x = &s->context;
	const struct cl_object *self = cl_find(x->catalog, CL_ROLE, role);
	struct cl_grant items[CL_ACL_DEFAULT_MAX];
	struct cl_acl acl = {.items = items};

	if (self && self->u.role.superuser)
		return CL_ALL_RIGHTS;
	if (cl_acl_is_default(s->stored))
		acl.n = default_entries(s, items);
	return cl_acl_rights(x, &acl, role) |
	       stored_rights(s, s->stored, role) | predefined_rights(s, role);
}

static bool
is_live(const struct cl_column *col)
{
	return col->acl.len && !(col->flags & CL_COL_DROPPED);
}

uint32_t
cl_column_rights(
    const struct cl_securable *s, const struct cl_column *col, uint32_t role)
{
	return is_live(col) ? stored_rights(s, col->acl, role) : 0;
}

uint32_t
cl_any_column_rights(const struct cl_securable *s, uint32_t role)
{
	uint32_t rights = 0;

	for (uint32_t i = 0; i < s->n_columns; i++)
		rights |= cl_column_rights(s, &s->columns[i], role);
	return rights;
}

bool
cl_may(const struct cl_catalog *c, uint32_t role, enum cl_kind kind,
    uint32_t id, uint32_t privileges)
{
	const struct cl_object *o = role ? cl_find(c, kind, id) : NULL;
	struct cl_securable s;

	return !role || (o && cl_securable_of(c, o, &s) &&
			    cl_securable_rights(&s, role) & privileges);
}

struct err *
cl_denied(struct arena *a, const struct cl_securable *s)
{
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied for %s %.*s", s->what, STR_FMT(s->name));
}

struct err *
cl_require(struct arena *a, const struct cl_catalog *c, uint32_t role,
    enum cl_kind kind, uint32_t id, uint32_t privileges)
{
	const struct cl_object *o;
	struct cl_securable s;

	if (cl_may(c, role, kind, id, privileges))
		return NULL;
	o = cl_find(c, kind, id);
	if (o && cl_securable_of(c, o, &s))
		return cl_denied(a, &s);
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied for %s with OID %u, which no longer exists",
	    cl_kind_name(kind), id);
}

/* ---- changes ---- */

struct str
cl_acl_initial(struct arena *a, const struct cl_catalog *c,
    enum cl_acl_kind kind, uint32_t owner, uint32_t database, uint32_t schema)
{
	const struct cl_object *role = cl_find(c, CL_ROLE, owner);
	struct str all = role ? role->u.role.default_acl : STR_NONE;
	struct cl_default_acl key = {database, 0, kind, STR_NONE};
	struct cl_grant items[CL_ACL_DEFAULT_MAX], g;
	struct cl_acl usual =
	    cl_acl_copy(a, items, cl_acl_default(kind, owner, items));
	struct str found = cl_defaults_find(all, &key);
	struct cl_acl acl = found.len ? cl_acl_decode(a, found)
				      : cl_acl_copy(a, usual.items, usual.n);

	key.schema = schema;
	found = schema ? cl_defaults_find(all, &key) : STR_NONE;
	for (uint32_t i = 0; cl_acl_entry(found, i, &g); i++) {
		g.rights &= ~CL_LACKS_MAINTAIN; /* a schema's entry only adds */
		cl_acl_add(a, &acl, g);
	}
	cl_acl_sort(&acl);
	if (!cl_acl_equal(&acl, &usual))
		return cl_acl_encode(a, &acl);
	return kind == CL_ACL_SCHEMA && cl_has_level(c, CL_FEATURE_PRIVILEGES)
		   ? CL_ACL_MARKED_DEFAULT
		   : STR_NONE;
}

bool
cl_defaults_live(const struct cl_catalog *c, const struct cl_default_acl *d)
{
	return cl_find(c, CL_DATABASE, d->database) &&
	       (!d->schema || cl_find(c, CL_SCHEMA, d->schema));
}

bool
cl_acl_names(struct str stored, uint32_t role)
{
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++)
		if (g.grantee == role || g.grantor == role)
			return true;
	return false;
}

bool
cl_object_acls_name(
    const struct cl_catalog *c, const struct cl_object *o, uint32_t role)
{
	struct cl_default_acl d;
	struct cl_securable s;
	size_t at = 0;

	while (o->kind == CL_ROLE &&
	       cl_defaults_next(o->u.role.default_acl, &at, &d))
		if (cl_defaults_live(c, &d) &&
		    (o->id == role || cl_acl_names(d.acl, role)))
			return true;
	if (!cl_securable_of(c, o, &s))
		return false;
	for (uint32_t i = 0; i < s.n_columns; i++)
		if (is_live(&s.columns[i]) &&
		    cl_acl_names(s.columns[i].acl, role))
			return true;
	return cl_acl_names(s.stored, role);
}

static struct cl_acl
without_role(struct arena *a, const struct cl_acl_context *x, struct str stored,
    uint32_t role)
{
	struct cl_acl acl = cl_acl_decode(a, stored);
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++)
		if (g.grantee == role || g.grantor == role)
			(void)cl_acl_revoke(a, x, &acl, g, true);
	return acl;
}

/* An entry that only repeats the built-in default is removed. */
static bool
forget_defaults(struct arena *a, const struct cl_catalog *c, struct cl_role *r,
    uint32_t role, uint32_t database)
{
	struct cl_acl_context x = {c, database, r->id};
	struct str old = r->default_acl;
	struct cl_default_acl d;
	size_t at = 0;

	while (cl_defaults_next(old, &at, &d)) {
		struct cl_grant items[CL_ACL_DEFAULT_MAX];
		struct cl_acl acl = without_role(a, &x, d.acl, role);
		struct cl_acl usual = {.items = items,
		    .n = d.schema ? 0 : cl_acl_default(d.kind, r->id, items)};

		if (d.database != database)
			continue;
		d.acl = r->id == role || cl_acl_equal(&acl, &usual)
			    ? STR_NONE
			    : cl_acl_encode(a, &acl);
		r->default_acl = cl_defaults_put(a, r->default_acl, &d);
	}
	return !str_eq(old, r->default_acl);
}

static bool
forget_in_extension(struct arena *a, const struct cl_catalog *c,
    struct cl_extension *x, uint32_t role)
{
	bool changed = false;
	struct buf acls;
	uint32_t id;

	buf_init(&acls, a);
	for (size_t at = 0; (id = cl_extension_next_acl(x, &at));) {
		struct cl_securable s = cl_extension_function(a, c, x, id);
		struct cl_acl acl = without_role(a, &s.context, s.stored, role);

		changed |=
		    role != s.context.owner && cl_acl_names(s.stored, role);
		cl_extension_put_acl(&acls, id, cl_acl_encode(a, &acl));
	}
	if (changed)
		x->acls = buf_view(&acls);
	return changed;
}

bool
cl_object_acls_forget(struct arena *a, const struct cl_catalog *c,
    struct cl_object *o, uint32_t role, uint32_t database)
{
	struct cl_column *columns;
	struct cl_securable s;
	struct cl_acl acl;

	if (o->kind == CL_ROLE)
		return forget_defaults(a, c, &o->u.role, role, database);
	if (o->kind == CL_EXTENSION)
		return forget_in_extension(a, c, &o->u.extension, role);
	if (!cl_object_acls_name(c, o, role) || !cl_securable_of(c, o, &s) ||
	    s.context.owner == role)
		return false;
	if (cl_acl_names(s.stored, role)) {
		acl = without_role(a, &s.context, s.stored, role);
		*cl_acl_field(o) = cl_acl_encode(a, &acl);
	}
	columns = s.n_columns ? cl_acl_columns(a, o) : NULL;
	for (uint32_t i = 0; i < s.n_columns; i++) {
		acl = without_role(a, &s.context, columns[i].acl, role);
		columns[i].acl = acl.n ? cl_acl_encode(a, &acl) : STR_NONE;
	}
	return true;
}

static void
give(struct arena *a, struct cl_acl acl, uint32_t from, uint32_t to,
    struct str *field)
{
	cl_acl_replace_role(a, &acl, from, to);
	*field = cl_acl_encode(a, &acl);
}

void
cl_object_acls_give(struct arena *a, const struct cl_catalog *c,
    struct cl_object *o, uint32_t owner)
{
	struct cl_column *columns;
	struct cl_securable s;

	if (!cl_securable_of(c, o, &s) || s.context.owner == owner)
		return;
	if (!cl_acl_is_default(s.stored) ||
	    (o->kind == CL_SCHEMA && !s.stored.len &&
		cl_has_level(c, CL_FEATURE_PRIVILEGES)))
		give(a, cl_securable_acl(a, &s), s.context.owner, owner,
		    cl_acl_field(o));
	columns = s.n_columns ? cl_acl_columns(a, o) : NULL;
	for (uint32_t i = 0; i < s.n_columns; i++)
		if (columns[i].acl.len)
			give(a, cl_acl_decode(a, columns[i].acl),
			    s.context.owner, owner, &columns[i].acl);
}
