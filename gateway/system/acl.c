/* Access control lists, and the names of roles. */
#include "gateway/system/acl.h"

#include <ctype.h>

#include "cluster/roles.h"
#include "expr/array/array.h"
#include "expr/type_impl.h"
#include "gateway/session/txn/txn_definitions.h"
#include "sql/bind/compatibility.h"

/* In the order in which an aclitem lists them. */
static const char letters[] = "arwdDxtXUCTcsAm";
static const char *const words[] = {"INSERT", "SELECT", "UPDATE", "DELETE",
    "TRUNCATE", "REFERENCES", "TRIGGER", "EXECUTE", "USAGE", "CREATE",
    "TEMPORARY", "CONNECT", "SET", "ALTER SYSTEM", "MAINTAIN"};

BODY(get_userbyid)
{
	uint32_t id = (uint32_t)args[0].u.i;
	struct gw_caller call;
	struct str name;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	name = gw_role_name(call.catalog, id);
	ex_set_str(out,
	    name.len ? arena_str(ctx->arena, name)
		     : str_c(arena_printf(ctx->arena, "unknown (OID=%u)", id)));
	return NULL;
}

bool
gw_acts_for(const struct sql_env *env, uint32_t role)
{
	return cl_role_has_privileges_in(
	    env->catalog, env->database, env->role, role);
}

struct cl_securable
gw_class_securable(
    struct arena *a, const struct sql_env *env, const struct gw_class *c)
{
	struct cl_securable s = {{env->catalog, env->database, c->owner},
	    CL_ACL_RELATION, "table", .name = c->name};
	struct cl_acl acl;

	if (c->object && c->kind != 'i' && c->kind != 'c')
		(void)cl_securable_of(env->catalog, c->object, &s);
	if (c->system && !c->system->def->restricted) {
		acl = cl_securable_acl(a, &s);
		cl_acl_add(
		    a, &acl, (struct cl_grant){CL_PUBLIC, c->owner, CL_SELECT});
		s.stored = cl_acl_encode(a, &acl);
	}
	return s;
}

/* ---- writing ---- */

/* Role 0 is PUBLIC, which has no name. Keywords need no quotes here. */
static void
put_role(struct buf *b, const struct cl_catalog *c, uint32_t role)
{
	struct str name = gw_role_name(c, role);
	bool plain = true;

	for (size_t i = 0; i < name.len; i++)
		plain &= isalnum((unsigned char)name.p[i]) || name.p[i] == '_';
	if (role && !name.len)
		buf_printf(b, "%u", role);
	else if (plain)
		buf_str(b, name);
	else
		ex_put_ident(b, name);
}

static struct val
item(struct arena *a, const struct cl_catalog *c, uint32_t grantee,
    const char *modes, uint32_t grantor)
{
	struct buf b;

	buf_init(&b, a);
	put_role(&b, c, grantee);
	buf_printf(&b, "=%s/", modes);
	put_role(&b, c, grantor);
	return val_str(EX_ACLITEM, buf_view(&b));
}

static struct val
item_of(struct arena *a, const struct cl_catalog *c, struct cl_grant g)
{
	char modes[2 * sizeof letters], *at = modes;

	for (uint32_t i = 0; letters[i]; i++) {
		if (g.rights >> i & 1)
			*at++ = letters[i];
		if (CL_OPTIONS_OF(g.rights) >> i & 1)
			*at++ = '*';
	}
	*at = '\0';
	return item(a, c, g.grantee, modes, g.grantor);
}

/* pg_dump 15 ignores the letter of MAINTAIN, and cannot be told from
 * pg_dump 17. It reads all access lists, but parses only those that it dumps.
 * So it gets an item that does not parse, and that its error message then
 * shows. */
static struct val
dumped_maintain(struct arena *a, const struct sql_env *env, struct cl_grant g)
{
	if (sql_written_for(a, env, SQL_RELEASE_11))
		return item_of(a, env->catalog, g);
	return val_str(EX_ACLITEM,
	    STR("version 15 cannot express a grant of MAINTAIN: set "
		"skaidb.postgres_version to 17 for the database, or run "
		"pg_dump "
		"17 with " SQL_COMPATIBILITY_SETTING " 11"));
}

