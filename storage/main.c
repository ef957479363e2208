/* The program skaidb-storage.  Exit status also ENGINE_WT_EXIT, when the engine
 * failed. */
#include <unistd.h>

#include "base/http.h"
#include "base/program.h"
#include "base/strand.h"
#include "base/tls.h"
#include "base/world_real.h"
#include "cluster/secrets.h"
#include "cluster/settings.h"
#include "storage/engine/datadir.h"
#include "storage/engine/engine_wt.h"
#include "storage/engine/sizing.h"
#include "storage/member/readiness.h"
#include "storage/member/restore_options.h"
#include "storage/node.h"
#include "storage/recover_option.h"
#include "storage/settings.h"
#include "storage/status.h"

/* The usual soft limit of 1,024 is below what storage.connections_max admits.
 */
#define OPEN_FILES 65536

struct storage {
	struct program program;
	struct st_node *node;
};

static void
failed_ev(void *arg, const struct err *e)
{
	struct storage *s = arg;

	program_error(&s->program, e);
	s->program.status = 1;
	world_real_stop(s->program.world);
}

static void
initialized_ev(void *arg)
{
	struct storage *s = arg;

	st_node_stop(s->node);
}

static void
stopped_ev(void *arg)
{
	struct storage *s = arg;

	world_real_stop(s->program.world);
}

static bool
page_ready(void *arg)
{
	return st_node_ready(arg) && !st_node_out_of_disk(arg) &&
	       !st_node_withdrawn(arg) && st_has_its_replicas(arg);
}

static void
page_status(void *arg, struct buf *out)
{
	st_status_page(arg, out);
}

static struct err *
load_key(struct world *w, struct arena *a, const struct conf *c,
    struct st_conf *sc, bool create)
{
	const char *path = conf_text(c, "cluster.key_file");
	struct cl_key_file keys;
	uint8_t random[32];

	if (sc->key.len)
		return NULL;
	if (!path[0])
		path = arena_printf(a, "%s/cluster.key", sc->dir);
	if (sc->init)
		TRY(st_datadir_make(a, sc->dir));
	world_random(w, random, sizeof random);
	cl_key_file_check(w, path);
	TRY(st_keyfile_load(a, path, create, random, &keys));
	cl_key_file_use(a, path, keys);
	sc->key = keys.current;
	return NULL;
}

static struct err *
start(struct program *p, struct arena *a, const struct conf *c)
{
	struct storage *s = (void *)p;
	struct st_events ev = {
	    .failed = failed_ev, .stopped = stopped_ev, .arg = s};
	struct http_pages pages = {.ready = page_ready,
	    .status = page_status,
	    .authorize = st_status_authorize};
	const struct st_restore_nodes *nodes;
	struct http_conf http;
	struct st_conf sc;

	program_allow_files(OPEN_FILES);
	TRY(st_verify_option(a, c));
	st_settings_load(c, conf_text(c, "dir"));
	st_conf_read(c, &sc);
	p->stop_timeout_us = (uint64_t)conf_int(c, "storage.stop_timeout");
	TRY(tls_process_advertise(a, *sc.advertise ? sc.advertise : sc.listen));
	TRY(st_recover_option(a, c, &sc));
	if (conf_bool(c, "init_only"))
		ev.ready = initialized_ev;
	p->world =
	    strand_new("storage", st_conf_network_threads(c), engine_wt_open);
	TRY(st_restore_nodes_option(a, c, &sc, &nodes));
	/* The nodes must share a key, so none of them may create one. */
	if (nodes)
		TRY(load_key(p->world, a, c, &sc, false));
	TRY(st_restore_option(a, c, &sc, nodes));
	/* The node could become ready only together with the others. */
	if (nodes && conf_bool(c, "init_only"))
		_exit(0);
	TRY(cl_bootstrap_verifier(
	    p->world, a, c, sc.init || sc.bootstrap, &sc.bootstrap_verifier));
	TRY(load_key(p->world, a, c, &sc, sc.init || *conf_text(c, "restore")));
	TRY(st_datadir_choose_format(
	    a, sc.dir, st_compression_mode(c, sc.level)));
	TRY(st_node_start(p->world, a, &sc, &ev, &s->node));
	st_settings_attach(s->node, c);
	pages.arg = s->node;
	if (world_is_strand(p->world))
		pages.world = p->world;
	http_conf_read(c, &http);
	return *http.addr
		   ? http_serve(strand_home(p->world), a, &http, &pages, NULL)
		   : NULL;
}

static void
stop(struct program *p)
{
	struct storage *s = (void *)p;

	st_node_stop(s->node);
}

int
main(int argc, char **argv)
{
	struct storage s = {.program = {.name = "skaidb-storage",
				.items = st_conf_items,
				.rules = cl_option_rules,
				.start = start,
				.stop = stop}};

	program_main(&s.program, argc, argv);
}
