#include "gateway/server.h"

#include <errno.h>
#include <malloc.h>
#include <string.h>
#include <unistd.h>

#include "base/filestore_keys.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/stream.h"
#include "base/world_real.h"
#include "cluster/role_set.h"
#include "expr/datetime/datetime.h"
#include "expr/text/are.h"
#include "expr/text/collation.h"
#include "expr/text/regex.h"
#include "gateway/auth/auth.h"
#include "gateway/builtin.h"
#include "gateway/commands/cluster/adopter.h"
#include "gateway/commands/cluster/retentions.h"
#include "gateway/cron/launcher.h"
#include "gateway/replication/keeper.h"
#include "gateway/sequence/forecast.h"
#include "gateway/server_http.h"
#include "gateway/session/services.h"
#include "gateway/session/session.h"
#include "gateway/session/session_proxy.h"
#include "gateway/session/statement_log.h"
#include "gateway/settings/postgres_conf.h"
#include "gateway/standby/standby.h"
#include "gateway/stats/counters.h"
#include "gateway/stats/history.h"
#include "gateway/system/skaidb/index_status.h"
#include "gateway/task/ended.h"
#include "gateway/txn/doomed.h"
#include "gateway/worker/catalog_pace.h"
#include "gateway/worker/catalog_share.h"
#include "gateway/worker/options.h"
#include "gateway/worker/pin_file.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/threads.h"
#include "sql/parse/parse.h"
#include "upgrade/gateway/upgrade.h"

#define SERVER_MAGIC  0x73727672u
#define LISTENERS_MAX 16
/* Between cancelling what runs and ending without it. */
#define CANCEL_GRACE_US 3000000u
#define LINGER_POLL_US  10000u
#define LAST_SEGMENT_US 5000000u /* how long a stop waits for the archiver */
#define CHAIN_BYTES     (64u << 20)
/* Free memory returns to the system once this many sessions have ended without
 * successors, if they are at least this part of all. */
#define TRIM_SESSIONS 16u
#define TRIM_PART     8u
#define TRIM_POLL_US  2000000u

/* RUNNING -> ANNOUNCING -> DRAINING -> CANCELLING -> ENDING -> STOPPED. Without
 * a request to stop, the server stays in DRAINING or returns to RUNNING. */
enum server_state {
	SERVER_RUNNING,
	SERVER_ANNOUNCING, /* not ready, but still serving */
	SERVER_DRAINING,
	SERVER_CANCELLING,
	SERVER_ENDING,
	SERVER_STOPPED
};

/* One worker thread, as the main thread sees it. */
struct seat {
	struct gw_server *server;
	struct world *world;
	struct gw_worker *worker; /* belongs to the thread once it runs */
	void *thread;
	bool drained; /* main thread's */
};

struct gw_server {
	uint32_t magic;
	struct world *world;
	struct gw_server_conf conf;
	struct gw_worker *control;
	struct gw_probe *probe;
	struct gw_archiver *archiver;   /* runs on `control`; or NULL */
	struct gw_standby *standby;     /* beside the archiver */
	struct gw_scheduler *scheduler; /* runs on `control`; or NULL */
	struct gw_write_counts *writes; /* shared by the workers */
	struct gw_share *catalog;       /* of the workers and `control` */
	struct seat *seats;
	uint32_t next; /* whose turn it is */
	struct stream_listener *listeners[LISTENERS_MAX];
	uint32_t n_listeners;
	struct http_server *http; /* NULL without http_listen */
	uint32_t next_http;       /* the seat of the next HTTP request */
	struct timer linger;      /* while the last HTTP replies are sent */
	uint64_t peak_sessions; /* since the last trim; 0: `trim` is not set */
	struct timer trim;
	enum server_state state;
	bool stopping; /* the process is to end once it is drained */
	struct timer timer;
	void (*stopped)(void *arg);
	void *stopped_arg;
};

