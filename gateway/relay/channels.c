#include "gateway/relay/channels.h"

static struct str
key_of(char room[sizeof(uint32_t) + CL_NAME_MAX], uint32_t database,
    struct str channel)
{
	ASSERT(channel.len <= CL_NAME_MAX);
	memcpy(room, &database, sizeof database);
	if (channel.len)
		memcpy(room + sizeof database, channel.p, channel.len);
	return str_of(room, sizeof database + channel.len);
}

bool
gw_channels_add(struct gw_channels *set, struct arena *a,
    const struct cl_notification *of, uint32_t max)
{
	char room[sizeof(uint32_t) + CL_NAME_MAX];
	struct str channel = set->n < max ? of->channel : STR("");

	if (!set->known)
		set->known = map_new(a);
	if (map_get(set->known, key_of(room, of->database, of->channel)) ||
	    map_get(set->known, key_of(room, of->database, STR(""))))
		return false;
	map_put(set->known, key_of(room, of->database, channel), set->known);
	set->items =
	    arena_more(a, set->items, set->n, &set->cap, sizeof *set->items);
	set->items[set->n++] = (struct cl_notification){
	    .database = of->database, .channel = arena_str(a, channel)};
	return true;
}
