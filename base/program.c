#include "base/program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/conf_online.h"
#include "base/crash.h"
#include "base/filestore_conf.h"
#include "base/filestore_keys.h"
#include "base/guard_int.h"
#include "base/log.h"
#include "base/log_queue.h"
#include "base/log_text.h"
#include "base/memory.h"
#include "base/metrics.h"
#include "base/sandbox.h"
#include "base/sanitize.h"
#include "base/stop_timeout.h"
#include "base/stream.h"
#include "base/supervisor.h"
#include "base/tls.h"
#include "base/world_real.h"

#define RELOAD_HOOKS_MAX 8

/* Programs with a storage engine use jemalloc, which reads this variable. Its
 * own thread returns free pages to the system, also while the program is idle.
 * Large blocks are reused like all others, which spares page faults.
 * Free pages count against the memory bound, so they stay only briefly.
 */
#define MALLOC_CONF                                                            \
	"background_thread:true,max_background_threads:1,dirty_decay_ms:500,"  \
	"oversize_threshold:0"
const char *malloc_conf = MALLOC_CONF;

/* jemalloc usually keeps the addresses of free pages. Under a limit on them, a
 * shortage would then never end. The threads' caches are off too: jemalloc 5.3
 * creates one at a thread's first allocation, ignores a failure, and then
 * dereferences the missing cache. This runs before any library allocates. */
#if !WITH_ASAN && !WITH_TSAN
static void
configure_malloc(void)
{
	if (memory_mapping_limit())
		malloc_conf = MALLOC_CONF ",retain:false,tcache:false";
}

__attribute__((section(".preinit_array"),
    used)) static void (*const before_libraries)(void) = configure_malloc;
#endif

static struct {
	bool starting; /* hooks may be added */
	int n;
	struct {
		void (*fn)(void *arg);
		void *arg;
	} hooks[RELOAD_HOOKS_MAX];
	struct world *_Atomic world; /* once the program has started */
	atomic_bool requested;
	atomic_bool missed; /* SIGHUP came before the loop could handle it */
	const struct conf *conf;
} reload;

static char **_Atomic restart_argv; /* NULL: the program must not restart */

/* Libraries may have opened files without O_CLOEXEC. */
static void
close_files_at_exec(void)
{
	if (close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC) == 0)
		return;
	for (int fd = getdtablesize() - 1; fd > STDERR_FILENO; fd--)
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

void
program_restart(void)
{
	char **argv = atomic_load(&restart_argv), path[PATH_MAX] = "";
	sigset_t none;

	if (!argv)
		return;
	close_files_at_exec();
	/* The new program inherits this thread's mask. */
	sigemptyset(&none);
	pthread_sigmask(SIG_SETMASK, &none, NULL);
	/* The path keeps the process's name. The link also works after an
	 * upgrade has replaced the file. */
	if (readlink("/proc/self/exe", path, sizeof path - 1) > 0)
		execv(path, argv);
	execv("/proc/self/exe", argv);
}

void
program_allow_files(uint32_t n)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= n)
		return;
	files.rlim_cur = files.rlim_max < n ? files.rlim_max : n;
	(void)setrlimit(RLIMIT_NOFILE, &files);
}

void
program_error(const struct program *p, const struct err *e)
{
	(void)fprintf(stderr, "%s: %s\n", p->name, e->message);
	if (e->detail)
		(void)fprintf(stderr, "DETAIL: %s\n", e->detail);
	if (e->hint)
		(void)fprintf(stderr, "HINT: %s\n", e->hint);
}

static struct err *
set_log_level(struct arena *a, const struct conf *c)
{
	enum log_level level;

	if (!log_level_parse(conf_text(c, "log_level"), &level))
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"unknown log_level \"%s\"", conf_text(c, "log_level")),
		    "Valid values are error, warn, info and trace.");
	log_set_level(level);
	return NULL;
}

static struct err *
set_log_format(struct arena *a, const struct conf *c)
{
	const char *format = conf_text(c, "log_format");

	if (strcmp(format, "text") != 0 && strcmp(format, "json") != 0)
		return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				    "unknown log_format \"%s\"", format),
		    "Valid values are text and json.");
	log_set_json(strcmp(format, "json") == 0);
	return NULL;
}

/* The rules have checked both values. */
static void
options_changed(const struct conf *c)
{
	struct arena *a = arena_new(NULL, "options");

	(void)set_log_level(a, c);
	(void)set_log_format(a, c);
	arena_free(a);
}

static struct err *
pid_write(struct arena *a, const char *path)
{
	FILE *f;
	bool ok;

	if (!*path)
		return NULL;
	f = fopen(path, "we");
	ok = f && fprintf(f, "%ld\n", (long)getpid()) > 0;
	if (f)
		ok = fclose(f) == 0 && ok;
	return ok ? NULL
		  : ERR(a, ERRCODE_IO_ERROR,
			"could not write pid file \"%s\": %s", path,
			strerror(errno));
}

void
program_on_reload(void (*fn)(void *arg), void *arg)
{
	if (!reload.starting)
		return;
	ASSERT(reload.n < RELOAD_HOOKS_MAX);
	reload.hooks[reload.n].fn = fn;
	reload.hooks[reload.n++].arg = arg;
}