void
gw_server_conf_read(const struct conf *c, struct gw_server_conf *out)
{
	*out = (struct gw_server_conf){
	    .listen = conf_text(c, "listen"),
	    .http = conf_text(c, "http_listen"),
	    .threads = (uint32_t)conf_int(c, "threads"),
	    .busy_poll_us = (uint64_t)conf_int(c, "busy_poll"),
	    .drain_us = (uint64_t)conf_int(c, "drain"),
	    .drain_delay_us = (uint64_t)conf_int(c, "drain_delay"),
	    .proxy_from = conf_text(c, "proxy_from"),
	    .archive = conf_text(c, "archive"),
	    .archiver = {.interval_us =
			     (uint64_t)conf_int(c, "archive_interval"),
		.retention_us = (uint64_t)conf_int(c, "archive_retention"),
		.chain_bytes = CHAIN_BYTES},
	    .settings = c,
	};
	gw_conf_defaults(&out->worker);
	gw_conf_read_online(c, &out->worker);
	out->worker.presplits = conf_bool(c, "presplit_tables");
	out->worker.extension_path = conf_text(c, "extension_path");
	out->worker.spill.dir = conf_text(c, "temp_directory");
	if (!*out->worker.spill.dir)
		out->worker.spill.dir = NULL;
	out->worker.fast.at_leader = conf_bool(c, "fast_path.at_leader");
	out->worker.fast.message = conf_bool(c, "fast_path.message");
	out->worker.fast.watch = conf_bool(c, "fast_path.watch");
	out->worker.fast.validation = conf_bool(c, "fast_path.validation");
	out->worker.fast.key_leases = conf_bool(c, "fast_path.key_leases");
	out->worker.fast.attached_draw =
	    conf_bool(c, "fast_path.attached_draw");
	out->worker.speculates = conf_bool(c, "fast_path.speculation");
	out->worker.fast.batches = conf_bool(c, "fast_path.batches");
	out->worker.prepare_latency_us =
	    (uint64_t)conf_int(c, "fast_path.prepare_latency");
	if (!conf_bool(c, "shortcuts"))
		gw_conf_without_shortcuts(&out->worker);
}

/* ---- the memory of closed connections ----
 * The C library returns only the free end of a heap by itself, so one younger
 * allocation keeps the memory of all older sessions. A trim goes by the peak:
 * connections that replace others reuse their memory, and cause none. */

static void watch_sessions(struct gw_server *s, uint64_t n);

static void
trim_ev(void *arg)
{
	struct gw_server *s = TAKE(struct gw_server, arg, SERVER_MAGIC);
	uint64_t n = metric_total(M_GW_SESSIONS), peak = s->peak_sessions;

	if (peak >= n + TRIM_SESSIONS && peak - n >= peak / TRIM_PART) {
		(void)malloc_trim(0);
		peak = n;
	}
	s->peak_sessions = 0;
	watch_sessions(s, peak > n ? peak : n);
}

static void
watch_sessions(struct gw_server *s, uint64_t n)
{
	if (n < TRIM_SESSIONS || n <= s->peak_sessions)
		return;
	if (!s->peak_sessions)
		timer_set(s->world, &s->trim,
		    world_mono_us(s->world) + TRIM_POLL_US, trim_ev, s);
	s->peak_sessions = n;
}

/* ---- what crosses threads: each in a root arena that its receiver frees ----
 */

struct handed {
	struct arena *arena;
	struct seat *seat;
	int fd;
};

static void
handed_ev(void *arg)
{
	struct handed *h = arg;
	struct seat *seat = h->seat;
	int fd = h->fd;

	arena_free(h->arena);
	gw_session_serve(seat->worker, stream_of_fd(seat->world, fd), NULL);
}

static void
accepted_ev(void *owner, int fd)
{
	struct gw_server *s = TAKE(struct gw_server, owner, SERVER_MAGIC);
	struct arena *a = arena_new(NULL, "handed over");
	struct handed *h = NEW(a, struct handed);

	*h = (struct handed){a, &s->seats[s->next], fd};
	s->next = (s->next + 1) % s->conf.threads;
	world_real_call(h->seat->world, handed_ev, h);
	watch_sessions(s, metric_total(M_GW_SESSIONS));
}

struct cancel_note {
	struct arena *arena;
	struct seat *seat;
	uint32_t pid, secret;
};

static void
cancel_ev(void *arg)
{
	struct cancel_note *n = arg;
	struct cancel_note copy = *n;

	arena_free(n->arena);
	gw_services_allow_cancels(copy.seat->worker);
	gw_cancel_here(copy.seat->worker, copy.pid, copy.secret);
}

/* On the thread of w. */
static void
forward_cancel(struct gw_worker *w, uint32_t pid, uint32_t secret)
{
	struct seat *from = w->forward_arg;
	struct seat *to = &from->server->seats[pid % w->count];
	struct arena *a = arena_new(NULL, "cancel request");
	struct cancel_note *n = NEW(a, struct cancel_note);

	*n = (struct cancel_note){a, to, pid, secret};
	world_real_call(to->world, cancel_ev, n);
}

/* ---- stopping ---- */

static void server_timer_ev(void *arg);
static void worker_drained(struct gw_worker *w);

