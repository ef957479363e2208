#include "gateway/replication/publisher.h"

#include "cluster/roles.h"
#include "wire/replication.h"

#define OLDEST_VERSION 150000u

/* With commas between the items. */
static const char *
quoted_list(struct arena *a, const struct str *items, uint32_t n, char quote)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++) {
		if (i)
			buf_u8(&b, ',');
		buf_quoted(&b, items[i], quote);
	}
	return buf_cstr(&b);
}

/* The client has standard_conforming_strings on. */
static const char *
literal(struct arena *a, struct str text)
{
	return quoted_list(a, &text, 1, '\'');
}

const char *
gw_quoted_name(struct arena *a, struct str schema, struct str name)
{
	const char *own = quoted_list(a, &name, 1, '"');

	return schema.len ? arena_printf(a, "%s.%s",
				quoted_list(a, &schema, 1, '"'), own)
			  : own;
}

static const char *
publications(struct arena *a, const struct cl_subscription *s)
{
	return quoted_list(a, s->publications, s->n_publications, '\'');
}

/* Says what failed, and keeps the publisher's reason. */
static struct err *
ask(struct gw_client *l, struct arena *a, const char *what, const char *sql,
    struct gw_client_rows *rows)
{
	struct err *e = gw_client_query(l, a, sql, rows);

	if (e && !err_is(e, ERRCODE_QUERY_CANCELED))
		e->message = arena_printf(
		    a, "could not %s on the publisher: %s", what, e->message);
	return e;
}

/* Only some versions have these parameters, so a startup packet cannot name
 * them. The second keeps a table's owner from having a view copied instead. */
static struct err *
set_newer_parameters(struct gw_client *l, struct arena *a)
{
	return ask(l, a, "set parameters",
	    "SELECT set_config(n, v, false) FROM (VALUES "
	    "('transaction_timeout', '0'), "
	    "('restrict_nonsystem_relation_kind', 'view')) s (n, v) "
	    "WHERE current_setting(n, true) IS NOT NULL",
	    NULL);
}

/* Applies the rule of takes_role (session/login_settings.c) at a publisher that
 * has no internal sessions. */
static struct err *
leave_needless_role(struct gw_client *l, struct arena *a)
{
	struct gw_client_rows changed = {.width = 1};

	TRY(ask(l, a, "read the role",
	    "SELECT 1 WHERE current_user <> session_user", &changed));
	if (!changed.n)
		return NULL;
	return ask(l, a, "reset the role",
	    "SELECT set_config('role', 'none', false) "
	    "FROM pg_roles l, pg_roles r, pg_db_role_setting, pg_database d "
	    "WHERE l.rolname = session_user AND r.rolname = current_user "
	    "AND datname = current_database() AND setdatabase = d.oid "
	    "AND setrole = 0 AND 'role=' || r.rolname = ANY (setconfig) "
	    "AND (l.rolsuper OR NOT r.rolsuper "
	    "AND r.rolreplication <= l.rolreplication "
	    "AND r.rolbypassrls <= l.rolbypassrls "
	    "AND pg_has_role(l.oid, r.oid, 'USAGE')) "
	    "AND NOT EXISTS (SELECT FROM pg_db_role_setting own "
	    "WHERE own.setrole = l.oid AND own.setdatabase IN (0, d.oid) "
	    "AND 'role=' || r.rolname = ANY (own.setconfig))",
	    NULL);
}

struct err *
gw_publisher_connect(struct gw_client *l, struct arena *a,
    const struct cl_catalog *c, const struct cl_subscription *s)
{
	const struct cl_role *owner = cl_catalog_role(c, s->owner);
	struct gw_client_rows version = {.width = 1};
	uint64_t number;

	TRY(gw_client_connect(
	    l, a, s->conninfo, s->name, owner ? owner->name : STR_NONE));
	TRY(ask(l, a, "read the version", "SHOW server_version_num", &version));
	if (!version.n || !str_u64(version.values[0], &number) ||
	    number < OLDEST_VERSION)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the publisher must be PostgreSQL 15 or newer");
	TRY(set_newer_parameters(l, a));
	return l->role_given ? NULL : leave_needless_role(l, a);
}