/* Under version 15 an owner may always maintain its table. */
struct err *
gw_acl_array(struct arena *a, const struct sql_env *env,
    const struct cl_acl *acl, struct val *out)
{
	struct val *items = NEW_N(a, struct val, acl->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < acl->n; i++) {
		struct cl_grant g = acl->items[i];

		if (env->postgres < 17 && g.rights & CL_MAINTAIN &&
		    g.grantee != g.grantor &&
		    gw_query_dumps(gw_session_of(env->ex->arg))) {
			items[n++] = dumped_maintain(a, env, g);
			continue;
		}
		if (env->postgres >= 17)
			cl_grant_show_maintain(&g, true);
		else
			g.rights &=
			    ~(CL_MAINTAIN | CL_GRANT_OPTION(CL_MAINTAIN));
		if (g.rights)
			items[n++] = item_of(a, env->catalog, g);
	}
	return ex_array_make(a, EX_ACLITEM, items, n, out);
}

struct err *
gw_set_acl_list(struct gw_fill *f, const char *column, const struct cl_acl *acl)
{
	struct val array;
	struct err *e;

	if (!gw_wants(f, column))
		return NULL;
	e = gw_acl_array(f->scratch, f->env, acl, &array);
	if (e)
		return err_copy(f->arena, e);
	gw_set(f, column, array);
	return NULL;
}

struct err *
gw_set_acl(struct gw_fill *f, const char *column, struct str stored)
{
	struct cl_acl acl;

	if (cl_acl_is_default(stored))
		return NULL;
	acl = cl_acl_decode(f->scratch, stored);
	return gw_set_acl_list(f, column, &acl);
}

/* The privilege with this name, or 0. */
static uint32_t
right_named(struct str name)
{
	for (uint32_t i = 0; letters[i]; i++)
		if (str_ieq(name, str_c(words[i])))
			return 1u << i;
	return str_ieq(name, STR("TEMP")) ? CL_TEMPORARY : 0;
}

BODY(makeaclitem)
{
	struct cl_grant g = {(uint32_t)args[0].u.i, (uint32_t)args[1].u.i, 0};
	struct str list = args[2].u.s;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	for (size_t i = 0, start = 0; i <= list.len; i++) {
		struct str name;

		if (i < list.len && list.p[i] != ',')
			continue;
		name = ex_trim(str_of(list.p + start, i - start));
		if (!right_named(name))
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "unrecognized privilege type: \"%.*s\"",
			    STR_FMT(name));
		g.rights |= right_named(name);
		start = i + 1;
	}
	g.rights |= args[3].u.b ? CL_GRANT_OPTION(g.rights) : 0;
	ex_set_str(out, item_of(ctx->arena, call.catalog, g).u.s);
	return NULL;
}

BODY(acldefault)
{
	static const struct {
		char kind;
		const char *public, *owner;
	} defaults[] = {{'c', "", ""}, {'r', "", "arwdDxt"}, {'s', "", "rwU"},
	    {'d', "Tc", "CTc"}, {'f', "X", "X"}, {'l', "U", "U"},
	    {'L', "", "rw"}, {'n', "", "UC"}, {'p', "", "sA"}, {'t', "", "C"},
	    {'F', "", "U"}, {'S', "", "U"}, {'T', "U", "U"}};
	char kind = args[0].u.s.len ? (char)args[0].u.s.p[0] : ' ';
	uint32_t owner = (uint32_t)args[1].u.i, count = 0;
	struct gw_caller call;
	struct val items[2];

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
		if (defaults[i].kind != kind)
			continue;
		if (*defaults[i].public)
			items[count++] = item(ctx->arena, call.catalog, 0,
			    defaults[i].public, owner);
		if (*defaults[i].owner)
			items[count++] = item(ctx->arena, call.catalog, owner,
			    kind == 'r' && call.env.postgres >= 17
				? "arwdDxtm"
				: defaults[i].owner,
			    owner);
		return ex_array_make(ctx->arena, EX_ACLITEM, items, count, out);
	}
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "unrecognized objtype abbreviation: %c",
	    isprint((unsigned char)kind) ? kind : '?');
}

/* ---- reading ---- */

