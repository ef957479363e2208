#include "gateway/settings/postgres_conf.h"

#include <ctype.h>
#include <errno.h>
#include <grp.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/conf_list.h"
#include "base/map.h"
#include "cluster/settings.h"
#include "gateway/settings/postgres_file.h"
#include "gateway/settings/postgres_ignored.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_base.h"
#include "gateway/settings/settings_int.h"

#define SOCKET_GROUP "unix_socket_group"
#define SOCKET_MODE  "unix_socket_permissions"

/* In the order of precedence. Release 0.4.0 did not read the files of the data
 * directory, so only a restriction of access in them may stop the start. */
enum rank { FROM_DEFAULT, FROM_DATA_DIRECTORY, FROM_FILE, FROM_ARGUMENT };

struct parameter {
	const char *name, *value, *source;
	enum rank rank;
	bool done;
};

struct reading {
	const struct conf *conf;
	struct arena *arena;
	struct map *by_name; /* the parameter that counts */
	struct parameter **all;
	uint32_t n, cap;
	const char *directory; /* data_directory, or NULL */
	struct conf_extras *out;
};

/* ---- results ---- */

static struct conf_extra *
emit(struct reading *r, const struct parameter *p, enum conf_extra_use use)
{
	struct conf_extras *to = r->out;

	to->items =
	    arena_more(r->arena, to->items, to->n, &to->cap, sizeof *to->items);
	to->items[to->n] = (struct conf_extra){.name = p->name,
	    .text = p->value,
	    .source = p->source,
	    .origin =
		p->rank == FROM_ARGUMENT ? CONF_FROM_FLAG : CONF_FROM_FILE,
	    .use = use,
	    .clash =
		p->rank == FROM_DEFAULT ? CONF_CLASH_QUIET : CONF_CLASH_LOGS};
	return &to->items[to->n++];
}

static struct conf_extra *
emit_option(struct reading *r, const struct parameter *p, const char *name,
    const char *text)
{
	struct conf_extra *x = emit(r, p, CONF_EXTRA_OPTION);

	x->name = name;
	x->text = text;
	return x;
}

static void
ignore(struct reading *r, const struct parameter *p, struct gw_ignored how)
{
	struct conf_extra *x = emit(r, p, CONF_EXTRA_NONE);

	x->ignored = how.why;
	x->warns = how.warns;
}

/* Returns NULL if the program may start without the parameter. */
static struct err *
refuse(struct reading *r, const struct parameter *p, struct err *e)
{
	if (p->rank != FROM_DATA_DIRECTORY || gw_postgres_restricts(p->name)) {
		e->message =
		    arena_printf(r->arena, "%s: %s", p->source, e->message);
		return e;
	}
	ignore(r, p, (struct gw_ignored){e->message, true});
	return NULL;
}

static struct err *
refuse_value(struct reading *r, const struct parameter *p)
{
	return refuse(r, p,
	    ERR(r->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		"invalid value for parameter \"%s\": \"%s\"", p->name,
		p->value));
}

/* ---- collecting the parameters ---- */

static void
add(struct reading *r, struct parameter fresh)
{
	struct parameter *p = map_get(r->by_name, str_c(fresh.name));

	if (!p) {
		p = NEW(r->arena, struct parameter);
		map_put(r->by_name, str_c(fresh.name), p);
		r->all = arena_more(r->arena, r->all, r->n, &r->cap,
		    sizeof(struct parameter *));
		r->all[r->n++] = p;
	}
	if (fresh.rank >= p->rank)
		*p = fresh;
}

/* Returns NULL if the parameter is not given. */
static struct parameter *
take(struct reading *r, const char *name)
{
	struct parameter *p = map_get(r->by_name, str_c(name));

	if (p)
		p->done = true;
	return p;
}

static struct err *
add_argument(struct reading *r, const struct conf_argument *x)
{
	const char *flag = x->is_default ? "--default" : "-c";
	char *value = arena_strdup(r->arena, x->text);
	char *name = strsep(&value, "=");

	if (!value)
		return ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s needs NAME=VALUE, not \"%s\"", flag, name);
	for (char *p = name; *p; p++)
		if (isascii(*p))
			*p = (char)(*p == '-' ? '_' : tolower(*p));
	add(r, (struct parameter){.name = name,
		   .value = value,
		   .source = arena_printf(r->arena, "%s %s", flag, name),
		   .rank = x->is_default ? FROM_DEFAULT : FROM_ARGUMENT});
	return NULL;
}

/* The data must not end up elsewhere than a file says. */
static struct err *
check_directory(struct reading *r, const struct parameter *p)
{
	struct stat given, used;

	if (r->directory && stat(p->value, &given) == 0 &&
	    stat(r->directory, &used) == 0 && given.st_dev == used.st_dev &&
	    given.st_ino == used.st_ino)
		return NULL;
	return refuse(r, p,
	    err_hint(ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
			 "a file cannot change data_directory"),
		"Set it on the command line, or by PGDATA in a container."));
}

