/* The syntax of regular expressions: from a pattern to a tree. */
#include "expr/text/are_int.h"
#include "expr/text/text_int.h"

#define BAD_ESCAPE   "invalid escape \\ sequence"
#define BAD_OPERAND  "quantifier operand invalid"
#define BAD_COUNT    "invalid repetition count(s)"
#define BAD_RANGE    "invalid character range"
#define BAD_PARENS   "parentheses () not balanced"
#define BAD_BRACKETS "brackets [] not balanced"

#define PREFERENCE    (ARE_LONGEST | ARE_SHORTEST)
#define DIVIDED       (ARE_CAPTURES | ARE_REFERS)
#define CHAR_MAX_CODE 0x7ffffffeu

struct parser {
	struct are_program *p;
	struct str s; /* what is left */
	const char *error;
	int depth;
	bool in_look;
	const struct are_set *folded[128]; /* letters, when case is ignored */
};

/* Records the first error and ends the input, so that all loops stop. */
static void
fail(struct parser *x, const char *why)
{
	if (!x->error)
		x->error = why;
	x->s = str_skip(x->s, x->s.len);
}

static bool
has_flag(const struct parser *x, unsigned flags)
{
	return x->p->flags & flags;
}

static bool
is_advanced(const struct parser *x)
{
	return !has_flag(x, EX_ARE_BASIC | EX_ARE_EXTENDED | EX_ARE_LITERAL);
}

static bool
sees(const struct parser *x, const char *text)
{
	return str_has_prefix(x->s, str_c(text));
}

static bool
eat(struct parser *x, const char *text)
{
	if (!sees(x, text))
		return false;
	x->s = str_skip(x->s, strlen(text));
	return true;
}

static bool
sees_class(const struct parser *x, enum are_class which)
{
	return x->s.len && ex_are_in_class(which, (uint8_t)x->s.p[0], 0);
}

static uint32_t
next_char(struct parser *x)
{
	uint32_t c = ex_char_first(x->s);

	if (x->s.len)
		x->s = str_skip(x->s, ex_char_len(x->s));
	return c;
}

static void
skip_past(struct parser *x, uint32_t c)
{
	while (x->s.len && next_char(x) != c)
		;
}

/* Skips the white space and comments of the expanded syntax. */
static void
skip_space(struct parser *x)
{
	while (has_flag(x, EX_ARE_EXPANDED)) {
		if (sees_class(x, ARE_SPACE))
			next_char(x);
		else if (sees(x, "#"))
			skip_past(x, '\n');
		else
			break;
	}
}

static void
skip_comments(struct parser *x)
{
	for (skip_space(x); is_advanced(x) && eat(x, "(?#"); skip_space(x))
		skip_past(x, ')');
}

/* ---- nodes ---- */

/* The traits of x followed by y: the first preference wins. */
static unsigned
joined(unsigned x, unsigned y)
{
	unsigned all = x | y;

	if ((all & PREFERENCE) == PREFERENCE)
		all |= ARE_MIXED;
	return (all & ~(unsigned)PREFERENCE) |
	       ((x & PREFERENCE ? x : y) & PREFERENCE);
}

static struct are_node *
new_node(struct parser *x, enum are_kind kind, uint32_t value)
{
	struct are_node *n = NEW(x->p->arena, struct are_node);

	n->kind = kind;
	n->value = value;
	return n;
}

static void
adopt(struct parser *x, struct are_node *n, struct are_node *child)
{
	n->children = arena_more(
	    x->p->arena, n->children, n->n, &n->cap, sizeof(struct are_node *));
	n->children[n->n++] = child;
	n->traits = joined(n->traits, child->traits);
	if (!child->group_to)
		return;
	if (!n->group_to)
		n->group_from = child->group_from;
	n->group_to = child->group_to;
}

static struct are_node *
set_node(struct parser *x, struct are_set *s)
{
	struct are_node *n = new_node(x, ARE_SET, 0);

	if (s->negated && has_flag(x, EX_ARE_NEWLINE_STOP))
		ex_are_set_add(x->p->arena, s, '\n', '\n');
	ex_are_set_finish(x->p->arena, s, x->p->flags);
	n->set = s;
	return n;
}

