#include "base/conf.h"

#include <errno.h>
#include <ini.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/conf_int.h"
#include "base/text_file.h"

#define CONF_MAGIC 0x434f4e46u
/* The parser's own limit, 200 with the NUL, silently cuts longer lines. */
#define LINE_LEN_MAX 198
#define FILE_MAX     (16u << 20)

static const struct conf_item *
find_item(const struct conf *c, struct str name)
{
	for (const struct conf_item *i = c->items; i->name; i++)
		if (str_eq(str_c(i->name), name))
			return i;
	return NULL;
}

static struct value
value_of(const struct conf *c, const char *name, unsigned kinds)
{
	const struct conf_item *i = find_item(c, str_c(name));
	struct value v;

	ASSERT(c->magic == CONF_MAGIC && i && (kinds >> i->kind & 1));
	conf_lock(c);
	v = c->values[i - c->items];
	conf_unlock(c);
	return v;
}

/* ---- one value ---- */

static bool
parse_bool(const char *text, int64_t *out)
{
	static const char *const words[][2] = {
	    {"off", "on"}, {"false", "true"}, {"no", "yes"}, {"0", "1"}};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		for (int v = 0; v < 2; v++)
			if (strcasecmp(text, words[i][v]) == 0) {
				*out = v;
				return true;
			}
	return false;
}

static bool
parse_value(const struct conf_item *item, const char *text, int64_t *out)
{
	*out = 0;
	switch (item->kind) {
	case CONF_TEXT:
		return true;
	case CONF_BOOL:
		return parse_bool(text, out);
	case CONF_INT:
		return str_i64(str_c(text), out);
	case CONF_BYTES:
		return conf_parse_bytes(str_c(text), out);
	case CONF_DURATION:
		return conf_parse_duration(str_c(text), CONF_PLAIN_US, out);
	}
	UNREACHABLE();
}

/* What the value must look like, for messages and the manual. */
static const char *
expected(const struct conf_item *item)
{
	switch (item->kind) {
	case CONF_TEXT:
		return "text";
	case CONF_BOOL:
		return "on or off";
	case CONF_INT:
		return "a whole number";
	case CONF_BYTES:
		return "a size such as 64MB";
	case CONF_DURATION:
		return "a duration such as 500ms, 30s or 10min";
	}
	UNREACHABLE();
}

const char *
conf_number_text(struct arena *a, const struct conf_item *item, int64_t n)
{
	static const struct unit {
		enum conf_kind kind;
		int64_t size;
		const char *name;
	} units[] = {{CONF_BYTES, 1ll << 40, "TB"}, {CONF_BYTES, 1 << 30, "GB"},
	    {CONF_BYTES, 1 << 20, "MB"}, {CONF_BYTES, 1 << 10, "kB"},
	    {CONF_DURATION, 3600000000, "h"}, {CONF_DURATION, 60000000, "min"},
	    {CONF_DURATION, 1000000, "s"}, {CONF_DURATION, 1000, "ms"},
	    {CONF_DURATION, 1, "us"}};

	if (item->kind == CONF_BOOL)
		return n ? "on" : "off";
	for (size_t i = 0; n && i < sizeof units / sizeof *units; i++)
		if (units[i].kind == item->kind && n % units[i].size == 0)
			return arena_printf(a, "%lld%s",
			    (long long)(n / units[i].size), units[i].name);
	return arena_printf(a, "%lld", (long long)n);
}

/* A default of 0 may lie outside the range: the program chooses the value. */
static bool
in_range(const struct conf_item *item, int64_t n)
{
	return item->kind == CONF_TEXT || (!item->min && !item->max) ||
	       (n >= item->min && n <= item->max) ||
	       (n == 0 && strcmp(item->dflt, "0") == 0);
}

static struct err *
check_choice(
    struct arena *a, const char *name, const char *choices, const char **text)
{
	struct buf all;

	buf_init(&all, a);
	while (*choices) {
		struct str choice = str_of(choices, strcspn(choices, ","));

		if (str_ieq(choice, str_c(*text))) {
			*text = arena_cstr(a, choice);
			return NULL;
		}
		buf_printf(
		    &all, "%s%.*s", all.len ? ", " : "", STR_FMT(choice));
		choices += choice.len + (choices[choice.len] == ',');
	}
	return err_hint(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		"invalid value for parameter \"%s\": \"%s\"", name, *text),
	    "Available values: %s.", buf_cstr(&all));
}

