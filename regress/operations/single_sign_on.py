#!/usr/bin/python3
"""Chromium signs in to the web UI at an identity provider, which is a mock."""
import contextlib
import os
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "cluster"))
import lib  # noqa: E402
from authentication_lib import ADMIN, server  # noqa: E402
from browser import Browser  # noqa: E402
from claims import claim, equal  # noqa: E402
from identity_provider import Provider  # noqa: E402


def go_to_provider(page, role):
    page.type("[name=username]", role)
    page.click("button", "Use the identity provider")


@claim
def the_provider_signs_a_role_in_and_a_foreign_link_does_not():
    http = lib.free_ports()
    with server() as s, contextlib.closing(Provider(s.path("provider"))) as p, \
            contextlib.closing(Browser("http://127.0.0.1:%d/" % http)) as page:
        rules = ADMIN + 'host all ann,bob all oauth %s scope="openid db" client_id=ui\n'
        s.start("--hba-file=" + s.write("hba", rules % p.options),
                "--http-listen=127.0.0.1:%d" % http)
        s.sql("create role ann login superuser; create role bob login")
        page.driver.execute_cdp_cmd("Security.setIgnoreCertificateErrors",
                                    {"ignore": True})
        page.driver.get(page.origin + "ui/#activity")
        go_to_provider(page, "ann")
        page.sees("h1", "Activity")
        equal((page.texts(".account b"), page.driver.current_url),
              (["ann"], page.origin + "ui/#activity"))
        page.click("button", "Sign out")
        equal(page.script("return sessionStorage.length"), 0, "stored items")

        go_to_provider(page, "postgres")
        page.sees("[role=alert]", "no identity provider")
        go_to_provider(page, "bob")
        page.sees("[role=alert]", "bearer authentication failed")
        p.user = None
        go_to_provider(page, "ann")
        page.sees("[role=alert]", "access_denied")

        p.user, unused = "ann", dict(p.codes)
        page.driver.get(p.authorize({"redirect_uri": page.origin + "ui/",
                                     "state": "foreign"}))
        page.sees("h1", "Sign in")
        equal((len(p.codes), page.driver.current_url),
              (len(unused) + 1, page.origin + "ui/"))
        equal(page.errors(), [], "the browser's console")


lib.main()
