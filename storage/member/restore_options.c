#include "storage/member/restore_options.h"

#include <stdio.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/log.h"
#include "base/world_real.h"
#include "cluster/site.h"
#include "expr/type.h"
#include "storage/engine/datadir.h"
#include "storage/engine/engine_wt.h"
#include "storage/engine/quarantine.h"
#include "storage/engine/sizing.h"
#include "storage/member/restore.h"

#define LEAD_WARNED_US  3000000u /* more than right clocks can cause */
#define UNIX_US_OF_2000 INT64_C(946684800000000)
#define UNIX_US_OF_9999 INT64_C(253370764800000000)

static struct err *
open_backup(struct arena *a, const char *dir, struct filestore **out)
{
	struct err *e = filestore_open(a, dir, false, out);

	return e && access(dir, R_OK) == 0 ? err_hint(e, CL_DUMP_HINT) : e;
}

struct err *
st_verify_option(struct arena *a, const struct conf *c)
{
	const char *dir = conf_text(c, "verify_backup");
	struct cl_backup_report report;
	struct filestore *store;
	struct buf text;
	struct err *e;

	if (!*dir)
		return NULL;
	if (*conf_text(c, "restore") || *conf_text(c, "until"))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "--verify-backup cannot be combined with --restore or "
		    "--until");
	TRY(open_backup(a, dir, &store));
	e = cl_backup_verify(store, a, &report);
	buf_init(&text, a);
	cl_backup_report_text(&text, &report);
	printf("%s%s", buf_cstr(&text), e ? "" : "all files are intact\n");
	(void)fflush(stdout);
	TRY(e);
	_exit(0);
}

struct run {
	struct world *world;
	struct arena *arena;
	const struct conf *settings;
	const struct st_conf *conf;
	const struct st_restore_nodes *nodes;
	struct err *error;
};

static struct err *
parse_until(const struct run *r, const char *text, uint64_t *us)
{
	struct ex_env env = ex_env_default;
	struct val v;
	struct err *e;

	env.now_us = (int64_t)world_wall_us(r->world) - UNIX_US_OF_2000;
	e = ex_in(r->arena, &env, EX_TIMESTAMPTZ, -1, str_c(text), &v);
	if (!e && v.u.i >= -UNIX_US_OF_2000 &&
	    v.u.i < UNIX_US_OF_9999 - UNIX_US_OF_2000) {
		*us = (uint64_t)(v.u.i + UNIX_US_OF_2000);
		return NULL;
	}
	return err_hint(ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
			    "invalid value \"%s\" for --until", text),
	    "Give a date and time, such as '2026-01-31 12:00:00.5+01'.");
}

static void
warn_of_lead(const struct run *r, struct filestore *store)
{
	uint64_t end_us = cl_stamp_us(cl_archive_newest(store, r->arena));
	uint64_t now_us = world_wall_us(r->world);

	if (end_us >= now_us + LEAD_WARNED_US)
		LOG(r->world, LOG_WARN, "restore", "timestamps_ahead",
		    "ahead_s=%llu why=\"the archive ends in the future, so "
		    "--until may give an earlier state\"",
		    (unsigned long long)((end_us - now_us) / 1000000));
}

static struct err *
open_cut(const struct run *r, struct cl_cut **cut)
{
	const char *until = conf_text(r->settings, "until");
	struct filestore *store;
	uint64_t us = 0;

	if (*until)
		TRY(parse_until(r, until, &us));
	TRY(open_backup(r->arena, conf_text(r->settings, "restore"), &store));
	if (*until)
		warn_of_lead(r, store);
	if (*r->conf->standby && !cl_archive_newest(store, r->arena))
		return err_hint(ERR(r->arena, ERRCODE_INVALID_PARAMETER_VALUE,
				    "\"%s\" is no archive with a complete base "
				    "backup",
				    filestore_path(store)),
		    "A standby needs the address that the primary's gateways "
		    "have in the setting archive.");
	if (conf_bool(r->settings, "restore_partial"))
		return cl_cut_open_partial(
		    store, r->arena, *until ? us : CL_CUT_LATEST, cut);
	return *until ? cl_cut_open_time(store, r->arena, us, cut)
		      : cl_cut_open(store, r->arena, CL_CUT_LATEST, cut);
}

/* Without pieces, the keys of a base need not rise. */
static struct err *
load(const struct run *r, struct cl_cut *cut, struct st_checkpoints *saved)
{
	const char *dir = r->conf->dir;
	struct arena *a = r->arena;

	if (cl_cut_piece(cut, 0))
		saved->interval_us =
		    (uint64_t)conf_int(r->settings, "restore_checkpoint");
	if (saved->interval_us) {
		saved->input = st_checkpoint_input(a, r->conf,
		    r->nodes ? r->nodes : st_restore_alone(a, r->conf), cut);
		st_checkpoint_load(saved, a);
	}
	if (!saved->found.len) {
		TRY(st_datadir_clear_restore(a, dir, saved->marker));
		TRY(st_datadir_choose_format(
		    a, dir, st_compression_mode(r->settings, r->conf->level)));
	}
	return st_restore_bulk(r->world, a, r->conf, r->nodes, cut,
	    saved->found.len ? NULL : engine_wt_open_bulk,
	    saved->interval_us ? saved : NULL,
	    !conf_bool(r->settings, "restore_outside_zones"));
}

