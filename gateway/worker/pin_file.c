#include "gateway/worker/pin_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/log.h"

/* The id and the seeds follow, each on a line. */
#define HEADER    "skaidb cluster 1\n"
#define ID_DIGITS ((size_t)2 * CL_CLUSTER_ID)

static const char *
text_of(const struct gw_pin_file *f, struct arena *a, const uint8_t *cluster)
{
	return arena_printf(
	    a, HEADER "%s\n%s\n", cl_cluster_id_text(a, cluster), f->seeds);
}

struct err *
gw_pin_file_load(struct gw_pin_file *f, struct arena *a)
{
	size_t size = strlen(text_of(f, a, f->cluster));
	char *bytes = NEW_N(a, char, size);
	FILE *in = fopen(f->path, "re");
	struct str text;

	if (!in)
		return errno == ENOENT
			   ? NULL
			   : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				 "could not read cluster.id_file \"%s\": %s",
				 f->path, strerror(errno));
	text = str_of(bytes, fread(bytes, 1, size, in));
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
	f->known = str_eq(text, str_c(text_of(f, a, f->cluster)));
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

void
gw_pin_file_save(const struct gw_pin_file *f, struct world *w,
    const uint8_t cluster[CL_CLUSTER_ID])
{
	struct arena *a;
	struct saving s;

	if (f->known && memcmp(f->cluster, cluster, CL_CLUSTER_ID) == 0)
		return;
	a = arena_new(NULL, "cluster id file");
	if (f->known)
		LOG(w, LOG_WARN, "peer", "cluster_replaced", "former=%s",
		    cl_cluster_id_text(a, f->cluster));
	s = (struct saving){f->path, text_of(f, a, cluster),
	    arena_printf(a, "%s.XXXXXX", f->path), 0};
	fiber_compute(w, write_file, &s);
	if (s.error)
		LOG(w, LOG_WARN, "peer", "cluster_not_recorded",
		    "file=\"%s\" why=\"%s\"", f->path, strerror(s.error));
	arena_free(a);
}