static void
seat_drain_ev(void *arg)
{
	struct seat *seat = arg;

	gw_worker_drain(seat->worker, true);
}

static void
seat_resume_ev(void *arg)
{
	struct seat *seat = arg;

	gw_worker_drain(seat->worker, false);
}

/* Only a stop waits for the workers, so only then do they report. */
static void
seat_stop_ev(void *arg)
{
	struct seat *seat = arg;

	seat->worker->drained = worker_drained;
	gw_worker_drain(seat->worker, true);
}

static void
seat_cancel_ev(void *arg)
{
	struct seat *seat = arg;

	gw_worker_cancel_all(seat->worker);
}

static void
seat_end_ev(void *arg)
{
	struct seat *seat = arg;

	gw_worker_stop(seat->worker);
	world_real_stop(seat->world);
}

static void
seats_call(struct gw_server *s, void (*fn)(void *arg))
{
	for (uint32_t i = 0; i < s->conf.threads; i++)
		world_real_call(s->seats[i].world, fn, &s->seats[i]);
}

static void
control_end_ev(void *arg)
{
	struct gw_server *s = TAKE(struct gw_server, arg, SERVER_MAGIC);

	gw_probe_stop(s->probe);
	gw_worker_stop(s->control);
	s->state = SERVER_STOPPED;
	LOG(s->world, LOG_INFO, "server", "stopped", "threads=%u",
	    s->conf.threads);
	if (s->stopped)
		s->stopped(s->stopped_arg);
}

static void
archiver_end_ev(void *arg)
{
	struct gw_server *s = TAKE(struct gw_server, arg, SERVER_MAGIC);

	if (s->archiver)
		gw_archiver_stop(
		    s->archiver, LAST_SEGMENT_US, control_end_ev, s);
	else
		control_end_ev(s);
}

static void
standby_end_ev(void *arg)
{
	struct gw_server *s = TAKE(struct gw_server, arg, SERVER_MAGIC);

	if (s->standby)
		gw_standby_stop(s->standby, archiver_end_ev, s);
	else
		archiver_end_ev(s);
}

static void
server_end(struct gw_server *s)
{
	s->state = SERVER_ENDING;
	timer_clear(s->world, &s->timer);
	timer_clear(s->world, &s->linger);
	timer_clear(s->world, &s->trim);
	if (s->http)
		http_stop_handlers(s->http);
	seats_call(s, seat_end_ev);
	for (uint32_t i = 0; i < s->conf.threads; i++) {
		world_real_join(s->seats[i].thread);
		world_real_free(s->seats[i].world);
	}
	if (s->scheduler)
		gw_scheduler_stop(s->scheduler, standby_end_ev, s);
	else
		standby_end_ev(s);
}

static void
server_timer_ev(void *arg)
{
	struct gw_server *s = TAKE(struct gw_server, arg, SERVER_MAGIC);

	if (s->state == SERVER_CANCELLING) {
		server_end(s);
		return;
	}
	ASSERT(s->state == SERVER_DRAINING);
	s->state = SERVER_CANCELLING;
	LOG(s->world, LOG_WARN, "server", "cancelling", "after_ms=%u",
	    (unsigned)(s->conf.drain_us / 1000));
	seats_call(s, seat_cancel_ev);
	timer_set(s->world, &s->timer,
	    world_mono_us(s->world) + CANCEL_GRACE_US, server_timer_ev, s);
}

/* On the main thread: a worker has no session left. */
static void
seat_drained_ev(void *arg)
{
	struct seat *seat = arg;
	struct gw_server *s = seat->server;

	seat->drained = true;
	if (s->state != SERVER_DRAINING && s->state != SERVER_CANCELLING)
		return;
	for (uint32_t i = 0; i < s->conf.threads; i++) {
		if (!s->seats[i].drained)
			return;
	}
	if (s->http && http_busy(s->http))
		timer_set(s->world, &s->linger,
		    world_mono_us(s->world) + LINGER_POLL_US, seat_drained_ev,
		    seat);
	else
		server_end(s);
}

/* On the worker's thread. */
static void
report_drained(struct gw_worker *w)
{
	struct seat *seat = w->forward_arg;

	world_real_call(seat->server->world, seat_drained_ev, seat);
}

static void
worker_drained(struct gw_worker *w)
{
	if (w->services)
		gw_counters_finish(w->services->counters, report_drained);
	else
		report_drained(w);
}