static struct are_node *
char_node(struct parser *x, uint32_t c)
{
	struct are_node *n;
	struct are_set *s;

	if (!has_flag(x, EX_ARE_ICASE) ||
	    !ex_are_in_class(ARE_ALPHA, c, x->p->flags))
		return new_node(x, ARE_CHAR, c);
	if (c < 128 && x->folded[c]) {
		n = new_node(x, ARE_SET, 0);
		n->set = x->folded[c];
		return n;
	}
	s = NEW(x->p->arena, struct are_set);
	ex_are_set_add(x->p->arena, s, c, c);
	if (c < 128)
		x->folded[c] = s;
	return set_node(x, s);
}

/* ---- escapes ---- */

/* What an escape or an item in brackets stands for. */
struct item {
	enum {
		ITEM_CHAR,
		ITEM_EQUIVALENT, /* [=x=]: cannot be the end of a range */
		ITEM_CLASS,
		ITEM_COMPLEMENT,
		ITEM_ANCHOR,
		ITEM_BACKREF
	} kind;
	uint32_t value;
};

static uint32_t
digits(struct parser *x, int base, int min, int max)
{
	uint32_t v = 0;
	int n = 0;

	for (; n < max && x->s.len; n++) {
		int d = str_hex_digit(x->s.p[0]);

		if (d < 0 || d >= base)
			break;
		v = v * (uint32_t)base + (uint32_t)d;
		next_char(x);
	}
	if (n < min || (base == 16 && v > CHAR_MAX_CODE))
		fail(x, BAD_ESCAPE);
	return v;
}

/* Digits after a backslash: a back reference if possible, else octal. */
static struct item
numeric_escape(struct parser *x)
{
	struct str start = x->s;
	uint32_t v;

	if (start.p[0] != '0') {
		v = digits(x, 10, 1, 255);
		if (start.len - x->s.len == 1 || (v && v <= x->p->n_groups))
			return (struct item){ITEM_BACKREF, v};
		x->s = start;
	}
	v = digits(x, 8, 1, 3);
	if (v > 0xff) {
		x->s = str_skip(start, 2);
		v >>= 3;
	}
	return (struct item){ITEM_CHAR, v};
}

/* Reads what follows a backslash in an advanced expression. */
static struct item
escape(struct parser *x)
{
	static const struct {
		char letter;
		struct item item;
	} simple[] = {{'a', {ITEM_CHAR, 7}}, {'b', {ITEM_CHAR, 8}},
	    {'B', {ITEM_CHAR, '\\'}}, {'e', {ITEM_CHAR, 27}},
	    {'f', {ITEM_CHAR, '\f'}}, {'n', {ITEM_CHAR, '\n'}},
	    {'r', {ITEM_CHAR, '\r'}}, {'t', {ITEM_CHAR, '\t'}},
	    {'v', {ITEM_CHAR, '\v'}}, {'d', {ITEM_CLASS, ARE_DIGIT}},
	    {'s', {ITEM_CLASS, ARE_SPACE}}, {'w', {ITEM_CLASS, ARE_WORD}},
	    {'D', {ITEM_COMPLEMENT, ARE_DIGIT}},
	    {'S', {ITEM_COMPLEMENT, ARE_SPACE}},
	    {'W', {ITEM_COMPLEMENT, ARE_WORD}},
	    {'A', {ITEM_ANCHOR, ARE_TEXT_START}},
	    {'Z', {ITEM_ANCHOR, ARE_TEXT_END}},
	    {'m', {ITEM_ANCHOR, ARE_WORD_START}},
	    {'M', {ITEM_ANCHOR, ARE_WORD_END}},
	    {'y', {ITEM_ANCHOR, ARE_WORD_EDGE}},
	    {'Y', {ITEM_ANCHOR, ARE_NO_WORD_EDGE}}};
	uint32_t c;

	if (sees_class(x, ARE_DIGIT))
		return numeric_escape(x);
	if (x->s.len && !sees_class(x, ARE_ALPHA))
		return (struct item){ITEM_CHAR, next_char(x)};
	c = next_char(x);
	for (size_t i = 0; i < sizeof simple / sizeof *simple; i++)
		if (c == (uint32_t)simple[i].letter)
			return simple[i].item;
	if (c == 'u')
		c = digits(x, 16, 4, 4);
	else if (c == 'U')
		c = digits(x, 16, 8, 8);
	else if (c == 'x')
		c = digits(x, 16, 1, 255);
	else if (c == 'c' && x->s.len)
		c = next_char(x) & 037;
	else
		fail(x, BAD_ESCAPE);
	return (struct item){ITEM_CHAR, c};
}

