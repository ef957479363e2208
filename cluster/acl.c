#include "cluster/acl.h"

#include <stdlib.h>

#include "cluster/roles.h"

#define FORMAT       1u
#define HEADER_BYTES 2u
#define ENTRY_BYTES  12u

uint32_t
cl_acl_privileges(enum cl_acl_kind kind)
{
	switch (kind) {
	case CL_ACL_COLUMN:
		return CL_INSERT | CL_SELECT | CL_UPDATE | CL_REFERENCES;
	case CL_ACL_RELATION:
		return CL_INSERT | CL_SELECT | CL_UPDATE | CL_DELETE |
		       CL_TRUNCATE | CL_REFERENCES | CL_TRIGGER_PRIVILEGE;
	case CL_ACL_SEQUENCE:
		return CL_SELECT | CL_UPDATE | CL_USAGE;
	case CL_ACL_DATABASE:
		return CL_CREATE | CL_TEMPORARY | CL_CONNECT;
	case CL_ACL_SCHEMA:
		return CL_USAGE | CL_CREATE;
	case CL_ACL_TYPE:
		return CL_USAGE;
	case CL_ACL_FUNCTION:
		return CL_EXECUTE;
	case CL_ACL_LARGE_OBJECT:
		return CL_SELECT | CL_UPDATE;
	}
	return 0;
}

const char *
cl_privilege_name(uint32_t privilege)
{
	static const char *const names[] = {"INSERT", "SELECT", "UPDATE",
	    "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", "EXECUTE", "USAGE",
	    "CREATE", "TEMPORARY", "CONNECT", [14] = "MAINTAIN"};

	ASSERT(privilege & CL_PRIVILEGES);
	return names[__builtin_ctz(privilege)];
}

/* ---- the stored form ---- */

static bool
has_entries(struct str stored)
{
	return stored.len >= HEADER_BYTES && stored.p[0] == FORMAT &&
	       !stored.p[1] && (stored.len - HEADER_BYTES) % ENTRY_BYTES == 0 &&
	       (stored.len - HEADER_BYTES) / ENTRY_BYTES <= CL_ACL_ENTRIES_MAX;
}

uint32_t
cl_acl_length(struct str stored)
{
	return has_entries(stored)
		   ? (uint32_t)((stored.len - HEADER_BYTES) / ENTRY_BYTES)
		   : 0;
}

bool
cl_acl_entry(struct str stored, uint32_t i, struct cl_grant *out)
{
	size_t at = HEADER_BYTES + (size_t)i * ENTRY_BYTES;
	struct cur c;

	if (!has_entries(stored) || at >= stored.len)
		return false;
	c = cur_of(str_skip(stored, at));
	out->grantee = cur_le32(&c);
	out->grantor = cur_le32(&c);
	out->rights = cur_le32(&c);
	return true;
}

bool
cl_acl_valid(struct str stored)
{
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++)
		if (!g.grantor || !g.rights ||
		    g.rights & ~(CL_ALL_RIGHTS | CL_LACKS_MAINTAIN) ||
		    CL_OPTIONS_OF(g.rights) & ~g.rights ||
		    (g.grantee == CL_PUBLIC && CL_OPTIONS_OF(g.rights)))
			return false;
	return cl_acl_is_default(stored) || has_entries(stored);
}

static void
append(struct arena *a, struct cl_acl *acl, struct cl_grant g)
{
	acl->items =
	    arena_more(a, acl->items, acl->n, &acl->cap, sizeof *acl->items);
	acl->items[acl->n++] = g;
}

struct cl_acl
cl_acl_decode(struct arena *a, struct str stored)
{
	struct cl_acl acl = {0};
	struct cl_grant g;

	while (cl_acl_entry(stored, acl.n, &g))
		append(a, &acl, g);
	return acl;
}

struct str
cl_acl_encode(struct arena *a, const struct cl_acl *acl)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_u8(&b, 0);
	for (uint32_t i = 0; i < acl->n; i++) {
		buf_le32(&b, acl->items[i].grantee);
		buf_le32(&b, acl->items[i].grantor);
		buf_le32(&b, acl->items[i].rights);
	}
	return buf_view(&b);
}