static void
drain_ev(void *arg)
{
	struct gw_server *s = TAKE(struct gw_server, arg, SERVER_MAGIC);

	s->state = SERVER_DRAINING;
	LOG(s->world, LOG_INFO, "server", "draining", "threads=%u",
	    s->conf.threads);
	if (!s->stopping) {
		seats_call(s, seat_drain_ev);
		return;
	}
	s->control->stopping = true;
	s->conf.drain_us = gw_option_or(s->control, "drain", s->conf.drain_us);
	for (uint32_t i = 0; i < s->n_listeners; i++)
		stream_unlisten(s->listeners[i]);
	s->n_listeners = 0;
	seats_call(s, seat_stop_ev);
	timer_set(s->world, &s->timer,
	    world_mono_us(s->world) + s->conf.drain_us, server_timer_ev, s);
}

static void
announce_drain(struct gw_server *s)
{
	ASSERT(s->state == SERVER_RUNNING);
	metric_set(M_GW_DRAINING, 1);
	s->conf.drain_delay_us =
	    gw_option_or(s->control, "drain_delay", s->conf.drain_delay_us);
	if (!s->conf.drain_delay_us) {
		drain_ev(s);
		return;
	}
	s->state = SERVER_ANNOUNCING;
	LOG(s->world, LOG_INFO, "server", "not_ready", "drain_delay_ms=%u",
	    (unsigned)(s->conf.drain_delay_us / 1000));
	timer_set(s->world, &s->timer,
	    world_mono_us(s->world) + s->conf.drain_delay_us, drain_ev, s);
}

void
gw_server_drain(struct gw_server *s, bool on)
{
	if (s->stopping || on == gw_server_draining(s))
		return;
	if (on) {
		announce_drain(s);
		return;
	}
	timer_clear(s->world, &s->timer);
	s->state = SERVER_RUNNING;
	metric_set(M_GW_DRAINING, 0);
	LOG(s->world, LOG_INFO, "server", "resumed", "threads=%u",
	    s->conf.threads);
	seats_call(s, seat_resume_ev);
}

bool
gw_server_draining(const struct gw_server *s)
{
	return s->state != SERVER_RUNNING;
}

void
gw_server_stop(struct gw_server *s, void (*stopped)(void *arg), void *arg)
{
	if (s->stopping)
		return;
	s->stopping = true;
	s->stopped = stopped;
	s->stopped_arg = arg;
	if (s->state == SERVER_RUNNING)
		announce_drain(s);
	else if (s->state == SERVER_DRAINING)
		drain_ev(s);
}

/* ---- starting ---- */

static void
seat_thread(void *arg)
{
	struct seat *seat = arg;

	world_real_run(seat->world);
	/* The caches of the thread. */
	ex_regex_fini();
	ex_are_fini();
	ex_collations_fini();
	dt_zones_fini();
	cl_role_sets_fini();
}

static void
seat_start(struct gw_server *s, uint32_t i)
{
	struct seat *seat = &s->seats[i];
	const char *name = arena_printf(s->world->arena, "worker-%u", i + 1);

	seat->server = s;
	seat->world = world_real_new(name, NULL);
	world_real_busy_poll(seat->world, s->conf.busy_poll_us);
	seat->worker = gw_worker_new(seat->world, &s->conf.worker,
	    &gw_builtin_commands, i, s->conf.threads);
	gw_catalog_use_share(seat->worker->catalog, s->catalog);
	gw_stats_share(seat->worker->stats, s->writes);
	seat->worker->index_reports = s->control->index_reports;
	seat->worker->committed_keys = s->control->committed_keys;
	seat->worker->forecasts = s->control->forecasts;
	seat->worker->ended_tasks = s->control->ended_tasks;
	seat->worker->forward_cancel = forward_cancel;
	seat->worker->forward_arg = seat;
	seat->worker->settings = s->conf.settings;
	if (!i)
		gw_pin_file_start(seat->worker);
	if (!i && s->conf.settings)
		gw_retentions_start(seat->worker);
	if (!i && s->conf.settings)
		gw_keeper_start(seat->worker,
		    (uint64_t)conf_int(s->conf.settings, "slot_retention"));
	if (!i) {
		gw_upgrader_start(seat->worker);
		gw_adopter_start(seat->worker);
		gw_cron_start(seat->worker);
	}
	world_real_thread(name, seat_thread, seat, &seat->thread);
}

