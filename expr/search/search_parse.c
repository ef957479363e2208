/* Compiles the text of a query. The syntax of search() is
 *
 *   list    = { [OR] all }
 *   all     = signed { AND signed }
 *   signed  = [+ | -] primary | NOT signed
 *   primary = [field:] ( word | word* | "phrase" | "(" list ")" )
 *
 * A part without terms, such as a stop word, is left out. */
#include "base/ascii.h"
#include "base/guard.h"
#include "expr/search/analyzer.h"
#include "expr/search/search.h"

#define NESTING_MAX 16u
#define ALL_FIELDS  UINT32_MAX

/* A node of the query while it is being built. */
struct part {
	struct ex_search_node node;
	struct part *first, *last, *next;
};

struct parser {
	struct arena *arena;
	struct ex_search *s;
	size_t at;
	uint32_t nesting, n_terms, leaves_cap, nodes_cap;
	bool too_large;
};

const char *
ex_search_form_name(enum ex_search_form form)
{
	static const char *const names[] = {[EX_SEARCH_MATCH] = "match",
	    [EX_SEARCH_MATCH_PHRASE] = "match_phrase",
	    [EX_SEARCH_MATCH_PREFIX] = "match_prefix",
	    [EX_SEARCH_SYNTAX] = "search"};

	return names[form];
}

/* ---- parts ---- */

static struct part *
new_part(struct parser *p, enum ex_search_op op)
{
	struct part *part = NEW(p->arena, struct part);

	part->node.op = op;
	return part;
}

/* Appends `member`, unless it is NULL. */
static void
add(struct part *group, struct part *member, enum ex_search_occur occur)
{
	if (!member)
		return;
	member->node.occur = occur;
	*(group->last ? &group->last->next : &group->first) = member;
	group->last = member;
	group->node.count++;
}

/* Returns the simplest part that means the same; NULL for an empty one. */
static struct part *
finish(struct part *group)
{
	if (group->node.count == 1 &&
	    group->first->node.occur != EX_SEARCH_MUST_NOT) {
		group->first->node.occur = EX_SEARCH_SHOULD;
		return group->first;
	}
	return group->node.count ? group : NULL;
}

/* Turns a member with MUST_NOT into a part that matches the other rows. */
static struct part *
enclose_negation(struct parser *p, struct part *member)
{
	struct part *group;

	if (!member || member->node.occur != EX_SEARCH_MUST_NOT)
		return member;
	group = new_part(p, EX_SEARCH_GROUP);
	add(group, member, EX_SEARCH_MUST_NOT);
	return group;
}

static struct part *
new_leaf(struct parser *p, uint32_t field, struct str term, bool prefix)
{
	struct ex_search *s = p->s;
	struct part *part;
	uint32_t i = 0;

	while (i < s->n_leaves &&
	       (s->leaves[i].field != field || s->leaves[i].prefix != prefix ||
		   !str_eq(s->leaves[i].term, term)))
		i++;
	if (i == EX_SEARCH_LEAVES_MAX || ++p->n_terms > EX_SEARCH_NODES_MAX) {
		p->too_large = true;
		return NULL;
	}
	if (i == s->n_leaves) {
		s->leaves = arena_more(p->arena, s->leaves, s->n_leaves,
		    &p->leaves_cap, sizeof *s->leaves);
		s->leaves[s->n_leaves++] = (struct ex_search_leaf){
		    .field = field, .prefix = prefix, .term = term};
	}
	part = new_part(p, EX_SEARCH_LEAF);
	part->node.operand = i;
	return part;
}

/* ---- text in one field ---- */

struct tokens {
	struct arena *arena;
	struct ex_token *list;
	uint32_t n, cap;
};

static void
keep_token(const struct ex_token *t, void *arg)
{
	struct tokens *k = arg;

	k->list = arena_more(k->arena, k->list, k->n, &k->cap, sizeof *t);
	k->list[k->n] = *t;
	k->list[k->n++].term = arena_str(k->arena, t->term);
}

