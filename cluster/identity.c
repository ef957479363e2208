#include "cluster/identity.h"

#include "base/buf.h"

const char *
cl_cluster_id_text(struct arena *a, const uint8_t id[CL_CLUSTER_ID])
{
	struct buf b;

	buf_init(&b, a);
	for (int i = 0; i < CL_CLUSTER_ID; i++)
		buf_printf(&b, "%02x", id[i]);
	return arena_cstr(a, buf_view(&b));
}

struct err *
cl_cluster_id_parse(
    struct arena *a, const char *text, uint8_t id[CL_CLUSTER_ID])
{
	bool ok = strlen(text) == 2 * (size_t)CL_CLUSTER_ID;

	for (size_t i = 0; ok && i < CL_CLUSTER_ID; i++) {
		int high = str_hex_digit(text[2 * i]);
		int low = str_hex_digit(text[2 * i + 1]);

		ok = high >= 0 && low >= 0;
		if (ok)
			id[i] = (uint8_t)(high << 4 | low);
	}
	if (ok)
		return NULL;
	return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "invalid value \"%s\" for cluster.id: expected 32 "
			    "hexadecimal digits",
			    text),
	    "Every node logs the id of its cluster with event=serving.");
}

static bool
names(const struct cl_seed *s, const uint8_t *cluster)
{
	return s->answered && memcmp(s->cluster, cluster, CL_CLUSTER_ID) == 0;
}

struct cl_seed_vote
cl_seeds_count(const struct cl_seed *seeds, size_t n)
{
	struct cl_seed_vote r = {.answers = 0};

	for (size_t i = 0; i < n; i++) {
		size_t votes = 0;

		if (!seeds[i].answered)
			continue;
		r.answers++;
		for (size_t k = 0; k < n; k++)
			votes += names(&seeds[k], seeds[i].cluster);
		if (!r.cluster || votes > r.votes) {
			r.votes = votes;
			r.cluster = seeds[i].cluster;
			r.tied = false;
		} else if (votes == r.votes && !names(&seeds[i], r.cluster)) {
			r.tied = true;
		}
	}
	return r;
}

const char *
cl_seeds_text(struct arena *a, const struct cl_seed *seeds, size_t n)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < n; i++) {
		buf_printf(
		    &b, "%s%.*s ", i ? ", " : "", STR_FMT(seeds[i].addr));
		if (seeds[i].answered)
			buf_printf(&b, "is in cluster %s",
			    cl_cluster_id_text(a, seeds[i].cluster));
		else
			buf_str(&b, STR("has not answered"));
	}
	return arena_cstr(a, buf_view(&b));
}
