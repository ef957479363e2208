/* The program skaidb: a node and a gateway in one process, joined by a unix
 * socket in the data directory that speaks the normal node protocol.  The main
 * thread has the gateway's listeners, signals and HTTP; the node has a thread
 * of its own, as has each worker.  A stop drains the gateway, then the node.
 * Exit status also ENGINE_WT_EXIT, when the engine failed. */
#include <unistd.h>

#include "base/filestore_conf.h"
#include "base/log.h"
#include "base/program.h"
#include "base/strand.h"
#include "base/tls.h"
#include "base/world_real.h"
#include "cluster/secrets.h"
#include "cluster/settings.h"
#include "gateway/auth/auth.h"
#include "gateway/server.h"
#include "gateway/session/statement_log.h"
#include "gateway/settings/postgres_conf.h"
#include "storage/engine/datadir.h"
#include "storage/engine/engine_wt.h"
#include "storage/engine/sizing.h"
#include "storage/member/restore_options.h"
#include "storage/node.h"
#include "storage/settings.h"

static const struct conf_item items[] = {
    {"dir", CONF_TEXT, "./data", 0, 0, "DIR",
	"Data directory. If it is missing or empty, a new cluster is "
	"created in it."},
    {"node_listen", CONF_TEXT, "", 0, 0, "ADDR",
	"Address (host:port) to listen on for other nodes and gateways, to "
	"grow this server into a cluster; empty: none."},
    {"alias", CONF_TEXT, "skai1", 0, 0, "NAME",
	"Name of this server's node in SHOW CLUSTER and ALTER CLUSTER."},
    ST_RESTORE_CONF_ITEMS,
    ST_SHARD_CONF_ITEMS,
    {"feature_level", CONF_INT, "0", 0, CL_FEATURE_LEVEL, "N",
	"Highest feature level to use, so that an older release can still "
	"open the data; 0: the highest level of this release."},
    {"bootstrap_user", CONF_TEXT, "", 0, 0, "NAME",
	"Name of a superuser and of a database that a new cluster gets in "
	"addition to postgres."},
    CL_BOOTSTRAP_PASSWORD_ITEMS,
    GW_SERVER_ITEMS,
    GW_LOG_ITEMS,
    CL_STORED_SETTINGS_ITEM,
    TLS_CONF_ITEMS,
    FILESTORE_CONF_ITEMS,
    TLS_CLIENT_CONF_ITEMS,
    CL_NODE_OPTION_ITEMS,
    ST_SIZING_ITEMS,
    ST_COMPRESSION_ITEM,
    ST_AUTO_REBUILD_ITEM,
    {NULL, CONF_TEXT, NULL, 0, 0, NULL, NULL},
};

struct skaidb {
	struct program program; /* its world: the gateway's */
	struct gw_server *server;
	struct world *node_world;
	void *node_thread;
	struct st_node *node; /* its thread's, once that runs */
};

/* ---- the node's end, as the main thread learns of it ---- */

static void
node_over_ev(void *arg)
{
	struct skaidb *s = arg;

	world_real_join(s->node_thread);
	if (st_node_closed(s->node))
		world_real_free(s->node_world);
	world_real_stop(s->program.world);
}

static void
node_failed_here_ev(void *arg)
{
	struct skaidb *s = arg;

	s->program.status = 1;
	world_real_stop(s->program.world);
}

/* On the node's thread. */
static void
node_failed_ev(void *arg, const struct err *e)
{
	struct skaidb *s = arg;

	program_error(&s->program, e);
	world_real_call(s->program.world, node_failed_here_ev, s);
}

static void
node_stopped_ev(void *arg)
{
	struct skaidb *s = arg;

	world_real_stop(s->node_world);
	world_real_call(s->program.world, node_over_ev, s);
}

static void
node_stop_ev(void *arg)
{
	struct skaidb *s = arg;

	st_node_stop(s->node);
}

static void
gateway_stopped_ev(void *arg)
{
	struct skaidb *s = arg;

	world_real_call(s->node_world, node_stop_ev, s);
}

static void
stop(struct program *p)
{
	struct skaidb *s = (void *)p;

	gw_server_stop(s->server, gateway_stopped_ev, s);
}

/* ---- starting ---- */

static void
node_thread(void *arg)
{
	struct skaidb *s = arg;

	world_real_run(s->node_world);
}

static void
node_conf(const struct conf *c, struct arena *a, const char *socket,
    struct st_conf *out)
{
	const char *more = conf_text(c, "node_listen");