static struct err *
analyze(struct parser *p, uint32_t field, enum ex_analysis how, struct str text,
    struct tokens *out)
{
	*out = (struct tokens){.arena = p->arena};
	return ex_analyze(
	    p->arena, p->s->fields[field].analyzer, how, text, keep_token, out);
}

/* The index holds stems, which may be shorter than the prefix. So a prefix that
 * is a whole word also finds its own stem, which may be NULL. */
static struct part *
prefix_of(struct parser *p, uint32_t field, const struct ex_token *word,
    const struct ex_token *stem)
{
	struct part *either = new_part(p, EX_SEARCH_GROUP);

	add(either, new_leaf(p, field, word->term, true), EX_SEARCH_SHOULD);
	if (stem && !str_has_prefix(stem->term, word->term))
		add(either, new_leaf(p, field, stem->term, false),
		    EX_SEARCH_SHOULD);
	return finish(either);
}

/* Requires each word as a prefix, except for stop words before the last. */
static struct err *
add_prefixes(struct parser *p, uint32_t field, struct str text,
    const struct tokens *stems, struct part *group)
{
	struct tokens words;
	uint32_t k = 0;

	TRY(analyze(p, field, EX_ANALYZE_WORDS, text, &words));
	for (uint32_t i = 0; i < words.n; i++) {
		const struct ex_token *stem = NULL;

		if (k < stems->n &&
		    stems->list[k].position == words.list[i].position)
			stem = &stems->list[k++];
		if (stem || i + 1 == words.n)
			add(group, prefix_of(p, field, &words.list[i], stem),
			    EX_SEARCH_MUST);
	}
	return NULL;
}

static struct err *
in_field(struct parser *p, uint32_t field, enum ex_search_form form,
    struct str text, struct part **out)
{
	bool phrase = form == EX_SEARCH_MATCH_PHRASE;
	struct part *group =
	    new_part(p, phrase ? EX_SEARCH_PHRASE : EX_SEARCH_GROUP);
	struct tokens t;

	TRY(analyze(p, field, EX_ANALYZE_TERMS, text, &t));
	if (form == EX_SEARCH_MATCH_PREFIX)
		TRY(add_prefixes(p, field, text, &t, group));
	for (uint32_t i = 0; form != EX_SEARCH_MATCH_PREFIX && i < t.n; i++) {
		struct part *leaf = new_leaf(p, field, t.list[i].term, false);

		if (leaf && phrase)
			leaf->node.count =
			    t.list[i].position - t.list[0].position;
		add(group, leaf, phrase ? EX_SEARCH_MUST : EX_SEARCH_SHOULD);
	}
	*out = finish(group);
	return NULL;
}

static struct err *
in_fields(struct parser *p, uint32_t field, enum ex_search_form form,
    struct str text, struct part **out)
{
	struct part *any = new_part(p, EX_SEARCH_GROUP);

	for (uint32_t i = 0; i < p->s->n_fields && !p->too_large; i++) {
		struct part *one;

		if (field != ALL_FIELDS && field != i)
			continue;
		TRY(in_field(p, i, form, text, &one));
		add(any, one, EX_SEARCH_SHOULD);
	}
	*out = finish(any);
	return NULL;
}

/* ---- the syntax of search() ---- */

static struct err *
locate(const struct parser *p, size_t at, struct err *e)
{
	return err_detail(e, "The error is at character %zu of the query.",
	    str_utf8_len(str_of(p->s->text.p, at)) + 1);
}

static struct err *
syntax_error(const struct parser *p, size_t at, const char *problem)
{
	return locate(p, at,
	    ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		"syntax error in search query: %s", problem));
}

static struct err *
too_deep(const struct parser *p)
{
	return ERR(p->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
	    "search query is nested too deeply");
}

static char
char_at(const struct parser *p, size_t at)
{
	return at < p->s->text.len ? p->s->text.p[at] : '\0';
}

static bool
ends_word(char c)
{
	return !c || ascii_is_space(c) || c == '(' || c == ')' || c == '"';
}

/* Skips white space, and returns the next character. */
static char
peek(struct parser *p)
{
	guard_poll();
	while (ascii_is_space(char_at(p, p->at)))
		p->at++;
	return char_at(p, p->at);
}