/* ---- bracket expressions ---- */

/* Reads "name:]", "name.]" or "name=]". */
static struct item
named_item(struct parser *x, char mark)
{
	size_t at = ex_find(x->s, str_of((char[]){mark, ']'}, 2), 0);
	struct item it = {mark == '=' ? ITEM_EQUIVALENT : ITEM_CHAR, 0};
	struct str name = str_of(x->s.p, at);
	enum are_class which;

	if (at == SIZE_MAX || at + 2 == x->s.len) {
		fail(x, BAD_BRACKETS);
		return it;
	}
	x->s = str_skip(x->s, at + 2);
	if (mark != ':') {
		if (!ex_are_char_named(name, &it.value))
			fail(x, "invalid collating element");
		return it;
	}
	if (!ex_are_class_named(name, &which))
		fail(x, "invalid character class");
	return (struct item){ITEM_CLASS, which};
}

static struct item
bracket_item(struct parser *x)
{
	struct item it;

	if (eat(x, "[:") || eat(x, "[.") || eat(x, "[="))
		return named_item(x, x->s.p[-1]);
	if (!is_advanced(x) || !eat(x, "\\"))
		return (struct item){ITEM_CHAR, next_char(x)};
	it = escape(x);
	if (it.kind == ITEM_ANCHOR || it.kind == ITEM_BACKREF)
		fail(x, BAD_ESCAPE);
	return it;
}

static void
add_item(struct parser *x, struct are_set *s, struct item it)
{
	if (it.kind == ITEM_CLASS)
		s->classes |= (uint16_t)(1u << it.value);
	else if (it.kind == ITEM_COMPLEMENT)
		s->complements |= (uint16_t)(1u << it.value);
	else
		ex_are_set_add(x->p->arena, s, it.value, it.value);
}

static bool
sees_range(const struct parser *x)
{
	return sees(x, "-") && !sees(x, "-]");
}

static struct are_node *
brackets(struct parser *x)
{
	struct are_set *s = NEW(x->p->arena, struct are_set);

	s->negated = eat(x, "^");
	for (bool first = true; first || !eat(x, "]"); first = false) {
		struct item it, last;

		if (!first && sees_range(x))
			fail(x, BAD_RANGE);
		if (!x->s.len) {
			fail(x, BAD_BRACKETS);
			break;
		}
		it = bracket_item(x);
		if (it.kind != ITEM_CHAR || !sees_range(x)) {
			add_item(x, s, it);
			continue;
		}
		next_char(x);
		last = bracket_item(x);
		if (!x->s.len && last.kind == ITEM_CHAR)
			fail(x, BAD_BRACKETS);
		if (last.kind != ITEM_CHAR || last.value < it.value)
			fail(x, BAD_RANGE);
		ex_are_set_add(x->p->arena, s, it.value, last.value);
	}
	return set_node(x, s);
}

/* ---- quantifiers ---- */

struct quantifier {
	uint32_t min, max;
	unsigned preference;
};

static uint32_t
count(struct parser *x)
{
	uint32_t n = 0;

	for (; sees_class(x, ARE_DIGIT) && n <= ARE_COUNT_MAX; skip_space(x))
		n = n * 10 + (next_char(x) - '0');
	if (n > ARE_COUNT_MAX)
		fail(x, x->s.len ? BAD_COUNT : "braces {} not balanced");
	return n;
}

/* Reads "m}", "m,}" or "m,n}". */
static void
bounds(struct parser *x, struct quantifier *q)
{
	skip_space(x);
	q->min = q->max = count(x);
	if (eat(x, ",")) {
		skip_space(x);
		q->max = sees_class(x, ARE_DIGIT) ? count(x) : ARE_UNBOUNDED;
	} else {
		q->preference = 0;
	}
	if (!x->s.len)
		fail(x, "braces {} not balanced");
	if (q->min > q->max || !eat(x, has_flag(x, EX_ARE_BASIC) ? "\\}" : "}"))
		fail(x, BAD_COUNT);
}

