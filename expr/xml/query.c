/* Turns the document of a job into items: the results of its XPath expressions,
 * or its indented text. */
#include <libxml/xmlsave.h>
#include <libxml/xpathInternals.h>

#include "expr/func_define.h"
#include "expr/xml/job.h"

#define PATH_BYTES_MAX 65536
#define STEPS_EXCEEDED "XPath expression takes too many steps"

struct query {
	struct xml_job *job;
	struct buf item;            /* under construction */
	xmlXPathCompExpr **columns; /* NULL for a column without a path */
};

/* ---- string functions ---- */

/* These take quadratic time in one step, which cannot be interrupted. */
static xmlXPathFunction
searching_function(const xmlChar *name)
{
	static const struct {
		const char *name;
		xmlXPathFunction run;
	} all[] = {{"contains", xmlXPathContainsFunction},
	    {"substring-before", xmlXPathSubstringBeforeFunction},
	    {"substring-after", xmlXPathSubstringAfterFunction},
	    {"translate", xmlXPathTranslateFunction}};

	for (size_t i = 0; i < sizeof all / sizeof *all; i++)
		if (strcmp((const char *)name, all[i].name) == 0)
			return all[i].run;
	return NULL;
}

static void
bounded_search_ev(xmlXPathParserContext *c, int n)
{
	uint64_t comparisons = 1;

	for (int i = 0; i < 2 && n >= 2 && n <= c->valueNr; i++) {
		xmlChar *s =
		    xmlXPathCastToString(c->valueTab[c->valueNr - n + i]);

		comparisons *= xmlStrlen(s);
		xmlFree(s);
	}
	if (comparisons > ex_xml_running->limits.comparisons)
		ex_xml_job_exceed(ex_xml_running, STEPS_EXCEEDED);
	if (ex_xml_job_stopped(ex_xml_running))
		xmlXPathErr(c, XPATH_OP_LIMIT_EXCEEDED);
	else
		searching_function(c->context->function)(c, n);
}

static xmlXPathFunction
find_function_ev(void *arg, const xmlChar *name, const xmlChar *uri)
{
	(void)arg;
	return !uri && searching_function(name) ? bounded_search_ev : NULL;
}

/* ---- items ---- */

static bool
has_room(struct query *q, size_t more)
{
	if (q->item.len + more > EX_VALUE_MAX)
		ex_xml_job_exceed(q->job, ex_xml_indents(q->job)
					      ? "indented XML is too large"
					      : "XPath result is too large");
	return !ex_xml_job_stopped(q->job);
}

static int
write_ev(void *arg, const char *bytes, int n)
{
	struct query *q = arg;

	if (has_room(q, n))
		buf_put(&q->item, bytes, n);
	return n;
}

/* Frees the string. */
static void
put_string(struct query *q, xmlChar *string, bool escape)
{
	struct str s = str_c((const char *)string);

	if (has_room(q, s.len))
		(escape ? ex_xml_escape : buf_str)(&q->item, s);
	xmlFree(string);
}

static void
put_node(struct query *q, xmlNode *n)
{
	xmlOutputBuffer *out;
	xmlNode *copy = NULL;

	if (n->type == XML_TEXT_NODE || n->type == XML_ATTRIBUTE_NODE ||
	    n->type == XML_NAMESPACE_DECL) {
		put_string(q, xmlXPathCastNodeToString(n), true);
		return;
	}
	/* A copy declares the namespaces that the element inherits. */
	if (n->type == XML_ELEMENT_NODE)
		n = copy = xmlCopyNode(n, 1);
	if (n && (out = xmlOutputBufferCreateIO(write_ev, NULL, q, NULL))) {
		xmlNodeDumpOutput(out, NULL, n, 0, 0, NULL);
		xmlOutputBufferClose(out);
	}
	xmlFreeNode(copy);
}

