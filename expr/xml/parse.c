/* Parses the text of a job. The parser reads it in pieces, so a stopped job
 * ends as a truncated document does. Entities are never substituted or loaded.
 */
#include <libxml/SAX2.h>

#include "expr/xml/job.h"

#define DEPTH_MAX 256
/* The library takes quadratic time in these, without reading input. */
#define ATTRIBUTES_MAX   10000
#define DEFAULTS_MAX     500
#define ENTITY_BYTES_MAX 65536
/* What a reference or a node costs, so that empty entities count too. */
#define NODE_BYTES 16

struct parsing {
	struct xml_job *job;
	xmlParserCtxt *parser;
	struct str left;
	bool pad;    /* a blank precedes the text */
	bool builds; /* a tree, which a check needs only for entities */
	unsigned depth, n_defaults;
	size_t expanded;
};

/* Not in the parser, because each entity is parsed by another one. */
static _Thread_local struct parsing *parsing;

static void
check_attributes(int n)
{
	if (n > ATTRIBUTES_MAX)
		ex_xml_job_exceed(
		    parsing->job, "XML element has too many attributes");
}

static void
check_depth(unsigned depth)
{
	if (depth > DEPTH_MAX)
		ex_xml_job_exceed(
		    parsing->job, "XML elements are nested too deeply");
}

static void
count_expansion(size_t bytes)
{
	parsing->expanded += bytes + NODE_BYTES;
	if (parsing->expanded > parsing->job->limits.expansion)
		ex_xml_job_exceed(
		    parsing->job, "XML entities expand to too much text");
}

static int
read_ev(void *arg, char *to, int room)
{
	struct parsing *p = arg;
	size_t pad = p->pad, n = room - pad;

	/* The table has five entries for an attribute, and doubles in size. */
	if (p->parser)
		check_attributes(p->parser->maxatts / 11);
	if (ex_xml_job_stopped(p->job) || p->job->messages.len)
		return 0;
	n = n < p->left.len ? n : p->left.len;
	/* The library overlooks a stray "]]>" that spans two pieces. */
	for (size_t back = 1; back <= 2 && back < n; back++)
		if (str_has_prefix(str_skip(p->left, n - back), STR("]]>")))
			n -= back;
	memset(to, ' ', pad);
	memcpy(to + pad, p->left.p, n);
	p->pad = false;
	p->left = str_skip(p->left, n);
	return (int)(pad + n);
}

/* Leaves a stopped job's parser in the state that follows a syntax error. */
static bool
goes_on(xmlParserCtxt *parser)
{
	if (!ex_xml_job_stopped(parsing->job))
		return true;
	parser->wellFormed = 0;
	parser->disableSAX = 1;
	return false;
}

static void
start_ev(void *parser, const xmlChar *name, const xmlChar *prefix,
    const xmlChar *uri, int n_namespaces, const xmlChar **namespaces,
    int n_attributes, int n_defaulted, const xmlChar **attributes)
{
	check_depth(++parsing->depth);
	check_attributes(n_attributes + n_namespaces);
	if (n_defaulted)
		count_expansion((size_t)n_defaulted * n_defaulted / NODE_BYTES);
	if (goes_on(parser) && parsing->builds)
		xmlSAX2StartElementNs(parser, name, prefix, uri, n_namespaces,
		    namespaces, n_attributes, n_defaulted, attributes);
}

static void
end_ev(void *parser, const xmlChar *name, const xmlChar *prefix,
    const xmlChar *uri)
{
	parsing->depth--;
	if (parsing->builds)
		xmlSAX2EndElementNs(parser, name, prefix, uri);
}

static xmlEntity *
counted(xmlParserCtxt *parser, xmlEntity *e)
{
	if (e && e->length > ENTITY_BYTES_MAX)
		ex_xml_job_exceed(parsing->job, "XML entity is too long");
	count_expansion(e ? e->length : 0);
	return goes_on(parser) ? e : NULL;
}

static xmlEntity *
entity_ev(void *parser, const xmlChar *name)
{
	return counted(parser, xmlSAX2GetEntity(parser, name));
}

static xmlEntity *
parameter_entity_ev(void *parser, const xmlChar *name)
{
	return counted(parser, xmlSAX2GetParameterEntity(parser, name));
}

static void
attribute_declaration_ev(void *parser, const xmlChar *element,
    const xmlChar *name, int type, int use, const xmlChar *value,
    xmlEnumeration *choices)
{
	if (value && ++parsing->n_defaults > DEFAULTS_MAX)
		ex_xml_job_exceed(
		    parsing->job, "DTD has too many attribute defaults");
	xmlSAX2AttributeDecl(parser, element, name, type, use, value, choices);
}

