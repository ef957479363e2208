#include "gateway/commands/define/subscription_options.h"

#include <strings.h>

#include "gateway/replication/slot.h"
#include "wire/conninfo.h"
#include "wire/replication.h"

#define STORED                                                                 \
	"slot_name,synchronous_commit,binary,streaming,disable_on_error,"      \
	"failover,origin,password_required,run_as_owner"

static bool
is_among(const char *words, const char *word)
{
	struct str list = str_c(words), item;

	while ((item = str_next_item(&list)).len)
		if (str_ieq(item, str_c(word)))
			return true;
	return false;
}

static const char *
allowed_options(const struct sql_define *d)
{
	if (d->action == SQL_DEFINE_CREATE)
		return STORED
		    ",connect,enabled,create_slot,copy_data,two_phase";
	switch (d->replication.form) {
	case SQL_REPLICATION_OPTIONS:
		return STORED;
	case SQL_REPLICATION_REFRESH:
		return "copy_data";
	case SQL_REPLICATION_ENABLE:
		return "enabled";
	case SQL_REPLICATION_SKIP:
		return "lsn";
	default:
		return "refresh,copy_data";
	}
}

static struct err *
read_text_option(
    struct arena *a, const struct sql_option *o, struct cl_subscription *s)
{
	const char *text;
	bool none;

	TRY(sql_option_text(a, o, &text));
	none = strcmp(text, "none") == 0;
	if (strcmp(o->name, "slot_name") == 0) {
		s->slot = none ? STR_NONE : str_c(text);
		return none ? NULL : gw_slot_check_name(a, s->slot);
	}
	if (strcmp(o->name, "lsn") == 0) {
		s->skip_lsn = 0;
		if (none ||
		    (wire_lsn_read(str_c(text), &s->skip_lsn) && s->skip_lsn))
			return NULL;
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid WAL location (LSN): %s", text);
	}
	if (strcmp(o->name, "origin") == 0) {
		s->only_local = strcasecmp(text, "none") == 0;
		if (s->only_local || strcasecmp(text, "any") == 0)
			return NULL;
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "unrecognized origin value: \"%s\"", text);
	}
	s->synchronous_commit = str_c(text);
	if (is_among(
		"local,remote_write,remote_apply,on,off,true,false,yes,no,1,0",
		text))
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid value for parameter \"synchronous_commit\": \"%s\"", text);
}

static struct err *
read_option(struct arena *a, const struct sql_option *o,
    struct cl_subscription *s, struct gw_subscribing *how)
{
	bool unsupported = false, ignored;
	const struct {
		const char *name;
		bool *value;
	} flags[] = {{"binary", &s->binary}, {"streaming", &s->streaming},
	    {"disable_on_error", &s->disable_on_error},
	    {"enabled", &s->enabled}, {"connect", &how->connect},
	    {"create_slot", &how->create_slot}, {"copy_data", &how->copy_data},
	    {"refresh", &how->refresh}, {"two_phase", &unsupported},
	    {"failover", &unsupported}, {"run_as_owner", &s->run_as_owner},
	    /* Only superusers own subscriptions, so this changes nothing. */
	    {"password_required", &ignored}};
	const char *text;
	size_t i = 0;

	while (strcmp(o->name, flags[i].name) != 0)
		if (++i == sizeof flags / sizeof *flags)
			return read_text_option(a, o, s);
	if (flags[i].value == &s->streaming && !sql_option_text(a, o, &text) &&
	    strcasecmp(text, "parallel") == 0)
		s->streaming = true;
	else
		TRY(sql_option_bool(a, o, flags[i].value));
	return unsupported
		   ? ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			 "subscriptions with %s are not supported", o->name)
		   : NULL;
}

/* `cause` rules the option out. It turns its default off if `implies`. */
static struct err *
exclude(struct arena *a, const struct sql_options *given, const char *cause,
    bool implies, const char *option, bool *value)
{
	if (*value && sql_option_find(given, option))
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "%s and %s = true are mutually exclusive options", cause,
		    option);
	if (*value && !implies)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "subscription with %s must also set %s = false", cause,
		    option);
	*value = false;
	return NULL;
}

