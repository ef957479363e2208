#include "base/conf_list.h"

#include "base/conf_int.h"

bool
conf_entry_at(const struct conf *c, size_t n, struct conf_entry *out)
{
	if (n >= c->count)
		return false;
	conf_lock(c);
	*out = (struct conf_entry){
	    &c->items[n], c->values[n].text, c->values[n].source};
	conf_unlock(c);
	return true;
}

bool
conf_entry_is_secret(const struct conf_entry *e)
{
	const char *name = e->item->name;

	return e->item->kind == CONF_TEXT && e->value && *e->value &&
	       (conf_is_secret(name) || strstr(name, "password_file") ||
		   strstr(name, "key_file"));
}
