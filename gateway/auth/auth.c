#include "gateway/auth/auth.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/resource.h>

#include "base/conf_online.h"
#include "base/log.h"
#include "base/log_text.h"
#include "base/metrics.h"
#include "base/program.h"
#include "base/tls.h"

#define HANDSHAKES_MIN 128u
#define SPARE_FILES    192u
#define LOGGED_MAX     1000u

struct loaded {
	struct gw_rules rules;
	struct arena *arena; /* has no parent: any thread may free it */
	atomic_uint refs;
};

struct gw_auth {
	/* A change replaces it. Readers hold no lock, so old ones stay in
	 * `confs`. */
	struct gw_auth_conf *_Atomic conf;
	const struct conf *options; /* or NULL */
	struct world *world;        /* of the main thread */
	_Atomic uint64_t reloaded_us;
	pthread_mutex_t lock; /* for the fields below */
	struct arena *confs;
	uint64_t generation; /* of the options in `conf` */
	struct loaded *loaded;
	struct list occupants;
	uint32_t n_occupants;
};

/* ---- rules ---- */

static void
unref(void *arg)
{
	struct loaded *l = arg;

	if (l && atomic_fetch_sub(&l->refs, 1) == 1)
		arena_free(l->arena);
}

static struct err *
line_error(struct arena *a, const char *path, uint32_t line, const char *text)
{
	return ERR(a, ERRCODE_CONFIG_FILE_ERROR, "%s:%u: %s", path, line, text);
}

static struct err *
load_ident(const char *path, struct arena *a, struct gw_ident *out)
{
	struct gw_lines lines;

	TRY(gw_lines_read(a, gw_lines_file, path, &lines));
	gw_ident_parse(a, &lines, out);
	for (uint32_t i = 0; i < out->n; i++)
		if (out->entries[i].error)
			return line_error(a, path, out->entries[i].line,
			    out->entries[i].error);
	return NULL;
}

const char *
gw_auth_rule_error(const struct gw_auth_conf *c, const struct gw_hba_rule *r)
{
	if (!r->error && r->map.len && !*c->ident_file)
		return "option \"map\" requires the setting ident_file";
	return r->error;
}

static struct err *
load(const struct gw_auth_conf *c, struct arena *a, struct gw_rules *out)
{
	struct gw_lines lines;

	TRY(gw_lines_read(a, gw_lines_file, c->hba_file, &lines));
	if (!lines.n)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "configuration file \"%s\" contains no entries",
		    c->hba_file);
	gw_hba_parse(a, &lines, &out->hba);
	for (uint32_t i = 0; i < out->hba.n; i++) {
		const struct gw_hba_rule *r = &out->hba.rules[i];
		const char *error = gw_auth_rule_error(c, r);

		if (error)
			return line_error(a, c->hba_file, r->line, error);
	}
	return *c->ident_file ? load_ident(c->ident_file, a, &out->ident)
			      : NULL;
}

static void
warn_of_trust(const char *source, const char *remedy)
{
	LOG(NULL, LOG_WARN, "auth", "loopback_trusted",
	    "source=\"%s\" message=\"loopback is trusted: local clients log in "
	    "without a password, and a proxy on the same host makes every "
	    "client look local\" hint=\"In production, %s.\"",
	    source, remedy);
}

static void
warn_of_rules(struct arena *a, const char *path, const struct gw_hba *hba)
{
	uint32_t all_local = 0, all_hosts = 0; /* lines that catch them */

	for (uint32_t i = 0; i < hba->n; i++) {
		const struct gw_hba_rule *r = &hba->rules[i];
		uint32_t *caught =
		    r->type == GW_HBA_LOCAL ? &all_local : &all_hosts;

		if (*caught)
			LOG(NULL, LOG_WARN, "auth", "rule_unusable",
			    "source=\"%s:%u\" message=\"the rule never applies "
			    "because line %u matches all its clients\"",
			    path, r->line, *caught);
		else if (gw_hba_catches_all(r))
			*caught = r->line;
		if (gw_hba_trusts_loopback(r))
			warn_of_trust(arena_printf(a, "%s:%u", path, r->line),
			    "use scram-sha-256 instead of trust");
		if (r->type == GW_HBA_HOSTSSL && !tls_process()->clients)
			LOG(NULL, LOG_WARN, "auth", "rule_unusable",
			    "source=\"%s:%u\" message=\"hostssl record cannot "
			    "match SQL clients because tls.clients is off\"",
			    path, r->line);
		else if (r->clientcert && !tls_process()->client_ca)
			LOG(NULL, LOG_WARN, "auth", "rule_unusable",
			    "source=\"%s:%u\" message=\"client certificates "
			    "cannot be checked because tls.client_ca_file is "
			    "not set\"",
			    path, r->line);
	}
}

