#include "storage/recover_option.h"

#include <stdio.h>
#include <unistd.h>

#include "base/world_real.h"
#include "cluster/secrets.h"
#include "storage/engine/datadir.h"
#include "storage/engine/files.h"
#include "storage/engine/quarantine.h"
#include "storage/engine/sizing.h"
#include "storage/recover/recover.h"
#include "storage/recover/survivor.h"

struct command {
	struct world *world;
	struct arena *arena;
	const struct conf *settings;
	struct st_conf conf;
	struct st_restore_nodes nodes; /* none without --recover-nodes */
	struct buf report;
	size_t printed;
	struct err *error;
};

/* The engine would create a directory that is missing. */
static struct err *
check_directory(struct arena *a, const char *dir)
{
	if (!st_file_exists(a, dir, "VERSION"))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "\"%s\" is not a data directory", dir);
	/* Opening it would move the files, and create empty ones. */
	if (st_quarantine_pending(a, dir))
		return err_hint(
		    ERR(a, ERRCODE_DATA_CORRUPTED,
			"data directory \"%s\" has damaged files", dir),
		    "Leave it out, or start its node once, and then name the "
		    "subdirectory \"" ST_QUARANTINE_DIR "\".");
	return st_datadir_check_finished(a, dir);
}

/* Also finds the cluster key, which may be in one of the directories. */
static struct err *
check_survivors(struct command *x)
{
	struct str list = str_c(conf_text(x->settings, "recover")), item;
	const char *key = conf_text(x->settings, "cluster.key_file");
	const char *key_dir = x->conf.dir;
	struct arena *a = x->arena;
	struct cl_key_file keys;

	while ((item = str_next_item(&list)).len) {
		const char *name = arena_cstr(a, item);

		if (st_survivor_is_remote(name))
			continue;
		TRY(check_directory(a, name));
		if (!st_file_exists(a, key_dir, "cluster.key"))
			key_dir = name;
	}
	if (!*key && !st_file_exists(a, key_dir, "cluster.key"))
		return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				    "--recover needs the cluster key"),
		    "Set cluster.key_file.");
	if (!*key)
		key = arena_printf(a, "%s/cluster.key", key_dir);
	TRY(st_keyfile_load(a, key, false, NULL, &keys));
	cl_key_file_use(a, key, keys);
	x->conf.key = keys.current;
	return NULL;
}

static void
print_report(struct command *x)
{
	(void)fputs(buf_cstr(&x->report) + x->printed, stdout);
	(void)fflush(stdout);
	x->printed = x->report.len;
}

static struct err *
fill_directory(struct command *x, struct st_recovery *r)
{
	const char *dir = x->conf.dir;
	struct arena *a = x->arena;

	TRY(st_datadir_choose_format(
	    a, dir, st_compression_mode(x->settings, x->conf.level)));
	if (!*conf_text(x->settings, "cluster.key_file"))
		TRY(st_keyfile_store(
		    a, arena_printf(a, "%s/cluster.key", dir), x->conf.key));
	TRY(st_recovery_run(r, engine_wt_open_bulk,
	    (uint64_t)conf_int(x->settings, "sequence_gap"), &x->report));
	return st_datadir_save_report(a, dir, buf_view(&x->report));
}

