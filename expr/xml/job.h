/* One attempt at a request. It runs outside guards, on a stack of its own and
 * perhaps in the sandbox, and touches only its own arena. */
#ifndef EXPR_XML_JOB_H
#define EXPR_XML_JOB_H

#include <libxml/parser.h>
#include <libxml/xpath.h>

#include "expr/xml/request.h"

struct xml_limits {
	size_t memory;
	size_t expansion;     /* bytes of the entities that are referred to */
	unsigned long steps;  /* of all XPath evaluations */
	uint64_t comparisons; /* of bytes, in one string function */
};

struct xml_job {
	struct arena *arena;
	struct ex_xml_request request; /* paths and namespaces end with NUL */
	struct xml_limits limits;
	bool is_last;           /* the attempt with the full limits */
	xmlXPathContext *xpath; /* or NULL */
	bool evaluating;
	int64_t memory;
	size_t taken_since_stop;
	struct buf messages; /* of the library's errors */
	struct buf items;
	struct err *stop; /* why it ends early; this overrides `error` */
	struct err *error;
};

/* For callbacks that the library gives no argument. A job never yields. */
extern _Thread_local struct xml_job *ex_xml_running;

static inline bool
ex_xml_indents(const struct xml_job *j)
{
	return j->request.task >= EX_XML_INDENT_DOCUMENT;
}

/* Stops the job with 54000. */
void ex_xml_job_exceed(struct xml_job *j, const char *message);
bool ex_xml_job_stopped(struct xml_job *j);
/* Counts bytes that the job takes; it may stop as a result. */
void ex_xml_job_charge(struct xml_job *j, size_t bytes);
/* An error with the library's messages as its detail. */
struct err *ex_xml_job_error(
    struct xml_job *j, const char *sqlstate, const char *message);

/* The caller frees *doc, also after an error. A check may leave it NULL. */
struct err *ex_xml_parse(struct xml_job *j, xmlDoc **doc);
struct err *ex_xml_query(struct xml_job *j, xmlDoc *doc);
struct err *ex_xml_indent(struct xml_job *j, xmlDoc *doc);

#endif