/* ---- lists ---- */

uint32_t
cl_acl_default(enum cl_acl_kind kind, uint32_t owner, struct cl_grant *out)
{
	uint32_t all = cl_acl_privileges(kind), n = 0;

	if (kind == CL_ACL_COLUMN)
		return 0;
	if (kind == CL_ACL_DATABASE || kind == CL_ACL_TYPE ||
	    kind == CL_ACL_FUNCTION)
		out[n++] =
		    (struct cl_grant){CL_PUBLIC, owner, all & ~CL_CREATE};
	out[n++] = (struct cl_grant){owner, owner, all};
	return n;
}

struct cl_acl
cl_acl_copy(struct arena *a, const struct cl_grant *items, uint32_t n)
{
	struct cl_acl acl = {0};

	for (uint32_t i = 0; i < n; i++)
		append(a, &acl, items[i]);
	return acl;
}

static struct cl_grant *
find(const struct cl_acl *acl, struct cl_grant g)
{
	for (uint32_t i = 0; i < acl->n; i++)
		if (acl->items[i].grantee == g.grantee &&
		    acl->items[i].grantor == g.grantor)
			return &acl->items[i];
	return NULL;
}

void
cl_acl_add(struct arena *a, struct cl_acl *acl, struct cl_grant g)
{
	struct cl_grant *old = find(acl, g);

	if (old)
		old->rights |= g.rights;
	else if (g.rights)
		append(a, acl, g);
}

static int
by_roles(const void *left, const void *right)
{
	const struct cl_grant *x = left, *y = right;

	if (x->grantee != y->grantee)
		return x->grantee < y->grantee ? -1 : 1;
	return (x->grantor > y->grantor) - (x->grantor < y->grantor);
}

void
cl_acl_sort(struct cl_acl *acl)
{
	if (acl->n)
		qsort(acl->items, acl->n, sizeof *acl->items, by_roles);
}

bool
cl_acl_equal(const struct cl_acl *x, const struct cl_acl *y)
{
	return x->n == y->n && (!x->n || memcmp(x->items, y->items,
					     x->n * sizeof *x->items) == 0);
}

void
cl_acl_replace_role(
    struct arena *a, struct cl_acl *acl, uint32_t from, uint32_t to)
{
	struct cl_acl out = {0};
	bool has_granted = false;

	for (uint32_t i = 0; i < acl->n; i++)
		has_granted |= acl->items[i].grantor == to;
	for (uint32_t i = 0; i < acl->n; i++) {
		struct cl_grant g = acl->items[i];

		g.grantee = g.grantee == from ? to : g.grantee;
		g.grantor = g.grantor == from ? to : g.grantor;
		/* No other entry can have become equal to an earlier one. */
		if (g.grantee == to || (g.grantor == to && has_granted))
			cl_acl_add(a, &out, g);
		else if (g.rights)
			append(a, &out, g);
	}
	*acl = out;
}

void
cl_grant_show_maintain(struct cl_grant *g, bool shown)
{
	const uint32_t others = cl_acl_privileges(CL_ACL_RELATION);
	bool lacks = g->rights & CL_LACKS_MAINTAIN;

	g->rights &= ~CL_LACKS_MAINTAIN;
	if (g->grantee != g->grantor || (g->rights & others) != others ||
	    CL_OPTIONS_OF(g->rights) & CL_MAINTAIN)
		return;
	if (shown)
		g->rights |= lacks ? 0 : CL_MAINTAIN;
	else
		g->rights ^=
		    g->rights & CL_MAINTAIN ? CL_MAINTAIN : CL_LACKS_MAINTAIN;
}

bool
cl_acl_owner_maintains(struct str stored, uint32_t owner)
{
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++) {
		cl_grant_show_maintain(&g, true);
		if (g.grantee == owner && g.rights & CL_MAINTAIN)
			return true;
	}
	return cl_acl_is_default(stored);
}

/* ---- rights ---- */

