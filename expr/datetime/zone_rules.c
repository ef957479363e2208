/* Reading TZif files (RFC 8536) and looking up the period of a moment. */
#include "expr/datetime/zone_rules.h"
#include "base/order.h"

#define PERIODS_MAX 256
#define OFFSET_MAX  (26 * 3600)

struct header {
	uint8_t version;
	uint32_t n_utc, n_std, n_leap, n_times, n_periods, n_chars;
};

static bool
read_header(struct cur *c, struct header *h)
{
	bool magic = str_eq(cur_bytes(c, 4), STR("TZif"));

	h->version = cur_u8(c);
	(void)cur_bytes(c, 15);
	h->n_utc = cur_be32(c);
	h->n_std = cur_be32(c);
	h->n_leap = cur_be32(c);
	h->n_times = cur_be32(c);
	h->n_periods = cur_be32(c);
	h->n_chars = cur_be32(c);
	return magic && cur_ok(c) && !h->n_leap && h->n_periods > 0 &&
	       h->n_periods <= PERIODS_MAX;
}

/* Takes the data block, whose times have `width` bytes. */
static struct str
take_block(struct cur *c, const struct header *h, uint64_t width)
{
	uint64_t size = h->n_times * (width + 1) + (uint64_t)h->n_periods * 6 +
			h->n_chars + h->n_std + h->n_utc;

	if (size > c->left)
		c->bad = true;
	return cur_bytes(c, (size_t)size);
}

static bool
read_period(struct cur *c, struct str chars, struct dt_period *p)
{
	struct cur names;
	struct str name;
	uint8_t dst;

	p->offset = (int32_t)cur_be32(c);
	dst = cur_u8(c);
	p->dst = dst != 0;
	names = cur_of(str_skip(chars, cur_u8(c)));
	name = cur_cstr(&names);
	if (!cur_ok(c) || !cur_ok(&names) || dst > 1 ||
	    name.len >= sizeof p->abbrev || !str_utf8(name, NULL) ||
	    p->offset < -OFFSET_MAX || p->offset > OFFSET_MAX)
		return false;
	memcpy(p->abbrev, name.p, name.len);
	return true;
}

static bool
read_block(
    struct arena *a, struct cur c, const struct header *h, struct dt_rules *out)
{
	int64_t *times = NEW_N(a, int64_t, (size_t)h->n_times + 1);
	struct dt_period *periods = NEW_N(a, struct dt_period, h->n_periods);
	struct cur records;
	struct str chars;

	for (uint32_t i = 0; i < h->n_times; i++) {
		times[i] =
		    h->version ? (int64_t)cur_be64(&c) : (int32_t)cur_be32(&c);
		if (i && times[i] <= times[i - 1])
			return false;
	}
	out->period_of =
	    (const uint8_t *)arena_str(a, cur_bytes(&c, h->n_times)).p;
	records = cur_of(cur_bytes(&c, (size_t)h->n_periods * 6));
	chars = cur_bytes(&c, h->n_chars);
	ASSERT(cur_ok(&c));
	for (uint32_t i = 0; i < h->n_times; i++)
		if (out->period_of[i] >= h->n_periods)
			return false;
	for (uint32_t i = 0; i < h->n_periods; i++)
		if (!read_period(&records, chars, &periods[i]))
			return false;
	out->n_times = h->n_times;
	out->n_periods = h->n_periods;
	out->times = times;
	out->periods = periods;
	return true;
}

/* The POSIX rule stands between two newlines and may be empty. */
static bool
read_footer(struct cur *c, struct dt_rules *out)
{
	struct str text = cur_bytes(c, c->left);

	if (text.len < 2 || text.p[0] != '\n' || text.p[text.len - 1] != '\n')
		return false;
	text = str_of(text.p + 1, text.len - 2);
	out->has_posix = text.len > 0;
	return !text.len ||
	       (str_utf8(text, NULL) && dt_posix_parse(text, &out->posix));
}

bool
dt_rules_parse(struct arena *a, struct str bytes, struct dt_rules *out)
{
	struct cur c = cur_of(bytes);
	struct header h;
	struct str block;

	*out = (struct dt_rules){0};
	if (!read_header(&c, &h))
		return false;
	block = take_block(&c, &h, 4);
	if (h.version) {
		if (!read_header(&c, &h) || !h.version)
			return false;
		block = take_block(&c, &h, 8);
	}
	return cur_ok(&c) && read_block(a, cur_of(block), &h, out) &&
	       (!h.version || read_footer(&c, out));
}

/* The number of transitions at or before t. */
static uint32_t
transitions_until(const struct dt_rules *r, int64_t t)
{
	uint32_t at;

	BISECT(at, r->n_times, r->times[at] <= t);
	return at;
}

const struct dt_period *
dt_rules_at(const struct dt_rules *r, int64_t t)
{
	uint32_t n = transitions_until(r, t);

	if (n == r->n_times && r->has_posix)
		return dt_posix_at(&r->posix, t);
	ASSERT(r->n_periods > 0);
	return &r->periods[n ? r->period_of[n - 1] : 0];
}

const struct dt_period *
dt_rules_named(const struct dt_rules *r, const char *abbrev, int64_t t)
{
	uint32_t n = transitions_until(r, t);

	for (uint32_t i = 0; i < r->n_times; i++) {
		uint32_t at = i < n ? n - 1 - i : i;
		const struct dt_period *p = &r->periods[r->period_of[at]];

		if (strcmp(p->abbrev, abbrev) == 0)
			return p;
	}
	return NULL;
}

bool
dt_rules_fixed(const struct dt_rules *r)
{
	int32_t offset = dt_rules_at(r, 0)->offset;

	for (uint32_t i = 0; i < r->n_periods; i++)
		if (r->periods[i].offset != offset)
			return false;
	return !r->has_posix || !r->posix.has_daylight ||
	       r->posix.daylight.offset == r->posix.standard.offset;
}
