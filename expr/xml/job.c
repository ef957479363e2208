/* Runs requests within limits of memory and time.
 *
 * A small request is first tried in place, with limits that keep it short.
 * Otherwise it runs in the sandbox, which a cancel kills. */
#include "expr/xml/job.h"

#include <malloc.h>

#include "base/guard_copy.h"
#include "base/memory.h"
#include "base/sandbox.h"
#include "base/stack.h"

#define SMALL_BYTES (16u << 10)
/* The library handles failed allocations poorly, so a stopped job may take this
 * much more. After that only the buffers of an XPath evaluation are refused. */
#define GRACE_BYTES  (32u << 20)
#define BUFFER_BYTES 1024u
#define MESSAGES_MAX 4096u
#define CONTEXT_MAX  80

_Thread_local struct xml_job *ex_xml_running;

/* ---- stopping ---- */

static void
stop(struct xml_job *j, const char *sqlstate, const char *message)
{
	if (!j->stop)
		j->stop = ERR(j->arena, sqlstate, "%s", message);
	/* XPath has no callback, but it reads its limit at each step. */
	if (j->xpath)
		j->xpath->opLimit = 1;
}

static void
out_of_memory(struct xml_job *j)
{
	stop(j, ERRCODE_OUT_OF_MEMORY, "out of memory");
}

void
ex_xml_job_exceed(struct xml_job *j, const char *message)
{
	stop(j, ERRCODE_PROGRAM_LIMIT_EXCEEDED, message);
}

bool
ex_xml_job_stopped(struct xml_job *j)
{
	return j->stop != NULL;
}

/* ---- the library's memory ---- */

void
ex_xml_job_charge(struct xml_job *j, size_t bytes)
{
	j->memory += bytes;
	if (j->memory > (int64_t)j->limits.memory)
		ex_xml_job_exceed(j, "XML processing needs too much memory");
	else if (j->is_last && !j->stop && !memory_take(bytes))
		out_of_memory(j);
}

static void *
reallocate_ev(void *p, size_t n)
{
	struct xml_job *j = ex_xml_running;
	size_t before = malloc_usable_size(p);
	size_t more = n > before ? n - before : 0;
	void *moved;

	if (!j)
		return realloc(p, n);
	ex_xml_job_charge(j, more);
	if (ex_xml_job_stopped(j) && j->evaluating && n >= BUFFER_BYTES &&
	    (j->taken_since_stop += n) > GRACE_BYTES)
		return NULL;
	if (!(moved = realloc(p, n ? n : 1)))
		out_of_memory(j);
	j->memory +=
	    (int64_t)malloc_usable_size(moved) - (int64_t)(before + more);
	return moved;
}

static void *
allocate_ev(size_t n)
{
	return reallocate_ev(NULL, n);
}

static char *
duplicate_ev(const char *s)
{
	size_t n = strlen(s) + 1;
	char *copy = allocate_ev(n);

	return copy ? memcpy(copy, s, n) : NULL;
}

static void
free_ev(void *p)
{
	if (ex_xml_running)
		ex_xml_running->memory -= malloc_usable_size(p);
	free(p);
}

/* ---- the library's errors ---- */

/* The library cuts texts at any byte. */
static void
put_valid(struct buf *b, struct str s)
{
	size_t bad;

	for (; !str_utf8(s, &bad); s = str_skip(s, bad + 1))
		buf_put(b, s.p, bad);
	buf_str(b, s);
}

/* Appends the line that is being parsed, and a caret under the position. */
static void
put_context(struct buf *b, const xmlParserInput *in)
{
	const xmlChar *from = in->cur, *to;

	while (
	    from > in->base && from[-1] != '\n' && in->cur - from < CONTEXT_MAX)
		from--;
	for (to = from;
	     to < in->end && !strchr("\r\n", *to) && to - from < CONTEXT_MAX;)
		to++;
	buf_u8(b, '\n');
	put_valid(b, str_of(from, to - from));
	buf_printf(b, "\n%*s^", (int)(in->cur - from), "");
}

