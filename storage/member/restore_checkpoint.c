#include "storage/member/restore_checkpoint.h"

#include <unistd.h>
#include <xxhash.h>

#include "cluster/msg.h"
#include "storage/engine/files.h"

#define FORMAT    1u
#define BYTES_MAX (CL_KEY_MAX + 64u)

uint64_t
st_checkpoint_input(struct arena *a, const struct st_conf *conf,
    const struct st_restore_nodes *nodes, const struct cl_cut *cut)
{
	const struct cl_backup_source *source = cl_cut_source(cut);
	const uint64_t numbers[] = {source->stamp, source->tag,
	    cl_cut_omitted(cut)->n, conf->shard_bytes, conf->spread_bytes,
	    nodes->own};
	struct buf b;

	buf_init(&b, a);
	buf_lenstr(&b, STR(PACKAGE_VERSION));
	buf_put(&b, source->cluster, sizeof source->cluster);
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		buf_le64(&b, numbers[i]);
	buf_lenstr(&b, nodes->label);
	if (conf->standby)
		buf_str(&b, str_c(conf->standby));
	for (uint32_t i = 0; i < nodes->n; i++) {
		buf_lenstr(&b, nodes->list[i].alias);
		buf_lenstr(&b, nodes->list[i].addr);
		buf_lenstr(&b, nodes->list[i].zone);
	}
	return XXH3_64bits(b.p, b.len);
}

/* The rest of a longer checkpoint may follow. */
void
st_checkpoint_load(struct st_checkpoints *c, struct arena *a)
{
	char *bytes = arena_alloc(a, BYTES_MAX);
	ssize_t n = pread(c->marker, bytes, BYTES_MAX, 0);
	struct cur in = cur_of(str_of(bytes, n > 0 ? (size_t)n : 0));
	unsigned format = cur_u8(&in);
	uint64_t input = cur_le64(&in);
	struct str key = cur_lenstr(&in);

	if (cur_ok(&in) && format == FORMAT && input == c->input) {
		uint64_t sum = XXH3_64bits(bytes, (size_t)n - in.left);

		if (cur_le64(&in) == sum && cur_ok(&in))
			c->found = key;
	}
	c->any = c->found.len > 0;
}

/* A torn write only costs the checkpoint. */
struct err *
st_checkpoint_save(struct st_checkpoints *c, struct arena *a, struct str key)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_le64(&b, c->input);
	buf_lenstr(&b, key);
	buf_le64(&b, XXH3_64bits(b.p, b.len));
	c->any = true;
	if (pwrite(c->marker, b.p, b.len, 0) != (ssize_t)b.len ||
	    fsync(c->marker) != 0)
		return st_file_error(a, "write", "RESTORING");
	return NULL;
}