struct err *
gw_publisher_missing(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, struct gw_client_rows *out)
{
	*out = (struct gw_client_rows){.width = 1};
	return ask(l, a, "list the publications",
	    arena_printf(a,
		"SELECT n FROM pg_catalog.unnest(ARRAY[%s]) n WHERE n NOT IN "
		"(SELECT pubname::text FROM pg_catalog.pg_publication)",
		publications(a, s)),
	    out);
}

struct err *
gw_publisher_tables(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, struct gw_client_rows *out)
{
	/* A partition's rows come through its root if that is published too. */
	*out = (struct gw_client_rows){.width = 3};
	return ask(l, a, "list the published tables",
	    arena_printf(a,
		"WITH t AS (SELECT DISTINCT schemaname, tablename, c.oid, "
		"relispartition "
		"FROM pg_catalog.pg_publication_tables "
		"JOIN pg_catalog.pg_namespace n ON nspname = schemaname "
		"JOIN pg_catalog.pg_class c ON relnamespace = n.oid AND "
		"relname = tablename "
		"WHERE pubname IN (%s)) SELECT schemaname, tablename, oid "
		"FROM t "
		"WHERE NOT (relispartition AND EXISTS (SELECT FROM "
		"pg_catalog.pg_partition_ancestors(t.oid) a WHERE a.relid::oid "
		"<> t.oid "
		"AND a.relid::oid IN (SELECT oid FROM t))) ORDER BY 1, 2",
		publications(a, s)),
	    out);
}

struct err *
gw_publisher_receives(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, bool *out)
{
	struct gw_client_rows rows = {.width = 1};

	TRY(ask(l, a, "list the subscribed tables",
	    arena_printf(a,
		"SELECT 1 FROM pg_catalog.pg_subscription_rel "
		"JOIN pg_catalog.pg_class c ON c.oid = srrelid "
		"JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace "
		"JOIN pg_catalog.pg_publication_tables ON schemaname = nspname "
		"AND tablename = relname WHERE pubname IN (%s) LIMIT 1",
		publications(a, s)),
	    &rows));
	*out = rows.n > 0;
	return NULL;
}

struct err *
gw_publisher_create_slot(struct gw_client *l, struct arena *a, struct str name)
{
	const char *slot = gw_quoted_name(a, STR_NONE, name);

	return ask(l, a, arena_printf(a, "create replication slot %s", slot),
	    arena_printf(a,
		"CREATE_REPLICATION_SLOT %s LOGICAL pgoutput (SNAPSHOT "
		"'nothing')",
		slot),
	    NULL);
}

struct err *
gw_publisher_drop_slot(struct gw_client *l, struct arena *a, struct str name)
{
	const char *slot = gw_quoted_name(a, STR_NONE, name);

	return ask(l, a, arena_printf(a, "drop replication slot %s", slot),
	    arena_printf(a, "DROP_REPLICATION_SLOT %s WAIT", slot), NULL);
}

struct err *
gw_publisher_begin_snapshot(
    struct gw_client *l, struct arena *a, struct str slot, uint64_t *lsn)
{
	struct gw_client_rows made = {.width = 4};

	TRY(ask(l, a, "begin a transaction",
	    "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ", NULL));
	TRY(ask(l, a, "create a temporary replication slot",
	    arena_printf(a,
		"CREATE_REPLICATION_SLOT %s TEMPORARY LOGICAL pgoutput "
		"(SNAPSHOT 'use')",
		gw_quoted_name(a, STR_NONE, slot)),
	    &made));
	return made.n && wire_lsn_read(made.values[1], lsn)
		   ? NULL
		   : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			 "the publisher did not name the slot's position");
}

/* ---- the initial copy ---- */

