#!/usr/bin/python3
"""The web UI in Chromium, against three nodes."""
import os
import sys
import threading
import time

from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "..", "cluster"))
import lib  # noqa: E402
from browser import Browser  # noqa: E402
from claims import check, claim, equal, wait_for  # noqa: E402
from copy_input import Input  # noqa: E402

PASSWORD = "pä:ss wörd"
MARKUP = "<img src=x onerror=alert(1)><i>'&amp;"
MARKER = "→ moving"
TABLES = "[aria-label=Tables] tbody tr"
cluster = page = None


def sign_in(role="postgres", password=PASSWORD):
    if page.texts("nav"):
        page.click("button", "Sign out")
    page.type("[name=username]", role)
    page.type("[name=password]", password, Keys.ENTER)


def tab(title):
    page.click("nav a", title)
    page.sees("h1", title)


def run(sql):
    page.script("arguments[0].value = arguments[1]", page.find("textarea"), sql)
    page.find("textarea").send_keys(Keys.CONTROL, Keys.ENTER)


def confirm(verb, *outcome):
    page.click("dialog button", verb)
    page.sees("dialog .notice.good", *outcome)
    page.click("dialog button", "Close")


def sessions_running(sql):
    return cluster.query("select count(*) from pg_stat_activity where "
                         "state = 'active' and query = %s", (sql,))[0][0]


def before():
    global cluster, page
    if not cluster:
        http = lib.free_ports()
        cluster = lib.Cluster(gateways=1, options=("--http-port", str(http)))
        cluster.wait_voters(3)
        cluster.query("alter role postgres password %s", (PASSWORD,))
        page = Browser("http://127.0.0.1:%d/" % http)
    for node in cluster.nodes:
        if not node.alive():
            node.start()
    page.driver.get(page.origin + "ui/")
    page.find("h1")
    if page.texts(".account b") != ["postgres"]:
        sign_in()
    page.sees("h1", "Overview")


def after():
    equal(page.errors(), [], "the browser's console")
    urls = page.requests()
    check(urls, "no request was recorded")
    equal([url for url in urls if not url.startswith(page.origin)], [],
          "requests to other origins")
    equal(page.script("return document.querySelectorAll("
                      "'i, img:not([src=\"logo.svg\"])').length"), 0,
          "elements made from names or values")


@claim
def only_the_right_password_signs_in_and_a_link_opens_its_tab():
    sign_in(password="wrong")
    page.sees("[role=alert]", "password")
    equal(page.texts("nav"), [], "tabs before signing in")
    page.driver.get(page.origin + "ui/#activity")
    sign_in()
    page.sees("h1", "Activity")
    page.driver.refresh()
    page.sees("h1", "Activity")
    page.click("button", "Sign out")
    page.sees("h1", "Sign in")
    equal(page.script("return sessionStorage.length"), 0, "stored items")


@claim
def a_role_without_privileges_is_told_so_and_leaves_with_its_password():
    cluster.query("create role plain login password 'plain'")
    sign_in("plain", "plain")
    tab("Admin")
    page.sees(".notice", "need a superuser")
    page.sees("[aria-label=Settings] .notice", "42501")
    check(not page.find(".action button").is_enabled(), "an action is offered")
    cluster.query("alter role plain password 'other'")
    page.sees(".login .notice", "no longer accepts")


@claim
def the_shards_of_ordered_and_hashed_tables_are_listed() -> None:
    for kind in "range", "hash":
        cluster.query(f"create table by_{kind} (id text primary key) "
                      f"with (sharding = '{kind}'); "
                      f"insert into by_{kind} values ('<i>a'), ('<i>b')")
    cluster.query("select skaidb.split('by_range', 2)")
    tab("Data")
    page.sees("[aria-label=Shards] tbody tr", "by_range", "<i>b", "skai1")
    page.sees("[aria-label=Shards] tbody tr", "by_hash", "hash slot 16", "skai1")
    cluster.query("drop table by_range, by_hash")


