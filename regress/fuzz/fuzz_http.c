/* The bytes that an HTTP client sends. They go over loopback through evhttp to
 * a route that decodes the credentials, the query string and the JSON body. The
 * decoders also get the bytes directly. */
#include <event2/event.h>
#include <jansson.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/http.h"
#include "base/log.h"
#include "base/world_real.h"
#include "gateway/admin/input.h"

#define INPUT_MAX 32768 /* fits the socket's buffer */
#define ARGUMENTS                                                              \
	"sql,params,db,consistency,format,table,schema,address,node,id,pid,"   \
	"terminate,resume"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct world *world;
static struct sockaddr_in address = {.sin_family = AF_INET};

static void
must_be_json(const struct buf *b)
{
	json_t *j = json_loadb(
	    (const char *)b->p, b->len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);

	ASSERT(j);
	json_decref(j);
}

static void
check_text(struct str s)
{
	ASSERT(!s.p || (str_utf8(s, NULL) && !s.p[s.len]));
}

static void
check_outcome(
    struct arena *a, const struct err *e, const struct gw_admin_input *in)
{
	struct buf b;

	if (e) {
		buf_init(&b, a);
		buf_u8(&b, '{');
		http_json_error(&b, e);
		buf_u8(&b, '}');
		must_be_json(&b);
		ASSERT(http_status_of(e) == 400);
		return;
	}
	check_text(in->sql);
	check_text(in->db);
	check_text(in->node);
	ASSERT(in->pid >= 0);
	for (uint32_t i = 0; i < in->n_params; i++) {
		struct str array = in->params[i].array;

		check_text(in->params[i].text);
		ASSERT(!array.p ||
		       (array.p[0] == '{' && array.p[array.len - 1] == '}'));
	}
}

static void
decode(struct arena *a, const struct http_request *r)
{
	struct gw_admin_input in;
	struct http_login login;
	struct buf b;

	if (!http_login_of(r, a, &login))
		ASSERT(login.user.len && str_utf8(login.user, NULL) &&
		       !memchr(login.password.p, 0, login.password.len));
	(void)http_same_origin(r);
	(void)http_body_is_json(r);
	check_outcome(a, gw_admin_read_query(a, r->query, "db", &in), &in);
	check_outcome(a, gw_admin_read_body(a, r->body, ARGUMENTS, &in), &in);
	buf_init(&b, a);
	http_json_string(&b, r->body);
	must_be_json(&b);
}

static void
handler(struct http_exchange *x, struct arena *a, void *arg)
{
	const struct http_request *r = http_request_of(x);

	(void)arg;
	decode(a, r);
	if (!r->body.len) {
		http_reply(x, 200, "text/plain", r->path);
		return;
	}
	http_stream(x, "text/plain", r->path);
	http_stream(x, "text/plain", r->body);
}

static bool
route(void *arg, struct http_exchange *x)
{
	http_spawn(x, world, handler, arg);
	return true;
}

static bool
ready(void *arg)
{
	(void)arg;
	return true;
}

static void
status(void *arg, struct buf *out)
{
	(void)arg;
	buf_str(out, STR("{}"));
}

static struct err *
authorize(void *arg, struct arena *a, const struct http_login *login)
{
	(void)arg;
	return login->password.len
		   ? NULL
		   : ERR(a, ERRCODE_INVALID_PASSWORD, "no password for %.*s",
			 STR_FMT(login->user));
}

static void
start_server(struct arena *a)
{
	struct http_pages pages = {ready, status, NULL, authorize, route, NULL};
	struct http_conf conf = {.auth = true,
	    .timeout_us = 10000000,
	    .body_max = 2048,
	    .connections_max = 8};
	socklen_t len = sizeof address;
	int probe = socket(AF_INET, SOCK_STREAM, 0), on = 1;

	log_set_level(LOG_ERROR);
	world = world_real_new("fuzz", NULL);
	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	/* The probe reserves a free port until the server has bound it. */
	ASSERT(!setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on));
	ASSERT(!bind(probe, (struct sockaddr *)&address, len));
	ASSERT(!getsockname(probe, (struct sockaddr *)&address, &len));
	conf.addr =
	    arena_printf(a, "127.0.0.1:%u", (unsigned)ntohs(address.sin_port));
	ASSERT(!http_serve(world, a, &conf, &pages, NULL));
	close(probe);
}

static void
readable_ev(evutil_socket_t fd, short what, void *arg)
{
	char reply[4096];

	(void)what, (void)arg;
	if (read(fd, reply, sizeof reply) <= 0)
		world_real_stop(world);
}

/* Sends the bytes, and runs the server until it closes the connection. */
static void
converse(struct str bytes)
{
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	struct event *ev = event_new(world_real_base(world), fd,
	    EV_READ | EV_PERSIST, readable_ev, NULL);

	ASSERT(!connect(fd, (struct sockaddr *)&address, sizeof address));
	ASSERT(write(fd, bytes.p, bytes.len) == (ssize_t)bytes.len);
	ASSERT(!shutdown(fd, SHUT_WR));
	ASSERT(!event_add(ev, NULL));
	world_real_run(world);
	event_free(ev);
	close(fd);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct str s = str_of(data, size < INPUT_MAX ? size : INPUT_MAX);

	if (!world)
		start_server(a);
	decode(a, &(struct http_request){.query = s,
		      .body = s,
		      .authorization = s,
		      .content_type = s,
		      .host = s,
		      .origin = s,
		      .private_channel = true});
	/* No request line begins like a JSON object. */
	if (s.len && s.p[0] != '{')
		converse(s);
	arena_free(a);
	return 0;
}