static struct err *
add_file(struct reading *r, const char *path, enum rank rank)
{
	struct gw_postgres_lines lines = {.n = 0};

	TRY(gw_postgres_read(r->arena, path, &lines));
	for (uint32_t i = 0; i < lines.n; i++) {
		const struct gw_postgres_line *l = &lines.items[i];
		struct parameter p = {
		    l->name, l->value, l->source, rank, false};

		if (l->error)
			TRY(refuse(r, &p,
			    ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR, "%s",
				l->error)));
		else if (strcmp(p.name, "data_directory") == 0)
			TRY(check_directory(r, &p));
		else
			add(r, p);
	}
	return NULL;
}

static const char *
in_directory(const struct reading *r, const char *path)
{
	return !*path || *path == '/' || !r->directory
		   ? path
		   : arena_printf(r->arena, "%s/%s", r->directory, path);
}

/* A container engine mounts a directory in place of a file that is missing. */
static struct err *
add_own_file(struct reading *r, const char *name, enum rank rank)
{
	const char *path = in_directory(r, name);
	struct stat st;

	if (!r->directory || stat(path, &st) != 0 || !S_ISREG(st.st_mode))
		return NULL;
	return add_file(r, path, rank);
}

static const struct conf_item *
find_option(const struct reading *r, const char *name)
{
	struct conf_entry e;

	if (strcmp(name, "external_pid_file") == 0)
		name = "pid_file";
	name = gw_option_name(r->arena, name);
	for (size_t i = 0; conf_entry_at(r->conf, i, &e); i++) {
		const char *p = e.item->name, *q = name;

		/* As in a flag, the period may be written like an underscore.
		 */
		for (; *p && (*p == *q || (*p == '.' && *q == '_')); p++)
			q++;
		if (!*p && !*q)
			return e.item;
	}
	return NULL;
}

static struct err *
collect(struct reading *r, const struct conf_argument *arguments, uint32_t n)
{
	const struct parameter *directory, *file;

	for (uint32_t i = 0; i < n; i++)
		TRY(add_argument(r, &arguments[i]));
	directory = take(r, "data_directory");
	file = take(r, "config_file");
	r->directory = directory ? directory->value : NULL;
	if (directory && find_option(r, "dir"))
		emit_option(r, directory, "dir", in_directory(r, "skaidb"))
		    ->clash = CONF_CLASH_QUIET;
	TRY(file ? add_file(r, file->value, FROM_FILE)
		 : add_own_file(r, "postgresql.conf", FROM_DATA_DIRECTORY));
	return add_own_file(
	    r, "postgresql.auto.conf", file ? FROM_FILE : FROM_DATA_DIRECTORY);
}

/* ---- addresses ---- */

static const char *
value_or(const struct parameter *p, const char *otherwise)
{
	return p ? p->value : otherwise;
}

/* The wildcard of IPv6 covers IPv4 too, and could not be bound beside it. */
static void
put_hosts(struct buf *b, const char *hosts, const char *port)
{
	struct str list = str_c(hosts), host;

	while ((host = str_next_item(&list)).len)
		if (str_eq(host, STR("::")))
			hosts = "::";
	for (list = str_c(hosts); (host = str_next_item(&list)).len;) {
		bool is_v6 = memchr(host.p, ':', host.len);

		if (str_eq(host, STR("*")))
			host = STR("0.0.0.0");
		buf_printf(b, ",%s%.*s%s:%s", is_v6 ? "[" : "", STR_FMT(host),
		    is_v6 ? "]" : "", port);
	}
}

static const struct parameter *
higher(const struct parameter *x, const struct parameter *y)
{
	return !x || (y && y->rank > x->rank) ? y : x;
}

static struct err *
take_addresses(struct reading *r)
{
	const struct parameter *hosts = take(r, "listen_addresses");
	const struct parameter *port = take(r, "port");
	const struct parameter *sockets = take(r, "unix_socket_directories");
	const struct parameter *first = higher(higher(hosts, port), sockets);
	const char *number = value_or(port, "5432");
	struct str list = str_c(value_or(sockets, "")), dir;
	struct conf_extra *x;
	struct buf b;
	uint64_t n;

	if (!first)
		return NULL;
	if (port && (!str_u64(str_c(number), &n) || !n || n > UINT16_MAX))
		return ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: invalid port \"%s\"", port->source, number);
	buf_init(&b, r->arena);
	while ((dir = str_next_item(&list)).len)
		buf_printf(&b, ",unix:%.*s/.s.PGSQL.%s", STR_FMT(dir), number);
	put_hosts(&b, value_or(hosts, "localhost"), number);
	x = emit_option(r, first, "listen", buf_cstr(&b) + (b.len > 0));
	x->origin = CONF_FROM_FILE;
	x->above_file = true;
	if (hosts && strcmp(hosts->value, "*") != 0 &&
	    strcmp(hosts->value, "0.0.0.0") != 0) {
		x->source = hosts->source;
		x->clash = CONF_CLASH_FAILS;
	}
	return NULL;
}