@claim
def a_lost_node_shows_and_a_move_to_it_is_marked_until_it_ends():
    page.sees("#health", "All 3 nodes are up")
    cluster.query("create table mover (id int primary key) "
                  "with (nodes = ['skai1'])")
    cluster.query("insert into mover select generate_series(1, 20)")
    cluster.nodes[2].kill()
    page.sees(".node", "skai3", "down")
    page.sees("#health", "skai3")
    page.sees(".figures", "2 of 3")
    tab("Data")
    check(MARKER not in page.sees(TABLES, "mover", "pinned to skai1", "20"),
          "a table at rest is marked")
    cluster.query("alter table mover set (nodes = ['skai3'])")
    page.sees(TABLES, "mover", MARKER, "waiting for skai3")
    page.find(TABLES + " progress")
    polls = []
    page.wait(lambda: polls.extend(url for url in page.requests()
                                   if url.endswith("/tables"))
              or len(polls) >= 5, "the tab polls")
    check(MARKER in page.sees(TABLES, "mover"), "the marker did not stay")
    cluster.nodes[2].start()
    wait_for(lambda: cluster.query("select not transition from skaidb.tables "
                                   "where name = 'mover'")[0][0], 60,
             "the move ends")
    ended = time.monotonic()
    page.wait(lambda: MARKER not in page.sees(TABLES, "mover"),
              "the marker goes")
    print("   the marker went %.1f s after the move ended"
          % (time.monotonic() - ended))
    page.wait(lambda: page.find(".holders").get_attribute("aria-label")
              == "skai1: 0%, skai2: 0%, skai3: 100%", "skai3 has all rows and is up")
    cluster.query("drop table mover")


@claim
def a_finalized_move_names_the_missing_replicas():
    cluster.query("create table fin (id int primary key) "
                  "with (nodes = ['skai1'])")
    cluster.nodes[2].kill()
    cluster.query("alter table fin set (nodes = ['skai1', 'skai2', 'skai3'])")
    tab("Data")
    page.sees(TABLES, "fin", MARKER)
    wait_for(lambda: not cluster.refusal(
        "alter table fin set (placement_finalized = true)"), 60, "finalized")
    check(MARKER not in page.sees(TABLES, "fin", "missing on skai3"),
          "a finalized table is marked as moving")
    page.sees(TABLES, "fin", "nothing", "intended: a node")
    cluster.nodes[2].start()
    page.sees(TABLES, "fin", "in place")


@claim
def a_dropped_table_is_one_click_from_the_overview():
    cluster.query('create table "%s gone" (id int)' % MARKUP)
    cluster.query('drop table "%s gone"' % MARKUP)
    time, = cluster.query("select to_json(max(restore_to)) from skaidb.events")[0]
    tab("Overview")
    tab("Events")
    page.type("[type=search]", "drop table")
    page.sees("[aria-label=Events] tr", "DROP TABLE", MARKUP, "postgres", time)


@claim
def names_and_values_stay_text():
    cluster.query('create table "{0}" ("{0}" text primary key)'.format(MARKUP))
    cluster.query('insert into "%s" values (%%s)' % MARKUP, (MARKUP,))
    session = cluster.connect(application_name=MARKUP)
    session.cursor().execute("select %s", (MARKUP,))
    tab("Data")
    page.type("[type=search]", "<img")
    page.wait(lambda: page.texts(TABLES + " b") == [MARKUP], "one table")
    page.sees(".legend", MARKUP)
    after()
    tab("Activity")
    page.sees("[aria-label=Sessions] tr", MARKUP, "select")
    after()
    tab("SQL console")
    run('select * from "%s"' % MARKUP)
    page.sees("#output th", MARKUP)
    equal(page.texts("#output td"), [MARKUP])
    after()
    run('select "%s"' % MARKUP)
    page.sees("#output .notice", MARKUP, "42703")
    session.close()


@claim
def the_console_shows_exact_values_errors_and_history():
    cluster.query("create database other")
    tab("SQL console")
    run("select 9007199254740993, 1.10, null::text, 'NULL', ''; select 'two'")
    page.sees("#output td", "two")
    equal(page.texts("#output td"),
          ["9007199254740993", "1.10", "NULL", "NULL", "", "two"])
    equal(page.texts("#output td:nth-child(3) .null"), page.texts(".null"))
    equal(len(page.texts(".null")), 1, "cells that are NULL")
    run("select '😀',\n  '😀', nope")
    page.sees("#output .notice", "42703", "Line 2, column 8")
    equal(page.texts("mark"), ["n"])
    page.sees("[name=database] option", "other")
    Select(page.find("[name=database]")).select_by_value("other")
    run("select current_database()")
    page.sees("#output td", "other")
    run("alter role postgres password '%s'" % PASSWORD)
    page.sees("#output .notice", "ALTER ROLE")
    equal(page.texts(".history button")[0], "select current_database()")