/* Takes a role name off *text, up to `end`, and gives its OID. */
static struct err *
take_role(struct arena *a, const struct cl_catalog *c, struct str *text,
    char end, uint32_t *role)
{
	const struct cl_object *o;
	bool quoted = false;
	uint64_t number = 0;
	struct buf name;
	size_t i, at = 0;

	buf_init(&name, a);
	for (i = 0; i < text->len && (quoted || text->p[i] != end); i++) {
		if (text->p[i] != '"' || (quoted && i + 1 < text->len &&
					     text->p[i + 1] == '"' && ++i))
			buf_u8(&name, (uint8_t)text->p[i]);
		else
			quoted = !quoted;
	}
	*text = str_skip(*text, i < text->len ? i + 1 : i);
	while ((o = gw_each_role(c, &at)) &&
	       !str_eq(o->u.role.name, buf_view(&name)))
		continue;
	if (!o && name.len && !str_u64(buf_view(&name), &number))
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "role \"%s\" does not exist", buf_cstr(&name));
	*role = o ? o->id : (uint32_t)number;
	return NULL;
}

static struct err *
explode(struct arena *a, const struct cl_catalog *c, struct str text,
    struct gw_row_list *rows)
{
	uint32_t grantee = 0, grantor = 0;
	const char *modes;
	size_t len;

	TRY(take_role(a, c, &text, '=', &grantee));
	modes = arena_cstr(a, text);
	len = strcspn(modes, "/");
	text = str_skip(text, len < text.len ? len + 1 : len);
	TRY(take_role(a, c, &text, '\0', &grantor));
	for (size_t i = 0; letters[i]; i++) {
		const char *at = memchr(modes, letters[i], len);

		if (at)
			gw_row_list_add(a, rows,
			    (struct val[]){val_int(EX_OID, grantor),
				val_int(EX_OID, grantee),
				val_str(EX_TEXT, str_c(words[i])),
				val_bool(at[1] == '*')});
	}
	return NULL;
}

SET_OPEN(aclexplode)
{
	struct ex_array items = ex_array_open(args[0]);
	struct gw_caller call;
	struct val v;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	*state = gw_row_list_new(ctx->arena, 4);
	while (ex_array_next(&items, &v)) {
		if (v.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "ACL arrays must not contain null values");
		TRY(explode(ctx->arena, call.catalog, v.u.s, *state));
	}
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(1642, "pg_get_userbyid", get_userbyid, EX_NAME, EX_OID),
    FN_STABLE(
	3943, "acldefault", acldefault, EX_ACLITEM_ARRAY, EX_CHAR, EX_OID),
    FN_STABLE(1365, "makeaclitem", makeaclitem, EX_ACLITEM, EX_OID, EX_OID,
	EX_TEXT, EX_BOOL),
    {GW_SET_FUNCTION(
	 1689, "aclexplode", aclexplode, EX_RECORD, EX_ACLITEM_ARRAY),
	FN_COLUMNS({"grantor", EX_OID, -1}, {"grantee", EX_OID, -1},
	    {"privilege_type", EX_TEXT, -1}, {"is_grantable", EX_BOOL, -1})},
};
GW_FUNCTIONS(acl);

/* ---- pg_default_acl ---- */

/* An entry has no id of its own, so the rows are numbered from here. */
#define FIRST_DEFAULT_OID 0x0f000000u

static struct err *
emit_default(struct gw_fill *f, uint32_t oid, uint32_t role,
    const struct cl_default_acl *d)
{
	gw_set_int(f, "oid", oid);
	gw_set_int(f, "defaclrole", role);
	gw_set_int(f, "defaclnamespace", d->schema);
	gw_set_char(f, "defaclobjtype",
	    (char)(d->kind == CL_ACL_SEQUENCE ? 'S' : d->kind));
	TRY(gw_set_acl(f, "defaclacl", d->acl));
	return gw_emit(f);
}

struct err *
gw_each_default_acl(struct gw_fill *f, gw_default_acl_visitor *visit)
{
	uint32_t oid = FIRST_DEFAULT_OID;
	const struct cl_object *o;
	struct cl_default_acl d;

	for (size_t i = 0; (o = cl_each(f->catalog, CL_ROLE, &i));)
		for (size_t at = 0;
		     cl_defaults_next(o->u.role.default_acl, &at, &d);)
			if (d.database == f->env->database &&
			    cl_defaults_live(f->catalog, &d))
				TRY(visit(f, oid++, o->id, &d));
	return NULL;
}

static struct err *
fill_defaults(struct gw_fill *f)
{
	return gw_each_default_acl(f, emit_default);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(GW_PG_DEFAULT_ACL, "pg_default_acl", 10088, 10087),
	.fill = fill_defaults, .rows = 5,
	.columns = "oid oid!, defaclrole oid!, defaclnamespace oid!, "
		   "defaclobjtype char!, defaclacl aclitem[]!"},
};
GW_RELATIONS(acl);
