#include "storage/state/lineage.h"

#include "base/mutate.h"

#define FORMAT    1u
#define ENTRY_MIN 17u /* bytes */

enum st_descent
st_lineage_check(struct st_lineage l, const struct cl_process *seen)
{
	ASSERT(l.n > 0);
	if (seen->incarnation > l.processes[l.n - 1].incarnation)
		return ST_DIVERGED;
	for (uint32_t i = 0; i < l.n; i++) {
		const struct cl_process *p = &l.processes[i];

		if (p->incarnation != seen->incarnation)
			continue;
		if (!str_eq(p->life, seen->life))
			return ST_DIVERGED;
		/* The running process may have advanced since it sent this. */
		return i + 1 < l.n && p->generation < seen->generation &&
			       !mutate("generation_ignored")
			   ? ST_STALE
			   : ST_DESCENDS;
	}
	if (l.n == CL_LINEAGE_MAX &&
	    seen->incarnation < l.processes[0].incarnation)
		return ST_DESCENDS;
	/* A process enters the stored lineage before it announces a generation.
	 * Below the feature level it does neither. */
	return seen->generation ? ST_DIVERGED : ST_DESCENDS;
}

void
st_lineage_add(struct st_lineage *l, struct arena *a, struct cl_process p)
{
	uint32_t kept = l->n < CL_LINEAGE_MAX ? l->n : CL_LINEAGE_MAX - 1;
	struct cl_process *all = NEW_N(a, struct cl_process, kept + 1);

	for (uint32_t i = 0; i < kept; i++)
		all[i] = l->processes[l->n - kept + i];
	all[kept] = p;
	*l = (struct st_lineage){all, kept + 1};
}

void
st_roster_put(struct buf *b, const struct st_roster *r)
{
	buf_u8(b, FORMAT);
	buf_le32(b, r->lineage.n);
	buf_le32(b, r->n);
	for (uint32_t i = 0; i < r->lineage.n; i++) {
		buf_le32(b, r->lineage.processes[i].incarnation);
		buf_le64(b, r->lineage.processes[i].generation);
		buf_str(b, r->lineage.processes[i].life);
	}
	for (uint32_t i = 0; i < r->n; i++) {
		buf_le32(b, r->entries[i].member);
		buf_le32(b, r->entries[i].incarnation);
		buf_le64(b, r->entries[i].generation);
		buf_lenstr(b, r->entries[i].addr);
	}
}

bool
st_roster_get(struct arena *a, struct str bytes, struct st_roster *r)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);

	r->lineage.n = cur_le32(&c);
	r->n = cur_le32(&c);
	if (format != FORMAT || !r->lineage.n ||
	    r->lineage.n > CL_LINEAGE_MAX || r->n > c.left / ENTRY_MIN)
		return false;
	r->lineage.processes = NEW_N(a, struct cl_process, r->lineage.n);
	r->entries = NEW_N(a, struct st_roster_entry, r->n + 1);
	for (uint32_t i = 0; i < r->lineage.n; i++) {
		r->lineage.processes[i].incarnation = cur_le32(&c);
		r->lineage.processes[i].generation = cur_le64(&c);
		r->lineage.processes[i].life = cur_bytes(&c, CL_LIFE);
	}
	for (uint32_t i = 0; i < r->n; i++) {
		r->entries[i].member = cur_le32(&c);
		r->entries[i].incarnation = cur_le32(&c);
		r->entries[i].generation = cur_le64(&c);
		r->entries[i].addr = cur_lenstr(&c);
	}
	return cur_done(&c);
}

void
st_whereabouts_put(struct buf *b, const struct st_whereabouts *w)
{
	buf_u8(b, FORMAT);
	buf_le64(b, w->inode);
	buf_lenstr(b, w->addr);
	buf_le32(b, w->n_contacts);
	for (uint32_t i = 0; i < w->n_contacts; i++)
		buf_le32(b, w->contacts[i]);
}

bool
st_whereabouts_get(struct arena *a, struct str bytes, struct st_whereabouts *w)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);

	w->inode = cur_le64(&c);
	w->addr = cur_lenstr(&c);
	w->n_contacts = cur_le32(&c);
	if (format != FORMAT || w->n_contacts > c.left / sizeof(uint32_t))
		return false;
	w->contacts = NEW_N(a, uint32_t, w->n_contacts + 1);
	for (uint32_t i = 0; i < w->n_contacts; i++)
		w->contacts[i] = cur_le32(&c);
	return cur_done(&c);
}
