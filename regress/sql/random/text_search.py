#!/usr/bin/python3
"""Compares text search with PostgreSQL 15 on random documents and queries.

Both databases need the encoding UTF8 and the same locale. Each difference is printed
as a statement with both results."""
import argparse
import gzip
import random
import sys

import psycopg2

PIECES = ("a b e x ab com org E1 12 3 0 é Zü “ — Ж the running script style http - - "
          ". . .. / / _ @ : :// ~ + & ; # < > </ /> <!-- --> <?x <!D \" ' = ? , ( "
          "a.com a-b 1.2 e-5 &#x :80").split() + [" "] * 5
WORDS = "cat cats dog dogs do the of a run running bird big-dog 12 a.com/x <i>".split()
LEXEMES = ["a", "ab", "abc", "b", "c", "d"]
SYNTAX = "a b the cat-s or OR - ! & | <-> <2> < ( ) : :* :A :1 ,2B \" ' \\".split()
LANGUAGES = ("simple arabic armenian basque catalan danish dutch english finnish "
             "french german greek hindi hungarian indonesian irish italian lithuanian "
             "nepali norwegian portuguese romanian russian serbian spanish swedish "
             "tamil turkish yiddish").split()


def quote(text):
    return "'%s'" % text.replace("'", "''")


class Cases:
    """Each public method returns an expression."""

    def __init__(self, seed, corpus):
        self.r = random.Random(seed)
        self.corpus = corpus

    def _text(self, pieces, most, between=""):
        return quote(between.join(self.r.choices(pieces, k=self.r.randint(0, most))))

    def _prose(self):
        if not self.corpus:
            return self._text(WORDS + [",", "."], 80, " ")
        at = self.r.randrange(len(self.corpus))
        return quote(self.corpus[at:at + 1000])

    def _tree(self, words, depth):
        r = self.r
        if not depth or r.random() < 0.25:
            return r.choice(words) + r.choice([""] * 6 + [":*", ":A", ":BD", ":*C"])
        if r.random() < 0.2:
            return "!" + self._tree(words, depth - 1)
        return "(%s %s %s)" % (
            self._tree(words, depth - 1), r.choice("& & | | <-> <-> <2> <0>".split()),
            self._tree(words, depth - 1))

    def _query(self, depth=3):
        return quote(self._tree(LEXEMES, depth)) + "::tsquery"

    def _vector(self):
        r = self.r
        return quote(" ".join(
            r.choice(LEXEMES) + (":%d%s" % (r.randint(1, 9), r.choice("  ABC"))
                                 if r.random() < 0.93 else "")
            for _ in range(r.randint(0, 10)))) + "::tsvector"

    def tokens(self):
        return "array(select t::text from ts_parse('default', %s) t)" % self._text(
            PIECES, 12)

    def document(self):
        return "to_tsvector('%s', %s)" % (
            self.r.choice(LANGUAGES + ["english"] * 30), self._prose())

    def syntax(self):
        return self.r.choice([
            "%s::tsquery", "%s::tsvector", "to_tsquery('english', %s)",
            "websearch_to_tsquery('english', %s)", "plainto_tsquery('english', %s)",
            "phraseto_tsquery('english', %s)"]) % self._text(SYNTAX + [" "] * 12, 9)

    def stop_words(self):
        return "to_tsquery('english', %s)" % quote(self._tree(WORDS[:-1], 4))

    def match(self):
        return "%s @@ %s" % (self._vector(), self._query(4))

    def rank(self):
        return "%s(%s%s, %s, %d)" % (
            self.r.choice(["ts_rank", "ts_rank_cd"]),
            self.r.choice(["", "'{0.3, -1, 0.9, 0.05}', "]), self._vector(),
            self._query(2), self.r.choice([0, self.r.randrange(64)]))

    def headline(self):
        r = self.r
        least = r.randint(1, 6)
        return ("ts_headline('english', %s, to_tsquery('english', %s), 'MinWords=%d, "
                "MaxWords=%d, ShortWord=%d, MaxFragments=%d, HighlightAll=%s')") % (
            self._text(WORDS + [",", "other", "words", "between"] * 4, 50, " "),
            quote(self._tree(WORDS[:-1], 2)), least, least + r.randint(1, 8),
            r.randint(0, 4), r.choice([0, 0, 1, 3]), r.random() < 0.1)

    def vectors(self):
        return ("(select (x || y, x < y, x = y, tsvectorsend(x), ts_filter(x, '{a}'), "
                "setweight(x, 'b', '{a,c}')) from (select %s x, %s y) t)") % (
            self._vector(), self._vector())

    def queries(self):
        return ("(select (x <-> y, x < y, x = y, x @> y, querytree(x), tsquerysend(x)) "
                "from (select %s x, %s y) t)") % (self._query(2), self._query(2))

    def rewrite(self):
        return "ts_rewrite(%s, %s, %s)" % (
            self._query(4), self._query(1),
            self.r.choice([self._query(1), "''::tsquery"]))


def answer(connection, expression):
    del connection.notices[:]
    with connection.cursor() as cursor:
        try:
            cursor.execute("select (%s)::text" % expression)
        except psycopg2.DatabaseError as e:
            return e.pgcode, e.diag.message_primary
        return cursor.fetchone()[0], [n.split("\n")[0] for n in connection.notices]


def main():
    kinds = [name for name in vars(Cases) if not name.startswith("_")]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("skaidb", help="connection string of skaidb")
    parser.add_argument("postgres", help="connection string of PostgreSQL")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=1000, help="cases of each kind")
    parser.add_argument("--kind", action="append", choices=kinds)
    parser.add_argument("--corpus", help="a gzipped text to take documents from")
    args = parser.parse_args()
    corpus = ""
    if args.corpus:
        with gzip.open(args.corpus, "rt", encoding="latin-1") as f:
            corpus = f.read(8 << 20)
    servers = [psycopg2.connect(dsn) for dsn in (args.skaidb, args.postgres)]
    for server in servers:
        server.autocommit = True
    cases, failed = Cases(args.seed, corpus), False
    for kind in args.kind or kinds:
        wrong = []
        for _ in range(args.count):
            expression = getattr(cases, kind)()
            ours, theirs = (answer(server, expression) for server in servers)
            if ours != theirs:
                wrong.append("select %s;\n  skaidb     %s\n  PostgreSQL %s" % (
                    expression, ours, theirs))
        print("%s: %d of %d differ" % (kind, len(wrong), args.count),
              *sorted(wrong, key=len)[:5], sep="\n")
        failed = failed or bool(wrong)
    return failed


sys.exit(main())
