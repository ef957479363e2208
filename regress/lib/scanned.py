"""Counts the rows that the node with this HTTP port scans for a statement."""
from urllib.request import ProxyHandler, build_opener


def rows_read(port, cur, sql):
    def scanned():
        url = "http://127.0.0.1:%d/metrics" % port
        with build_opener(ProxyHandler({})).open(url, timeout=10) as answer:
            return sum(float(x.split()[1]) for x in answer.read().decode().splitlines()
                       if x.startswith("skaidb_node_rows_scanned_total "))
    before = scanned()
    cur.execute(sql)
    return scanned() - before