/* Reads the files again. After an error the old rules stay in effect. */
static struct err *
gw_auth_reload(struct gw_auth *auth, struct arena *a)
{
	struct arena *own;
	struct loaded *l, *old;
	struct err *e;

	if (!*auth->conf->hba_file)
		return NULL;
	own = arena_new(NULL, "authentication rules");
	l = NEW(own, struct loaded);
	l->arena = own;
	atomic_init(&l->refs, 1);
	e = load(auth->conf, own, &l->rules);
	if (e) {
		e = err_copy(a, e);
		arena_free(own);
		return e;
	}
	warn_of_rules(a, auth->conf->hba_file, &l->rules.hba);
	pthread_mutex_lock(&auth->lock);
	old = auth->loaded;
	auth->loaded = l;
	pthread_mutex_unlock(&auth->lock);
	unref(old);
	LOG(NULL, LOG_INFO, "auth", "rules_loaded", "file=\"%s\" rules=%u",
	    auth->conf->hba_file, l->rules.hba.n);
	return NULL;
}

static void
reload_ev(void *arg)
{
	struct gw_auth *auth = arg;
	struct arena *a = arena_new(NULL, "reload");
	struct err *e = gw_auth_reload(auth, a);
	struct buf why;

	gw_auth_configure(auth, auth->options);
	if (e) {
		buf_init(&why, a);
		log_put_text(&why, "why", str_c(e->message), LOGGED_MAX);
		metric_inc(M_RELOADS_FAILED);
		LOG(NULL, LOG_ERROR, "auth", "reload_failed",
		    "hint=\"the previous rules stay in effect\"%s",
		    buf_cstr(&why));
	}
	arena_free(a);
	atomic_store(&auth->reloaded_us, world_wall_us(auth->world));
}

uint64_t
gw_auth_reloaded_us(struct gw_auth *auth)
{
	return atomic_load(&auth->reloaded_us);
}

const struct gw_rules *
gw_auth_rules(struct gw_auth *auth, struct arena *a)
{
	struct loaded *l;

	pthread_mutex_lock(&auth->lock);
	l = auth->loaded;
	if (l)
		atomic_fetch_add(&l->refs, 1);
	pthread_mutex_unlock(&auth->lock);
	if (!l)
		return NULL;
	arena_cleanup(a, unref, l);
	return &l->rules;
}

/* ---- settings ---- */

static void
destroy(void *arg)
{
	struct gw_auth *auth = arg;

	unref(auth->loaded);
	arena_free(auth->confs);
	pthread_mutex_destroy(&auth->lock);
}

struct gw_auth *
gw_auth_new(struct arena *a)
{
	struct gw_auth *auth = NEW(a, struct gw_auth);

	auth->confs = arena_new(NULL, "authentication options");
	auth->conf = NEW(auth->confs, struct gw_auth_conf);
	*auth->conf = (struct gw_auth_conf){.hba_file = "",
	    .ident_file = "",
	    .trust_local = true,
	    .timeout_us = 60 * UINT64_C(1000000),
	    .connections_max = 1000,
	    .handshakes_max = 1000,
	    .sockets_max = UINT32_MAX};
	ASSERT(pthread_mutex_init(&auth->lock, NULL) == 0);
	list_init(&auth->occupants);
	arena_cleanup(a, destroy, auth);
	return auth;
}

/* Unfinished handshakes must not use up the process's file descriptors. */
static uint32_t
sockets_max(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0 ||
	    files.rlim_cur > UINT32_MAX)
		return UINT32_MAX;
	return (uint32_t)(files.rlim_cur > 256 ? files.rlim_cur - SPARE_FILES
					       : files.rlim_cur / 4);
}