	st_conf_defaults(out);
	st_conf_read_shared(c, out);
	out->dir = conf_text(c, "dir");
	out->listen = *more ? arena_printf(a, "%s,%s", socket, more) : socket;
	out->advertise = *more ? more : socket;
	out->sole_gateway = !*more;
	out->alias = conf_text(c, "alias");
	out->init = out->init_if_empty = true;
	out->postgres_version = (uint32_t)conf_int(c, "postgres_version");
	out->slots = (uint32_t)conf_int(c, "slots");
	out->auto_rebuild = conf_bool(c, "storage.auto_rebuild");
	out->shuffle_shards = conf_bool(c, "storage.shuffle_shards");
	out->min_groups = (uint32_t)conf_int(c, "min_groups");
	out->sharding = conf_text(c, "sharding");
	out->locale = conf_text(c, "locale");
	if (conf_int(c, "feature_level"))
		out->level = (uint32_t)conf_int(c, "feature_level");
	out->bootstrap_user = conf_text(c, "bootstrap_user");
	out->checkpoint_log_bytes = 0; /* follows the cache */
	out->reader_threads = (uint32_t)conf_int(c, "storage.reader_threads");
	out->full_pages = conf_bool(c, "storage.full_pages");
	out->disk_reserve = (uint64_t)conf_int(c, "storage.disk_reserve");
	if (!conf_bool(c, "shortcuts"))
		st_conf_without_shortcuts(out);
}

static struct err *
start_node(struct skaidb *s, struct arena *a, const struct conf *c,
    const struct st_conf *sc)
{
	struct st_events ev = {
	    .failed = node_failed_ev, .stopped = node_stopped_ev, .arg = s};

	s->node_world =
	    strand_new("node", st_conf_network_threads(c), engine_wt_open);
	TRY(st_node_start(s->node_world, a, sc, &ev, &s->node));
	st_settings_attach(s->node, c);
	world_real_thread("node", node_thread, s, &s->node_thread);
	return NULL;
}

static struct err *
bootstrap_password(
    struct world *w, struct arena *a, const struct conf *c, struct st_conf *sc)
{
	bool creating =
	    !*conf_text(c, "restore") &&
	    access(arena_printf(a, "%s/VERSION", sc->dir), F_OK) != 0;

	TRY(cl_bootstrap_verifier(w, a, c, creating, &sc->bootstrap_verifier));
	if (creating && !sc->bootstrap_verifier.len &&
	    !conf_bool(c, "trust_local") && !*conf_text(c, "hba_file"))
		LOG(w, LOG_WARN, "auth", "no_password",
		    "message=\"%s\" hint=\"%s\"",
		    "no client can log in: trust_local is off, and the new "
		    "cluster has no password",
		    "Restart with --trust-local=on and set one with ALTER "
		    "ROLE, or create the cluster with "
		    "--bootstrap-password-file.");
	return NULL;
}

static struct err *
start(struct program *p, struct arena *a, const struct conf *c)
{
	struct skaidb *s = (void *)p;
	const char *dir = conf_text(c, "dir");
	const char *socket = arena_printf(a, "unix:%s/node.sock", dir);
	const char *key_file = arena_printf(a, "%s/cluster.key", dir);
	struct gw_server_conf gc;
	struct st_conf sc;
	struct cl_key_file keys;
	uint8_t random[32];

	TRY(st_verify_option(a, c));
	gw_log_watch_options(c);
	st_settings_load(c, dir);
	p->world = world_real_new("skaidb", NULL);
	node_conf(c, a, socket, &sc);
	TRY(tls_process_advertise(a, sc.advertise));
	world_real_shortcut(sc.advertise, socket);
	world_random(p->world, random, sizeof random);
	gw_server_conf_read(c, &gc);
	p->stop_timeout_us = (uint64_t)conf_int(c, "storage.stop_timeout");
	if (p->stop_timeout_us)
		p->stop_timeout_us += gc.drain_delay_us + gc.drain_us;
	/* A bad file is found before a cluster is created. */
	TRY(bootstrap_password(p->world, a, c, &sc));
	TRY(gw_auth_open(p->world, a, c, &gc.worker.auth));
	cl_key_file_check(p->world, key_file);
	TRY(st_restore_option(a, c, &sc, NULL));
	TRY(st_datadir_make(a, dir));
	TRY(st_keyfile_load(a, key_file, true, random, &keys));
	cl_key_file_use(a, key_file, keys);
	sc.key = keys.current;
	TRY(st_datadir_choose_format(a, dir, st_compression_mode(c, sc.level)));
	gc.with_node = true;
	gc.worker.seeds = socket;
	gc.worker.peer.key = sc.key;
	TRY(start_node(s, a, c, &sc));
	return gw_server_start(p->world, a, &gc, &s->server);
}

int
main(int argc, char **argv)
{
	struct skaidb s = {.program = {.name = "skaidb",
			       .items = items,
			       .rules = cl_option_rules,
			       .reader = gw_postgres_conf,
			       .start = start,
			       .stop = stop}};

	program_main(&s.program, argc, argv);
}
