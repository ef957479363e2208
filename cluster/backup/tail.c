#include "cluster/backup/tail.h"

#include "base/mutate.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/backup/reader.h"
#include "cluster/identity.h"
#include "cluster/row.h"

/* Returns an omission whose versions up to the stamp are missing, or come in
 * later segments; or NULL. */
static const struct cl_omission *
omission_around(const struct cl_chain *chain, cl_stamp stamp)
{
	for (uint32_t i = 0; i < chain->omitted.n; i++) {
		const struct cl_omission *o = &chain->omitted.items[i];

		if (o->after < stamp && stamp < o->until &&
		    !mutate("standby_passes_omission"))
			return o;
	}
	return NULL;
}

/* The last stamp up to which the chain can bring a follower. */
static cl_stamp
limit_of(const struct cl_chain *chain)
{
	cl_stamp limit = chain->until;
	const struct cl_omission *o;

	/* Omissions overlap, so the start of one may lie within another. */
	while ((o = omission_around(chain, limit)))
		limit = o->after;
	return limit;
}

struct err *
cl_archive_view(struct filestore *s, struct arena *a, const uint8_t cluster[16],
    struct cl_archive_view *out)
{
	struct cl_head *h = NEW(a, struct cl_head);

	TRY(cl_head_read(s, a, h));
	if (memcmp(h->cluster, cluster, sizeof h->cluster) != 0)
		return err_hint(
		    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"directory \"%s\" holds the archive of another "
			"cluster (%s)",
			filestore_path(s), cl_cluster_id_text(a, h->cluster)),
		    "Set archive to the address from which the standby was "
		    "restored.");
	*out = (struct cl_archive_view){.cluster = h->cluster,
	    .owner = cl_ownership_owner(&h->ownership, h->cluster),
	    .ownership = h->ownership,
	    .head = h};
	for (uint32_t i = 0; i < h->n; i++) {
		out->end = cl_stamp_max(out->end, h->chains[i].until);
		out->whole_end =
		    cl_stamp_max(out->whole_end, limit_of(&h->chains[i]));
	}
	return NULL;
}

/* ---- choosing a chain ---- */

/* Chains overlap. Returns the one that reaches furthest, or NULL. */
static const struct cl_chain *
chain_from(const struct cl_head *h, cl_stamp since)
{
	const struct cl_chain *best = NULL;

	for (uint32_t i = 0; i < h->n; i++) {
		const struct cl_chain *c = &h->chains[i];

		if (c->from <= since && limit_of(c) > since &&
		    (!best || limit_of(c) >= limit_of(best)))
			best = c;
	}
	return best;
}

/* No chain continues after `since`. Returns NULL if the archive ends there. */
static struct err *
explain_end(struct filestore *s, struct arena *a,
    const struct cl_archive_view *v, cl_stamp since)
{
	struct cl_omissions missing = {0};

	if (v->end == since)
		return NULL;
	for (uint32_t i = 0; i < v->head->n; i++) {
		const struct cl_chain *c = &v->head->chains[i];

		if (c->from <= since && c->until == v->end)
			missing = cl_omissions_at(&c->omitted, a, c->until);
	}
	if (v->end < since || !missing.n)
		return err_hint(
		    ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
			"archive \"%s\" has a gap after %s", filestore_path(s),
			cl_backup_time(a, since)),
		    "Restore the standby again.");
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "after %s the archive lacks %s", cl_backup_time(a, since),
	    cl_omissions_text(&missing, a));
}

cl_stamp
cl_tail_reach(const struct cl_archive_view *v, cl_stamp since)
{
	const struct cl_chain *chain;

	while ((chain = chain_from(v->head, since)))
		since = limit_of(chain);
	return since;
}

struct err *
cl_tail_check(struct filestore *s, struct arena *a,
    const struct cl_archive_view *v, cl_stamp since)
{
	return explain_end(s, a, v, cl_tail_reach(v, since));
}

/* ---- reading it ---- */