struct err *
conf_check(struct arena *a, const struct conf_item *item,
    const struct conf_rule *rule, const char **text, int64_t *number)
{
	if (!parse_value(item, *text, number))
		return err_hint(
		    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			"invalid value for parameter \"%s\": \"%s\"",
			item->name, *text),
		    "The value must be %s.", expected(item));
	if (!in_range(item, *number))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "%s is outside the valid range for parameter \"%s\" (%s .. "
		    "%s)",
		    *text, item->name, conf_number_text(a, item, item->min),
		    conf_number_text(a, item, item->max));
	if (item->kind != CONF_TEXT)
		*text = conf_number_text(a, item, *number);
	return rule && rule->choices
		   ? check_choice(a, item->name, rule->choices, text)
		   : NULL;
}

static struct err *
conf_set(struct conf *c, const struct conf_item *item, const char *text,
    const char *source)
{
	struct value *v = &c->values[item - c->items];
	int64_t n;

	if (!parse_value(item, text, &n))
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: invalid value \"%s\" for %s: expected %s", source,
		    text, item->name, expected(item));
	if (!in_range(item, n))
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: value \"%s\" for %s is outside the valid range (%s .. "
		    "%s)",
		    source, text, item->name,
		    conf_number_text(c->arena, item, item->min),
		    conf_number_text(c->arena, item, item->max));
	v->text = arena_strdup(c->arena, text);
	v->number = n;
	v->source = arena_strdup(c->arena, source);
	v->origin = c->loading;
	return NULL;
}

/* ---- the file ---- */

struct file {
	struct conf *conf;
	struct str rest; /* the lines that inih has yet to get */
	const char *path;
	int line;
	bool *seen;
	struct err *err; /* the first */
};

/* A no-break space looks like a blank, and is none to inih. */
static bool
has_no_break_space(const char *line)
{
	return *line != '#' && *line != ';' && strstr(line, "\xc2\xa0") &&
	       !strpbrk(line, "'\"");
}

/* inih asks for lines; counting them here tells where an item stands. */
static char *
read_line(char *to, int max, void *arg)
{
	struct file *file = arg;
	struct arena *a = file->conf->arena;
	struct str line;

	if (file->err || !file->rest.len)
		return NULL;
	line = text_next_line(&file->rest);
	file->line++;
	if (line.len > LINE_LEN_MAX) {
		file->err = ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "%s:%d: line longer than %d characters", file->path,
		    file->line, LINE_LEN_MAX);
		return NULL;
	}
	/* inih would append an indented line to the value before it. */
	while (line.len && (*line.p == ' ' || *line.p == '\t'))
		line = str_skip(line, 1);
	ASSERT((size_t)max > line.len + 1);
	(void)snprintf(to, (size_t)max, "%.*s\n", STR_FMT(line));
	if (has_no_break_space(to))
		file->err = ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "%s:%d: the line contains a no-break space", file->path,
		    file->line);
	return file->err ? NULL : to;
}

/* Takes quotes and a trailing # comment off a value, as in postgresql.conf.
 * Returns NULL if the quotes do not match. */
static const char *
plain_value(struct arena *a, const char *value)
{
	const char *end = value;
	struct buf b;

	if (*value != '\'' && *value != '"') {
		for (const char *p = value; *p; p++) {
			if (*p == '#' && p > value && strchr(" \t", p[-1]))
				break;
			if (*p != ' ' && *p != '\t')
				end = p + 1;
		}
		/* inih has removed the blank in "name = # comment". */
		if (value[0] == '#' && (!value[1] || value[1] == ' '))
			end = value;
		return arena_cstr(a, str_of(value, (size_t)(end - value)));
	}
	buf_init(&b, a);
	for (end++; *end && (*end != *value || end[1] == *value); end++) {
		end += *end == *value; /* a doubled quote */
		buf_u8(&b, (uint8_t)*end);
	}
	if (!*end)
		return NULL;
	end += 1 + strspn(end + 1, " \t");
	return !*end || *end == '#' ? arena_cstr(a, buf_view(&b)) : NULL;
}

static struct err *
file_item(struct file *file, struct str name, const char *value)
{
	struct conf *c = file->conf;
	const struct conf_item *item = find_item(c, name);
	const char *source =
	    arena_printf(c->arena, "%s:%d", file->path, file->line);

	if (!item)
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: unknown setting %.*s", source, STR_FMT(name));
	if (file->seen[item - c->items])
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: setting %s is given twice", source, item->name);
	file->seen[item - c->items] = true;
	value = plain_value(c->arena, value);
	if (!value)
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: the quotes in the value of %s do not match", source,
		    item->name);
	return conf_set(c, item, value, source);
}

static int
item_ev(void *arg, const char *section, const char *name, const char *value)
{
	struct file *file = arg;
	const char *full =
	    *section ? arena_printf(file->conf->arena, "%s.%s", section, name)
		     : name;

	if (!file->err)
		file->err = file_item(file, str_c(full), value ? value : "");
	return file->err == NULL;
}