static void
end_item(struct query *q, bool null)
{
	/* The buffer doubles as it grows. */
	ex_xml_job_charge(q->job, 2 * (q->item.len + 1));
	if (has_room(q, 0)) {
		buf_varint(&q->job->items, null ? 0 : q->item.len + 1);
		buf_str(&q->job->items, buf_view(&q->item));
	}
	q->item.len = 0;
}

static int
n_nodes(const xmlXPathObject *o)
{
	return o->type == XPATH_NODESET && o->nodesetval ? o->nodesetval->nodeNr
							 : 0;
}

static void
put_selection(struct query *q, xmlXPathObject *o)
{
	for (int i = 0; i < n_nodes(o) && !q->job->stop; i++) {
		put_node(q, o->nodesetval->nodeTab[i]);
		end_item(q, false);
	}
	if (o->type == XPATH_NODESET)
		return;
	if (o->type == XPATH_NUMBER)
		ex_out(&q->item, &ex_env_default,
		    val_double(EX_FLOAT8, o->floatval));
	else
		put_string(q, xmlXPathCastToString(o), true);
	end_item(q, false);
}

static struct err *
put_column(struct query *q, const struct ex_xml_column *c, xmlXPathObject *o)
{
	if (n_nodes(o) > 1 && !c->is_xml)
		return ERR(q->job->arena, ERRCODE_CARDINALITY_VIOLATION,
		    "more than one value returned by column XPath expression");
	if (o->type == XPATH_NODESET && c->is_xml)
		for (int i = 0; i < n_nodes(o) && !q->job->stop; i++)
			put_node(q, o->nodesetval->nodeTab[i]);
	else if (o->type == XPATH_BOOLEAN && c->is_number)
		buf_u8(&q->item, o->boolval ? '1' : '0');
	else
		put_string(q, xmlXPathCastToString(o), c->is_xml);
	end_item(q, o->type == XPATH_NODESET && !n_nodes(o));
	return NULL;
}

/* ---- evaluation ---- */

static struct err *
compile(struct xml_job *j, struct str path, const char *sqlstate,
    xmlXPathCompExpr **out)
{
	if (path.len > PATH_BYTES_MAX)
		ex_xml_job_exceed(j, "XPath expression is too long");
	TRY(j->stop);
	*out = xmlXPathCtxtCompile(j->xpath, (const xmlChar *)path.p);
	return *out && !j->messages.len
		   ? NULL
		   : ex_xml_job_error(j, sqlstate, "invalid XPath expression");
}

static struct err *
evaluate(struct xml_job *j, xmlXPathCompExpr *path, xmlNode *at,
    xmlXPathObject **out)
{
	TRY(j->stop);
	j->xpath->node = at;
	j->evaluating = true;
	*out = xmlXPathCompiledEval(path, j->xpath);
	j->evaluating = false;
	if (j->xpath->opCount >= j->limits.steps)
		ex_xml_job_exceed(j, STEPS_EXCEEDED);
	if (*out && !j->messages.len && !ex_xml_job_stopped(j))
		return NULL;
	xmlXPathFreeObject(*out);
	return ex_xml_job_error(j, ERRCODE_INVALID_PARAMETER_VALUE,
	    "could not create XPath object");
}

static struct err *
put_row(struct query *q, xmlNode *row)
{
	const struct ex_xml_request *r = &q->job->request;

	for (uint32_t i = 0; i < r->n_columns; i++) {
		xmlXPathObject *o;
		struct err *e;

		if (!q->columns[i]) {
			end_item(q, true);
			continue;
		}
		TRY(evaluate(q->job, q->columns[i], row, &o));
		e = put_column(q, &r->columns[i], o);
		xmlXPathFreeObject(o);
		TRY(e);
	}
	return NULL;
}

static struct err *
put_result(struct query *q, xmlXPathCompExpr *path, xmlDoc *doc)
{
	enum ex_xml_task task = q->job->request.task;
	struct err *e = NULL;
	xmlXPathObject *o;

	TRY(evaluate(q->job, path, (xmlNode *)doc, &o));
	if (task == EX_XML_SELECT)
		put_selection(q, o);
	if (task == EX_XML_EXISTS && (o->type != XPATH_NODESET || n_nodes(o)))
		end_item(q, true);
	for (int i = 0; task == EX_XML_ROWS && i < n_nodes(o) && !e; i++)
		e = put_row(q, o->nodesetval->nodeTab[i]);
	xmlXPathFreeObject(o);
	return e;
}