@claim
def the_console_draws_the_geometries_of_a_result():
    cluster.query("create extension if not exists postgis")
    tab("SQL console")
    run("select name, g::geometry from (values "
        "('lake', 'POLYGON((0 0,8 0,8 4,0 4,0 0),(1 1,2 1,2 2,1 1))'), "
        "('bend', 'CIRCULARSTRING(0 0,2 2,4 0)'), ('%s', 'MULTIPOINT Z(0 0 9,8 4 9)'), "
        "('far', 'SRID=3857;POINT(1 1)'), ('none', 'POINT EMPTY'), ('null', null)"
        ") v (name, g)" % MARKUP.replace("'", "''"))
    page.sees("#output header", "3 shapes", "0 0 to 8 4", "1 with another SRID")
    drawn = page.script(
        "return [...document.querySelectorAll('.map path')].map((path) => {"
        "const { x, y, width, height } = path.getBBox();"
        "return [path.textContent, ...[x, y, width, height].map(Math.round)]; })")
    equal(drawn, [["Row 1\nname: lake", 52, 16, 896, 448],
                  ["Row 2\nname: bend", 52, 240, 448, 224],
                  ["Row 3\nname: " + MARKUP, 52, 16, 896, 448]])
    page.click(".map button", "Zoom in")
    equal(page.find(".map svg").get_dom_attribute("viewBox"), "250 120 500 240")


@claim
def the_console_stops_an_endless_result_and_cancels_a_statement():
    tab("SQL console")
    Select(page.find("[name=limit]")).select_by_value("100")
    endless = """select n, ']"[\\' from generate_series(1, 1e12::bigint) n"""
    for sql in (endless, "select 1; " + endless):
        run(sql)
        page.sees("#output", "stopped reading")
        equal(len(page.texts("#output tbody tr")), 100)
        wait_for(lambda: not sessions_running(sql), 30, "the query ends")
    run("select generate_series(1, 101)")
    page.sees("#output", "First 100 of 101 rows")
    sleep = "select pg_sleep(600)"
    run(sleep)
    wait_for(lambda: sessions_running(sleep), 30, "the statement runs")
    page.click("button", "Cancel")
    page.sees("#output", "Cancelled")
    wait_for(lambda: not sessions_running(sleep), 30, "the statement ends")


@claim
def a_lock_wait_names_its_blocker_which_can_be_terminated():
    cluster.query("create table locked (id int primary key, n int)")
    cluster.query("insert into locked values (1, 0)")
    holder, waiter = cluster.connect(), cluster.connect()
    holder.cursor().execute("begin; update locked set n = 1 where id = 1")
    update = threading.Thread(
        target=waiter.cursor().execute, daemon=True,
        args=("update locked set n = n + 2 where id = 1",))
    update.start()
    tab("Activity")
    waits = "[aria-label='Lock waits'] tbody "
    pid = str(holder.get_backend_pid())
    page.sees(waits + "td:first-child", str(waiter.get_backend_pid()))
    page.sees(waits + "td:last-child", pid, "idle in transaction")
    page.sees(waits + "td", "row of locked")
    page.click(waits + "button", "Terminate")
    page.sees("dialog h2", pid)
    check(update.is_alive(), "the blocker ended without a confirmation")
    confirm("Terminate", pid)
    update.join(30)
    equal(cluster.query("select n from locked"), [(2,)])
    page.sees("[aria-label='Lock waits']", "No session is waiting")
    page.sees("[aria-label='Jobs']", "No job is running")
    holder.close()
    waiter.close()


@claim
def a_copy_and_a_load_show_their_progress():
    def pieces():
        # The client holds back the last block of 8 kB.
        yield "1\n" * 700 + "2" + " " * 30000
        page.sees("[aria-label='Copies'] tr", "COPY FROM", "copied", "700")
        yield "\n"

    def load():
        cluster.query("create table made as select n, case when n = 2 then"
                      " pg_advisory_xact_lock(9)::text end from copied order by n")

    cluster.query("create table copied (n int)")
    tab("Activity")
    cursor = cluster.connect().cursor()
    cursor.copy_expert("copy copied from stdin", Input(pieces()))
    page.sees("[aria-label='Copies']", "No COPY is running")
    cursor.execute("select pg_advisory_lock(9)")
    loading = threading.Thread(target=load, daemon=True)
    loading.start()
    page.sees("[aria-label='Jobs'] tr", "CREATE TABLE AS", "700")
    cursor.connection.close()
    loading.join(30)
    page.sees("[aria-label='Jobs']", "No job is running")