bool
cl_acl_applies(const struct cl_acl_context *x, uint32_t member, uint32_t role)
{
	return role == CL_PUBLIC ||
	       (member != CL_PUBLIC && cl_role_has_privileges_in(x->catalog,
					   x->database, member, role));
}

uint32_t
cl_acl_rights(
    const struct cl_acl_context *x, const struct cl_acl *acl, uint32_t role)
{
	uint32_t rights = cl_acl_applies(x, role, x->owner)
			      ? CL_GRANT_OPTION(CL_PRIVILEGES)
			      : 0;

	for (uint32_t i = 0; i < acl->n; i++)
		if (acl->items[i].rights & ~rights &&
		    cl_acl_applies(x, role, acl->items[i].grantee))
			rights |= acl->items[i].rights;
	return rights;
}

/* The grant options that a role has without its memberships. */
static uint32_t
own_options(
    const struct cl_acl_context *x, const struct cl_acl *acl, uint32_t role)
{
	uint32_t options = role == x->owner ? CL_PRIVILEGES : 0;

	for (uint32_t i = 0; i < acl->n; i++)
		if (acl->items[i].grantee == role)
			options |= CL_OPTIONS_OF(acl->items[i].rights);
	return options;
}

struct cl_grant
cl_acl_grantor(const struct cl_acl_context *x, const struct cl_acl *acl,
    uint32_t role, uint32_t privileges)
{
	const struct cl_object *self = cl_find(x->catalog, CL_ROLE, role);
	struct cl_grant best = {
	    .grantor = role, .rights = own_options(x, acl, role) & privileges};

	if (self && self->u.role.superuser)
		return (struct cl_grant){
		    .grantor = x->owner, .rights = privileges};
	for (uint32_t i = 0; i <= acl->n && best.rights != privileges; i++) {
		uint32_t other = i ? acl->items[i - 1].grantee : x->owner;
		uint32_t options;

		if (other == CL_PUBLIC ||
		    (i && !(CL_OPTIONS_OF(acl->items[i - 1].rights) &
			      privileges)) ||
		    !cl_acl_applies(x, role, other))
			continue;
		options = own_options(x, acl, other) & privileges;
		if (__builtin_popcount(options) >
		    __builtin_popcount(best.rights))
			best = (struct cl_grant){
			    .grantor = other, .rights = options};
	}
	return best;
}

/* ---- GRANT and REVOKE ---- */

/* Takes rights from an entry, and notes the grant options that went. */
static void
take(struct arena *a, struct cl_grant *from, uint32_t rights,
    struct cl_acl *lost)
{
	uint32_t options = CL_OPTIONS_OF(from->rights & rights);

	from->rights &= ~rights;
	if (options)
		append(a, lost,
		    (struct cl_grant){
			.grantee = from->grantee, .rights = options});
}

static void
drop_empty(struct cl_acl *acl)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < acl->n; i++)
		if (acl->items[i].rights)
			acl->items[n++] = acl->items[i];
	acl->n = n;
}

/* Revokes what roles granted with options that they no longer have. Returns
 * whether there was any such entry. */
static bool
revoke_dependents(struct arena *a, const struct cl_acl_context *x,
    struct cl_acl *acl, struct cl_acl *lost)
{
	bool any = false;

	while (lost->n) {
		struct cl_grant g = lost->items[--lost->n];
		uint32_t gone =
		    g.rights & ~CL_OPTIONS_OF(cl_acl_rights(x, acl, g.grantee));

		for (uint32_t i = 0; i < acl->n; i++) {
			if (acl->items[i].grantor != g.grantee ||
			    !(acl->items[i].rights & gone))
				continue;
			any = true;
			take(a, &acl->items[i], gone | CL_GRANT_OPTION(gone),
			    lost);
		}
	}
	drop_empty(acl);
	return any;
}

struct err *
cl_acl_revoke(struct arena *a, const struct cl_acl_context *x,
    struct cl_acl *acl, struct cl_grant g, bool cascade)
{
	struct cl_grant *old = find(acl, g);
	struct cl_acl lost = {0};

