/* XML declarations: reading, writing and merging them. */
#include <ctype.h>

#include "base/guard_copy.h"
#include "expr/xml/xml.h"

static bool
skip_space(struct str *s)
{
	size_t before = s->len;

	for (; s->len && strchr(" \t\r\n", *s->p); guard_poll())
		*s = str_skip(*s, 1);
	return s->len < before;
}

/* Reads name="value". Returns false if the name is there without a value. */
static bool
take_field(struct str *from, const char *name, struct str *value)
{
	struct str s = *from;
	const char *end;

	if (!skip_space(&s) || !str_take(&s, str_c(name)))
		return true;
	skip_space(&s);
	if (!str_take(&s, STR("=")))
		return false;
	skip_space(&s);
	if (!str_take(&s, STR("'")) && !str_take(&s, STR("\"")))
		return false;
	if (!(end = memchr(s.p, s.p[-1], s.len)))
		return false;
	*value = str_of(s.p, end - s.p);
	*from = str_skip(s, value->len + 1);
	return true;
}

static const char *
take_fields(struct ex_xml_parts *x)
{
	struct str *s = &x->body, standalone = STR_NONE;
	bool complete;

	if (!s->len || !isspace((unsigned char)*s->p))
		return "Space required.";
	if (!take_field(s, "version", &x->version) || !x->version.p)
		return "Malformed declaration: missing version.";
	if (!take_field(s, "encoding", &x->encoding))
		return "Missing encoding in text declaration.";
	complete = take_field(s, "standalone", &standalone);
	if (str_eq(standalone, STR("yes")))
		x->standalone = EX_XML_STANDALONE_YES;
	else if (str_eq(standalone, STR("no")))
		x->standalone = EX_XML_STANDALONE_NO;
	else if (!complete || standalone.p)
		return "standalone accepts only 'yes' or 'no'.";
	skip_space(s);
	return str_take(s, STR("?>"))
		   ? NULL
		   : "Parsing XML declaration: '?>' expected.";
}

/* As in <?xml-stylesheet, which is a processing instruction. */
static bool
continues_name(struct str s)
{
	return s.len && (*s.p & 0x80 || isalnum((unsigned char)*s.p) ||
			    strchr(".-_:", *s.p));
}

struct ex_xml_parts
ex_xml_split(struct str text)
{
	struct ex_xml_parts whole = {
	    .standalone = EX_XML_STANDALONE_NONE, .body = text};
	struct ex_xml_parts x = whole;

	if (!str_take(&x.body, STR("<?xml")) || continues_name(x.body))
		return whole;
	whole.problem = take_fields(&x);
	return whole.problem ? whole : x;
}

static bool
needs_declaration(const struct ex_xml_parts *x)
{
	return (x->version.p && !str_eq(x->version, STR("1.0"))) ||
	       x->encoding.p || x->standalone != EX_XML_STANDALONE_NONE;
}

void
ex_xml_join(struct buf *b, const struct ex_xml_parts *x)
{
	if (needs_declaration(x)) {
		struct str version = x->version.p ? x->version : STR("1.0");

		buf_printf(b, "<?xml version=\"%.*s\"", STR_FMT(version));
		if (x->encoding.p)
			buf_printf(
			    b, " encoding=\"%.*s\"", STR_FMT(x->encoding));
		if (x->standalone != EX_XML_STANDALONE_NONE)
			buf_printf(b, " standalone=\"%s\"",
			    x->standalone == EX_XML_STANDALONE_YES ? "yes"
								   : "no");
		buf_str(b, STR("?>"));
	}
	guard_append(b, x->body);
}

void
ex_xml_output(struct buf *b, struct str text, const char *encoding)
{
	struct ex_xml_parts x = ex_xml_split(text);

	x.encoding = str_c(encoding);
	if (!needs_declaration(&x))
		str_take(&x.body, STR("\n"));
	ex_xml_join(b, &x);
}

/* The result declares only what holds for all of its parts. */
void
ex_xml_concat_add(struct ex_xml_concat *c, struct arena *a, struct str text)
{
	struct ex_xml_parts x = ex_xml_split(text);

	if (!c->body.arena) {
		buf_init(&c->body, a);
		if (x.version.p)
			c->common.version = arena_str(a, x.version);
	}
	if (!str_eq(x.version, c->common.version))
		c->common.version = STR_NONE;
	if (x.standalone > c->common.standalone)
		c->common.standalone = x.standalone;
	guard_append(&c->body, x.body);
}

void
ex_xml_concat_finish(
    const struct ex_xml_concat *c, struct arena *a, struct val *out)
{
	struct ex_xml_parts x = c->common;
	struct buf b;

	if (!c->body.arena)
		return;
	x.body = buf_view(&c->body);
	buf_init(&b, a);
	ex_xml_join(&b, &x);
	*out = val_str(EX_XML, buf_view(&b));
}
