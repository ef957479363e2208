#include "gateway/schema/ddl_settings.h"

#include "cluster/options.h"
#include "gateway/schema/ddl_int.h"

#define LIST_MAX (64u << 10) /* bytes of one object's settings */

/* Takes the prefix off the name of an entry, and returns its role or 0. */
static uint32_t
take_role(struct str *name)
{
	const char *colon = memchr(name->p, ':', name->len);
	size_t len = colon ? (size_t)(colon - name->p) : 0;
	int64_t id;

	if (!len || !str_i64(str_of(name->p, len), &id))
		return 0;
	*name = str_skip(*name, len + 1);
	return (uint32_t)id;
}

static void
put_entry(struct buf *b, uint32_t role, struct str name, struct str value)
{
	if (role)
		buf_printf(b, "%u:", role);
	buf_printf(b, "%.*s=%.*s", STR_FMT(name), STR_FMT(value));
	buf_u8(b, 0);
}

static const struct cl_object *
holder_of(const struct cl_catalog *c, struct gw_defaults_key key)
{
	return key.database ? cl_find(c, CL_DATABASE, key.database)
			    : cl_find(c, CL_ROLE, key.role);
}

struct str
gw_defaults_of(
    struct arena *a, const struct cl_catalog *c, struct gw_defaults_key key)
{
	const struct cl_object *o = holder_of(c, key);
	struct str list, name, value;
	struct buf b;

	if (!o)
		return STR_NONE;
	if (!key.database)
		return o->u.role.settings;
	buf_init(&b, a);
	for (list = o->u.database.settings;
	     cl_options_next(&list, &name, &value);)
		if (take_role(&name) == key.role)
			put_entry(&b, 0, name, value);
	return buf_view(&b);
}

struct assignment {
	struct gw_defaults_key key;
	const char *name, *value;
	bool (*keeps)(struct str name); /* without a name; may be NULL */
};

/* An entry keeps its place. Those of dropped roles go. */
static struct str
assign(struct gw_change *ch, struct str list, const struct assignment *x)
{
	uint32_t own = x->key.database ? x->key.role : 0;
	bool due = x->value != NULL;
	struct str name, value;
	struct buf b;

	buf_init(&b, ch->own);
	while (cl_options_next(&list, &name, &value)) {
		uint32_t role = take_role(&name);

		if (role && !cl_find(ch->catalog, CL_ROLE, role))
			continue;
		if (role != own || (x->keeps && x->keeps(name)) ||
		    (x->name && !str_ieq(name, str_c(x->name)))) {
			put_entry(&b, role, name, value);
		} else if (due) {
			put_entry(&b, role, name, str_c(x->value));
			due = false;
		}
	}
	if (due)
		put_entry(&b, own, str_c(x->name), str_c(x->value));
	return buf_view(&b);
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct assignment *x = arg;
	const struct cl_object *old = holder_of(ch->catalog, x->key);
	struct cl_object o;
	struct str *list, changed;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the %s was dropped while the statement ran",
		    x->key.database ? "database" : "role");
	o = *old;
	list = x->key.database ? &o.u.database.settings : &o.u.role.settings;
	changed = assign(ch, *list, x);
	if (changed.len > LIST_MAX)
		return ERR(ch->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "the settings of one role or database may take at most %u "
		    "bytes",
		    LIST_MAX);
	ch->nothing = str_eq(changed, *list);
	*list = changed;
	if (!ch->nothing)
		cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_ddl_set_default(struct gw_stmt *s, struct arena *a,
    struct gw_defaults_key key, const char *name, const char *value)
{
	struct assignment x = {key, name, value, NULL};

	ASSERT(key.database || key.role);
	return gw_change_run(s, a, decide, &x);
}

struct err *
gw_ddl_reset_defaults(struct gw_stmt *s, struct arena *a,
    struct gw_defaults_key key, bool (*keeps)(struct str name))
{
	struct assignment x = {.key = key, .keeps = keeps};

	return gw_change_run(s, a, decide, &x);
}