static struct err *
parse_file(struct file *file)
{
	int r = ini_parse_stream(read_line, file, item_ev, file);

	if (file->err)
		return file->err;
	if (r != 0)
		return ERR(file->conf->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s:%d: expected [section] or name = value", file->path,
		    r > 0 ? r : file->line);
	return NULL;
}

/* The file may be a pipe. Returns the problem, or NULL. */
static const char *
read_text(struct arena *a, FILE *f, struct str *out)
{
	struct buf b;

	buf_init(&b, a);
	while (b.len <= FILE_MAX && !feof(f) && !ferror(f)) {
		void *room = buf_reserve(&b, BUFSIZ);

		b.len += fread(room, 1, BUFSIZ, f);
	}
	*out = text_without_bom(buf_view(&b));
	if (ferror(f))
		return strerror(errno);
	return b.len > FILE_MAX ? strerror(EFBIG) : text_problem(*out);
}

static struct err *
load_file(struct conf *c, const char *path)
{
	struct file file = {.conf = c, .path = path};
	FILE *f = fopen(path, "re");
	struct arena *scratch;
	const char *problem;
	struct err *e;

	c->loading = CONF_FROM_FILE;
	if (!f)
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "could not open %s: %s", path, strerror(errno));
	scratch = arena_new(c->arena, "configuration file");
	problem = read_text(scratch, f, &file.rest);
	fclose(f);
	file.seen = NEW_N(scratch, bool, c->count);
	e = problem ? ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR, "%s: %s", path,
			  problem)
		    : parse_file(&file);
	arena_free(scratch);
	return e;
}

/* ---- flags and environment ---- */

const char *
conf_flag(struct arena *a, const char *name)
{
	char *flag = arena_printf(a, "--%s", name);

	for (char *p = flag; *p; p++)
		if (*p == '.' || *p == '_')
			*p = '-';
	return flag;
}

const char *
conf_env(struct arena *a, const char *name)
{
	char *env = arena_printf(a, "SKAIDB_%s", name);

	for (char *p = env; *p; p++) {
		if (*p == '.' || *p == '-')
			*p = '_';
		else if (*p >= 'a' && *p <= 'z')
			*p = (char)(*p - 'a' + 'A');
	}
	return env;
}

static struct err *
load_env(struct conf *c)
{
	c->loading = CONF_FROM_ENVIRONMENT;
	for (const struct conf_item *i = c->items; i->name; i++) {
		const char *name = conf_env(c->arena, i->name);
		const char *value = getenv(name);

		if (value)
			TRY(conf_set(c, i, value, name));
	}
	return NULL;
}

static bool
take_action(struct conf *c, const char *flag)
{
	static const char *const flags[] = {
	    [CONF_HELP] = "--help",
	    [CONF_VERSION] = "--version",
	    [CONF_PRINT] = "--print-config",
	    [CONF_MANUAL] = "--print-manual",
	};

	for (int i = CONF_HELP; i <= CONF_MANUAL; i++)
		if (strcmp(flag, flags[i]) == 0) {
			c->action = (enum conf_action)i;
			return true;
		}
	return false;
}

struct flag {
	const char *text;  /* as given */
	struct str name;   /* with the dashes, without the value */
	const char *value; /* after "=", or NULL */
};

/* The item of a flag; *negated for --no-x of a switch. */
static const struct conf_item *
flag_item(struct conf *c, const struct flag *f, bool *negated)
{
	for (const struct conf_item *i = c->items; i->name; i++) {
		const char *plain = conf_flag(c->arena, i->name);

		*negated = false;
		if (str_eq(f->name, str_c(plain)))
			return i;
		*negated = true;
		if (i->kind == CONF_BOOL &&
		    str_eq(f->name,
			str_c(arena_printf(c->arena, "--no-%s", plain + 2))))
			return i;
	}
	return NULL;
}

/* `next` is the argument after the flag, or NULL; *used tells if it was its
 * value. */
static struct err *
load_flag(struct conf *c, const struct flag *f, const char *next, bool *used)
{
	const char *value = f->value;
	const struct conf_item *item;
	int64_t ignored;
	bool negated;

	*used = false;
	item = flag_item(c, f, &negated);
	if (!item && !str_eq(f->name, STR("--config")))
		return err_hint(ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
				    "unknown option %s", f->text),
		    "Try --help.");
	if (item && negated && value)
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "option %.*s takes no value", STR_FMT(f->name));
	/* A boolean option takes the next argument only if that is a boolean.
	 */
	if (item && item->kind == CONF_BOOL && !value &&
	    (negated || !next || !parse_bool(next, &ignored)))
		value = negated ? "off" : "on";
	if (!value) {
		value = next;
		*used = true;
	}
	if (!value)
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "option %s needs a value", f->text);
	if (!item) {
		c->path = value;
		return NULL;
	}
	/* A `min` of 1 for text guards against an unset shell variable. */
	if (item->kind == CONF_TEXT && item->min && !*value)
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "the value of option %.*s must not be empty",
		    STR_FMT(f->name));
	return conf_set(c, item, value, arena_cstr(c->arena, f->name));
}

