#include "base/log.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log_text.h"
#include "base/metrics.h"

#define LINE_MAX_BYTES 2048
#define FORMAT_MAX     512
#define SITES          1024 /* a power of two; call sites are fewer */
#define WINDOW_US      1000000u

/* A call site in its present second. */
struct site {
	const char *file;
	int line;
	uint64_t since_us;
	unsigned lines;
	uint64_t dropped; /* not yet told */
};

static const char *const names[] = {"error", "warn", "info", "trace"};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct site sites[SITES];
static unsigned rate = LOG_RATE_DEFAULT;
static void (*sink)(void *arg, const char *line, size_t len);
static void *sink_arg;
static _Atomic int level_max = LOG_INFO;
static bool as_json;

bool
log_enabled(enum log_level level)
{
	return (int)level <=
	       atomic_load_explicit(&level_max, memory_order_relaxed);
}

void
log_set_level(enum log_level level)
{
	atomic_store(&level_max, (int)level);
}

bool
log_level_parse(const char *s, enum log_level *out)
{
	for (int i = LOG_ERROR; i <= LOG_TRACE; i++)
		if (strcasecmp(s, names[i]) == 0) {
			*out = (enum log_level)i;
			return true;
		}
	return false;
}

void
log_set_sink(void (*fn)(void *arg, const char *line, size_t len), void *arg)
{
	pthread_mutex_lock(&lock);
	sink = fn;
	sink_arg = arg;
	pthread_mutex_unlock(&lock);
}

/* It takes no lock, which a blocked writer may hold. Only tests set a sink,
 * before they start threads. */
bool
log_has_sink(void)
{
	return sink != NULL;
}

void
log_set_rate(unsigned lines_per_second)
{
	pthread_mutex_lock(&lock);
	rate = lines_per_second;
	memset(sites, 0, sizeof sites);
	pthread_mutex_unlock(&lock);
}

void
log_set_json(bool on)
{
	pthread_mutex_lock(&lock);
	as_json = on;
	pthread_mutex_unlock(&lock);
}

static struct site *
find_site(const char *file, int line)
{
	uint64_t h = ((uintptr_t)file ^ (uint64_t)line) * 0x9e3779b97f4a7c15u;
	size_t at = (size_t)(h >> 54) & (SITES - 1);

	for (size_t i = 0; i < SITES; i++) {
		struct site *s = &sites[(at + i) & (SITES - 1)];

		if (!s->file) {
			s->file = file;
			s->line = line;
		}
		if (s->file == file && s->line == line)
			return s;
	}
	return &sites[at]; /* a full table: they share a limit */
}

/* False when this line is one too many; *before is what was left out since
 * the last line of this site. */
static bool
admit(const char *file, int line, uint64_t now_us, uint64_t *before)
{
	struct site *s = find_site(file, line);

	*before = 0;
	if (rate == 0)
		return true;
	if (now_us < s->since_us || now_us - s->since_us >= WINDOW_US) {
		s->since_us = now_us;
		s->lines = 0;
	}
	if (s->lines >= rate) {
		s->dropped++;
		metric_inc(M_LOG_LINES_DROPPED);
		return false;
	}
	s->lines++;
	*before = s->dropped;
	s->dropped = 0;
	return true;
}

struct line {
	char *text;
	size_t len, cap;
};

