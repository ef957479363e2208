#!/usr/bin/python3
"""Logins with the tokens of an identity provider, which is a mock."""
import concurrent.futures
import contextlib
import hashlib
import hmac
import http.client
import json
import time

from lib import free_ports, main
from authentication_lib import (ADMIN, answer, expect_fatal, fails, receive, rows,
                                sasl_first, server, startup)
from claims import check, claim, equal, wait_for
from identity_provider import Provider, base64url, public_jwk

REFUSED = "OAuth bearer authentication failed for user"


@contextlib.contextmanager
def serving(*rules, ident=""):
    """In the rules, {} stands for the options that name the provider."""
    with server() as s, contextlib.closing(Provider(s.path("provider"))) as p:
        s.http = free_ports(1)
        text = ADMIN + "".join(rule.format(p.options, url=p.url, dir=s.dir) + "\n"
                               for rule in rules)
        s.start("--hba-file=" + s.write("hba", text),
                "--ident-file=" + s.write("ident", ident),
                "--http-listen=127.0.0.1:%d" % s.http, "--http-auth=on")
        s.sql("create role ann login password 'secret' in role pg_monitor; create "
              "role bob login")
        yield s, p


def ask(s, path, body=None, **headers):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", s.http,
                                                       timeout=60)) as c:
        c.request("GET" if body is None else "POST", path, body and json.dumps(body),
                  {"Content-Type": "application/json",
                   **{name.replace("_", "-"): value for name,
                      value in headers.items()}})
        response = c.getresponse()
        return response.status, response.read().decode()


def as_bearer(s, path, token, role="ann", body=None):
    return ask(s, path, body, Authorization="Bearer " + token, Skaidb_Role=role)


def forged(p, header, sign):
    signed = base64url(json.dumps(header).encode()) + "." + p.token().split(".")[1]
    return signed + "." + base64url(sign(signed.encode()))


@claim
def every_accepted_algorithm_logs_in():
    with serving("host all all all jwt {}") as (s, p):
        for curve in ("P-256", "P-384", "P-521"):
            p.add_key(curve, curve)
        for key, algorithm in [("first", kind + bits) for kind in ("RS", "PS")
                               for bits in ("256", "384", "512")] + [
                ("P-256", "ES256"), ("P-384", "ES384"), ("P-521", "ES512")]:
            s.admits("ann", password=p.token(key, algorithm))
            s.admits("ann", password=p.token(key, algorithm, header={}))
        s.admits("ann", password=p.token(aud=["other", "skaidb"], exp=time.time() - 5,
                                         nbf=time.time() + 30,
                                         groups=["g" * 20] * 1000))
        equal(s.sql("select system_user()", "ann", host="127.0.0.1",
                    password=p.token()),
              [("jwt:ann",)])
        equal(p.requests, ["/.well-known/openid-configuration", "/keys"])


@claim
def each_fault_of_a_token_keeps_it_out():
    with serving('host all all all jwt {} scope="openid db"') as (s, p):
        p.add_key("unknown", publish=False)
        p.add_key("short", 1024)
        p.add_key("for encryption", use="enc")
        p.add_key("only PS256", alg="PS256")
        p.published.append({"kty": "oct", "kid": "shared", "k": base64url(b"k" * 32)})
        good, foreign = p.token(), public_jwk(p.keys["unknown"])
        head, _, signature = good.split(".")
        tokens = {
            "another issuer": [p.token(iss=p.url + "/"), p.token(iss=None)],
            "another audience": [p.token(aud="skaid"), p.token(aud=None),
                                 p.token(aud=[["skaidb"]])],
            "has expired": [p.token(exp=time.time() - 61)],
            "has no expiry": [p.token(exp=None), p.token(exp="never")],
            "not valid yet": [p.token(nbf=time.time() + 600), p.token(nbf="now")],
            "lacks the scope": [p.token(scope="openid dba"), p.token(scope=None)],
            "no usable claim": [p.token(sub=None), p.token(sub=""), p.token(sub=7)],
            "no JSON object": [p.token(sub="ann\0")],
            "has authenticated as": [p.token(sub="bob"), p.token(sub="Ann")],
            "signature is wrong": [
                ".".join((head, p.token(sub="ann", admin=1).split(".")[1], signature)),
                good[:-8], p.token("unknown", header={"kid": "first"}),
                p.token("unknown", header={"jwk": foreign, "jku": p.url + "/other"})],
            "no key for the token": [p.token(name) for name in (
                "unknown", "short", "for encryption", "only PS256")],
            "algorithm is not accepted": [
                forged(p, {"alg": "none"}, lambda _: b"x"),
                forged(p, {"alg": "HS256", "kid": "shared"},
                       lambda data: hmac.new(b"k" * 32, data,
                                             hashlib.sha256).digest())],
            "critical extension": [p.token(header={"crit": ["x"], "x": 1})],
            "wrong length": [forged(p, {"alg": "ES256"}, lambda _: b"x")],
            "no signed JSON web token": [
                "secret", "..", good + ".", good.rsplit(".", 1)[0] + ".", good + "=",
                base64url(b"[" * 30000) + ".a.a"]}
        for reason, faulty in tokens.items():
            for token in faulty:
                before = s.log().count(reason)
                s.refuses(REFUSED, "ann", password=token)
                wait_for(lambda: s.log().count(reason) > before, 20, reason)
        s.admits("ann", password=p.token(scope=None, scp=["db", "openid"]))
        s.refuses('role "eve" does not exist', "eve", password=p.token(sub="eve"))
        check(signature[:20] not in s.log() and "/other" not in p.requests, p.requests)