static bool
at_keyword(struct parser *p, struct str word)
{
	peek(p);
	return str_has_prefix(str_skip(p->s->text, p->at), word) &&
	       ends_word(char_at(p, p->at + word.len));
}

static bool
accept_keyword(struct parser *p, struct str word)
{
	if (!at_keyword(p, word))
		return false;
	p->at += word.len;
	return true;
}

/* Reads up to an unescaped character that ends a phrase or a word. */
static struct str
read_text(struct parser *p, bool quoted, bool may_be_field)
{
	struct buf b;

	buf_init(&b, p->arena);
	for (char c; (c = char_at(p, p->at)); p->at++) {
		guard_poll();
		if (quoted ? c == '"'
			   : ends_word(c) || c == '*' ||
				 (c == ':' && may_be_field))
			break;
		if (c == '\\' && char_at(p, p->at + 1))
			c = char_at(p, ++p->at);
		buf_u8(&b, (uint8_t)c);
	}
	return buf_view(&b);
}

/* Consumes `name:` if it comes next. */
static struct err *
parse_field(struct parser *p, uint32_t *field)
{
	size_t start = p->at;
	struct str name = read_text(p, false, true);

	if (!name.len || char_at(p, p->at) != ':') {
		p->at = start;
		return NULL;
	}
	p->at++;
	for (int exact = 1; exact >= 0; exact--)
		for (*field = 0; *field < p->s->n_fields; ++*field)
			if (exact ? str_eq(name, p->s->fields[*field].name)
				  : str_ieq(name, p->s->fields[*field].name))
				return NULL;
	return err_hint(locate(p, start,
			    ERR(p->arena, ERRCODE_UNDEFINED_COLUMN,
				"column \"%.*s\" in search query is not in "
				"the search index",
				STR_FMT(name))),
	    "To search for text that contains a colon, put it in double "
	    "quotes.");
}

static struct err *parse_list(
    struct parser *p, uint32_t field, struct part **out);

static struct err *
parse_word(struct parser *p, uint32_t field, struct part **out)
{
	struct str word;
	bool prefix;

	if (at_keyword(p, STR("AND")) || at_keyword(p, STR("OR")) ||
	    at_keyword(p, STR("NOT")) || ends_word(peek(p)))
		return syntax_error(p, p->at, "expected a word or a phrase");
	word = read_text(p, false, false);
	prefix = char_at(p, p->at) == '*';
	if (prefix && (!word.len || !ends_word(char_at(p, p->at + 1))))
		return syntax_error(
		    p, p->at, "\"*\" is allowed only at the end of a word");
	p->at += prefix;
	return in_fields(p, field,
	    prefix ? EX_SEARCH_MATCH_PREFIX : EX_SEARCH_MATCH_PHRASE, word,
	    out);
}

static struct err *
parse_primary(struct parser *p, uint32_t field, struct part **out)
{
	size_t start;
	char c;

	peek(p);
	TRY(parse_field(p, &field));
	c = peek(p);
	if (c != '"' && c != '(')
		return parse_word(p, field, out);
	start = p->at++;
	if (c == '"')
		TRY(in_fields(p, field, EX_SEARCH_MATCH_PHRASE,
		    read_text(p, true, false), out));
	else
		TRY(parse_list(p, field, out));
	if (!char_at(p, p->at))
		return syntax_error(p, start,
		    c == '"' ? "unterminated phrase" : "unmatched \"(\"");
	p->at++;
	return NULL;
}

/* The result's `occur` gives its sign. */
static struct err *
parse_signed(struct parser *p, uint32_t field, struct part **out)
{
	enum ex_search_occur occur = EX_SEARCH_SHOULD;
	bool negated = false, any_not = false;
	char c;

	for (; accept_keyword(p, STR("NOT")); any_not = true)
		negated = !negated;
	c = peek(p);
	/* A sign that stands alone is punctuation. */
	if ((c == '+' || c == '-') && !ascii_is_space(char_at(p, p->at + 1))) {
		p->at++;
		negated ^= c == '-';
		occur = EX_SEARCH_MUST;
	}
	if (any_not)
		occur = EX_SEARCH_MUST;
	*out = NULL;
	TRY(parse_primary(p, field, out));
	if (*out)
		(*out)->node.occur = negated ? EX_SEARCH_MUST_NOT : occur;
	return NULL;
}