static bool
parse_mode(const char *text, mode_t *mode)
{
	char *end;
	long n = strtol(text, &end, 0);

	*mode = (mode_t)n;
	return *text && !*end && n >= 0 && n <= 0777;
}

static struct err *
take_socket_access(struct reading *r)
{
	const struct parameter *group = take(r, SOCKET_GROUP);
	const struct parameter *mode = take(r, SOCKET_MODE);
	mode_t bits;

	if (group && *group->value)
		emit(r, group, CONF_EXTRA_PROGRAM);
	if (mode && !parse_mode(mode->value, &bits))
		return refuse_value(r, mode);
	if (mode)
		emit(r, mode, CONF_EXTRA_PROGRAM);
	return NULL;
}

static struct err *
set_group(struct arena *a, const char *path, const char *name)
{
	const struct group *group = getgrnam(name);
	uint64_t id = group ? group->gr_gid : 0;

	if (!group && (!str_u64(str_c(name), &id) || id >= UINT32_MAX))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "group \"%s\" does not exist", name);
	if (chown(path, (uid_t)-1, (gid_t)id) == 0)
		return NULL;
	return ERR(a, ERRCODE_IO_ERROR, "could not set group of \"%s\": %s",
	    path, strerror(errno));
}

/* The group comes first in the list, so no other group ever has the mode. */
struct err *
gw_postgres_protect_socket(
    struct arena *a, const struct conf *c, const char *addr)
{
	struct conf_extras list;
	mode_t mode;

	if (!c || !str_has_prefix(str_c(addr), STR("unix:")))
		return NULL;
	addr += strlen("unix:");
	list = conf_extras(c);
	for (uint32_t i = 0; i < list.n; i++) {
		const struct conf_extra *x = &list.items[i];

		if (strcmp(x->name, SOCKET_GROUP) == 0)
			TRY(set_group(a, addr, x->text));
		if (strcmp(x->name, SOCKET_MODE) == 0 &&
		    parse_mode(x->text, &mode) && chmod(addr, mode) != 0)
			return ERR(a, ERRCODE_IO_ERROR,
			    "could not set permissions of \"%s\": %s", addr,
			    strerror(errno));
	}
	return NULL;
}

/* ---- TLS ---- */

static const struct {
	const char *name, *option, *dflt;
} tls_files[] = {{"ssl_cert_file", "tls.cert_file", "server.crt"},
    {"ssl_key_file", "tls.key_file", "server.key"},
    {"ssl_ca_file", "tls.client_ca_file", NULL},
    {"ssl_crl_file", "tls.crl_file", NULL}};

/* "off" leaves TLS to the options. */
static struct err *
take_tls(struct reading *r)
{
	const struct parameter *ssl = take(r, "ssl");
	const char *cert =
	    in_directory(r, value_or(take(r, "ssl_cert_file"), "server.crt"));
	bool on = false;

	if (ssl && !gw_setting_parse_bool(ssl->value, &on))
		TRY(refuse_value(r, ssl));
	if (on && ssl->rank == FROM_DATA_DIRECTORY && access(cert, F_OK) != 0 &&
	    errno == ENOENT) {
		on = false;
		TRY(refuse(r, ssl,
		    ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
			"could not find the certificate \"%s\"", cert)));
	}
	for (size_t i = 0; i < sizeof tls_files / sizeof *tls_files; i++) {
		const struct parameter *p = take(r, tls_files[i].name);

		if (p && !on)
			ignore(r, p, (struct gw_ignored){"ssl is off", true});
		else if (p)
			emit_option(r, p, tls_files[i].option,
			    in_directory(r, p->value));
		else if (on && tls_files[i].dflt)
			emit_option(r,
			    &(struct parameter){.source = ssl->source},
			    tls_files[i].option,
			    in_directory(r, tls_files[i].dflt));
	}
	return NULL;
}

static struct err *
take_tls_version(struct reading *r)
{
	const struct parameter *p = take(r, "ssl_min_protocol_version");

	if (!p)
		return NULL;
	if (strcasecmp(p->value, "TLSv1.2") == 0 ||
	    strcasecmp(p->value, "TLSv1.3") == 0)
		emit_option(r, p, "tls.client_min_version", p->value);
	else if (strcasecmp(p->value, "TLSv1") == 0 ||
		 strcasecmp(p->value, "TLSv1.1") == 0)
		ignore(r, p,
		    (struct gw_ignored){"TLS needs version 1.2 or 1.3", true});
	else
		return refuse_value(r, p);
	return NULL;
}

