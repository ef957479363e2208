/* A child is the same executable file as its parent, even after an upgrade has
 * replaced the file. So messages need no version, and a function is named by
 * its distance from sandbox_main. */
#include "base/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crash.h"
#include "base/guard_int.h"
#include "base/log.h"
#include "base/memory.h"

#define CHILD_NAME "skaidb-sandbox"
#define REPLY_MAX  (UINT64_C(1) << 30)

struct header {
	uint64_t bytes;
	uint64_t function, memory_max; /* of a request */
};

static enum { IN_PLACE, PARENT, CHILD } role;
static atomic_size_t memory_max;
static _Thread_local bool inside;
static _Thread_local struct {
	pid_t pid; /* 0: there is none */
	int socket;
} child;

/* ---- messages ---- */

static bool
receive(int socket, void *to, size_t bytes)
{
	for (size_t at = 0; at < bytes;) {
		ssize_t n = recv(socket, (char *)to + at, bytes - at, 0);

		if (n > 0)
			at += (size_t)n;
		else if (n == 0 || errno != EINTR)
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

		if (n < 0 && errno != EINTR)
			return false;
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

void
sandbox_put_error(struct buf *reply, const struct err *e)
{
	buf_u8(reply, e != NULL);
	if (!e)
		return;
	buf_u8(reply, e->reason);
	buf_put(reply, e->sqlstate, sizeof e->sqlstate - 1);
	buf_lenstr(reply, str_c(e->message));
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
	return err_because(
	    ERR(a, arena_cstr(a, state), "%.*s", STR_FMT(message)), reason);
}

/* ---- the child ---- */

void
sandbox_step(void)
{
	const struct itimerval limit = {.it_value = {SANDBOX_STEP_SECONDS, 0}};

	if (role == CHILD)
		(void)setitimer(ITIMER_PROF, &limit, NULL);
}

bool
sandbox_is_inside(void)
{
	return inside;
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
	memory_watch();
	guard_catch_assertions();
}

/* The first message is empty, and says that the child has started. */
static void
serve(int socket)
{
	struct arena *a = arena_new(NULL, "sandbox");
	struct str request, reply = STR_NONE;
	struct header h;

	while (send_message(socket, (struct header){0}, reply)) {
		arena_reset(a);
		if (!receive(socket, &h, sizeof h) ||
		    !receive_body(socket, a, h.bytes, &request))
			return;
		arena_limit(a, h.memory_max ? h.memory_max + h.bytes : 0);
		reply =
		    run(a, (sandbox_fn *)((uintptr_t)sandbox_main + h.function),
			request);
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
	memory_max = bytes;
}

/* Returns the signal that ended the child, or 0. */
static int
end_child(void)
{
	int status = 0;

	(void)kill(child.pid, SIGKILL);
	(void)close(child.socket);
	while (waitpid(child.pid, &status, 0) < 0 && errno == EINTR)
		continue;
	child.pid = 0;
	return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

/* Returns 0 or an error number. */
static int
start_child(void)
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
	child.pid = pid;
	child.socket = ends[0];
	if (receive(child.socket, &ready, sizeof ready))
		return 0;
	(void)end_child();
	return ENOEXEC;
}

static bool
has_child(void)
{
	int error = child.pid ? 0 : start_child();

	if (error)
		LOG(NULL, LOG_WARN, "sandbox", "unavailable",
		    "why=\"%s\" hint=\"expressions run in the server's "
		    "process\"",
		    strerror(error));
	return !error;
}

static bool
exchange(struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	struct header h = {.function = (uintptr_t)fn - (uintptr_t)sandbox_main,
	    .memory_max = memory_max};

	return send_message(child.socket, h, request) &&
	       receive(child.socket, &h, sizeof h) && h.bytes <= REPLY_MAX &&
	       receive_body(child.socket, a, h.bytes, reply);
}

/* One death proves nothing: an operator may have killed the child. */
static struct err *
call(struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	int ended_by = 0;

	if (role != PARENT || !has_child()) {
		*reply = run(a, fn, request);
		return NULL;
	}
	for (int attempt = 0; attempt < 2 && has_child(); attempt++) {
		if (exchange(a, fn, request, reply))
			return NULL;
		ended_by = end_child();
		if (ended_by == SIGPROF)
			return ERR(a, ERRCODE_QUERY_CANCELED,
			    "an expression took more than %d seconds for one "
			    "row on a storage node",
			    SANDBOX_STEP_SECONDS);
	}
	return crash_error(a, ended_by);
}

/* A guard must not abandon the exchange halfway. */
struct err *
sandbox_call(
    struct arena *a, sandbox_fn *fn, struct str request, struct str *reply)
{
	struct guard_frame *guard = guard_suspend();
	struct err *e = call(a, fn, request, reply);

	guard_resume(guard);
	return e;
}