static struct err *
parse_all(struct parser *p, uint32_t field, struct part **out)
{
	struct part *all;

	TRY(parse_signed(p, field, out));
	if (!at_keyword(p, STR("AND")))
		return NULL;
	all = new_part(p, EX_SEARCH_GROUP);
	for (;;) {
		bool negated = *out && (*out)->node.occur == EX_SEARCH_MUST_NOT;

		add(all, *out, negated ? EX_SEARCH_MUST_NOT : EX_SEARCH_MUST);
		if (!accept_keyword(p, STR("AND")))
			break;
		TRY(parse_signed(p, field, out));
	}
	*out = finish(all);
	return NULL;
}

/* Stops at ")" or at the end. */
static struct err *
parse_list(struct parser *p, uint32_t field, struct part **out)
{
	struct part *list = new_part(p, EX_SEARCH_GROUP);
	bool after_or = false;

	if (p->nesting++ > NESTING_MAX)
		return locate(p, p->at - 1, too_deep(p));
	while (after_or || (peek(p) && peek(p) != ')')) {
		struct part *member;
		bool before_or;

		TRY(parse_all(p, field, &member));
		before_or = accept_keyword(p, STR("OR"));
		/* Beside OR, a negation is an alternative and no filter. */
		if (after_or || before_or)
			member = enclose_negation(p, member);
		if (member)
			add(list, member, member->node.occur);
		after_or = before_or;
	}
	p->nesting--;
	*out = finish(list);
	return NULL;
}

/* ---- the compiled form ---- */

static struct err *
flatten(struct parser *p, const struct part *part, uint32_t depth)
{
	struct ex_search *s = p->s;
	uint32_t at = s->n_nodes;

	if (depth > EX_SEARCH_DEPTH_MAX)
		return too_deep(p);
	if (p->too_large || at == EX_SEARCH_NODES_MAX ||
	    part->node.count > EX_SEARCH_TEXT_MAX)
		return err_detail(ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				      "search query has too many terms"),
		    "The limit is about %u. A word counts once for each column "
		    "in which it is searched.",
		    EX_SEARCH_LEAVES_MAX);
	s->nodes =
	    arena_more(p->arena, s->nodes, at, &p->nodes_cap, sizeof *s->nodes);
	s->nodes[s->n_nodes++] = part->node;
	s->has_phrases |= part->node.op == EX_SEARCH_PHRASE;
	for (const struct part *m = part->first; m; m = m->next)
		TRY(flatten(p, m, depth + 1));
	s->nodes[at].end = s->n_nodes;
	return NULL;
}

struct err *
ex_search_compile(struct arena *a, struct ex_search *s)
{
	struct parser p = {.arena = a, .s = s};
	struct part *root = NULL;

	s->leaves = NULL;
	s->nodes = NULL;
	s->n_leaves = s->n_nodes = 0;
	s->has_phrases = s->has_statistics = false;
	if (s->text.len > EX_SEARCH_TEXT_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "search query is too long (%zu bytes, maximum %u)",
		    s->text.len, EX_SEARCH_TEXT_MAX);
	if (!str_utf8(s->text, NULL))
		return ERR(a, ERRCODE_CHARACTER_NOT_IN_REPERTOIRE,
		    "search query is not valid UTF-8");
	if (s->form != EX_SEARCH_SYNTAX) {
		TRY(in_fields(&p, ALL_FIELDS, s->form, s->text, &root));
	} else {
		TRY(parse_list(&p, ALL_FIELDS, &root));
		if (p.at < s->text.len)
			return syntax_error(&p, p.at, "unmatched \")\"");
	}
	return flatten(&p, root ? root : new_part(&p, EX_SEARCH_GROUP), 1);
}
