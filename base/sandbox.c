/* A child is the same executable file as its parent, even after an upgrade has
 * replaced the file. So messages need no version, and a function is named by
 * its distance from sandbox_main. */
#include "base/sandbox.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/crash.h"
#include "base/guard_int.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/sandbox_int.h"
#include "base/sanitize.h"

#define CHILD_NAME "skaidb-sandbox"
#define REPLY_MAX  (UINT64_C(1) << 30)
#define POLL_NS    1000000
#define IDLE_MAX   8
#define STEP_MS    (SANDBOX_STEP_SECONDS * UINT64_C(1000))
#define BRIEF_MS   250u
#define ABANDON_MS 50
/* A child that has handled a larger message is ended to release its memory. */
#define REUSE_BYTES (4u << 20)
/* So is one in which a library has taken more. A sanitizer's own memory counts
 * too, and would end the child after every call of PROJ. */
#define LIBRARY_REUSE_BYTES ((WITH_ASAN || WITH_TSAN ? 1024u : 96u) << 20)
#define LIBRARY_BYTES_MIN   (128u << 20)
#define LIBRARY_CALLS_MAX   32u
/* The exit status of a child in which a library has run out of memory. */
#define EXIT_NO_MEMORY 12
/* What end_child returns for that status, in place of a signal. */
#define ENDED_BY_MEMORY (-1)

/* A stretched call gets so many times the limits, and at least STRETCHED_BYTES.
 * It exceeds the usual limit only within this part of the machine's memory. */
#define STRETCH         4u
#define STRETCHED_BYTES (UINT64_C(2) << 30)
#define MACHINE_PART    4u

struct limits {
	uint64_t bytes, ms;  /* 0: none */
	uint64_t is_library; /* the whole function is a call of a library */
};

struct header {
	uint64_t bytes;
	uint64_t function; /* this and the next: of a request */
	struct limits limits;
	uint64_t is_bloated; /* of a reply: the parent should end the child */
};

static enum { IN_PLACE, PARENT, CHILD } role;
static atomic_size_t memory_max, stretched_max, library_max;
static atomic_uint library_calls;
static _Thread_local bool inside;
/* In a child: the request's time limit, and when it arrived. */
static uint64_t step_ms, begun_ms;

/* In a child: the limit on its address space while it runs libraries. */
static struct {
	struct rlimit inherited;
	uint64_t at_start;         /* the bytes that were mapped then */
	uint64_t wanted, in_force; /* in addition to those; 0: none */
} bound;

struct child {
	pid_t pid; /* 0: there is none */
	int socket;
	bool is_bloated;
};

static _Thread_local struct child thread_child;
static _Thread_local const atomic_bool *abandon_flag;

/* The children of cancellable calls, between those calls. */
static struct {
	pthread_mutex_t lock;
	struct child list[IDLE_MAX];
	unsigned n;
} idle = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* ---- messages ---- */

/* A fiber that only waits need not use up a turn of computation before its
 * check lets other fibers run. A socket of -1 never becomes ready. */
static void
await_briefly(int socket, short events)
{
	if (ppoll(&(struct pollfd){.fd = socket, .events = events}, 1,
		&(struct timespec){.tv_nsec = POLL_NS}, NULL) == 0)
		guard_check_now();
}

/* After a failed system call: returns whether to repeat it. Only the socket of
 * a cancellable call is non-blocking. */
static bool
await_socket(int socket, short events)
{
	if (errno != EAGAIN)
		return errno == EINTR;
	await_briefly(socket, events);
	return true;
}

static bool
receive(int socket, void *to, size_t bytes)
{
	for (size_t at = 0; at < bytes; guard_poll()) {
		ssize_t n = recv(socket, (char *)to + at, bytes - at, 0);

		if (n > 0)
			at += (size_t)n;
		else if (n == 0 || !await_socket(socket, POLLIN))
			return false;
	}
	return true;
}

static bool
receive_body(int socket, struct arena *a, size_t bytes, struct str *out)
{
	struct buf b;

	buf_init(&b, a);
	*out = str_of(buf_reserve(&b, bytes + 1), bytes);
	return receive(socket, b.p, bytes);
}