@claim
def a_map_turns_a_verified_address_into_a_role():
    with serving("host all all all jwt {} claim=email map=staff",
                 ident="staff /^(.*)@example\\.test$ \\1\n") as (s, p):
        s.admits("bob", password=p.token(email="bob@example.test", email_verified=True))
        s.admits("bob", password=p.token(email="bob@example.test"))
        for claims in ({"email": "bob@example.test", "email_verified": False},
                       {"email": "bob@example.test", "email_verified": "false"},
                       {"email": "bob@other.test"}, {"sub": "bob"}):
            s.refuses(REFUSED, "bob", password=p.token(**claims))


def begin_oauth(s, message):
    sock = s.socket()
    sock.sendall(startup(b"ann"))
    equal(receive(sock), b"\0\0\0\x0aOAUTHBEARER\0\0")
    sock.sendall(sasl_first(b"OAUTHBEARER", message))
    return sock


@claim
def oauth_names_the_provider_and_then_takes_its_token():
    with serving('host all all all oauth {} scope="openid db"') as (s, p):
        for value, failures in ((b"", 0), (b"Bearer wrong", 1)):
            sock = begin_oauth(s, b"n,,\1auth=" + value + b"\1\1")
            equal(json.loads(receive(sock)[4:]), {
                "status": "invalid_token", "scope": "openid db",
                "openid-configuration": p.url + "/.well-known/openid-configuration"})
            sock.sendall(answer(b"\1"))
            expect_fatal(sock, b"28000", REFUSED.encode())
            equal(s.log().count("event=login_failed"), failures)
        token = p.token().encode()
        with begin_oauth(s, b"n,,\1host=x\1auth=bearer  " + token + b"\1\1") as sock:
            equal(receive(sock), b"\0\0\0\0")
        for message in (b"", b"p=x,,\1auth=\1\1", b"n,a=bob,\1auth=\1\1", b"n,,\1\1",
                        b"n,,\1auth=\1", b"n,,\1auth=\1auth=\1\1", b"n,,\1auth=\1\1x",
                        b"n,,\1auth=Basic " + token + b"\1\1"):
            expect_fatal(begin_oauth(s, message), b"08P01")


@claim
def an_issuer_may_end_in_a_slash_or_name_its_description():
    rule = "host all ann all oauth {} issuer=%s/\n"
    known = "/.well-known/openid-configuration"
    with serving(rule % "{url}") as (s, p):
        p.description["issuer"] += "/"
        with begin_oauth(s, b"n,,\1auth=\1\1") as sock:
            equal(json.loads(receive(sock)[4:])["openid-configuration"],
                  p.url + "/" + known)
        equal(as_bearer(s, "/cluster", p.token(iss=p.url + "/"))[0], 200)
    with serving("host all ann all jwt {} issuer={url}" + known) as (s, p):
        s.admits("ann", password=p.token())


@claim
def a_new_key_is_fetched_but_unknown_ones_cause_no_flood():
    with serving("host all all all jwt {}") as (s, p):
        p.add_key("never", "P-256", publish=False)
        began = time.monotonic()
        s.admits("ann", password=p.token())
        old = p.token()
        p.published.clear()
        p.add_key("second")
        for i in range(200):
            s.refuses(REFUSED, "ann",
                      password=p.token("never", "ES256", {"kid": str(i)}))
        wait_for(lambda: as_bearer(s, "/config", p.token("second"))[0] != 401, 60,
                 "the new key counts", pause=0.2)
        check(p.requests.count("/keys") <= 1 + (time.monotonic() - began) / 10,
              p.requests)
        s.refuses(REFUSED, "ann", password=old)
        p.published.clear()
        p.add_key("second")
        wait_for(lambda: as_bearer(s, "/config", p.token("second"))[0] != 401, 60,
                 "a new key with the same id counts", pause=0.2)


