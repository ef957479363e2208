/* The program skaidb-gateway. */
#include "base/filestore_conf.h"
#include "base/program.h"
#include "base/tls.h"
#include "base/world_real.h"
#include "cluster/secrets.h"
#include "cluster/settings.h"
#include "gateway/auth/auth.h"
#include "gateway/server.h"
#include "gateway/session/statement_log.h"
#include "gateway/settings/postgres_conf.h"
#include "gateway/worker/pin.h"
#include "gateway/worker/pin_file.h"

static const struct conf_item items[] = {
    {"seeds", CONF_TEXT, "127.0.0.1:7433", 0, 0, "ADDRS",
	"Addresses (host:port) of storage nodes to contact first, separated by "
	"commas. The gateway discovers the other nodes through them."},
    {"cluster.key_file", CONF_TEXT, "cluster.key", 0, 0, "FILE",
	"File with the cluster's shared secret key, which the first node "
	"created. The gateway uses it to authenticate to nodes. SIGHUP reloads "
	"it."},
    {"cluster.id", CONF_TEXT, "", 0, 0, "ID",
	"Id of the cluster to serve, 32 hexadecimal digits; nodes of other "
	"clusters are refused. Empty: the cluster that most seeds belong to."},
    {"cluster.id_file", CONF_TEXT, "", 0, 0, "FILE",
	"File in which the gateway records its cluster's id, unless cluster.id "
	"is set. At later starts, only a majority of the seeds can make it "
	"serve another cluster."},
    GW_SERVER_ITEMS,
    GW_LOG_ITEMS,
    CL_STORED_SETTINGS_ITEM,
    TLS_CONF_ITEMS,
    FILESTORE_CONF_ITEMS,
    TLS_CLIENT_CONF_ITEMS,
    {NULL, CONF_TEXT, NULL, 0, 0, NULL, NULL},
};

struct gateway {
	struct program program;
	struct gw_server *server;
};

static struct err *
use_id_file(struct arena *a, const struct conf *c, struct gw_pin *pin)
{
	struct gw_pin_file *file = NEW(a, struct gw_pin_file);

	file->path = conf_text(c, "cluster.id_file");
	file->seeds = conf_text(c, "seeds");
	if (!*file->path)
		return NULL;
	gw_pin_use_file(pin, file);
	return gw_pin_file_load(file, a);
}

static struct err *
pin_cluster(struct arena *a, const struct conf *c, struct gw_pin **pin)
{
	const char *setting = conf_text(c, "cluster.id");
	uint8_t id[CL_CLUSTER_ID];

	*pin = gw_pin_new(a);
	if (!*setting)
		return use_id_file(a, c, *pin);
	TRY(cl_cluster_id_parse(a, setting, id));
	(void)gw_pin_set(*pin, id);
	return NULL;
}

static struct err *
start(struct program *p, struct arena *a, const struct conf *c)
{
	struct gateway *g = (void *)p;
	const char *key_file = conf_text(c, "cluster.key_file");
	struct gw_server_conf sc;
	struct cl_key_file keys;

	gw_log_watch_options(c);
	gw_server_conf_read(c, &sc);
	sc.worker.seeds = conf_text(c, "seeds");
	if (!*sc.worker.seeds)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "no storage nodes to contact: the setting seeds is empty");
	TRY(cl_key_file_read(a, key_file, &keys));
	cl_key_file_use(a, key_file, keys);
	sc.worker.peer.key = keys.current;
	TRY(pin_cluster(a, c, &sc.worker.peer.pin));
	p->world = world_real_new("gateway", NULL);
	cl_key_file_check(p->world, key_file);
	TRY(gw_auth_open(p->world, a, c, &sc.worker.auth));
	return gw_server_start(p->world, a, &sc, &g->server);
}

static void
stopped_ev(void *arg)
{
	struct gateway *g = arg;

	world_real_stop(g->program.world);
}

static void
stop(struct program *p)
{
	struct gateway *g = (void *)p;

	gw_server_stop(g->server, stopped_ev, g);
}

int
main(int argc, char **argv)
{
	struct gateway g = {.program = {.name = "skaidb-gateway",
				.items = items,
				.rules = cl_option_rules,
				.reader = gw_postgres_conf,
				.start = start,
				.stop = stop}};

	program_main(&g.program, argc, argv);
}