/* ---- the other parameters ---- */

const char *
gw_postgres_delay(
    struct arena *a, const struct conf_item *item, const char *text)
{
	int64_t us;

	if (strcmp(item->name, "max_standby_archive_delay") != 0)
		return text;
	if (strcmp(text, "-1") == 0)
		return conf_number_text(a, item, item->max);
	if (!conf_parse_duration(str_c(text), 1000, &us))
		return item->dflt;
	return conf_number_text(a, item, us < item->max ? us : item->max);
}

/* Rewrites PostgreSQL's notations that an option does not have. */
static const char *
option_text(struct arena *a, const struct conf_item *item, const char *text)
{
	int64_t n;
	bool on;

	if (item->kind == CONF_BOOL && gw_setting_parse_bool(text, &on))
		return on ? "on" : "off";
	if (strcmp(item->name, "temp_file_limit") != 0 ||
	    !str_i64(str_c(text), &n))
		return gw_postgres_delay(a, item, text);
	return n == -1 ? conf_number_text(a, item, item->max)
		       : arena_printf(a, "%skB", text);
}

static struct err *
take_option(
    struct reading *r, const struct parameter *p, const struct conf_item *item)
{
	const char *text = option_text(r->arena, item, p->value);
	int64_t number;
	struct err *e = conf_check(r->arena, item,
	    conf_rule_find(cl_option_rules, item->name), &text, &number);

	/* The session parameter of the same name knows the valid texts. */
	if (!e && item->kind == CONF_TEXT &&
	    !gw_setting_check_base(r->arena, item->name, NULL))
		e = gw_setting_check_base(r->arena, item->name, text);
	if (!e && item->kind == CONF_TEXT && item->min && !*text)
		return refuse_value(r, p);
	if (e)
		return refuse(r, p, e);
	emit_option(r, p, item->name, text);
	return NULL;
}

static struct err *
take_other(struct reading *r, const struct parameter *p)
{
	struct err *refusal, *e;
	struct gw_ignored how;

	if (strcmp(p->name, "client_encoding") == 0 &&
	    ex_charset_find(str_c(p->value)) == ex_charset_find(STR("UTF8")))
		return NULL;
	if (!str_utf8(str_c(p->name), NULL) || !str_utf8(str_c(p->value), NULL))
		return refuse(r, p,
		    ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
			"the parameter is not in UTF-8"));
	e = gw_option_is_reserved(p->name)
		? ERR(r->arena, ERRCODE_UNDEFINED_OBJECT,
		      "unrecognized configuration parameter \"%s\"", p->name)
		: gw_setting_check_base(r->arena, p->name, p->value);
	how = (struct gw_ignored){.why = gw_setting_is_unused(p->name)
					     ? "it has no effect in skaidb"
					     : NULL};
	if (!e) {
		emit(r, p, CONF_EXTRA_PROGRAM)->ignored = how.why;
		return NULL;
	}
	if (!how.why) {
		refusal =
		    gw_postgres_ignores(r->arena, p->name, p->value, &how);
		if (!how.why)
			return refuse(r, p, refusal ? refusal : e);
	}
	ignore(r, p, how);
	return NULL;
}

struct err *
gw_postgres_conf(const struct conf *c, struct arena *a,
    const struct conf_argument *arguments, uint32_t n, struct conf_extras *out)
{
	struct reading r = {
	    .conf = c, .arena = a, .by_name = map_new(a), .out = out};

	TRY(collect(&r, arguments, n));
	TRY(take_addresses(&r));
	TRY(take_socket_access(&r));
	TRY(take_tls(&r));
	TRY(take_tls_version(&r));
	for (uint32_t i = 0; i < r.n; i++) {
		const struct parameter *p = r.all[i];
		const struct conf_item *item = find_option(&r, p->name);

		if (!p->done)
			TRY(item ? take_option(&r, p, item)
				 : take_other(&r, p));
	}
	return NULL;
}

bool
gw_postgres_is_default(const struct conf_extra *x)
{
	return x->use == CONF_EXTRA_PROGRAM &&
	       strcmp(x->name, SOCKET_GROUP) != 0 &&
	       strcmp(x->name, SOCKET_MODE) != 0;
}

const char *
gw_postgres_pinned_by(const struct conf *c, const char *name)
{
	struct conf_extras list = conf_extras(c);

	for (const struct conf_extra *x = list.items; list.n--; x++)
		if (x->origin == CONF_FROM_FLAG && gw_postgres_is_default(x) &&
		    strcasecmp(x->name, name) == 0)
			return x->source;
	return NULL;
}