static void put(struct line *l, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

__attribute__((format(printf, 2, 0))) static void
vput(struct line *l, const char *fmt, va_list ap)
{
	size_t room = l->cap - 1 - l->len; /* 1 for the newline */
	int n = vsnprintf(l->text + l->len, room, fmt, ap);

	if (n > 0)
		l->len += (size_t)n < room ? (size_t)n : room - 1;
}

static void
put(struct line *l, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vput(l, fmt, ap);
	va_end(ap);
}

static void
put_time(struct line *l, uint64_t wall_us)
{
	time_t secs = (time_t)(wall_us / 1000000);
	struct tm tm;

	gmtime_r(&secs, &tm);
	put(l, "%04d-%02d-%02dT%02d:%02d:%02d.%06uZ", tm.tm_year + 1900,
	    tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec,
	    (unsigned)(wall_us % 1000000));
}

void
log_put_time(struct buf *fields, const char *key, uint64_t wall_us)
{
	char text[48];
	struct line l = {.text = text, .cap = sizeof text};

	put_time(&l, wall_us);
	buf_printf(fields, " %s=%.*s", key, (int)l.len, text);
}

static void
put_head(struct line *l, const struct world *w, uint64_t wall_us,
    enum log_level level, const char *area, const char *event)
{
	put(l, "t=");
	put_time(l, wall_us);
	put(l, " level=%s area=%s event=%s", names[level], area, event);
	if (w && w->name)
		put(l, " world=%s", w->name);
}

/* One event is one line whatever a peer put into a value. */
static void
finish(struct line *l)
{
	for (size_t i = 0; i < l->len; i++)
		if ((unsigned char)l->text[i] < ' ' || l->text[i] == 0x7f)
			l->text[i] = ' ';
	while (l->len > 0 && l->text[l->len - 1] == ' ')
		l->len--;
	l->text[l->len++] = '\n';
}

static bool
write_line(struct str line)
{
	if (sink) {
		sink(sink_arg, line.p, line.len);
		return true;
	}
	while (line.len) {
		ssize_t n = write(STDERR_FILENO, line.p, line.len);

		if (n <= 0)
			return false;
		line = str_skip(line, (size_t)n);
	}
	return true;
}

static bool
emit(struct str line)
{
	struct buf json;
	bool written;

	if (!as_json)
		return write_line(line);
	buf_init(&json, arena_new(NULL, "log line"));
	log_put_json(&json, str_of(line.p, line.len - 1));
	buf_u8(&json, '\n');
	written = write_line(buf_view(&json));
	arena_free(json.arena);
	return written;
}

/* Formats the first n bytes of `fmt`, and returns the length of the result. */
__attribute__((format(printf, 2, 0))) static size_t
format_start(char out[LINE_MAX_BYTES], const char *fmt, size_t n, va_list ap)
{
	char start[FORMAT_MAX];
	va_list copy;
	int len;

	(void)snprintf(start, sizeof start, "%.*s", (int)n, fmt);
	va_copy(copy, ap);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
	len = vsnprintf(out, LINE_MAX_BYTES, start, copy);
#pragma GCC diagnostic pop
	va_end(copy);
	return len < 0                ? 0
	       : len < LINE_MAX_BYTES ? (size_t)len
				      : LINE_MAX_BYTES - 1;
}

/* Escapes what the format puts between quotes, so that no argument can end its
 * value and add fields. The caller holds the lock. */
__attribute__((format(printf, 2, 0))) static void
put_fields(struct line *l, const char *fmt, va_list ap)
{
	static char text[LINE_MAX_BYTES];
	size_t at = 0, done = 0;

	for (bool quoted = false;; quoted = !quoted) {
		char escaped[LOG_ESCAPED_MAX];
		size_t end;

		at += strcspn(fmt + at, "\"");
		end = format_start(text, fmt, at, ap);
		if (!quoted && done < end)
			put(l, "%s", text + done);
		while (quoted && done < end) {
			done += log_escape(
			    str_of(text + done, end - done), escaped);
			put(l, "%s", escaped);
		}
		if (!fmt[at++])
			return;
		put(l, "\"");
		done = end + 1;
	}
}

void
log_at(struct world *w, enum log_level level, const char *area,
    const char *event, const char *file, int line, const char *fmt, ...)
{
	uint64_t now_us = w ? world_wall_us(w) : clock_wall_us();
	uint64_t before;
	char text[LINE_MAX_BYTES];
	struct line l = {.text = text, .cap = sizeof text};
	va_list ap;

	pthread_mutex_lock(&lock);
	if (admit(file, line, now_us, &before)) {
		put_head(&l, w, now_us, level, area, event);
		if (before)
			put(&l, " left_out=%llu", (unsigned long long)before);
		put(&l, " ");
		va_start(ap, fmt);
		put_fields(&l, fmt, ap);
		va_end(ap);
		finish(&l);
		emit(str_of(l.text, l.len));
	}
	pthread_mutex_unlock(&lock);
}

struct str
log_format(struct world *w, enum log_level level, const char *area,
    const char *event, const struct buf *fields)
{
	struct line l = {.cap = LINE_MAX_BYTES + fields->len};

	l.text = arena_alloc_raw(fields->arena, l.cap);
	put_head(
	    &l, w, w ? world_wall_us(w) : clock_wall_us(), level, area, event);
	put(&l, "%.*s", STR_FMT(buf_view(fields)));
	finish(&l);
	return str_of(l.text, l.len);
}

bool
log_write(struct str line)
{
	bool written;

	pthread_mutex_lock(&lock);
	written = emit(line);
	pthread_mutex_unlock(&lock);
	return written;
}

void
log_always(struct world *w, const char *area, const char *event,
    const struct buf *fields)
{
	log_write(log_format(w, LOG_INFO, area, event, fields));
}

size_t
log_escape(struct str text, char out[LOG_ESCAPED_MAX])
{
	uint8_t c = (uint8_t)text.p[0];
	size_t n = c < 0x80 ? 1 : c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4, bad;
	const char *plain = "\"\\\n\r\t", *at = c ? strchr(plain, c) : NULL;
	int code = -1;

	if (c >= 0x80 && (n > text.len || !str_utf8(str_of(text.p, n), &bad))) {
		code = 0xfffd;
		n = 1;
	} else if (c < ' ' || c == 0x7f) {
		code = c;
	} else if (c == 0xc2 && (uint8_t)text.p[1] < 0xa0) { /* C1 controls */
		code = (uint8_t)text.p[1];
	} else if (str_has_prefix(text, STR("\xe2\x80\xa8")) ||
		   str_has_prefix(text, STR("\xe2\x80\xa9"))) {
		/* Some readers end a line at these separators. */
		code = 0x2028 + (text.p[2] & 1);
	}
	if (at)
		(void)snprintf(
		    out, LOG_ESCAPED_MAX, "\\%c", "\"\\nrt"[at - plain]);
	else if (code >= 0)
		(void)snprintf(out, LOG_ESCAPED_MAX, "\\u%04x", (uint16_t)code);
	else
		(void)snprintf(out, LOG_ESCAPED_MAX, "%.*s", (int)n, text.p);
	return n;
}

void
log_put_text(struct buf *fields, const char *key, struct str text, size_t max)
{
	size_t end;

	buf_printf(fields, " %s=\"", key);
	for (end = fields->len + max; text.len;) {
		size_t before = fields->len;
		char escaped[LOG_ESCAPED_MAX];
		uint8_t c = (uint8_t)text.p[0];

		if (c >= ' ' && c < 0x7f && c != '"' && c != '\\') {
			buf_u8(fields, c);
			text = str_skip(text, 1);
		} else {
			text = str_skip(text, log_escape(text, escaped));
			buf_str(fields, str_c(escaped));
		}
		if (fields->len > end) {
			fields->len = before;
			buf_str(fields, STR("..."));
			break;
		}
	}
	buf_u8(fields, '"');
}