static struct err *
load_argument(struct conf *c, const char *flag, const char *next)
{
	if (!next)
		return ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "option %s needs a value", flag);
	c->arguments[c->n_arguments++] =
	    (struct conf_argument){next, strcmp(flag, "-c") != 0};
	return NULL;
}

static struct err *
load_flags(struct conf *c, int argc, char **argv)
{
	c->loading = CONF_FROM_FLAG;
	c->arguments = NEW_N(c->arena, struct conf_argument, (size_t)argc + 1);
	c->n_arguments = 0;
	for (int i = 1; i < argc; i++) {
		size_t n = strcspn(argv[i], "=");
		struct flag f = {.text = argv[i], .name = {argv[i], n}};
		const char *next = i + 1 < argc ? argv[i + 1] : NULL;
		bool used = false;

		if (take_action(c, argv[i]))
			continue;
		if (strcmp(argv[i], "-c") == 0 ||
		    strcmp(argv[i], "--default") == 0) {
			TRY(load_argument(c, argv[i++], next));
			continue;
		}
		if (strncmp(argv[i], "--", 2) != 0)
			return err_hint(
			    ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
				"unexpected argument \"%s\"", argv[i]),
			    "Try --help.");
		if (argv[i][n] == '=')
			f.value = argv[i] + n + 1;
		TRY(load_flag(c, &f, next, &used));
		i += used;
	}
	return NULL;
}

static struct err *
load_defaults(struct arena *a, const struct conf_item *items, struct conf *c)
{
	c->magic = CONF_MAGIC;
	c->arena = a;
	c->items = items;
	while (items[c->count].name)
		c->count++;
	c->values = NEW_N(a, struct value, c->count);
	for (size_t i = 0; i < c->count; i++)
		TRY(conf_set(c, &items[i], items[i].dflt ? items[i].dflt : "",
		    "default"));
	return NULL;
}

struct err *
conf_read_file(const struct conf *c, struct arena *a, const struct value **out)
{
	struct conf fresh = {.loading = CONF_FROM_DEFAULT};
	struct err *e = load_defaults(a, c->items, &fresh);

	*out = fresh.values;
	return e ? e : load_file(&fresh, c->path);
}

struct err *
conf_load(struct arena *a, const char *program, const struct conf_item *items,
    int argc, char **argv, struct conf **out)
{
	struct conf *c = NEW(a, struct conf);

	*out = NULL;
	c->program = program;
	TRY(load_defaults(a, items, c));
	/* Flags say which file; then each source overrides the one before, so
	 * flags are read again at the end. */
	c->path = getenv("SKAIDB_CONFIG");
	TRY(load_flags(c, argc, argv));
	if (c->action == CONF_HELP || c->action == CONF_VERSION ||
	    c->action == CONF_MANUAL)
		c->path = NULL; /* help must not depend on what is broken */
	if (c->path)
		TRY(load_file(c, c->path));
	TRY(load_env(c));
	TRY(load_flags(c, argc, argv));
	*out = c;
	return NULL;
}

bool
conf_is_secret(const char *name)
{
	struct str all = str_c(name), end = STR("password");
	static const char *const s3[] = {"s3.endpoint", "s3.region",
	    "s3.ca_file", "s3.access_key_id", "s3.secret_access_key",
	    "s3.session_token", "s3.role_arn", "s3.sts_endpoint",
	    "s3.kms_key_id"};

	for (size_t i = 0; i < sizeof s3 / sizeof *s3; i++)
		if (strcmp(name, s3[i]) == 0)
			return true;
	return all.len >= end.len &&
	       str_eq(str_skip(all, all.len - end.len), end);
}

enum conf_action
conf_action(const struct conf *c)
{
	return c->action;
}

const char *
conf_text(const struct conf *c, const char *name)
{
	return value_of(c, name, 1u << CONF_TEXT).text;
}

int64_t
conf_int(const struct conf *c, const char *name)
{
	return value_of(
	    c, name, 1u << CONF_INT | 1u << CONF_BYTES | 1u << CONF_DURATION)
	    .number;
}

bool
conf_bool(const struct conf *c, const char *name)
{
	return value_of(c, name, 1u << CONF_BOOL).number != 0;
}