static struct err *
prepare(struct query *q, xmlXPathCompExpr **path)
{
	struct xml_job *j = q->job;
	const struct ex_xml_request *r = &j->request;

	for (size_t i = 0; i < r->n_namespaces && !j->stop; i++) {
		const struct str *pair = &r->namespaces[2 * i];

		if (xmlXPathRegisterNs(j->xpath, (const xmlChar *)pair[0].p,
			(const xmlChar *)pair[1].p) != 0)
			return ERR(j->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "could not register XML namespace with name \"%s\" "
			    "and URI \"%s\"",
			    pair[0].p, pair[1].p);
	}
	TRY(compile(j, r->path,
	    r->task == EX_XML_ROWS ? ERRCODE_SYNTAX_ERROR
				   : ERRCODE_INVALID_PARAMETER_VALUE,
	    path));
	for (uint32_t i = 0; i < r->n_columns; i++)
		if (r->columns[i].path.len)
			TRY(compile(j, r->columns[i].path,
			    ERRCODE_DATA_EXCEPTION, &q->columns[i]));
	return NULL;
}

struct err *
ex_xml_query(struct xml_job *j, xmlDoc *doc)
{
	uint32_t n = j->request.n_columns;
	struct query q = {
	    .job = j, .columns = NEW_N(j->arena, xmlXPathCompExpr *, n + 1)};
	xmlXPathContext *context = xmlXPathNewContext(doc);
	xmlXPathCompExpr *path = NULL;
	struct err *e;

	if (!context)
		return ex_xml_job_error(
		    j, ERRCODE_OUT_OF_MEMORY, "out of memory");
	buf_init(&q.item, j->arena);
	/* Without these numbers, sorting siblings takes quadratic time. */
	xmlXPathOrderDocElems(doc);
	context->opLimit = j->limits.steps;
	xmlXPathRegisterFuncLookup(context, find_function_ev, NULL);
	j->xpath = context;
	if (!(e = prepare(&q, &path)))
		e = put_result(&q, path, doc);
	j->xpath = NULL;
	for (uint32_t i = 0; i < n; i++)
		xmlXPathFreeCompExpr(q.columns[i]);
	xmlXPathFreeCompExpr(path);
	xmlXPathFreeContext(context);
	return e;
}

/* ---- INDENT ---- */

/* Each node but a text starts a new line. */
static void
save_children(struct query *q, xmlSaveCtxt *out, const xmlNode *root)
{
	for (xmlNode *n = root->children; n && has_room(q, 1); n = n->next) {
		if (n->prev && n->type != XML_TEXT_NODE)
			buf_u8(&q->item, '\n');
		xmlSaveTree(out, n);
		xmlSaveFlush(out);
	}
}

struct err *
ex_xml_indent(struct xml_job *j, xmlDoc *doc)
{
	bool declared = ex_xml_split(j->request.text).version.p;
	struct query q = {.job = j};
	xmlSaveCtxt *out;

	buf_init(&q.item, j->arena);
	out = xmlSaveToIO(write_ev, NULL, &q, "UTF-8",
	    XML_SAVE_FORMAT | XML_SAVE_NO_XHTML |
		(declared ? 0 : XML_SAVE_NO_DECL));
	if (!out)
		return ex_xml_job_error(
		    j, ERRCODE_OUT_OF_MEMORY, "out of memory");
	if (j->request.task == EX_XML_INDENT_DOCUMENT)
		xmlSaveDoc(out, doc);
	else
		save_children(&q, out, xmlDocGetRootElement(doc));
	xmlSaveClose(out);
	end_item(&q, false);
	return NULL;
}