/* One system call for both parts wakes the other process once. */
static bool
send_message(int socket, struct header h, struct str body)
{
	struct iovec parts[] = {
	    {&h, sizeof h}, {(void *)(uintptr_t)body.p, body.len}};
	struct msghdr m = {.msg_iov = parts, .msg_iovlen = 2};

	h.bytes = body.len;
	while (parts[0].iov_len || parts[1].iov_len) {
		ssize_t n = sendmsg(socket, &m, MSG_NOSIGNAL);

		if (n < 0 && !await_socket(socket, POLLOUT))
			return false;
		guard_poll();
		for (struct iovec *p = parts; n > 0 && p < parts + 2; p++) {
			size_t sent =
			    (size_t)n < p->iov_len ? (size_t)n : p->iov_len;

			p->iov_base = (char *)p->iov_base + sent;
			p->iov_len -= sent;
			n -= (ssize_t)sent;
		}
	}
	return true;
}

/* The texts of an error that may be NULL. */
#define OPTIONAL_TEXTS(e)                                                      \
	{                                                                      \
		&(e)->detail, &(e)->hint, &(e)->context, &(e)->schema,         \
		    &(e)->table, &(e)->column, &(e)->datatype,                 \
		    &(e)->constraint                                           \
	}

static void
put_texts(struct buf *reply, const struct err *e)
{
	const char *const *texts[] = OPTIONAL_TEXTS(e);

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		buf_u8(reply, *texts[i] != NULL);
		if (*texts[i])
			buf_lenstr(reply, str_c(*texts[i]));
	}
}

static struct err *
get_texts(struct cur *reply, struct err *e)
{
	const char **texts[] = OPTIONAL_TEXTS(e);

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (cur_u8(reply))
			*texts[i] = arena_cstr(e->arena, cur_lenstr(reply));
	return cur_ok(reply) ? e : crash_error(e->arena, 0);
}

void
sandbox_put_error(struct buf *reply, const struct err *e)
{
	buf_u8(reply, e != NULL);
	if (!e)
		return;
	buf_u8(reply, e->reason);
	buf_put(reply, e->sqlstate, sizeof e->sqlstate - 1);
	buf_lenstr(reply, str_c(e->message));
	put_texts(reply, e);
}

struct err *
sandbox_get_error(struct arena *a, struct cur *reply)
{
	struct str state, message;
	enum err_reason reason;

	if (!cur_u8(reply))
		return NULL;
	reason = cur_u8(reply);
	state = cur_bytes(reply, 5);
	message = cur_lenstr(reply);
	if (!cur_ok(reply) || memchr(state.p, 0, state.len))
		return crash_error(a, 0);
	return get_texts(reply,
	    err_because(ERR(a, arena_cstr(a, state), "%.*s", STR_FMT(message)),
		reason));
}

/* ---- the child ---- */

/* The longest tick of sandbox_coarse_ms. */
#define TICK_MS 10u

/* When sandbox_step has set the timer; 0 if it has been set otherwise since. */
static uint64_t stepped_ms;

/* 0 stops the timer. */
static void
set_timer(uint64_t ms)
{
	const struct itimerval limit = {
	    .it_value = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)}};

	stepped_ms = 0;
	(void)setitimer(ITIMER_PROF, &limit, NULL);
}

/* A system call costs as much as a short step, so the steps of one tick share a
 * timer that is longer by that tick. */
void
sandbox_step(void)
{
	uint64_t now_ms = step_ms ? sandbox_coarse_ms() : 0;

	if (!step_ms || now_ms == stepped_ms)
		return;
	set_timer(step_ms + TICK_MS);
	stepped_ms = now_ms;
}