void
program_reload_failed(const char *area, const struct err *e, const char *hint)
{
	struct arena *a = arena_new(NULL, "reload");
	char *why = arena_strdup(a, e->message);

	/* A quote would end the value. */
	for (char *q = strchr(why, '"'); q; q = strchr(q, '"'))
		*q = '\'';
	metric_inc(M_RELOADS_FAILED);
	LOG(atomic_load(&reload.world), LOG_ERROR, area, "reload_failed",
	    "why=\"%s\" hint=\"%s\"", why, hint);
	arena_free(a);
}

static void
reload_file(struct world *w, struct arena *a)
{
	const struct err *e = conf_reload(reload.conf, a);

	if (!e)
		return;
	metric_inc(M_RELOADS_FAILED);
	LOG(w, LOG_ERROR, "settings", "reload_failed",
	    "why=\"%s\" hint=\"the previous values stay in effect\"",
	    e->message);
}

static void
reload_file_stores(struct world *w, struct arena *a)
{
	const struct err *e = filestore_reload(a, reload.conf);

	if (!e)
		return;
	metric_inc(M_RELOADS_FAILED);
	LOG(w, LOG_ERROR, "s3", "reload_failed",
	    "why=\"%s\" hint=\"the previous S3 options stay in use\"",
	    e->message);
}

static void
reload_ev(void *world)
{
	struct arena *a = arena_new(NULL, "reload");
	struct err *e;

	atomic_store(&reload.requested, false);
	LOG(world, LOG_INFO, "main", "reload", "%s", "");
	reload_file(world, a);
	reload_file_stores(world, a);
	e = tls_process_reload(a);
	if (e)
		program_reload_failed(
		    "tls", e, "the previous TLS files stay in use");
	e = filestore_reload_keys(a);
	if (e)
		program_reload_failed(
		    "backup", e, "the previous backup keys stay in use");
	arena_free(a);
	for (int i = 0; i < reload.n; i++)
		reload.hooks[i].fn(reload.hooks[i].arg);
}

void
program_request_reload(void)
{
	struct world *w = atomic_load(&reload.world);

	if (w && !atomic_exchange(&reload.requested, true))
		world_real_call(w, reload_ev, w);
}

static void
signal_ev(void *arg, int sig)
{
	struct program *p = arg;

	if (sig == SIGHUP) {
		program_request_reload();
		return;
	}
	LOG(p->world, LOG_INFO, "main", "signal", "number=%d", sig);
	atomic_store(&restart_argv, NULL);
	p->stop(p);
}

/* The start may already have read the files that the signal announces. */
static void
early_sighup(int sig)
{
	(void)sig;
	atomic_store(&reload.missed, true);
}

static bool
has_item(const struct program *p, const char *name)
{
	for (const struct conf_item *it = p->items; it->name; it++)
		if (strcmp(it->name, name) == 0)
			return true;
	return false;
}

static struct err *
start(struct program *p, struct arena *a, const struct conf *c)
{
	/* Children from before program_restart. */
	while (waitpid(-1, NULL, WNOHANG) > 0)
		continue;
	memory_reserve_start();
	stream_use_reserve();
	memory_watch();
	guard_catch_assertions();
	crash_catch();
	guard_ticker_start();
	TRY(tls_process_setup(a, c, has_item(p, "tls.clients")));
	if (has_item(p, "s3.endpoint")) {
		TRY(filestore_setup(a, c));
		conf_add_checker(c, filestore_check_option);
	}
	reload.starting = true;
	TRY(p->start(p, a, c));
	reload.starting = false;
	ASSERT(p->world);
	atomic_store(&reload.world, p->world);
	TRY(pid_write(a, conf_text(c, "pid_file")));
	world_real_on_signal(p->world, signal_ev, p);
	if (atomic_load(&reload.missed))
		program_request_reload();
	if (p->stop_timeout_us)
		stop_timeout_start(p->stop_timeout_us);
	return NULL;
}

static int
run(struct program *p, struct arena *a, const struct conf *c)
{
	const char *pid_file = conf_text(c, "pid_file");
	struct err *e = start(p, a, c);

	if (e) {
		program_error(p, e);
		return 1;
	}
	supervisor_ready();
	world_real_run(p->world);
	if (*pid_file)
		(void)remove(pid_file);
	return p->status;
}

void
program_main(struct program *p, int argc, char **argv)
{
	struct arena *a = arena_new(NULL, "main");
	struct conf *c;
	struct err *e;
	int status = 0;

	sandbox_main(argc, argv);
	(void)sigaction(SIGHUP,
	    &(struct sigaction){
		.sa_handler = early_sighup, .sa_flags = SA_RESTART},
	    NULL);
	atomic_store(&restart_argv, argv);
	e = conf_load(a, p->name, p->items, argc, argv, &c);
	if (!e)
		e = conf_extend(c, p->reader);
	if (!e)
		e = set_log_level(a, c);
	if (!e)
		e = set_log_format(a, c);
	if (e) {
		program_error(p, e);
		status = 2;
	} else if (conf_action(c) != CONF_RUN) {
		conf_show(c, conf_action(c));
	} else {
		conf_manage(
		    c, &(struct conf_policy){.rules = p->rules,
			   .ignores_stored = !conf_bool(c, "stored_settings"),
			   .changed = options_changed});
		reload.conf = c;
		status = run(p, a, c);
	}
	log_queue_flush();
	/* After a failed start threads may still run: no exit handlers. */
	(void)fflush(NULL);
	_exit(status);
}
