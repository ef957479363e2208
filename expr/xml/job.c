/* Runs requests within limits of memory and time.
 *
 * A small request is first tried in place, with limits that keep it short.
 * Otherwise it runs in a thread of its own while the caller polls. */
#include "expr/xml/job.h"

#include <malloc.h>
#include <pthread.h>

#include "base/guard_copy.h"
#include "base/guard_offload.h"
#include "base/memory.h"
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

static pthread_mutex_t watch_lock = PTHREAD_MUTEX_INITIALIZER;
static struct xml_job *watched;

/* XPath has no callback, but it reads its limit at each step. */
static void
end_evaluation(struct xml_job *j)
{
	if (j->xpath)
		__atomic_store_n(&j->xpath->opLimit, 1, __ATOMIC_RELAXED);
}

void
ex_xml_job_watch(struct xml_job *j, xmlXPathContext *xpath)
{
	struct xml_job **link = &watched;

	if (!j->abandoned) {
		j->xpath = xpath;
		return;
	}
	pthread_mutex_lock(&watch_lock);
	while (*link && *link != j)
		link = &(*link)->next;
	*link = xpath ? j : j->next;
	j->xpath = xpath;
	pthread_mutex_unlock(&watch_lock);
}

/* The caller's job may be freed already, so it is found through the list. */
static void
end_abandoned(void *arg)
{
	(void)arg;
	pthread_mutex_lock(&watch_lock);
	for (struct xml_job *j = watched; j; j = j->next)
		if (*j->abandoned)
			end_evaluation(j);
	pthread_mutex_unlock(&watch_lock);
}

static void
stop(struct xml_job *j, const char *sqlstate, const char *message)
{
	if (!j->stop)
		j->stop = ERR(j->arena, sqlstate, "%s", message);
	end_evaluation(j);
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
	if (j->abandoned && *j->abandoned)
		stop(j, ERRCODE_QUERY_CANCELED, "XML processing was canceled");
	return j->stop != NULL;
}

/* ---- the library's memory ---- */

void
ex_xml_job_charge(struct xml_job *j, size_t bytes)
{
	j->memory += bytes;
	if (j->memory > (int64_t)j->limits.memory)
		ex_xml_job_exceed(j, "XML processing needs too much memory");
	else if (j->abandoned && !j->stop && !memory_take(bytes))
		out_of_memory(j);
}

static void *
reallocate_ev(void *p, size_t n)
{
	struct xml_job *j = ex_xml_running;
	size_t before = malloc_usable_size(p);
	size_t more = n > before ? n - before : 0;

	if (!j)
		return realloc(p, n);
	ex_xml_job_charge(j, more);
	if (ex_xml_job_stopped(j) && j->evaluating && n >= BUFFER_BYTES &&
	    (j->taken_since_stop += n) > GRACE_BYTES)
		return NULL;
	if (!(p = realloc(p, n ? n : 1)))
		out_of_memory(j);
	j->memory += (int64_t)malloc_usable_size(p) - (int64_t)(before + more);
	return p;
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
	    (!syntax && j->request.task <= EX_XML_CHECK_DOCUMENT))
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
		j->error = ex_xml_query(j, doc);
	ex_xml_running = NULL;
	xmlFreeDoc(doc);
	xmlResetLastError();
	xmlSetStructuredErrorFunc(NULL, NULL);
}

static void
attempt(void *arg, const atomic_bool *abandoned)
{
	struct xml_job *j = arg;

	j->abandoned = abandoned;
	buf_init(&j->messages, j->arena);
	buf_init(&j->items, j->arena);
	/* A thread that ends would leak a stack of the size that is kept. */
	if (!stack_call(STACK_KEPT_BYTES + (abandoned != NULL), work, j))
		out_of_memory(j);
}

static size_t
copy_text(struct arena *a, struct str *s)
{
	char *copy = arena_alloc_raw(a, s->len + 1);

	guard_poll();
	copy[s->len] = '\0';
	*s = guard_copy(copy, *s);
	return s->len;
}

/* Returns the length of all its texts. */
static size_t
copy_request(struct arena *a, struct ex_xml_request *r)
{
	size_t size = copy_text(a, &r->text) + copy_text(a, &r->path);

	if (r->n_namespaces)
		r->namespaces = arena_dup(a, r->namespaces,
		    sizeof *r->namespaces * 2 * r->n_namespaces);
	if (r->n_columns)
		r->columns =
		    arena_dup(a, r->columns, r->n_columns * sizeof *r->columns);
	for (uint32_t i = 0; i < 2 * r->n_namespaces; i++)
		size += copy_text(a, &r->namespaces[i]);
	for (uint32_t i = 0; i < r->n_columns; i++)
		size += copy_text(a, &r->columns[i].path);
	return size;
}

static void
free_job(void *arena)
{
	arena_free(arena);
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

struct err *
ex_xml_run(struct arena *a, const struct ex_xml_request *r, struct cur *items)
{
	static atomic_int n_abandoned;
	struct xml_job fresh = {.arena = arena_new(NULL, "XML"), .request = *r};
	struct guard_undo undo;
	struct xml_job *j;
	struct err *e;
	size_t size;

	guard_undo_push(&undo, free_job, fresh.arena);
	size = copy_request(fresh.arena, &fresh.request);
	j = arena_dup(fresh.arena, &fresh, sizeof fresh);
	j->limits = limits_in_place(size);
	if (size <= SMALL_BYTES)
		attempt(j, NULL);
	if (size > SMALL_BYTES || j->stop) {
		*j = fresh;
		j->limits = full_limits(size);
		undo.fn = end_abandoned;
		guard_offload_owned(&n_abandoned, j->arena, attempt, j);
		undo.fn = free_job;
	}
	if ((e = j->stop ? j->stop : j->error))
		e = err_copy(a, e);
	else if (items)
		*items = cur_of(guard_copy(
		    arena_alloc_raw(a, j->items.len + 1), buf_view(&j->items)));
	guard_undo_pop(&undo);
	arena_free(fresh.arena);
	return e;
}