/* XML_PARSE_HUGE allows long texts, but also lifts the limits on entities. */
static void
doctype_ev(void *arg, const xmlChar *name, const xmlChar *public_id,
    const xmlChar *system_id)
{
	xmlParserCtxt *parser = arg;

	parser->options &= ~XML_PARSE_HUGE;
	xmlSAX2InternalSubset(parser, name, public_id, system_id);
}

static void
set_handlers(xmlSAXHandler *h, bool builds)
{
	h->startElementNs = start_ev;
	h->endElementNs = end_ev;
	h->getEntity = entity_ev;
	h->getParameterEntity = parameter_entity_ev;
	h->attributeDecl = attribute_declaration_ev;
	h->internalSubset = doctype_ev;
	h->externalSubset = NULL;
	h->resolveEntity = NULL;
	if (builds)
		return;
	h->characters = h->ignorableWhitespace = h->cdataBlock = NULL;
	h->comment = h->reference = NULL;
	h->processingInstruction = NULL;
}

/* Walks the tree as XPath does for a string value, which expands entities. */
static void
measure(const xmlNode *n, unsigned depth, bool in_entity)
{
	for (; n && !ex_xml_job_stopped(parsing->job); n = n->next) {
		if (n->type == XML_DTD_NODE)
			continue;
		if (in_entity)
			count_expansion(n->type == XML_ENTITY_REF_NODE
					    ? 0
					    : xmlStrlen(n->content));
		if (n->type == XML_ENTITY_REF_NODE) {
			const xmlEntity *e = xmlGetDocEntity(n->doc, n->name);

			check_depth(depth);
			measure(e ? e->children : NULL, depth + 1, true);
		} else if (n->type == XML_ELEMENT_NODE) {
			check_depth(depth);
			for (const xmlAttr *a = n->properties; a; a = a->next)
				measure(a->children, depth, in_entity);
			measure(n->children, depth + 1, in_entity);
		}
	}
}

bool
ex_xml_has_doctype(const char *s)
{
	for (;;) {
		const char *end;

		s += strspn(s, " \t\r\n");
		if (strncmp(s, "<!--", 4) == 0 && (end = strstr(s + 4, "-->")))
			s = end + 3;
		else if (strncmp(s, "<?", 2) == 0 && (end = strstr(s, "?>")))
			s = end + 2;
		else
			return strncmp(s, "<!DOCTYPE", 9) == 0;
	}
}

static bool
run_parser(struct parsing *p, bool document, xmlDoc **doc)
{
	bool ok;

	p->parser = xmlCreateIOParserCtxt(
	    NULL, NULL, read_ev, NULL, p, XML_CHAR_ENCODING_NONE);
	if (!p->parser)
		return false;
	xmlCtxtUseOptions(
	    p->parser, XML_PARSE_NONET | XML_PARSE_IGNORE_ENC | XML_PARSE_HUGE |
			   (ex_xml_indents(p->job) ? XML_PARSE_NOBLANKS : 0));
	set_handlers(p->parser->sax, p->builds);
	ok = (document ? xmlParseDocument(p->parser)
		       : xmlParseExtParsedEnt(p->parser)) == 0;
	*doc = p->parser->myDoc;
	xmlFreeParserCtxt(p->parser);
	p->expanded = 0;
	if (ok && *doc && (*doc)->intSubset)
		measure((*doc)->children, 1, false);
	return ok && *doc && !p->left.len && !p->job->messages.len;
}

struct err *
ex_xml_parse(struct xml_job *j, xmlDoc **doc)
{
	enum ex_xml_task task = j->request.task;
	struct ex_xml_parts x = ex_xml_split(j->request.text);
	bool doctype = ex_xml_has_doctype(x.body.p);
	bool document = doctype || task != EX_XML_CHECK_CONTENT, ok;
	struct parsing p = {.job = j,
	    .left = x.body,
	    .builds = doctype || task > EX_XML_CHECK_DOCUMENT};

	if (x.problem && task == EX_XML_CHECK_CONTENT)
		return err_detail(
		    ERR(j->arena, EX_INVALID_XML_CONTENT,
			"invalid XML content: invalid XML declaration"),
		    "%s", x.problem);
	if (document && (task <= EX_XML_CHECK_DOCUMENT || ex_xml_indents(j)))
		p.left = j->request.text;
	/* The parser would refuse empty content, and accept a second
	 * declaration. */
	p.pad = !document &&
		(!x.body.len ||
		    (x.version.p && str_has_prefix(x.body, STR("<?xml"))));
	parsing = &p;
	ok = run_parser(&p, document, doc);
	parsing = NULL;
	if (ok)
		return NULL;
	if (task == EX_XML_CHECK_CONTENT)
		return ex_xml_job_error(
		    j, EX_INVALID_XML_CONTENT, "invalid XML content");
	return ex_xml_job_error(j, EX_INVALID_XML_DOCUMENT,
	    task == EX_XML_CHECK_DOCUMENT ? "invalid XML document"
					  : "could not parse XML document");
}