/* What can be refused early is refused before the data directory changes. */
static struct err *
restore(const struct run *r)
{
	const char *dir = r->conf->dir;
	struct arena *a = r->arena;
	struct st_checkpoints saved = {.marker = -1};
	struct cl_cut *cut;
	struct err *e;

	TRY(st_datadir_check_empty(a, dir));
	TRY(open_cut(r, &cut));
	if (cl_cut_source(cut)->database)
		return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				    "the backup has only database \"%s\"",
				    cl_cut_source(cut)->database_name),
		    "Start a cluster, and run RESTORE DATABASE in it.");
	TRY(st_datadir_mark_restore(a, dir, &saved.marker));
	e = load(r, cut, &saved);
	if (!e)
		return st_datadir_finish_restore(a, dir, saved.marker);
	if (saved.any)
		st_datadir_close(saved.marker);
	else
		st_datadir_abandon_restore(a, dir, saved.marker);
	return e;
}

static void
restore_fiber(void *arg)
{
	struct run *r = arg;

	r->error = restore(r);
	world_real_stop(r->world);
}

static struct err *
check_options(struct arena *a, const struct st_conf *conf)
{
	if (conf->witness || conf->rebuild || conf->rebuild_anyway ||
	    *conf->cluster_id)
		return err_detail(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"--restore cannot be combined with --witness, "
			"--rebuild or --cluster-id"),
		    "A restore creates a new cluster with a new id.");
	if (!*conf->dir || !*conf->listen)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the settings dir and listen must not be empty");
	return NULL;
}

static struct err *
check_standby(struct arena *a, const struct conf *c)
{
	const char *name = conf_text(c, "standby");

	if (!*name)
		return NULL;
	if (!*conf_text(c, "restore"))
		return ERR(
		    a, ERRCODE_CONFIG_FILE_ERROR, "--standby needs --restore");
	if (conf_bool(c, "restore_partial"))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "--standby cannot be combined with --restore-partial");
	return cl_site_name_is_valid(str_c(name))
		   ? NULL
		   : err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				  "invalid value \"%s\" for --standby", name),
			 CL_SITE_NAME_RULE);
}

struct err *
st_restore_nodes_option(struct arena *a, const struct conf *c,
    const struct st_conf *conf, const struct st_restore_nodes **out)
{
	const char *list = conf_text(c, "restore_nodes");
	struct st_restore_nodes *nodes = NEW(a, struct st_restore_nodes);

	*out = NULL;
	if (!*list && !*conf_text(c, "restore_label"))
		return NULL;
	if (!*list || !*conf_text(c, "restore_label") ||
	    !*conf_text(c, "restore"))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "a restore on several nodes also needs %s",
		    !*list                     ? "--restore-nodes"
		    : *conf_text(c, "restore") ? "--restore-label"
					       : "--restore");
	if (*conf_text(c, "standby") && !*conf_text(c, "until"))
		return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				    "a standby on several nodes needs --until"),
		    "Give all nodes the same recent time, because the archive "
		    "grows meanwhile.");
	TRY(st_restore_nodes_parse(a, conf, "--restore-nodes", list, nodes));
	nodes->label = str_c(conf_text(c, "restore_label"));
	*out = nodes;
	return NULL;
}

struct err *
st_restore_option(struct arena *a, const struct conf *c, struct st_conf *conf,
    const struct st_restore_nodes *nodes)
{
	struct run r = {.settings = c, .conf = conf, .nodes = nodes};
	struct err *e;

	/* The process has restarted itself after damage, perhaps with the
	 * options that once created the cluster. */
	if (st_quarantine_pending(a, conf->dir)) {
		conf->init = false;
		return NULL;
	}
	TRY(check_standby(a, c));
	conf->standby = conf_text(c, "standby");
	if (!*conf_text(c, "restore"))
		return *conf_text(c, "until")
			   ? ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				 "--until needs --restore")
			   : st_datadir_check_finished(a, conf->dir);
	TRY(check_options(a, conf));
	r.world = world_real_new("restore", engine_wt_open);
	r.arena = arena_new(NULL, "restore");
	fiber_spawn(r.world, "restore", FIBER_STACK_NODE, restore_fiber, &r);
	world_real_run(r.world);
	e = r.error ? err_copy(a, r.error) : NULL;
	arena_free(r.arena);
	world_real_free(r.world);
	conf->init = false;
	return e;
}