@claim
def a_provider_that_hangs_admits_nobody_and_delays_nobody_else():
    with serving('host all ann all jwt {}',
                 'host all bob all jwt {} jwks="{url}/keys"') as (s, p):
        s.admits("bob", password=p.token(sub="bob"))
        p.answering.clear()
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            logins = [pool.submit(s.refuses, "provider is not available", "ann",
                                  password=p.token(),
                                  connect_timeout=60) for _ in range(30)]
            wait_for(lambda: "/.well-known/openid-configuration" in p.requests, 30,
                     "it is asked")
            s.admits("bob", password=p.token(sub="bob"))
            s.sql("select 1")
            check(not any(login.done() for login in logins), "a login did not wait")
            equal(as_bearer(s, "/cluster", p.token())[0], 503)
            for login in logins:
                login.result()
        check("event=provider_failed" in s.log(), s.log())
        p.answering.set()
        wait_for(lambda: as_bearer(s, "/cluster", p.token())[0] == 200, 60,
                 "it recovers", 0.2)


@claim
def only_the_provider_itself_can_supply_keys():
    with serving('host all ann all jwt issuer="{url}" audience=skaidb',
                 'host all bob all jwt {}',
                 'host all all all jwt issuer=local audience=skaidb '
                 'jwks="{dir}/keys"') as (s, p):
        s.refuses("not available", "ann", password=p.token())
        check("certificate" in s.log() and not p.requests, s.log())
        p.description["issuer"] += "/tenant"
        s.refuses("not available", "bob", password=p.token(sub="bob"))
        check("describes another issuer" in s.log(), s.log())
        s.write("keys", json.dumps({"keys": p.published}))
        s.admits("postgres", password=p.token(sub="postgres", iss="local"))


@claim
def http_takes_a_token_and_not_the_password():
    with serving('host all all all oauth {} client_id=ui') as (s, p):
        s.sql('create role "é x" login')
        status, text = as_bearer(s, "/query", p.token(sub="é x"), "%C3%A9%20x",
                                 {"sql": "select system_user()"})
        equal((status, json.loads(text)["rows"]), (200, [["oauth:é x"]]))
        for path in ("/cluster", "/metrics"):
            equal(as_bearer(s, path, p.token())[0], 200, path)
            for token, role in (("secret", "ann"), (p.token(), "postgres"),
                                (p.token(), ""),
                                (p.token(), "ann%00"), (p.token(exp=1), "ann")):
                equal(as_bearer(s, path, token, role)[0], 401, path)
            equal(ask(s, path, Authorization="Basic YW5uOnNlY3JldA==")[0], 401, path)
        equal(as_bearer(s, "/metrics", p.token(sub="bob"), "bob")[0], 403)
        status, text = ask(s, "/sign-in/start", {"role": "ann"})
        equal((status, json.loads(text)["url"]),
              (200, p.url + "/authorize?response_type=code"
              "&client_id=ui&scope=openid&audience=skaidb"))
        wrong = {"role": "ann", "code": "c", "verifier": "v", "redirect_uri": "r"}
        equal(ask(s, "/sign-in/finish", wrong)[0], 401)
        equal(ask(s, "/sign-in/finish", wrong, Origin="http://other.test")[0], 403)
        equal(ask(s, "/sign-in/finish", {**wrong, "code": "!" * 5000})[0], 400)
        s.reload(ADMIN + "host all all all scram-sha-256\n")
        equal(ask(s, "/sign-in/start", {"role": "ann"})[0], 400)


@claim
def another_database_needs_the_same_rule():
    with serving("host postgres,same all all jwt {}",
                 "host scoped all all jwt {} scope=admin",
                 "host mapped all all jwt {} map=staff",
                 "host all all all scram-sha-256") as (s, p):
        for name in ("same", "scoped", "mapped", "other"):
            s.sql("create database " + name)
        with contextlib.closing(s.connect("ann", password=p.token())) as c:
            for name in ("scoped", "mapped", "other"):
                fails("requires a different authentication", rows, c, "use " + name)
            rows(c, "use same")


@claim
def a_rule_with_a_fault_is_not_loaded():
    with serving("host all all all jwt {} claim=email") as (s, p):
        equal(s.sql("select auth_method, options[2:3] from pg_hba_file_rules offset 1"),
              [("jwt", ["audience=skaidb", "claim=email"])])
        for options, error in (
                ("oauth issuer=https://id.test", '"issuer" and "audience"'),
                ("jwt issuer=http://id.test audience=a", "https://"),
                ("jwt issuer=i audience=a jwks=http://id.test", "https://"),
                ("jwt issuer=i audience=a jwks=/keys client_id=ui", "https://"),
                ("oauth %s delegate_ident_mapping=1" % p.options, "not supported"),
                ("trust audience=a", "oauth and jwt")):
            s.reload(ADMIN + "host all all all %s\n" % options, "reload_failed")
            check(error in s.sql("select error from pg_hba_file_rules offset 1")[0][0],
                  options)


main()