static void
error_ev(void *arg, const xmlError *e)
{
	struct xml_job *j = arg;
	struct buf *b = &j->messages;
	bool syntax = e->domain == XML_FROM_PARSER;
	const xmlParserCtxt *parser =
	    syntax || e->domain == XML_FROM_NAMESPACE ? e->ctxt : NULL;
	struct str text = str_c(e->message ? e->message : "unknown error");

	if (e->code == XML_ERR_NO_MEMORY || e->code == XML_XPATH_MEMORY_ERROR)
		ex_xml_job_exceed(j, "XML processing needs too much memory");
	/* An external DTD might declare the entity. Only XPath needs correct
	 * namespaces. */
	if (e->level < XML_ERR_ERROR || e->code == XML_WAR_UNDECLARED_ENTITY ||
	    (!syntax && (j->request.task <= EX_XML_CHECK_DOCUMENT ||
			    ex_xml_indents(j))))
		return;
	if (b->len > MESSAGES_MAX ||
	    (b->len && e->code == XML_ERR_NOT_WELL_BALANCED))
		return;
	if (b->len)
		buf_u8(b, '\n');
	if (e->line > 0)
		buf_printf(b, "line %d: ", e->line);
	text.len -= text.len && text.p[text.len - 1] == '\n';
	put_valid(b, text);
	if (parser && parser->input && parser->input->cur)
		put_context(b, parser->input);
}

static void
ignore_ev(void *arg, const char *format, ...)
{
	(void)arg;
	(void)format;
}

struct err *
ex_xml_job_error(struct xml_job *j, const char *sqlstate, const char *message)
{
	struct err *e = ERR(j->arena, sqlstate, "%s", message);

	return j->messages.len ? err_detail(e, "%s", buf_cstr(&j->messages))
			       : e;
}

/* ---- running ---- */

/* No parser option asks for external entities. This is a second barrier. */
static xmlParserInput *
load_nothing_ev(const char *url, const char *id, xmlParserCtxt *parser)
{
	(void)url;
	(void)id;
	(void)parser;
	return NULL;
}

/* The library wants its main thread to outlive all others. */
__attribute__((constructor)) static void
set_up_library(void)
{
	xmlMemSetup(free_ev, allocate_ev, reallocate_ev, duplicate_ev);
	xmlInitParser();
	xmlSetExternalEntityLoader(load_nothing_ev);
}

static void
work(void *arg)
{
	struct xml_job *j = arg;
	xmlDoc *doc = NULL;

	xmlSetGenericErrorFunc(NULL, ignore_ev);
	/* The handler's argument is const from libxml2 2.12 on. */
	xmlSetStructuredErrorFunc(j, (xmlStructuredErrorFunc)error_ev);
	ex_xml_running = j;
	j->error = ex_xml_parse(j, &doc);
	if (!j->error && !j->stop && j->request.task > EX_XML_CHECK_DOCUMENT)
		j->error =
		    (ex_xml_indents(j) ? ex_xml_indent : ex_xml_query)(j, doc);
	ex_xml_running = NULL;
	xmlFreeDoc(doc);
	xmlResetLastError();
	xmlSetStructuredErrorFunc(NULL, NULL);
}

/* A text in a request ends with NUL, so that the library reads it in place. */
static void
put_text(struct buf *b, struct str s)
{
	guard_poll();
	buf_varint(b, s.len);
	(void)buf_reserve(b, s.len + 1);
	guard_append(b, s);
	buf_u8(b, 0);
}

static struct str
get_text(struct cur *c)
{
	struct str s = cur_lenstr(c);

	(void)cur_u8(c);
	return s;
}

static struct str
encode_request(struct arena *a, const struct ex_xml_request *r)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, (uint8_t)r->task);
	buf_le32(&b, r->n_namespaces);
	buf_le32(&b, r->n_columns);
	for (uint32_t i = 0; i < 2 * r->n_namespaces; i++)
		put_text(&b, r->namespaces[i]);
	for (uint32_t i = 0; i < r->n_columns; i++) {
		put_text(&b, r->columns[i].path);
		buf_u8(&b, r->columns[i].is_xml);
		buf_u8(&b, r->columns[i].is_number);
	}
	put_text(&b, r->path);
	put_text(&b, r->text);
	return buf_view(&b);
}