/* A brace is an ordinary character unless a digit follows. */
static bool
sees_quantifier(struct parser *x)
{
	struct str start = x->s;
	bool bound;

	if (has_flag(x, EX_ARE_BASIC))
		return sees(x, "*") || sees(x, "\\{");
	if (!eat(x, "{"))
		return sees(x, "*") || sees(x, "+") || sees(x, "?");
	skip_space(x);
	bound = sees_class(x, ARE_DIGIT);
	x->s = start;
	return bound;
}

static struct quantifier
quantifier(struct parser *x)
{
	struct quantifier q = {0, ARE_UNBOUNDED, ARE_LONGEST};

	skip_comments(x);
	if (!sees_quantifier(x))
		return (struct quantifier){1, 1, 0};
	if (eat(x, "+"))
		q.min = 1;
	else if (eat(x, "?"))
		q.max = 1;
	else if (eat(x, "{") || eat(x, "\\{"))
		bounds(x, &q);
	else
		next_char(x);
	if (is_advanced(x) && eat(x, "?") && q.preference)
		q.preference = ARE_SHORTEST;
	return q;
}

static struct are_node *
repeat_node(struct parser *x, struct are_node *atom, struct quantifier q)
{
	struct are_node *n = new_node(x, ARE_REPEAT, 0);

	n->min = q.min;
	n->max = q.max;
	n->traits = q.preference;
	adopt(x, n, atom);
	return n;
}

static struct are_node *
quantified(struct parser *x, struct are_node *atom, struct quantifier q)
{
	struct are_node *n, *others;

	if (q.min == 1 && q.max == 1 && !q.preference)
		return atom;
	if (atom->kind == ARE_BACKREF) {
		atom->min = q.min;
		atom->max = q.max;
		atom->traits |= q.preference;
		return atom;
	}
	if (!q.min || (atom->traits & DIVIDED) != ARE_CAPTURES)
		return repeat_node(x, atom, q);
	/* Only the last repetition captures: x{m,n} is x{m-1,n-1} and x. */
	q.min--;
	q.max -= q.max != ARE_UNBOUNDED;
	others = repeat_node(x, atom, q);
	others->traits &= PREFERENCE;
	n = new_node(x, ARE_SEQUENCE, 0);
	adopt(x, n, others);
	adopt(x, n, atom);
	return n;
}

/* ---- atoms ---- */

static struct are_node *alternatives(struct parser *x);

static const char *
closer(const struct parser *x)
{
	return has_flag(x, EX_ARE_BASIC) ? "\\)" : ")";
}

/* Reads up to and including the closing parenthesis. */
static struct are_node *
enclosed(struct parser *x)
{
	struct are_node *n;

	if (++x->depth > ARE_DEPTH_MAX)
		fail(x, ARE_TOO_COMPLEX);
	n = alternatives(x);
	x->depth--;
	if (!eat(x, closer(x)))
		fail(x, BAD_PARENS);
	return n;
}

static struct are_node *
capture(struct parser *x)
{
	struct are_program *p = x->p;
	struct are_node *n;

	if (x->in_look)
		return enclosed(x);
	p->groups = arena_more(p->arena, p->groups, p->n_groups, &p->groups_cap,
	    sizeof(struct are_node *));
	n = new_node(x, ARE_GROUP, ++p->n_groups);
	n->traits = ARE_CAPTURES;
	n->group_from = n->value;
	n->group_to = n->value + 1;
	adopt(x, n, enclosed(x));
	p->groups[n->value - 1] = n;
	return n;
}

static struct are_node *
lookaround(struct parser *x)
{
	struct are_node *n = new_node(x, ARE_LOOK, 0);
	struct are_program *p = x->p;
	bool outer = x->in_look;

	n->behind = eat(x, "<");
	n->negated = eat(x, "!");
	if (!n->negated && !eat(x, "="))
		fail(x, BAD_OPERAND);
	x->in_look = true;
	adopt(x, n, enclosed(x));
	x->in_look = outer;
	n->traits = 0;
	n->value = p->n_looks;
	p->looks = arena_more(p->arena, p->looks, p->n_looks, &p->looks_cap,
	    sizeof(struct are_node *));
	p->looks[p->n_looks++] = n;
	return n;
}