@claim
def charts_get_points():
    cluster.query("create table charted (n serial primary key)")
    tab("Metrics")

    def drawn():
        cluster.query("insert into charted default values")
        cluster.refusal("select 1 / 0")
        return page.script("""
            const charts = [...document.querySelectorAll('.chart')];
            return charts.length && charts.every(
                (chart) => chart.querySelector('.line[d*=L]'))""")
    page.wait(drawn, "every chart has a line")
    page.sees(".chart", "Statements per second", "insert")
    page.sees(".chart", "Errors per second", "class 22")
    equal(page.driver.execute_async_script("""
        import('./prometheus.js').then(({parse, quantile, rate}) => {
          const at = (time, a, b, c) => parse(`h{le="1"} ${a}\\nh{le="3"} ${b}
h{le="+Inf"} ${c}\\nn ${c}`, time, ['h', 'n']);
          const [x, y] = [at(0, 5, 5, 5), at(2000, 7, 13, 15)];
          arguments[0]([0.1, 0.5, 0.99].map((q) => quantile(x, y, 'h', q)).concat(
            [quantile(x, x, 'h', 0.5), rate(x, y, 'n'), rate(y, x, 'n')]));
        })"""), [0.5, 2, 3, None, 5, None], "quantiles and rates")
    tab("Statements")
    Select(page.find("[name=period]")).select_by_value("all")
    page.sees("[aria-label='Top statements'] header", "since the counters")
    cluster.query("select pg_stat_statements_reset()")
    cluster.query("insert into charted default values")
    page.sees("[aria-label='Top statements'] tr", "insert into charted")


@claim
def failures_finished_jobs_and_the_last_day_are_shown():
    cluster.query('create table "%s twice" as select 1 as n from generate_series(1, 2)'
                  % MARKUP)
    cluster.query('create index plain on "%s twice" (n)' % MARKUP)
    for _ in range(3):
        cluster.refusal('create unique index strict on "%s twice" (n)' % MARKUP)
    tab("Statements")
    page.sees("[aria-label='Failing statements'] tr", MARKUP, "23505", "postgres",
              "\t3\t")
    tab("Activity")
    page.sees("[aria-label='Finished jobs'] tr", "plain", MARKUP, "completed")
    page.sees("[aria-label='Finished jobs'] tr", "strict", "failed with 23505")
    page.driver.get(page.origin + "ui/#console")
    stored = "select from skaidb.metrics_history where errors > 0"
    wait_for(lambda: cluster.query(stored), 150, "the minute is stored", pause=1)
    tab("Metrics")
    Select(page.find("[name=period]")).select_by_value("day")
    page.sees(".chart", "Nodes down", "peak")
    page.sees(".chart", "Disk space in use", "fullest node", "B")
    check(page.find(".chart .line").get_attribute("d"), "the chart has no point")
    Select(page.find("[name=period]")).select_by_value("live")
    page.sees(".chart", "Latency by kind")


@claim
def an_action_runs_only_after_a_confirmation_that_names_its_target():
    tab("Admin")
    page.sees("[aria-label=Settings] tr", "http_listen")
    page.sees("[name=node] option", "skai2")
    Select(page.find("[name=node]")).select_by_value("2")
    page.click("button", "Remove…")
    page.sees("dialog h2", "Remove node skai2")
    page.driver.switch_to.active_element.send_keys(Keys.ENTER)
    page.wait(lambda: not page.texts("dialog"), "Enter goes back")
    page.click("button", "Drain…")
    page.sees("dialog h2", page.origin.split("/")[2])
    equal([url for url in page.requests() if "/admin/" in url], [],
          "actions before a confirmation")
    confirm("Drain", "draining")
    page.click("button", "Resume…")
    confirm("Resume", "accepts clients")
    page.click("button", "Reclaim…")
    confirm("Reclaim", "copies kept")
    page.click("button", "Repair…")
    confirm("Repair", "differences: 0")
    equal(cluster.members()[2][1], "up")


@claim
def a_node_is_added_and_removed():
    node = cluster.new_node(4)
    cluster.nodes.append(node)
    node.start()
    wait_for(node.listens, 30, "the new node listens")
    tab("Admin")
    page.sees("[name=node] option", "skai1")
    page.type("[name=address]", node.option("listen"))
    page.type("[name=alias]", "guest", Keys.ENTER)
    page.sees("dialog h2", "guest", node.option("listen"))
    confirm("Add node", "is a member")
    option = page.sees("[name=node] option", "guest")
    Select(page.find("[name=node]")).select_by_visible_text(option)
    page.click("button", "Remove…")
    confirm("Remove node", "guest")
    node.wait_end(120)
    cluster.nodes.remove(node)
    equal(sorted(cluster.members()), [1, 2, 3])


@claim
def a_gateway_that_stops_answering_is_reported_until_it_returns():
    page.sees(".node", "skai1")
    cluster.gateways[0].kill()
    page.sees("[role=alert]", "does not answer", "last answer")
    equal(page.texts("#health .notice"), [], "health without an answer")
    cluster.gateways[0].start()
    page.wait(lambda: not page.texts("[role=alert]"), "the alert goes")


if __name__ == "__main__":
    try:
        lib.main(before, after)
    finally:
        if page:
            page.close()