	if (old)
		take(a, old, g.rights | CL_GRANT_OPTION(g.rights), &lost);
	if (!revoke_dependents(a, x, acl, &lost) || cascade)
		return NULL;
	return err_hint(ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			    "dependent privileges exist"),
	    "Use CASCADE to revoke them too.");
}

/* Whether the grantor has its grant options only through the grantee. */
static bool
is_circular(struct arena *a, const struct cl_acl_context *x,
    const struct cl_acl *acl, struct cl_grant g)
{
	struct cl_acl without = cl_acl_copy(a, acl->items, acl->n), lost = {0};

	for (uint32_t i = 0; i < without.n; i++)
		if (without.items[i].grantee == g.grantee)
			take(a, &without.items[i], CL_ALL_RIGHTS, &lost);
	(void)revoke_dependents(a, x, &without, &lost);
	return CL_OPTIONS_OF(g.rights & ~cl_acl_rights(x, &without, g.grantor));
}

struct err *
cl_acl_grant(struct arena *a, const struct cl_acl_context *x,
    struct cl_acl *acl, struct cl_grant g)
{
	uint32_t most = cl_has_level(x->catalog, CL_FEATURE_MANY_GRANTS)
			    ? CL_ACL_ENTRIES_MAX
			    : CL_ACL_ENTRIES_OLD_MAX;

	ASSERT(g.grantee != CL_PUBLIC || !CL_OPTIONS_OF(g.rights));
	if (CL_OPTIONS_OF(g.rights) && g.grantor != x->owner &&
	    is_circular(a, x, acl, g))
		return ERR(a, ERRCODE_INVALID_GRANT_OPERATION,
		    "grant options cannot be granted back to your own grantor");
	cl_acl_add(a, acl, g);
	if (acl->n <= most)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		"an access control list can have at most %u entries", most),
	    "Grant the privileges to one role, and make the others its "
	    "members.");
}

/* ---- default privileges ---- */

bool
cl_defaults_next(struct str stored, size_t *at, struct cl_default_acl *out)
{
	struct cur c;

	if (!stored.len || stored.p[0] != FORMAT)
		return false;
	c = cur_of(str_skip(stored, *at ? *at : 1));
	out->database = cur_le32(&c);
	out->schema = cur_le32(&c);
	out->kind = (enum cl_acl_kind)cur_u8(&c);
	out->acl = cur_lenstr(&c);
	if (cur_ok(&c))
		*at = stored.len - c.left;
	return cur_ok(&c);
}

bool
cl_defaults_valid(struct str stored)
{
	struct cl_default_acl d;
	size_t at = 0;

	while (cl_defaults_next(stored, &at, &d))
		if (!cl_acl_privileges(d.kind) || !has_entries(d.acl) ||
		    !cl_acl_valid(d.acl))
			return false;
	return at == stored.len;
}

static bool
same_key(const struct cl_default_acl *x, const struct cl_default_acl *y)
{
	return x->database == y->database && x->schema == y->schema &&
	       x->kind == y->kind;
}

struct str
cl_defaults_find(struct str stored, const struct cl_default_acl *key)
{
	struct cl_default_acl d;
	size_t at = 0;

	while (cl_defaults_next(stored, &at, &d))
		if (same_key(&d, key))
			return d.acl;
	return STR_NONE;
}

void
cl_defaults_append(struct buf *b, const struct cl_default_acl *d)
{
	if (!d->acl.len)
		return;
	if (!b->len)
		buf_u8(b, FORMAT);
	buf_le32(b, d->database);
	buf_le32(b, d->schema);
	buf_u8(b, (uint8_t)d->kind);
	buf_lenstr(b, d->acl);
}

struct str
cl_defaults_put(
    struct arena *a, struct str stored, const struct cl_default_acl *entry)
{
	struct cl_default_acl d;
	struct buf b;
	size_t at = 0;

	buf_init(&b, a);
	while (cl_defaults_next(stored, &at, &d))
		cl_defaults_append(&b, same_key(&d, entry) ? entry : &d);
	if (!cl_defaults_find(stored, entry).len)
		cl_defaults_append(&b, entry);
	return buf_view(&b);
}