static struct err *
recover(struct command *x, struct st_recovery *r)
{
	const char *code = st_recovery_report(r, &x->report);
	const char *given = conf_text(x->settings, "confirm");
	struct arena *a = x->arena;
	struct err *e;
	int marker;

	print_report(x);
	if (!*given) {
		buf_printf(&x->report,
		    "\nNothing has been changed. To accept this, repeat the "
		    "command %swith --confirm %s\n",
		    x->nodes.n > 1 ? "on all new nodes " : "", code);
		return NULL;
	}
	if (strcmp(given, code) != 0)
		return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				    "the code of --confirm is not that of this "
				    "report"),
		    "Nothing has been changed. Run the command without "
		    "--confirm, and read the report again.");
	TRY(st_datadir_begin_restore(a, x->conf.dir, &marker));
	e = fill_directory(x, r);
	if (e) {
		st_datadir_abandon_restore(a, x->conf.dir, marker);
		return e;
	}
	buf_printf(&x->report,
	    "This report is in %s/" ST_RECOVERY_REPORT
	    ". %s without --recover%s%s and --confirm.\n",
	    x->conf.dir,
	    x->nodes.n > 1 ? "Once all new nodes have finished, start them"
			   : "Now start the node",
	    x->nodes.n ? ", --recover-nodes" : "",
	    conf_bool(x->settings, "fork") ? ", --fork" : "");
	return st_datadir_finish_restore(a, x->conf.dir, marker);
}

static void
command_fiber(void *arg)
{
	struct command *x = arg;
	struct st_recovery *r;

	x->error = st_recovery_open(st_node_new(x->world, &x->conf), x->arena,
	    conf_text(x->settings, "recover"), &r);
	if (conf_bool(x->settings, "fork"))
		st_recovery_fork(r);
	if (x->nodes.n)
		st_recovery_share(r, &x->nodes);
	if (!x->error)
		x->error = recover(x, r);
	st_recovery_close(r);
	world_real_stop(x->world);
}

static struct err *
check_options(struct arena *a, const struct conf *c, const struct st_conf *conf)
{
	bool recovers = *conf_text(c, "recover");

	if (!recovers && *conf_text(c, "confirm"))
		return ERR(
		    a, ERRCODE_CONFIG_FILE_ERROR, "--confirm needs --recover");
	if (!recovers && conf_bool(c, "fork"))
		return ERR(
		    a, ERRCODE_CONFIG_FILE_ERROR, "--fork needs --recover");
	if (!recovers && *conf_text(c, "recover_nodes"))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "--recover-nodes needs --recover");
	if (recovers && *conf_text(c, "restore_nodes"))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "--recover takes --recover-nodes, not --restore-nodes");
	if (!recovers && !conf->offer)
		return NULL;
	if ((recovers && conf->offer) || conf->init || conf->rebuild ||
	    conf->rebuild_anyway || *conf_text(c, "restore"))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "give only one of --recover, --offer, --init, --rebuild "
		    "and "
		    "--restore");
	if (conf->offer)
		return check_directory(a, conf->dir);
	if (!*conf->dir || !*conf->listen)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "--recover needs the new node's dir and listen");
	if (st_datadir_check_empty(a, conf->dir))
		return err_hint(
		    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"cannot recover into data directory \"%s\": "
			"it already has data",
			conf->dir),
		    "Rename the survivor's directory, and give its new name to "
		    "--recover.%s",
		    *conf_text(c, "recover_nodes")
			? " If the directory is from a recovery that has "
			  "failed on another node, delete it."
			: "");
	return NULL;
}

struct err *
st_recover_option(
    struct arena *a, const struct conf *c, const struct st_conf *conf)
{
	struct command x = {.arena = a, .settings = c, .conf = *conf};

	TRY(check_options(a, c, conf));
	if (conf->offer || *conf_text(c, "recover"))
		st_wt_set_damage_hint(
		    "A recovery cannot use this directory. Keep it, and repeat "
		    "--recover without it, or restore a backup.");
	if (!*conf_text(c, "recover"))
		return NULL;
	if (*conf_text(c, "recover_nodes"))
		TRY(st_restore_nodes_parse(a, conf, "--recover-nodes",
		    conf_text(c, "recover_nodes"), &x.nodes));
	TRY(check_survivors(&x));
	buf_init(&x.report, a);
	x.world = world_real_new("recover", engine_wt_open);
	fiber_spawn(x.world, "recover", FIBER_STACK_NODE, command_fiber, &x);
	world_real_run(x.world);
	world_real_free(x.world);
	TRY(x.error);
	print_report(&x);
	_exit(0);
}
