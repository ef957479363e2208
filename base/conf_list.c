#include "base/conf_list.h"

#include "base/conf_int.h"

bool
conf_entry_at(const struct conf *c, size_t n, struct conf_entry *out)
{
	if (n >= c->count)
		return false;
	*out = (struct conf_entry){
	    &c->items[n], c->values[n].text, c->values[n].source};
	return true;
}
