#include "gateway/worker/pin_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/log.h"
#include "gateway/worker/pin.h"
#include "gateway/worker/worker.h"

/* The id, the seeds and the nodes follow, each on a line. */
#define HEADER    "skaidb cluster 1\n"
#define ID_DIGITS ((size_t)2 * CL_CLUSTER_ID)
#define NODES_MAX (64u << 10) /* bytes of that line */
#define LOOK_US   200000u

static const char *
text_of(const struct gw_pin_file *f, struct arena *a, const uint8_t *cluster)
{
	return arena_printf(
	    a, HEADER "%s\n%s\n", cl_cluster_id_text(a, cluster), f->seeds);
}

static void
read_nodes(struct gw_pin_file *f, struct arena *a, struct str line)
{
	uint32_t cap = 0;

	if (!line.len || line.p[--line.len] != '\n')
		return;
	for (struct str addr; (addr = str_next_item(&line)).len;) {
		f->nodes =
		    arena_more(a, f->nodes, f->n_nodes, &cap, sizeof addr);
		f->nodes[f->n_nodes++] = addr;
	}
}

struct err *
gw_pin_file_load(struct gw_pin_file *f, struct arena *a)
{
	size_t size = strlen(text_of(f, a, f->cluster));
	char *bytes = NEW_N(a, char, size + NODES_MAX);
	FILE *in = fopen(f->path, "re");
	struct str text;

	if (!in)
		return errno == ENOENT
			   ? NULL
			   : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				 "could not read cluster.id_file \"%s\": %s",
				 f->path, strerror(errno));
	text = str_of(bytes, fread(bytes, 1, size + NODES_MAX, in));
	(void)fclose(in);
	if (text.len < strlen(HEADER) + ID_DIGITS ||
	    !str_has_prefix(text, STR(HEADER)) ||
	    cl_cluster_id_parse(a,
		arena_cstr(a, str_of(bytes + strlen(HEADER), ID_DIGITS)),
		f->cluster))
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"cluster.id_file \"%s\" has an unknown format",
			f->path),
		    "The gateway creates this file itself.");
	f->known = str_has_prefix(text, str_c(text_of(f, a, f->cluster)));
	if (f->known)
		read_nodes(f, a, str_skip(text, size));
	return NULL;
}

struct saving {
	const char *path, *text;
	char *temporary; /* unique, because gateways may share the file */
	int error;
};

static void
write_file(void *arg)
{
	struct saving *s = arg;
	int fd = mkstemp(s->temporary);

	if (fd < 0) {
		s->error = errno;
		return;
	}
	if (dprintf(fd, "%s", s->text) < 0 || fsync(fd) != 0 ||
	    rename(s->temporary, s->path) != 0) {
		s->error = errno;
		(void)unlink(s->temporary);
	}
	(void)close(fd);
}

static void
save(const struct gw_pin_file *f, struct world *w, struct arena *a,
    const char *text)
{
	struct saving s = {
	    f->path, text, arena_printf(a, "%s.XXXXXX", f->path), 0};

	fiber_compute(w, write_file, &s);
	if (s.error)
		LOG(w, LOG_WARN, "peer", "cluster_not_recorded",
		    "file=\"%s\" why=\"%s\"", f->path, strerror(s.error));
}

static const char *
nodes_of(struct arena *a, const struct cl_catalog *c)
{
	const struct cl_object *o;
	struct buf b;

	buf_init(&b, a);
	for (size_t at = 0;
	     !cl_catalog_is_mirror(c) && (o = cl_each(c, CL_MEMBER, &at));)
		if (cl_member_stays(&o->u.member) &&
		    b.len + o->u.member.addr.len + 2 <= NODES_MAX)
			buf_printf(&b, "%s%.*s", b.len ? "," : "",
			    STR_FMT(o->u.member.addr));
	return buf_cstr(&b);
}

static void
recorder_fiber(void *arg)
{
	struct gw_worker *w = arg;
	const struct gw_pin *pin = w->conf->peer.pin;
	const struct gw_pin_file *f = gw_pin_file_of(pin);
	struct arena *a = arena_new(w->world->arena, "cluster id file");
	uint8_t id[CL_CLUSTER_ID];
	struct buf saved;

	buf_init(&saved, w->world->arena);
	for (; !gw_worker_stopping(w); arena_reset(a)) {
		const struct cl_catalog *c = gw_catalog_now(w->catalog);

		if (c && cl_catalog_cluster(c) && gw_pin_is_confirmed(pin) &&
		    gw_pin_get(pin, id)) {
			const char *text = arena_printf(
			    a, "%s%s\n", text_of(f, a, id), nodes_of(a, c));

			if (!str_eq(buf_view(&saved), str_c(text)))
				save(f, w->world, a, text);
			buf_set(&saved, str_c(text));
		}
		(void)fiber_sleep(w->world, world_mono_us(w->world) + LOOK_US);
	}
	arena_free(a);
}

void
gw_pin_file_start(struct gw_worker *w)
{
	if (w->conf->peer.pin && gw_pin_file_of(w->conf->peer.pin))
		(void)fiber_spawn(w->world, "cluster id file",
		    FIBER_STACK_GATEWAY, recorder_fiber, w);
}