static struct are_node *
item_node(struct parser *x, struct item it)
{
	struct are_node *n;
	struct are_set *s;

	switch (it.kind) {
	case ITEM_CHAR:
		return char_node(x, it.value);
	case ITEM_ANCHOR:
		return new_node(x, ARE_ANCHOR, it.value);
	case ITEM_BACKREF:
		if (x->in_look || it.value > x->p->n_groups ||
		    !x->p->groups[it.value - 1])
			fail(x, "invalid backreference number");
		n = new_node(x, ARE_BACKREF, it.value);
		n->traits = ARE_REFERS;
		n->min = n->max = 1;
		return n;
	default:
		s = NEW(x->p->arena, struct are_set);
		add_item(x, s, it);
		return set_node(x, s);
	}
}

static struct are_node *
line_anchor(struct parser *x, bool start)
{
	if (has_flag(x, EX_ARE_NEWLINE_ANCHOR))
		return new_node(
		    x, ARE_ANCHOR, start ? ARE_LINE_START : ARE_LINE_END);
	return new_node(x, ARE_ANCHOR, start ? ARE_TEXT_START : ARE_TEXT_END);
}

/* The atoms that all three forms write in the same way. */
static struct are_node *
common_atom(struct parser *x)
{
	struct are_set *s;

	if (eat(x, "[[:<:]]"))
		return new_node(x, ARE_ANCHOR, ARE_WORD_START);
	if (eat(x, "[[:>:]]"))
		return new_node(x, ARE_ANCHOR, ARE_WORD_END);
	if (eat(x, "["))
		return brackets(x);
	if (eat(x, ".")) {
		s = NEW(x->p->arena, struct are_set);
		s->negated = true;
		return set_node(x, s);
	}
	if (eat(x, "\\") && !x->s.len)
		fail(x, BAD_ESCAPE);
	return char_node(x, next_char(x));
}

/* In the basic form the place of *, ^ and $ decides their meaning. */
static struct are_node *
basic_atom(struct parser *x, bool first, bool star_is_plain)
{
	if (sees_quantifier(x) && !(star_is_plain && sees(x, "*")))
		fail(x, BAD_OPERAND);
	if (first && eat(x, "^"))
		return line_anchor(x, true);
	if (eat(x, "$")) {
		skip_space(x);
		return !x->s.len || sees(x, "\\)") ? line_anchor(x, false)
						   : char_node(x, '$');
	}
	if (eat(x, "\\("))
		return capture(x);
	if (sees(x, "\\)"))
		fail(x, BAD_PARENS);
	if (eat(x, "\\<"))
		return new_node(x, ARE_ANCHOR, ARE_WORD_START);
	if (eat(x, "\\>"))
		return new_node(x, ARE_ANCHOR, ARE_WORD_END);
	if (sees(x, "\\") && x->s.len > 1 && x->s.p[1] >= '1' &&
	    x->s.p[1] <= '9') {
		next_char(x);
		return item_node(
		    x, (struct item){ITEM_BACKREF, next_char(x) - '0'});
	}
	return common_atom(x);
}

static struct are_node *
extended_atom(struct parser *x)
{
	if (sees_quantifier(x))
		fail(x, BAD_OPERAND);
	if (is_advanced(x)) {
		if (eat(x, "(?:"))
			return enclosed(x);
		if (eat(x, "(?"))
			return lookaround(x);
		if (eat(x, "\\"))
			return item_node(x, escape(x));
		if (sees(x, ")"))
			fail(x, BAD_PARENS);
	}
	if (eat(x, "("))
		return capture(x);
	if (eat(x, "^"))
		return line_anchor(x, true);
	if (eat(x, "$"))
		return line_anchor(x, false);
	return common_atom(x);
}

/* ---- sequences and alternatives ---- */

static bool
ends_sequence(struct parser *x)
{
	skip_comments(x);
	return !x->s.len || (x->depth && sees(x, closer(x))) ||
	       (!has_flag(x, EX_ARE_BASIC) && sees(x, "|"));
}

/* Neighbours that capture nothing and agree in preference form one part of the
 * sequence, since they take the longest or shortest match together. */