static void
read_online(const struct conf *c, struct gw_auth_conf *to)
{
	to->log_connections = conf_bool(c, "log_connections");
	to->timeout_us = (uint64_t)conf_int(c, "authentication_timeout");
	to->connections_max = (uint32_t)conf_int(c, "connections_max");
	to->reserved = (uint32_t)conf_int(c, "superuser_reserved_connections");
	to->handshakes_max = to->connections_max > HANDSHAKES_MIN
				 ? to->connections_max
				 : HANDSHAKES_MIN;
	metric_set(M_GW_CONNECTIONS_MAX, to->connections_max);
}

/* The two limits may come from different sources, and then conflict. One
 * connection remains for other roles. */
void
gw_auth_configure(struct gw_auth *auth, const struct conf *c)
{
	uint64_t generation = conf_generation(c);

	pthread_mutex_lock(&auth->lock);
	if (generation > auth->generation) {
		struct gw_auth_conf *next =
		    arena_dup(auth->confs, auth->conf, sizeof *next);

		read_online(c, next);
		if (next->reserved >= next->connections_max)
			next->reserved = next->connections_max - 1;
		auth->conf = next;
		auth->generation = generation;
	}
	pthread_mutex_unlock(&auth->lock);
}

struct err *
gw_auth_open(struct world *w, struct arena *a, const struct conf *c,
    struct gw_auth **out)
{
	struct gw_auth *auth = *out = gw_auth_new(a);
	struct gw_auth_conf *to = auth->conf;

	auth->world = w;
	auth->options = c;
	to->hba_file = conf_text(c, "hba_file");
	to->ident_file = conf_text(c, "ident_file");
	to->trust_local = conf_bool(c, "trust_local");
	read_online(c, to);
	to->sockets_max = sockets_max();
	to->http_connections_max =
	    (uint32_t)conf_int(c, "http_connections_max");
	if (to->reserved >= to->connections_max)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "superuser_reserved_connections (%u) must be less than "
		    "connections_max (%u)",
		    to->reserved, to->connections_max);
	if (*to->ident_file && !*to->hba_file)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the setting ident_file requires hba_file");
	if (!*to->hba_file && to->trust_local)
		warn_of_trust("trust_local", "set trust_local=off or hba_file");
	program_on_reload(reload_ev, auth);
	return gw_auth_reload(auth, a);
}

const struct gw_auth_conf *
gw_auth_conf(const struct gw_auth *auth)
{
	return auth->conf;
}

/* ---- connection limits ---- */

static enum gw_vacancy
vacancy(const struct gw_auth *auth, const struct gw_occupant *o,
    uint32_t database, struct gw_limits limits)
{
	uint32_t others = auth->n_occupants - list_linked(&o->link);
	int64_t of_role = 0, of_database = 0;

	if (others >= auth->conf->connections_max)
		return GW_FULL_GATEWAY;
	if (o->superuser)
		return GW_VACANT;
	if (!list_linked(&o->link) &&
	    others >= auth->conf->connections_max - auth->conf->reserved)
		return GW_FULL_RESERVED;
	if (limits.role < 0 && limits.database < 0)
		return GW_VACANT;
	LIST_FOREACH(n, &auth->occupants)
	{
		const struct gw_occupant *x =
		    LIST_ENTRY(n, struct gw_occupant, link);

		of_role += x != o && x->role == o->role;
		of_database += x != o && x->database == database;
	}
	if (limits.role >= 0 && of_role >= limits.role)
		return GW_FULL_ROLE;
	if (limits.database >= 0 && of_database >= limits.database)
		return GW_FULL_DATABASE;
	return GW_VACANT;
}

enum gw_vacancy
gw_auth_enter(struct gw_auth *auth, struct gw_occupant *o, uint32_t database,
    struct gw_limits limits)
{
	enum gw_vacancy v;

	pthread_mutex_lock(&auth->lock);
	v = vacancy(auth, o, database, limits);
	if (v == GW_VACANT)
		o->database = database;
	if (v == GW_VACANT && !list_linked(&o->link)) {
		list_push(&auth->occupants, &o->link);
		auth->n_occupants++;
	}
	pthread_mutex_unlock(&auth->lock);
	return v;
}

void
gw_auth_leave(struct gw_auth *auth, struct gw_occupant *o)
{
	pthread_mutex_lock(&auth->lock);
	if (list_linked(&o->link)) {
		list_del(&o->link);
		auth->n_occupants--;
	}
	pthread_mutex_unlock(&auth->lock);
}