static void
decode_request(struct arena *a, struct str bytes, struct ex_xml_request *r)
{
	struct cur c = cur_of(bytes);

	r->task = cur_u8(&c);
	r->n_namespaces = cur_le32(&c);
	r->n_columns = cur_le32(&c);
	r->namespaces = NEW_N(a, struct str, 2 * r->n_namespaces + 1);
	r->columns = NEW_N(a, struct ex_xml_column, r->n_columns + 1);
	for (uint32_t i = 0; i < 2 * r->n_namespaces; i++)
		r->namespaces[i] = get_text(&c);
	for (uint32_t i = 0; i < r->n_columns; i++) {
		r->columns[i].path = get_text(&c);
		r->columns[i].is_xml = cur_u8(&c);
		r->columns[i].is_number = cur_u8(&c);
	}
	r->path = get_text(&c);
	r->text = get_text(&c);
	ASSERT(cur_done(&c));
}

/* The cost of one step grows with the size of the document. */
static struct xml_limits
limits_in_place(size_t size)
{
	return (struct xml_limits){.memory = 2u << 20,
	    .expansion = SMALL_BYTES,
	    .steps = (1u << 26) / (size + 1024),
	    .comparisons = 1u << 16};
}

static struct xml_limits
full_limits(size_t size)
{
	return (struct xml_limits){.memory = 512u << 20,
	    .expansion = (1u << 20) + 8 * size,
	    .steps = 200000000,
	    .comparisons = (uint64_t)1 << 32};
}

/* Returns false if a limit has stopped it. The job is in `a`. */
static bool
attempt(struct xml_job *j, struct arena *a, struct str request, bool is_last)
{
	*j = (struct xml_job){.arena = a,
	    .limits = (is_last ? full_limits : limits_in_place)(request.len),
	    .is_last = is_last};
	decode_request(a, request, &j->request);
	buf_init(&j->messages, a);
	buf_init(&j->items, a);
	if (!stack_call(STACK_KEPT_BYTES, work, j))
		out_of_memory(j);
	return !j->stop;
}

/* The reply is the error and its detail, or else the items. */
static void
serve_request(struct arena *a, struct str request, struct buf *reply)
{
	struct xml_job j;
	const struct err *e = attempt(&j, a, request, true) ? j.error : j.stop;

	sandbox_put_error(reply, e);
	if (!e)
		buf_str(reply, buf_view(&j.items));
	else if (e->detail)
		buf_str(reply, str_c(e->detail));
}

static struct err *
run_request(struct arena *a, struct str request, struct str *items)
{
	struct xml_job j;
	struct str reply;
	struct err *e;
	struct cur c;

	if (request.len <= SMALL_BYTES && attempt(&j, a, request, false)) {
		*items = buf_view(&j.items);
		return j.error;
	}
	TRY(sandbox_call_cancellable(a, serve_request, request, &reply));
	c = cur_of(reply);
	e = sandbox_get_error(a, &c);
	*items = cur_bytes(&c, c.left);
	return e && items->len ? err_detail(e, "%.*s", STR_FMT(*items)) : e;
}

struct err *
ex_xml_run(struct arena *a, const struct ex_xml_request *r, struct cur *items)
{
	struct arena *own = arena_new(NULL, "XML");
	struct str found = STR_NONE;
	struct guard_undo undo;
	struct err *e;

	guard_undo_push(&undo, arena_free_ev, own);
	e = run_request(own, encode_request(own, r), &found);
	if (e)
		e = err_copy(a, e);
	else if (items)
		*items = cur_of(
		    guard_copy(arena_alloc_raw(a, found.len + 1), found));
	guard_undo_pop(&undo);
	arena_free(own);
	return e;
}