static struct are_node *
sequence(struct parser *x)
{
	struct are_node *n = new_node(x, ARE_SEQUENCE, 0), *plain = NULL;
	bool star_is_plain = true;

	for (bool first = true; !ends_sequence(x); first = false) {
		bool caret = first && sees(x, "^");
		struct are_node *atom =
		    has_flag(x, EX_ARE_BASIC)
			? basic_atom(x, first, star_is_plain)
			: extended_atom(x);

		star_is_plain = caret;
		if (atom->kind != ARE_ANCHOR && atom->kind != ARE_LOOK) {
			struct quantifier q = quantifier(x);

			if (!q.max)
				continue;
			atom = quantified(x, atom, q);
		}
		if (joined(plain ? plain->traits : 0, atom->traits) &
		    (DIVIDED | ARE_MIXED)) {
			adopt(x, n, atom);
			plain = NULL;
			continue;
		}
		if (!plain) {
			plain = new_node(x, ARE_SEQUENCE, 0);
			adopt(x, n, plain);
		}
		adopt(x, plain, atom);
		n->traits = joined(n->traits, atom->traits);
	}
	return n;
}

static struct are_node *
alternatives(struct parser *x)
{
	struct are_node *first = sequence(x), *n;

	if (!sees(x, "|"))
		return first;
	n = new_node(x, ARE_CHOICE, 0);
	n->traits = ARE_LONGEST;
	adopt(x, n, first);
	while (eat(x, "|"))
		adopt(x, n, sequence(x));
	return n;
}

/* ---- options ---- */

#define FORMS   (EX_ARE_BASIC | EX_ARE_EXTENDED | EX_ARE_LITERAL)
#define NEWLINE (EX_ARE_NEWLINE_STOP | EX_ARE_NEWLINE_ANCHOR)

bool
ex_are_option(char letter, unsigned *flags)
{
	static const struct {
		char letter;
		unsigned clear, set;
	} options[] = {{'b', FORMS, EX_ARE_BASIC}, {'c', EX_ARE_ICASE, 0},
	    {'e', FORMS, EX_ARE_EXTENDED}, {'i', 0, EX_ARE_ICASE},
	    {'m', 0, NEWLINE}, {'n', 0, NEWLINE},
	    {'p', NEWLINE, EX_ARE_NEWLINE_STOP}, {'q', FORMS, EX_ARE_LITERAL},
	    {'s', NEWLINE, 0}, {'t', EX_ARE_EXPANDED, 0},
	    {'w', NEWLINE, EX_ARE_NEWLINE_ANCHOR}, {'x', 0, EX_ARE_EXPANDED}};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		if (options[i].letter != letter)
			continue;
		*flags = (*flags & ~options[i].clear) | options[i].set;
		return true;
	}
	return false;
}

/* Reads "***=", "***:" and "(?letters)" at the start of a pattern. */
static void
embedded_options(struct parser *x)
{
	unsigned *flags = &x->p->flags;

	if (eat(x, "***="))
		ex_are_option('q', flags);
	else if (eat(x, "***:"))
		*flags &= ~(unsigned)FORMS;
	else if (sees(x, "***?"))
		fail(x, "invalid regexp (reg version 0.8)");
	else if (sees(x, "***") && x->s.len > 3)
		fail(x, BAD_OPERAND);
	if (!is_advanced(x) || !sees(x, "(?") || x->s.len < 3 ||
	    !ex_are_in_class(ARE_ALPHA, (uint8_t)x->s.p[2], 0))
		return;
	x->s = str_skip(x->s, 2);
	while (x->s.len && ex_are_option(x->s.p[0], flags))
		next_char(x);
	if (!eat(x, ")"))
		fail(x, "invalid embedded option");
}

const char *
ex_are_parse(struct are_program *p, struct str pattern)
{
	struct parser x = {.p = p, .s = pattern};

	if (pattern.len > ARE_PATTERN_MAX)
		return ARE_TOO_COMPLEX;
	if (!has_flag(&x, EX_ARE_LITERAL))
		embedded_options(&x);
	else if (has_flag(&x, EX_ARE_EXPANDED | NEWLINE))
		return "invalid argument to regex function";
	if (!has_flag(&x, EX_ARE_LITERAL)) {
		p->root = alternatives(&x);
		return x.error;
	}
	p->root = new_node(&x, ARE_SEQUENCE, 0);
	while (x.s.len)
		adopt(&x, p->root, char_node(&x, next_char(&x)));
	return x.error;
}
