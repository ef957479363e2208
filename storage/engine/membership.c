#include "storage/engine/membership.h"

#include <xxhash.h>

#include "base/mutate.h"

#define FORMAT 1u
#define DAY_S  86400u

void
st_membership_put(struct buf *b, const struct st_membership *m)
{
	size_t start = b->len;

	buf_u8(b, FORMAT);
	buf_put(b, m->cluster, sizeof m->cluster);
	buf_le32(b, m->member);
	buf_u8(b, m->witness);
	buf_u8(b, (uint8_t)m->standing);
	for (uint32_t i = 0; i < ST_REBUILDS_PER_DAY; i++)
		buf_varint(b, m->rebuilt_s[i]);
	buf_lenstr(b, m->addr);
	buf_lenstr(b, m->seeds);
	buf_le64(b, XXH3_64bits(b->p + start, b->len - start));
}

bool
st_membership_get(struct str bytes, struct st_membership *m)
{
	struct cur c = cur_of(bytes);
	uint8_t format = cur_u8(&c);
	struct str cluster = cur_bytes(&c, sizeof m->cluster);
	struct st_membership read = {.member = cur_le32(&c)};
	uint8_t witness = cur_u8(&c), standing = cur_u8(&c);
	uint64_t checksum;

	*m = (struct st_membership){.member = 0};
	for (uint32_t i = 0; i < ST_REBUILDS_PER_DAY; i++)
		read.rebuilt_s[i] = cur_varint(&c);
	read.addr = cur_lenstr(&c);
	read.seeds = cur_lenstr(&c);
	checksum = cur_le64(&c);
	if (!cur_done(&c) || format != FORMAT || !read.member || witness > 1 ||
	    standing > ST_OLD_LEVEL ||
	    checksum != XXH3_64bits(bytes.p, bytes.len - sizeof checksum))
		return false;
	memcpy(read.cluster, cluster.p, sizeof read.cluster);
	read.witness = witness;
	read.standing = standing;
	*m = read;
	return true;
}

const char *
st_membership_obstacle(
    const struct st_membership *m, bool has_files_aside, uint64_t now_s)
{
	uint64_t oldest = m->rebuilt_s[ST_REBUILDS_PER_DAY - 1];

	if (has_files_aside && !mutate("set_aside_twice"))
		return "it still keeps the files of an earlier rebuild";
	if (!m->member)
		return "the directory has no readable record of its cluster";
	switch (m->standing) {
	case ST_INDISPENSABLE:
		return "the cluster has fewer than three replicas, so these "
		       "files may be the last copy";
	case ST_LEAVING:
		return "it is being removed from the cluster";
	case ST_OLD_LEVEL:
		return "the cluster's feature level is too low";
	case ST_REPLACEABLE:
		break;
	}
	if (oldest && oldest + DAY_S > now_s && !mutate("rebuilds_unlimited"))
		return "it was rebuilt three times within a day, so the disk "
		       "is probably failing";
	return NULL;
}