/* Rows pass if any publication lets them. */
static void
put_filters(struct buf *sql, const struct gw_client_rows *published)
{
	for (uint32_t i = 0; i < published->n; i++)
		if (!published->values[2 * i].p)
			return;
	for (uint32_t i = 0; i < published->n; i++)
		buf_printf(sql, " %s (%.*s)", i ? "OR" : "WHERE",
		    STR_FMT(published->values[2 * i]));
}

struct err *
gw_publisher_copy(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, struct str schema, struct str table,
    const char **columns)
{
	const char *name = gw_quoted_name(a, schema, table);
	const char *what = arena_printf(a, "describe table %s", name);
	const char *oid =
	    arena_printf(a, "%s::pg_catalog.regclass", literal(a, str_c(name)));
	const char *from = arena_printf(a,
	    "FROM pg_catalog.pg_publication_tables WHERE pubname IN (%s) AND "
	    "schemaname = %s AND tablename = %s",
	    publications(a, s), literal(a, schema), literal(a, table));
	struct gw_client_rows published = {.width = 2}, names = {.width = 1};
	const char *list;
	struct buf sql;

	TRY(ask(l, a, what,
	    arena_printf(a,
		"SELECT DISTINCT rowfilter, (SELECT relkind FROM "
		"pg_catalog.pg_class "
		"WHERE oid = %s) %s",
		oid, from),
	    &published));
	if (!published.n)
		return err_hint(
		    ERR(a, ERRCODE_UNDEFINED_TABLE,
			"the publisher no longer publishes table %s", name),
		    "Use ALTER SUBSCRIPTION ... REFRESH PUBLICATION.");
	/* PostgreSQL 18 can publish generated columns, and lists only those
	 * that it does publish. Earlier versions may list them, but never send
	 * them. */
	TRY(ask(l, a, what,
	    arena_printf(a,
		"SELECT attname FROM pg_catalog.pg_attribute WHERE attrelid = "
		"%s AND "
		"attnum > 0 AND NOT attisdropped AND (attgenerated = '' OR "
		"pg_catalog.current_setting('server_version_num')::int >= "
		"180000) AND "
		"attname IN "
		"(SELECT pg_catalog.unnest(attnames) %s) ORDER BY attnum",
		oid, from),
	    &names));
	list = quoted_list(a, names.values, names.n, '"');
	*columns = names.n ? arena_printf(a, "(%s)", list) : "";
	buf_init(&sql, a);
	buf_printf(&sql, "COPY (SELECT %s FROM %s%s", list,
	    str_eq(published.values[1], STR("p")) ? "" : "ONLY ", name);
	put_filters(&sql, &published);
	buf_str(&sql, STR(") TO STDOUT"));
	wire_text_message_put(&l->out, WIRE_QUERY, buf_view(&sql));
	return gw_client_await(l, a, 'H');
}

/* PostgreSQL 15 lacks the option, but it names the origin of each transaction.
 * A cluster always gets it, because one that cannot tell origins refuses it. */
static struct err *
knows_origin_option(struct gw_client *l, struct arena *a, bool *out)
{
	struct gw_client_rows rows = {.width = 1};

	TRY(ask(l, a, "read the version",
	    "SELECT 1 WHERE pg_catalog.version() LIKE '%skaidb%' OR "
	    "pg_catalog.current_setting('server_version_num')::int >= 160000",
	    &rows));
	*out = rows.n > 0;
	return NULL;
}

struct err *
gw_publisher_start(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, uint64_t lsn)
{
	bool filters = false;
	struct err *e;

	if (s->only_local)
		TRY(knows_origin_option(l, a, &filters));
	wire_text_message_put(&l->out, WIRE_QUERY,
	    str_c(arena_printf(a,
		"START_REPLICATION SLOT %s LOGICAL %X/%X (proto_version '1', "
		"publication_names %s%s)",
		gw_quoted_name(a, STR_NONE, s->slot), WIRE_LSN(lsn),
		literal(a, str_c(quoted_list(
			       a, s->publications, s->n_publications, '"'))),
		filters ? ", origin 'none'" : "")));
	e = gw_client_await(l, a, 'W');
	if (e)
		e->message = arena_printf(
		    a, "could not start streaming: %s", e->message);
	return e;
}
