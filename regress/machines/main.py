"""A cluster on emulated machines loses power, and meets other faults of real machines.
Nothing acknowledged is lost, and the cluster returns without an operator."""
import contextlib
import os
import random
import time
from types import SimpleNamespace

from lib import RAISE_LEVEL, TOP, Workload, main
import machines
import slow_time
from bank import Bank, Lost
from claims import Failed, check, claim, equal, wait_for
from guest import DATA, Guest
from guest_cluster import (NODES, PREVIOUS, GuestCluster, image, output, package,
                           send)
from hosts import own_network

HOST = "10.0.0.100"
CUTS = int(os.environ.get("SKAIDB_CUTS", 26))
SLOW_PACE = 3
shared = None  # the bank of the last claim, whose cluster the next one may use


def discard(kind=None):
    global shared
    if shared:
        shared.cluster.__exit__(kind)
    shared = None


@contextlib.contextmanager
def banking(file_system, guests=NODES, commit="HEAD"):
    """Gives a deployed cluster and its running bank, and checks both afterwards."""
    global shared
    c = shared and shared.cluster
    if not c or (c.file_system, c.guest_names, c.commit) != (
            file_system, guests, commit):
        discard()
        c = GuestCluster(file_system, guests, commit)
        shared = Bank(c)
        # What the operator has just written must be on the disks.
        for guest in c.guests:
            guest.shell("sync -f /etc")
    try:
        with shared as bank:
            bank.wait_more()
            yield c, bank
        c.check_logs()
    except Exception as e:
        discard(type(e))
        raise


def recover(c, bank):
    bank.pace(SLOW_PACE)
    c.wait_whole()
    bank.wait_more()
    bank.check_nothing_lost()


def cut_power(guests, in_flush, chance):
    """Returns the number of unflushed writes on each data disk."""
    if in_flush:
        for guest in guests:
            guest.data_disk.stalls = True
        wait_for(lambda: any(g.data_disk.stalled for g in guests), 300, "a flush")
    for guest in guests:
        guest.cut_power()
    return [guest.lose_writes(chance) for guest in guests]


def survive_power_cuts(file_system):
    """Of each four cuts, two hit one guest. Then two hit all, and the second of these
    comes while the nodes recover from the first."""
    undone = 0
    with banking(file_system) as (c, bank):
        for cut in range(CUTS):
            began, kind = time.monotonic(), cut % 4
            victims = c.guests if kind >= 2 else [random.choice(c.guests)]
            in_flush = kind == 3 or random.random() < 0.75
            writes = cut_power(victims, in_flush, random.choice((0, 0.2, 0.5, 0.9)))
            undone += sum(writes)
            if kind < 2:
                bank.wait_more(2)
            bank.pace(SLOW_PACE)
            starts = sum(map(count_starts, victims))
            for guest in victims:
                guest.power_on()
            if kind == 2 and cut + 1 < CUTS:
                wait_for(lambda: sum(map(count_starts, victims)) > starts, 600,
                         "a node starts", 0.2)
            else:
                recover(c, bank)
            print("   cut %d of %s: unflushed writes %s, %.0f s" % (
                cut + 1, "+".join(g.name for g in victims), writes,
                time.monotonic() - began))
    check(undone, "no cut has met an unflushed write")


def count_starts(guest):
    return sum("Starting skaidb-storage" in line for line in guest.log())


def survive_a_full_disk(file_system):
    with banking(file_system) as (c, bank):
        bank.expected |= {"53100"}
        guest = random.choice(c.guests)
        seen, starts = len(guest.log()), count_starts(guest)
        # The reserve of a file system is open to root, so this leaves nothing.
        guest.shell(f"""cd {DATA}
            for size in 64M 1M 4K; do
                while fallocate -l $size filler.$((++n)); do :; done
            done
            test $(df --output=avail . | tail -1) -lt 1024""")
        wait_for(lambda: any("event=disk_full" in x for x in guest.log()[seen:]), 300,
                 "the node reports its full disk", 0.5)
        bank.wait_more()
        guest.shell(f"rm {DATA}/filler.*")
        recover(c, bank)
        equal(count_starts(guest), starts, "the node's starts")


@contextlib.contextmanager
def watching_reads(c):
    """Checks that no read is older than a value that a client has already seen."""
    balancer = SimpleNamespace(connect=c.connect, query=c.query, gateways=[None])
    load = Workload(balancer, writers=2, timeout="60s", watchers=2)
    try:
        load.wait_all_writers(300)
        yield load
    finally:
        load.stop()
    load.verify()
    check(all(watcher.reads for watcher in load.watchers), "a watcher read nothing")


def clock_error(guest):
    """The least by which its clock differs from this machine's, in seconds."""
    before = slow_time.now()
    read = float(guest.shell("date +%s.%N"))
    return max(before - read, read - slow_time.now(), 0)