static struct err *
server_listen(struct gw_server *s, struct arena *a)
{
	const char *at = s->conf.listen;

	while (*at) {
		size_t skip = strspn(at, ", ");
		size_t len = strcspn(at + skip, ", ");
		const char *addr = arena_cstr(a, str_of(at + skip, len));

		at += skip + len;
		if (!len)
			continue;
		if (s->n_listeners == LISTENERS_MAX)
			return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "more than %d addresses to listen on",
			    LISTENERS_MAX);
		TRY(stream_listen_fd(s->world, a, addr, accepted_ev, s,
		    &s->listeners[s->n_listeners]));
		s->n_listeners++;
		TRY(gw_postgres_protect_socket(a, s->conf.settings, addr));
		LOG(s->world, LOG_INFO, "server", "listen", "addr=%s", addr);
	}
	if (!s->n_listeners)
		return ERR(
		    a, ERRCODE_CONFIG_FILE_ERROR, "no address to listen on");
	return NULL;
}

/* Only large transactions need it: no reason not to start. */
static void
look_at_directory(const struct gw_server *s)
{
	const char *dir = s->conf.worker.spill.dir;

	if (dir && access(dir, W_OK | X_OK) != 0)
		LOG(s->world, LOG_WARN, "server", "temp_directory_unusable",
		    "dir=%s error=%s", dir, strerror(errno));
}

struct err *
gw_server_start(struct world *w, struct arena *a,
    const struct gw_server_conf *conf, struct gw_server **out)
{
	struct gw_server *s = NEW(w->arena, struct gw_server);
	struct filestore *archive = NULL, *followed = NULL;
	struct gw_scheduler_conf schedule = {.store = NULL};

	*out = s;
	TRY(sql_parser_selftest(a));
	TRY(gw_log_check_options(a, conf->settings));
	s->magic = SERVER_MAGIC;
	s->world = w;
	s->conf = *conf;
	if (!conf->threads)
		s->conf.threads =
		    gw_threads_automatic(gw_this_machine(), conf->worker.seeds);
	if (conf->worker.no_shortcuts ||
	    !gw_has_spare_processor(gw_this_machine()))
		s->conf.busy_poll_us = 0;
	TRY(gw_proxies_parse(
	    w->arena, conf->proxy_from, &s->conf.worker.proxies));
	if (conf->settings)
		TRY(gw_scheduler_configure(
		    w->arena, conf->settings, &schedule));
	if (*conf->archive) {
		TRY(filestore_open(w->arena, conf->archive, true, &archive));
		filestore_follow_reloads(archive);
		TRY(filestore_open(w->arena, conf->archive, true, &followed));
		filestore_follow_reloads(followed);
	}
	s->catalog = gw_share_new(w->arena, world_real_call);
	s->control =
	    gw_worker_new(w, &s->conf.worker, &gw_builtin_commands, 0, 1);
	gw_catalog_use_share(s->control->catalog, s->catalog);
	gw_catalog_pace_polls(s->control->catalog);
	s->control->settings = conf->settings;
	s->control->index_reports = gw_index_reports_new(w->arena);
	s->control->committed_keys = gw_committed_keys_new(w->arena);
	s->control->forecasts = gw_forecasts_new(w->arena);
	s->control->ended_tasks = gw_ended_new(w->arena);
	s->probe = gw_probe_start(s->control, !s->conf.with_node);
	gw_history_start(s->control, s->probe);
	s->writes = gw_write_counts_new(w->arena);
	s->seats = NEW_N(w->arena, struct seat, s->conf.threads);
	look_at_directory(s);
	/* A taken port is found before there are threads to end. */
	TRY(server_listen(s, a));
	if (*conf->http)
		TRY(gw_server_http_start(s, a, &s->http));
	for (uint32_t i = 0; i < s->conf.threads; i++)
		seat_start(s, i);
	if (archive) {
		s->archiver =
		    gw_archiver_start(s->control, archive, &conf->archiver);
		s->standby = gw_standby_start(s->control, followed, s->archiver,
		    &(struct gw_standby_conf){.poll_us = 0});
	}
	if (schedule.store)
		s->scheduler = gw_scheduler_start(s->control, &schedule);
	return NULL;
}

struct gw_worker *
gw_server_control(const struct gw_server *s)
{
	return s->control;
}

void
gw_server_next_worker(
    struct gw_server *s, struct gw_worker **worker, struct world **world)
{
	const struct seat *seat = &s->seats[s->next_http++ % s->conf.threads];

	*worker = seat->worker;
	*world = seat->world;
}

bool
gw_server_stopping(const struct gw_server *s)
{
	return s->stopping;
}

const struct gw_probe *
gw_server_probe(const struct gw_server *s)
{
	return s->probe;
}

bool
gw_server_ready(const struct gw_server *s)
{
	return s->state == SERVER_RUNNING && gw_worker_ready(s->control) &&
	       !gw_probe_out_of_disk(s->probe) && !gw_probe_cut_off(s->probe);
}