static struct err *
check_creation(struct arena *a, const struct sql_options *given,
    struct cl_subscription *s, struct gw_subscribing *how)
{
	if (!how->connect) {
		TRY(exclude(
		    a, given, "connect = false", true, "enabled", &s->enabled));
		TRY(exclude(a, given, "connect = false", true, "create_slot",
		    &how->create_slot));
		TRY(exclude(a, given, "connect = false", true, "copy_data",
		    &how->copy_data));
	}
	if (s->slot.len)
		return how->create_slot ? gw_slot_check_name(a, s->slot) : NULL;
	TRY(exclude(
	    a, given, "slot_name = NONE", false, "enabled", &s->enabled));
	return exclude(a, given, "slot_name = NONE", false, "create_slot",
	    &how->create_slot);
}

/* ---- publications ---- */

static uint32_t
index_of(const struct str *names, uint32_t n, struct str name)
{
	uint32_t i = 0;

	while (i < n && !str_eq(names[i], name))
		i++;
	return i;
}

static struct err *
edit_publications(
    struct arena *a, const struct sql_replication *r, struct cl_subscription *s)
{
	bool keeps =
	    r->form == SQL_REPLICATION_ADD || r->form == SQL_REPLICATION_DROP;
	uint32_t n = keeps ? s->n_publications : 0;
	struct str *names = NEW_N(a, struct str, n + r->n_publications);

	for (uint32_t i = 0; i < n; i++)
		names[i] = s->publications[i];
	for (uint32_t i = 0; i < r->n_publications; i++) {
		const char *name = r->publications[i];
		uint32_t at = index_of(names, n, str_c(name));

		if (r->form == SQL_REPLICATION_DROP && at < n)
			memmove(names + at, names + at + 1,
			    (--n - at) * sizeof *names);
		else if (r->form == SQL_REPLICATION_DROP)
			return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
			    "publication \"%s\" is not in subscription "
			    "\"%.*s\"",
			    name, STR_FMT(s->name));
		else if (at < n)
			return ERR(a, ERRCODE_DUPLICATE_OBJECT,
			    "publication name \"%s\" used more than once",
			    name);
		else if (n == CL_PUBLICATIONS_MAX)
			return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "a subscription can have at most %u publications",
			    CL_PUBLICATIONS_MAX);
		else
			names[n++] = str_c(name);
	}
	s->publications = names;
	s->n_publications = n;
	return n ? NULL
		 : ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		       "cannot drop all the publications from a subscription");
}

struct err *
gw_subscription_options(struct arena *a, const struct sql_define *d,
    struct cl_subscription *s, struct gw_subscribing *how)
{
	const struct sql_replication *r = &d->replication;
	struct wire_conninfo unused;

	*how = (struct gw_subscribing){true, true, true,
	    r->n_publications || r->form == SQL_REPLICATION_REFRESH};
	for (uint32_t i = 0; i < r->options.n; i++) {
		const struct sql_option *o = &r->options.items[i];

		TRY(gw_define_option_once(a, &r->options, i));
		if (!is_among(allowed_options(d), o->name) ||
		    o->name[strspn(o->name, "abcdefghijklmnopqrstuvwxyz_")])
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "unrecognized subscription parameter: \"%s\"",
			    o->name);
		TRY(read_option(a, o, s, how));
	}
	if (r->n_publications)
		TRY(edit_publications(a, r, s));
	if (r->conninfo)
		TRY(wire_conninfo_read(
		    a, s->conninfo = str_c(r->conninfo), &unused));
	if (d->action == SQL_DEFINE_CREATE)
		return check_creation(a, &r->options, s, how);
	if (!s->enabled || s->slot.len)
		return NULL;
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s",
	    r->form == SQL_REPLICATION_ENABLE
		? "cannot enable subscription that does not have a slot name"
		: "cannot set slot_name = NONE for enabled subscription");
}