struct reading {
	const struct cl_tail_request *req;
	struct cl_tail_result *out;
	const struct cl_chain *chain;
	struct cl_rows_reader reader;
	uint64_t bytes;
};

/* Opens the first segment that ends after `since`. *found is false if there is
 * none. */
static struct err *
open_first(struct reading *r, bool *found)
{
	const struct cl_tail_cursor *at = r->req->cursor;
	struct cl_trailer *t = &r->reader.trailer;
	uint64_t low = 1, high = r->chain->segments + 1;

	if (at->manifest == r->chain->manifest && at->to <= r->req->since &&
	    at->number < high) {
		*found = at->number < r->chain->segments;
		if (!*found)
			return NULL;
		*t = (struct cl_trailer){.number = at->number,
		    .checksum = at->checksum,
		    .to = at->to};
		TRY(cl_rows_open_segment(&r->reader, r->chain, true));
		if (t->to > r->req->since)
			return NULL;
		low = t->number + 1;
	}
	while (low < high) {
		uint64_t middle = low + (high - low) / 2;

		TRY(cl_rows_seek_segment(&r->reader, r->chain, middle));
		if (t->to > r->req->since)
			high = middle;
		else
			low = middle + 1;
	}
	*found = low <= r->chain->segments;
	return *found ? cl_rows_seek_segment(&r->reader, r->chain, low) : NULL;
}

static struct err *
give_segment(struct reading *r)
{
	const struct cl_trailer *t = &r->reader.trailer;
	struct cl_row_head head;
	struct str key, value;

	for (;;) {
		TRY(cl_rows_read(&r->reader, &key, &value));
		if (!key.len)
			break;
		ASSERT(cl_row_head(value, &head));
		if (head.stamp > r->req->since)
			r->req->take(r->req->arg, key, value);
	}
	r->bytes += t->bytes;
	r->out->until = t->to;
	*r->req->cursor = (struct cl_tail_cursor){
	    r->chain->manifest, t->number, t->checksum, t->to};
	return NULL;
}

/* Whether some states in the interval cannot be known. */
static bool
omits_between(const struct cl_chain *chain, cl_stamp since, cl_stamp until)
{
	for (uint32_t i = 0; i < chain->omitted.n; i++) {
		const struct cl_omission *o = &chain->omitted.items[i];

		if (o->id && o->after < until && o->until > since + 1)
			return true;
	}
	return false;
}

/* An inexact part and a new owner's catalog each end a result. */
static bool
is_enough(const struct reading *r)
{
	return !omission_around(r->chain, r->out->until) &&
	       (r->out->inexact || r->out->changes_owner ||
		   r->bytes >= r->req->bytes);
}

/* Ends the result with a segment, or else at the limit. */
static struct err *
read_chain(struct reading *r)
{
	const struct cl_trailer *t = &r->reader.trailer;
	const struct cl_ownership *owners = &r->req->view->ownership;
	cl_stamp since = r->req->since, limit = limit_of(r->chain);
	bool more;

	TRY(open_first(r, &more));
	while (more && t->from < limit) {
		TRY(give_segment(r));
		r->out->inexact |= t->exact_from > since + 1 ||
				   omits_between(r->chain, since, t->to);
		r->out->changes_owner =
		    cl_ownership_catalog_from(owners, t->to) == t->to;
		if (is_enough(r))
			return NULL;
		more = t->number < r->chain->segments;
		if (more)
			TRY(cl_rows_open_segment(&r->reader, r->chain, true));
	}
	r->out->until = cl_stamp_max(r->out->until, limit);
	r->out->inexact |= omits_between(r->chain, since, limit);
	return NULL;
}

struct err *
cl_tail_read(struct filestore *s, struct arena *a,
    const struct cl_tail_request *req, struct cl_tail_result *out)
{
	struct reading r = {.req = req,
	    .out = out,
	    .chain = chain_from(req->view->head, req->since)};

	*out = (struct cl_tail_result){.until = req->since};
	if (!r.chain)
		return explain_end(s, a, req->view, req->since);
	cl_rows_reader_init(&r.reader, s, a);
	return read_chain(&r);
}
