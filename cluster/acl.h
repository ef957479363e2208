/* Access control lists (ACLs): their stored form, and the rules by which GRANT
 * and REVOKE change them.  cluster/privilege.h applies them to catalog objects.
 *
 * A stored ACL is a format byte, a flag byte, and 12 bytes for each entry:
 * grantee, grantor (32 bits each), privileges, grant options (16 bits each), in
 * little-endian order.  An empty field means the default ACL of the object. */
#ifndef CLUSTER_ACL_H
#define CLUSTER_ACL_H

#include "cluster/catalog.h"

/* The bits are on disk, in the order of an aclitem's letters. */
#define CL_INSERT            (1u << 0)
#define CL_SELECT            (1u << 1)
#define CL_UPDATE            (1u << 2)
#define CL_DELETE            (1u << 3)
#define CL_TRUNCATE          (1u << 4)
#define CL_REFERENCES        (1u << 5)
#define CL_TRIGGER_PRIVILEGE (1u << 6)
#define CL_EXECUTE           (1u << 7)
#define CL_USAGE             (1u << 8)
#define CL_CREATE            (1u << 9)
#define CL_TEMPORARY         (1u << 10)
#define CL_CONNECT           (1u << 11)
/* From CL_FEATURE_POSTGRES_17 on. The owner's own entry implies it if that has
 * all other privileges, so neither cl_acl_privileges nor a default ACL includes
 * it. */
#define CL_MAINTAIN   (1u << 14)
#define CL_PRIVILEGES 0x4fffu
/* Not a privilege: it marks an entry that would imply MAINTAIN, but lacks it.
 */
#define CL_LACKS_MAINTAIN (1u << 15)
/* A set of *rights* has privileges in its low half, and grant options above. */
#define CL_GRANT_OPTION(privileges) ((uint32_t)(privileges) << 16)
#define CL_OPTIONS_OF(rights)       ((uint32_t)(rights) >> 16)
#define CL_ALL_RIGHTS               (CL_PRIVILEGES | CL_GRANT_OPTION(CL_PRIVILEGES))

#define CL_PUBLIC              0u /* as a grantee */
#define CL_ACL_ENTRIES_MAX     32768u
#define CL_ACL_ENTRIES_OLD_MAX 4096u /* before CL_FEATURE_MANY_GRANTS */

/* What an ACL belongs to. The letters are on disk, and are acldefault's. */
enum cl_acl_kind {
	CL_ACL_COLUMN = 'c',
	CL_ACL_RELATION = 'r',
	CL_ACL_SEQUENCE = 's',
	CL_ACL_DATABASE = 'd',
	CL_ACL_SCHEMA = 'n',
	CL_ACL_TYPE = 'T',
	CL_ACL_FUNCTION = 'f',
	CL_ACL_LARGE_OBJECT = 'L' /* from CL_FEATURE_POSTGRES_18 on */
};

struct cl_grant {
	uint32_t grantee, grantor;
	uint32_t rights;
};

struct cl_acl {
	struct cl_grant *items;
	uint32_t n, cap;
};

/* All privileges that objects of the kind have. */
uint32_t cl_acl_privileges(enum cl_acl_kind kind);
/* The keyword of one privilege: "SELECT". */
const char *cl_privilege_name(uint32_t privilege);

/* The privilege after this one; 0 after the last. */
static inline uint32_t
cl_next_privilege(uint32_t privilege)
{
	return privilege == CL_CONNECT ? CL_MAINTAIN
				       : privilege << 1 & CL_PRIVILEGES;
}

/* ---- the stored form ---- */

/* Means the default ACL, as the empty field does. A schema needs it, because
 * its empty field has the meaning of earlier releases (cluster/privilege.h). */
#define CL_ACL_MARKED_DEFAULT STR("\1\1")

static inline bool
cl_acl_is_default(struct str stored)
{
	return !stored.len || str_eq(stored, CL_ACL_MARKED_DEFAULT);
}

bool cl_acl_valid(struct str stored);
/* The number of entries; 0 if the header or the length is malformed. */
uint32_t cl_acl_length(struct str stored);
/* Reads entry i. Returns false after the last one, and if the header or the
 * length is malformed, so that a damaged ACL grants nothing. */