@claim
def a_power_cut_loses_exactly_the_writes_that_were_not_flushed():
    discard()
    guest = Guest("node1", "10.0.0.1", image(), "ext4")
    write = "echo {0} | dd of=/dev/vdb bs=4k seek={1} conv=sync{2}\n".format
    try:
        guest.wait_booted()
        guest.shell(f"umount {DATA}; sysctl vm.dirty_writeback_centisecs=0")
        guest.shell(write("flushed", 9001, ",fsync") +
                    write("in the disk cache", 9002, " oflag=direct") +
                    "exec 3</dev/vdb; sleep infinity >/dev/null 2>&1 &\n" +
                    write("in the page cache", 9003, ""))
        read = "dd if=/dev/vdb bs=4k skip=9001 count=3 | tr -d '\\0'"
        equal(guest.shell(read), "flushed\nin the disk cache\nin the page cache\n")
        # The guest's kernel may pass the third write to the disk at any time.
        cached = {at // 4096 for at, _, _ in guest.data_disk.unflushed}
        equal(cached - {9003}, {9002}, "the pages in the disk's cache")
        cut_power([guest], False, 0)
        guest.power_on()
        guest.wait_booted()
        equal(guest.shell(read), "flushed\n")
    finally:
        guest.destroy()


@claim
def power_cuts_on_ext4_lose_nothing():
    survive_power_cuts("ext4")


@claim
def a_full_ext4_disk_loses_nothing():
    survive_a_full_disk("ext4")


@claim
def a_rebooted_guest_returns():
    with banking("ext4") as (c, bank):
        guest = random.choice(c.guests)
        seen, starts = len(guest.log()), count_starts(guest)
        guest.shell("systemctl start --no-block reboot.target")
        bank.pace(SLOW_PACE)
        wait_for(lambda: count_starts(guest) > starts, 600, "it boots again", 0.5)
        check(any("skaidb-storage.service: Deactivated successfully" in x
                  for x in guest.log()[seen:]), "the node did not stop cleanly")
        recover(c, bank)


@claim
def a_frozen_guest_returns_and_serves_no_stale_read():
    with banking("ext4") as (c, bank), watching_reads(c) as load:
        for with_clocks in (False, True):
            leader, = c.ask("select alias from skaidb.cluster "
                            "order by \"leading\" desc limit 1")[0]
            guest = c.machines[leader]
            guest.freeze(with_clocks)
            bank.wait_more(2)
            load.wait_more(10, 600)
            guest.resume()
            load.wait_more(10, 600)
            recover(c, bank)
        wait_for(lambda: clock_error(guest) == 0, 300, "NTP corrects the clock", 1)


@claim
def a_clock_that_steps_is_ignored():
    with banking("ext4") as (c, bank), watching_reads(c) as load:
        wrong = "select alias from skaidb.cluster where problem like '%clock%'"
        for guest, step in zip(c.guests, ("+1 day", "-1 minute")):
            guest.shell(f"systemctl stop systemd-timesyncd; date -s '{step}'")
            check(clock_error(guest) > 30, "the clock has not stepped")
            wait_for(lambda: c.ask(wrong) == [(guest.name,)], 300, "it is reported", 1)
            bank.wait_more(2)
            load.wait_more(10, 600)
            guest.shell("systemctl start systemd-timesyncd")
            wait_for(lambda: c.ask(wrong) == [], 300, "NTP corrects the clock", 1)
            recover(c, bank)


@claim
def a_build_that_skips_its_flushes_loses_commits():
    target = "storage/skaidb-storage"
    program = output(TOP + "/contrib/build", "mutations", target) + "/" + target
    with banking("ext4") as (c, bank):
        bank.pace(SLOW_PACE)
        for guest in c.guests:
            guest.receive(program, "/usr/bin/mutant")
        for guest in c.guests:
            guest.shell("""chmod +x /usr/bin/mutant
                mv /usr/bin/mutant /usr/bin/skaidb-storage
                systemctl set-environment SKAIDB_MUTATE=ack_before_flush
                sync
                systemctl restart --no-block skaidb-storage""")
        for guest in c.guests:
            guest.shell("systemctl start skaidb-storage")  # waits for the restart
        recover(c, bank)
    try:
        with bank:
            bank.wait_more()
            cut_power(c.guests, False, 0)
            for guest in c.guests:
                guest.power_on()
            bank.check_nothing_lost()
            raise Failed("every commit is there")
    except Lost as e:
        print("   as it must be:", e)
    finally:
        discard()


@claim
def the_previous_package_is_upgraded_node_by_node():
    with banking("xfs", commit=PREVIOUS) as (c, bank):
        levels = "select alias from skaidb.cluster where level = 12"
        equal(c.query(levels, user="postgres"), [])
        for name in NODES + ("gateway1", "gateway2"):
            m = c.machines[name]
            unit = "skaidb-storage" if name in NODES else "skaidb-gateway"
            bank.pace(SLOW_PACE)
            m.shell("rm skaidb_test.deb")
            send(m, package(), "/root/skaidb_new.deb")
            c.follow(c.steps[0][0], name)
            m.shell("systemctl restart " + unit, 900)
            if name in NODES:
                wait_for(lambda: (name,) in (c.ask(levels) or []), 300, "its level", 1)
            recover(c, bank)
        c.query(RAISE_LEVEL, user="postgres")
        bank.wait_more()
        cut_power(c.guests, True, 0.5)
        for guest in c.guests:
            guest.power_on()
        recover(c, bank)
        equal(sorted(c.ask(levels)), [(name,) for name in NODES])
    c.commit = "HEAD"  # The next claims can save a deployment.


@claim
def power_cuts_on_xfs_lose_nothing():
    survive_power_cuts("xfs")


@claim
def a_full_xfs_disk_loses_nothing():
    survive_a_full_disk("xfs")


@claim
def a_gateway_and_the_balancer_return_after_a_power_cut():
    with banking("ext4", ("node1", "gateway1", "balancer")) as (c, bank):
        c.machines["gateway2"].shell("systemctl stop skaidb-gateway")
        for _ in range(2):
            bank.wait_more()
            cut_power(c.guests, True, 0.5)
            for guest in c.guests:
                guest.power_on()
            recover(c, bank)


# The builds need the package mirror, which this program's own network cannot reach.
image()
own_network()
machines.make_bridge(HOST)
slow_time.serve_time(HOST)
main()