uint64_t
sandbox_coarse_ms(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t
sandbox_thread_us(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

bool
sandbox_is_parent(void)
{
	return role == PARENT;
}

bool
sandbox_reply_is_due(void)
{
	return role == CHILD &&
	       sandbox_coarse_ms() - begun_ms >= SANDBOX_DUE_MS;
}

bool
sandbox_is_child(void)
{
	return role == CHILD;
}

bool
sandbox_is_inside(void)
{
	return inside;
}

void
sandbox_short_step(uint32_t us)
{
	const struct itimerval limit = {.it_value = {0, us}};

	if (role == CHILD) {
		stepped_ms = 0;
		(void)setitimer(ITIMER_PROF, &limit, NULL);
	}
}

static struct str
run(struct arena *a, sandbox_fn *fn, struct str request)
{
	struct buf reply;

	buf_init(&reply, a);
	sandbox_step();
	inside = true;
	fn(a, request, &reply);
	inside = false;
	return buf_view(&reply);
}

struct size {
	uint64_t mapped, own;
};

static struct size
measure_child(void)
{
	int file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	char line[160] = "", *at = line;
	uint64_t bytes[3]; /* mapped, resident, and resident in files */

	if (file >= 0) {
		(void)!read(file, line, sizeof line - 1);
		(void)close(file);
	}
	for (int i = 0; i < 3; i++)
		bytes[i] = strtoull(at, &at, 10) * (uint64_t)getpagesize();
	return (struct size){bytes[0], bytes[1] - bytes[2]};
}

static void
exit_without_memory(void)
{
	_exit(EXIT_NO_MEMORY);
}

/* 0 lifts the bound. A library may catch std::bad_alloc and report something
 * else, so std::set_new_handler ends the child before it is thrown. The
 * sanitizers map too much for a bound. */
static void
bound_memory(uint64_t bytes)
{
	void (*(*set_new_handler)(void (*)(void)))(void);
	struct rlimit limit = bound.inherited;

	if (bytes == bound.in_force)
		return;
	bound.in_force = bytes;
#if !WITH_ASAN && !WITH_TSAN
	if (bytes && bound.at_start + bytes < limit.rlim_cur)
		limit.rlim_cur = bound.at_start + bytes;
#endif
	(void)setrlimit(RLIMIT_AS, &limit);
	*(void **)&set_new_handler =
	    dlsym(RTLD_DEFAULT, "_ZSt15set_new_handlerPFvvE");
	if (set_new_handler)
		(void)set_new_handler(bytes ? exit_without_memory : NULL);
}

struct library_call {
	struct arena *arena;
	sandbox_fn *fn;
	struct str request;
	struct buf reply;
};

static struct err *
enter_library(void *arg)
{
	struct library_call *c = arg;

	c->fn(c->arena, c->request, &c->reply);
	return NULL;
}

/* A call that was abandoned halfway may have left the library's objects behind,
 * so the child does not outlive it. */
static struct str
run_library(struct arena *a, sandbox_fn *fn, struct str request)
{
	struct library_call c = {.arena = a, .fn = fn, .request = request};
	struct guard_frame *outer = guard_suspend();
	struct err *e;

	bound_memory(bound.wanted);
	buf_init(&c.reply, a);
	e = guard_run(&(struct guard){.arena = a}, enter_library, &c);
	if (e)
		_exit(err_is(e, ERRCODE_OUT_OF_MEMORY) ? EXIT_NO_MEMORY
						       : EXIT_FAILURE);
	guard_resume(outer);
	return buf_view(&c.reply);
}

static void
volunteer_for_oom_killer(void)
{
	int file = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (file < 0)
		return;
	(void)!write(file, "1000", 4);
	(void)close(file);
}

/* A signal to the whole process group must not end the child while the server
 * drains. The child ends with the thread that started it. */
static void
become_child(void)
{
	sigset_t blocked;

	role = CHILD;
	sigfillset(&blocked);
	sigdelset(&blocked, SIGPROF);
	(void)sigprocmask(SIG_SETMASK, &blocked, NULL);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)prctl(PR_SET_NAME, CHILD_NAME);
	closefrom(STDERR_FILENO + 1);
	volunteer_for_oom_killer();
	(void)getrlimit(RLIMIT_AS, &bound.inherited);
	bound.at_start = measure_child().mapped;
	memory_watch();
	guard_catch_assertions();
}

static struct str
answer(struct arena *a, const struct header *h, struct str request)
{
	sandbox_fn *fn = (sandbox_fn *)((uintptr_t)sandbox_main + h->function);

	step_ms = h->limits.ms;
	begun_ms = sandbox_coarse_ms();
	bound.wanted = h->limits.bytes > LIBRARY_BYTES_MIN ? h->limits.bytes
							   : LIBRARY_BYTES_MIN;
	if (h->limits.is_library) {
		sandbox_step();
		return run_library(a, fn, request);
	}
	arena_limit(a, h->limits.bytes ? h->limits.bytes + h->bytes : 0);
	return run(a, fn, request);
}

/* A quick request cannot have touched much memory. */
static bool
is_bloated(void)
{
	return bound.in_force && sandbox_reply_is_due() &&
	       measure_child().own > LIBRARY_REUSE_BYTES;
}

/* The first message is empty, and says that the child has started. */
static void
serve(int socket)
{
	struct arena *a = arena_new(NULL, "sandbox");
	struct str request, reply = STR_NONE;
	struct header h;

	while (send_message(
	    socket, (struct header){.is_bloated = is_bloated()}, reply)) {
		arena_reset(a);
		arena_limit(a, 0);
		if (!receive(socket, &h, sizeof h))
			return;
		if (!h.limits.is_library || h.bytes > REUSE_BYTES)
			bound_memory(0);
		if (!receive_body(socket, a, h.bytes, &request))
			return;
		reply = answer(a, &h, request);
		/* The rest of the time must not run out in the next request. */
		if (step_ms)
			set_timer(0);
	}
}

void
sandbox_main(int argc, char **argv)
{
	role = PARENT;
	if (argc != 1 || strcmp(argv[0], CHILD_NAME) != 0)
		return;
	become_child();
	serve(STDIN_FILENO);
	_exit(0);
}

/* ---- the parent ---- */

void
sandbox_limit(size_t bytes)
{
	uint64_t part = role == PARENT ? memory_limit("") / MACHINE_PART : 0;
	uint64_t more = (uint64_t)bytes * STRETCH;

	if (more < STRETCHED_BYTES)
		more = STRETCHED_BYTES;
	if (more > part)
		more = part;
	memory_max = bytes;
	stretched_max = bytes && more > bytes ? more : bytes;
}

void
sandbox_limit_libraries(size_t bytes)
{
	library_max = bytes;
}

/* Returns the signal that ended the child, ENDED_BY_MEMORY, or 0. */
static int
end_child(struct child *c)
{
	int status = 0;

	(void)kill(c->pid, SIGKILL);
	(void)close(c->socket);
	while (waitpid(c->pid, &status, 0) < 0 && errno == EINTR)
		continue;
	c->pid = 0;
	if (WIFEXITED(status) && WEXITSTATUS(status) == EXIT_NO_MEMORY)
		return ENDED_BY_MEMORY;
	return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

/* Whether another child would end in the same way. */
static bool
is_limit(int ended_by)
{
	return ended_by == SIGPROF || ended_by == ENDED_BY_MEMORY;
}

/* The OOM killer sends SIGKILL. */
static struct err *
death_error(struct arena *a, int ended_by, struct limits limits)
{
	if (ended_by == ENDED_BY_MEMORY ||
	    (ended_by == SIGKILL && limits.is_library))
		return err_detail(
		    ERR(a, ERRCODE_OUT_OF_MEMORY, "out of memory"),
		    "A library needs more memory than its sandbox process may "
		    "take.");
	if (ended_by != SIGPROF)
		return crash_error(a, ended_by);
	if (limits.ms == BRIEF_MS)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the expression takes too long to evaluate on a "
		    "storage node");
	return ERR(a, ERRCODE_QUERY_CANCELED,
	    "an expression took more than %d seconds for one row%s",
	    (int)(limits.ms / 1000),
	    limits.is_library ? "" : " on a storage node");
}

/* Returns 0 or an error number. */
static int
start_child(struct child *c, bool blocks)
{
	char name[] = CHILD_NAME, *argv[] = {name, NULL};
	posix_spawn_file_actions_t files;
	struct header ready;
	int ends[2], error;
	pid_t pid = 0;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return errno;
	posix_spawn_file_actions_init(&files);
	error = posix_spawn_file_actions_adddup2(&files, ends[1], STDIN_FILENO);
	if (!error)
		error = posix_spawn(
		    &pid, "/proc/self/exe", &files, NULL, argv, environ);
	posix_spawn_file_actions_destroy(&files);
	(void)close(ends[1]);
	if (error) {
		(void)close(ends[0]);
		return error;
	}
	c->pid = pid;
	c->socket = ends[0];
	if (!blocks)
		(void)fcntl(c->socket, F_SETFL, O_NONBLOCK);
	if (receive(c->socket, &ready, sizeof ready))
		return 0;
	(void)end_child(c);
	return ENOEXEC;
}

static bool
has_child(struct child *c)
{
	int error = c->pid ? 0 : start_child(c, true);

	if (error)
		LOG(NULL, LOG_WARN, "sandbox", "unavailable",
		    "why=\"%s\" hint=\"expressions run in the server's "
		    "process\"",
		    strerror(error));
	return !error;
}

void
sandbox_abandon_on(const atomic_bool *flag)
{
	abandon_flag = flag;
}

static bool
is_abandoned(void)
{
	return abandon_flag && *abandon_flag;
}

/* Returns false if the call is abandoned before the child replies or ends. */
static bool
await_reply(const struct child *c)
{
	struct pollfd p = {.fd = c->socket, .events = POLLIN};

	while (
	    abandon_flag && c == &thread_child && poll(&p, 1, ABANDON_MS) <= 0)
		if (is_abandoned())
			return false;
	return true;
}

static bool
exchange(struct child *c, struct arena *a, sandbox_fn *fn, struct limits limits,
    struct str request, struct str *reply)
{
	struct header h = {.function = (uintptr_t)fn - (uintptr_t)sandbox_main,
	    .limits = limits};

	if (!send_message(c->socket, h, request) || !await_reply(c) ||
	    !receive(c->socket, &h, sizeof h))
		return false;
	c->is_bloated = h.is_bloated;
	return h.bytes <= REPLY_MAX &&
	       receive_body(c->socket, a, h.bytes, reply);
}

/* One death proves nothing: an operator may have killed the child. */
static struct err *
call(struct arena *a, sandbox_fn *fn, struct limits limits, struct str request,
    struct str *reply)
{
	struct child *c = &thread_child;
	int ended_by = 0;

	if (role != PARENT || !has_child(c)) {
		*reply = run(a, fn, request);
		return NULL;
	}
	for (int attempt = 0; attempt < 2 && !is_limit(ended_by) &&
			      !is_abandoned() && has_child(c);
	     attempt++) {
		if (exchange(c, a, fn, limits, request, reply)) {
			if (c->is_bloated)
				(void)end_child(c);
			return NULL;
		}
		ended_by = end_child(c);
	}
	if (is_abandoned())
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the result is no longer needed");
	return death_error(a, ended_by, limits);
}

/* A guard must not abandon the exchange halfway. */
static struct err *
call_unguarded(struct arena *a, sandbox_fn *fn, struct limits limits,
    struct str request, struct str *reply)
{
	struct guard_frame *guard = guard_suspend();
	struct err *e = call(a, fn, limits, request, reply);

	guard_resume(guard);
	return e;
}

struct err *
sandbox_call(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	struct limits limits = {.bytes = memory_max, .ms = STEP_MS};

	return call_unguarded(a, fn, limits, request, reply);
}

struct err *
sandbox_call_brief(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	return call_unguarded(a, fn,
	    (struct limits){.bytes = memory_max, .ms = BRIEF_MS}, request,
	    reply);
}

struct err *
sandbox_call_stretched(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	struct limits limits = {
	    .bytes = stretched_max, .ms = STRETCH * STEP_MS};

	return call_unguarded(a, fn, limits, request, reply);
}

/* ---- cancellable calls ---- */

static struct child
take_idle_child(void)
{
	struct child c = {.pid = 0};

	pthread_mutex_lock(&idle.lock);
	if (idle.n)
		c = idle.list[--idle.n];
	pthread_mutex_unlock(&idle.lock);
	return c;
}

/* Clears c->pid if there is room for the child. */
static void
keep_idle_child(struct child *c)
{
	pthread_mutex_lock(&idle.lock);
	if (idle.n < IDLE_MAX) {
		idle.list[idle.n++] = *c;
		c->pid = 0;
	}
	pthread_mutex_unlock(&idle.lock);
}

static void
discard_child(void *arg)
{
	struct child *c = arg;

	if (c->pid)
		(void)end_child(c);
}

/* An idle child may have ended with the thread that started it. */
static struct err *
call_polling(struct child *c, struct arena *a, sandbox_fn *fn,
    struct limits limits, struct str request, struct str *reply)
{
	int error, ended_by;

	if (c->pid && exchange(c, a, fn, limits, request, reply))
		return NULL;
	ended_by = c->pid ? end_child(c) : 0;
	if (is_limit(ended_by))
		return death_error(a, ended_by, limits);
	error = start_child(c, false);
	if (error)
		return ERR(a, ERRCODE_OUT_OF_MEMORY,
		    "could not start a sandbox process: %s", strerror(error));
	return exchange(c, a, fn, limits, request, reply)
		   ? NULL
		   : death_error(a, end_child(c), limits);
}

static struct err *
call_in_pool(struct arena *a, sandbox_fn *fn, struct limits limits,
    struct str request, struct str *reply)
{
	struct child c = take_idle_child();
	struct guard_undo undo;
	struct err *e;

	guard_undo_push(&undo, discard_child, &c);
	e = call_polling(&c, a, fn, limits, request, reply);
	guard_undo_pop(&undo);
	if (!e && !c.is_bloated &&
	    (limits.is_library || request.len + reply->len <= REUSE_BYTES))
		keep_idle_child(&c);
	discard_child(&c);
	return e;
}

static struct err *
call_in_place(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	struct buf here;

	buf_init(&here, a);
	fn(a, request, &here);
	*reply = buf_view(&here);
	return NULL;
}

struct err *
sandbox_call_cancellable(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	if (role != PARENT || !guard_has_check())
		return call_in_place(a, fn, request, reply);
	return call_in_pool(a, fn, (struct limits){0}, request, reply);
}

/* ---- libraries ---- */

/* A caller without a check cannot yield to the fibers that it would wait for.
 * It blocks its thread, so there are few such callers. */
static void
admit_library_call(void)
{
	while (atomic_fetch_add(&library_calls, 1) >= LIBRARY_CALLS_MAX &&
	       guard_has_check()) {
		atomic_fetch_sub(&library_calls, 1);
		await_briefly(-1, 0);
	}
}

static void
end_library_call(void *unused)
{
	(void)unused;
	atomic_fetch_sub(&library_calls, 1);
}

struct pooled_call {
	struct arena *arena;
	sandbox_fn *fn;
	struct str request, *reply;
	uint64_t ms; /* 0: the usual limit */
};

/* A call that no check can end gets a time limit. */
static struct err *
call_library(void *arg)
{
	const struct pooled_call *c = arg;
	struct limits limits = {.bytes = library_max ? library_max : memory_max,
	    .ms = c->ms || guard_has_check() ? c->ms : STEP_MS,
	    .is_library = true};
	struct guard_undo undo;
	struct err *e;

	admit_library_call();
	guard_undo_push(&undo, end_library_call, NULL);
	e = call_in_pool(c->arena, c->fn, limits, c->request, c->reply);
	guard_undo_pop(&undo);
	end_library_call(NULL);
	return e;
}

struct err *
sandbox_call_library(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	if (role == IN_PLACE)
		return call_in_place(a, fn, request, reply);
	if (role == PARENT)
		return guard_run_ambient(a, call_library,
		    &(struct pooled_call){a, fn, request, reply, 0});
	*reply = run_library(a, fn, request);
	return NULL;
}

struct err *
sandbox_call_library_brief(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	return guard_run_ambient(a, call_library,
	    &(struct pooled_call){a, fn, request, reply, BRIEF_MS});
}