bool cl_acl_entry(struct str stored, uint32_t i, struct cl_grant *out);
struct cl_acl cl_acl_decode(struct arena *a, struct str stored);
struct str cl_acl_encode(struct arena *a, const struct cl_acl *acl);

/* ---- lists ---- */

#define CL_ACL_DEFAULT_MAX 3u
/* Writes the entries that a new object has, and returns their number. */
uint32_t cl_acl_default(
    enum cl_acl_kind kind, uint32_t owner, struct cl_grant *out);
struct cl_acl cl_acl_copy(
    struct arena *a, const struct cl_grant *items, uint32_t n);
/* Adds rights to the entry of that grantee and grantor, without any check. */
void cl_acl_add(struct arena *a, struct cl_acl *acl, struct cl_grant g);
void cl_acl_sort(struct cl_acl *acl);
bool cl_acl_equal(const struct cl_acl *x, const struct cl_acl *y);
/* Replaces a role as grantee and as grantor, and merges equal entries. */
void cl_acl_replace_role(
    struct arena *a, struct cl_acl *acl, uint32_t from, uint32_t to);

/* Converts an entry between the stored form, in which MAINTAIN may be implied,
 * and the form of PostgreSQL 17, in which it is `shown`. */
void cl_grant_show_maintain(struct cl_grant *g, bool shown);
/* Whether a relation's owner has MAINTAIN by its own entry. */
bool cl_acl_owner_maintains(struct str stored, uint32_t owner);

/* An ACL with what is needed to interpret it. */
struct cl_acl_context {
	const struct cl_catalog *catalog;
	uint32_t database; /* whose owner is the member of pg_database_owner */
	uint32_t owner;    /* of the object */
};

/* Whether `member` has the privileges of `role`, which may be CL_PUBLIC. */
bool cl_acl_applies(
    const struct cl_acl_context *x, uint32_t member, uint32_t role);
/* The rights that the list gives a role, directly or through membership. The
 * owner has every grant option. */
uint32_t cl_acl_rights(
    const struct cl_acl_context *x, const struct cl_acl *acl, uint32_t role);
/* Chooses the role in whose name `role` grants or revokes: itself, or the role
 * that it inherits from and that has most of the grant options. The result's
 * `rights` are those of `privileges` that this grantor may grant. */
struct cl_grant cl_acl_grantor(const struct cl_acl_context *x,
    const struct cl_acl *acl, uint32_t role, uint32_t privileges);
/* GRANT. 0LP01 for a grant option that goes back to its source,
 * 54000 beyond the entries that the cluster's level allows. */
struct err *cl_acl_grant(struct arena *a, const struct cl_acl_context *x,
    struct cl_acl *acl, struct cl_grant g);
/* REVOKE. If other entries rest on a grant option that the grantee loses,
 * `cascade` revokes them too; without it the result is 2BP01. */
struct err *cl_acl_revoke(struct arena *a, const struct cl_acl_context *x,
    struct cl_acl *acl, struct cl_grant g, bool cascade);

/* ---- default privileges (cl_role.default_acl) ----
 * A format byte, then for each entry its database and schema (32 bits each),
 * its kind (a byte), and a stored ACL with its length as a varint. */

struct cl_default_acl {
	uint32_t database;
	uint32_t schema; /* 0: all schemas */
	enum cl_acl_kind kind;
	struct str acl;
};

bool cl_defaults_valid(struct str stored);
/* Reads the entry at *at, which starts at 0. Returns false at the end. */
bool cl_defaults_next(
    struct str stored, size_t *at, struct cl_default_acl *out);
/* The ACL of the entry with key's database, schema and kind; empty: none. */
struct str cl_defaults_find(
    struct str stored, const struct cl_default_acl *key);
/* Adds or replaces an entry, or removes it if entry->acl is empty. */
struct str cl_defaults_put(
    struct arena *a, struct str stored, const struct cl_default_acl *entry);
/* Appends an entry with a new key to a list that is being built. */
void cl_defaults_append(struct buf *b, const struct cl_default_acl *d);

#endif
