"""Transfers in Redis transactions and scripts, checked by MGET, by SQL and in restored backups."""
import random
import shutil
import time

from soak_cluster import BUILD, Cluster, Peer, ViolationError, retry

ACCOUNTS = [f"account{i}" for i in range(40)]
TOTAL = 1000 * len(ACCOUNTS)
SCRIPT = """redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1])
            return redis.call('INCR', KEYS[3])"""


def open_bank(cluster: Cluster) -> None:
    with cluster.any().redis("bank") as link:
        link.mset(dict.fromkeys(ACCOUNTS, 1000))


def check_total(what: str, total: int) -> None:
    if total != TOTAL:
        raise ViolationError(f"{what}: the total is {total} instead of {TOTAL}")


class Teller:
    """Each transfer also increments the teller's counter, which shows a lost or repeated one."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.name = cluster, name
        self.least = self.unknown = 0

    def observe(self, count: int) -> None:
        if not self.least <= count <= self.least + self.unknown:
            raise ViolationError(f"{self.name}: {count} transfers, but {self.least} are known and "
                                 f"{self.unknown} unknown")
        self.least, self.unknown = count, self.unknown - (count - self.least)

    def step(self) -> None:
        (source, target), amount = random.sample(ACCOUNTS, 2), random.randint(1, 50)
        with self.cluster.any().redis("bank") as link:
            link.ping()
            self.unknown += 1
            if self.name == "script":
                count = link.eval(SCRIPT, 3, source, target, self.name, amount)
            else:
                count = link.pipeline().decr(source, amount).incr(target, amount) \
                    .incr(self.name).execute()[2]
        self.least, self.unknown = self.least + 1, self.unknown - 1
        self.observe(count)
        self.cluster.counts["transfers"] += 1

    def finish(self) -> None:
        self.observe(int(retry("read", lambda: self.cluster.any().redis("bank").get(self.name))))


class Auditor:
    """Needs the current version at all peers, and history in the namespace."""

    def __init__(self, cluster: Cluster, teller: Teller) -> None:
        self.cluster, self.teller, self.backed_up = cluster, teller, time.monotonic()

    def check_backup(self) -> bool:
        series, folder = self.cluster.folder / "backups", self.cluster.folder / "restored"
        for path in series, folder:
            path.mkdir(exist_ok=True)
        least = self.teller.least
        self.cluster.any().tool("backup", series, "--ns", "bank", "--incremental", "--keep", 3)
        target = Peer(folder, 999, BUILD)
        shutil.copy(self.cluster.folder / "cluster.key", folder)
        (folder / "services.d").mkdir(exist_ok=True)
        target.start([])
        try:
            target.await_readiness()
            retry("restore", lambda: target.tool("restore", series))
            *balances, count = map(int, retry("read", lambda: target.redis("bank").mget(
                *ACCOUNTS, self.teller.name)))
        finally:
            target.stop()
        check_total("a restored backup", sum(balances))
        if count < least:
            raise ViolationError(f"a backup has {count} of {least} acknowledged transfers")
        shutil.rmtree(folder)
        self.cluster.counts["backups restored"] += 1
        return True

    def step(self) -> None:
        self.cluster.is_ending.wait(1)
        with self.cluster.any().redis("bank") as link:
            check_total("MGET", sum(map(int, link.mget(ACCOUNTS))))
        query = "SELECT sum(value) AS total FROM bank WHERE key LIKE 'account%'"
        check_total("SQL", self.cluster.any().tool("sql", "--at", "now", query)[0]["total"])
        self.cluster.counts["SQL totals"] += 1
        if time.monotonic() > self.backed_up + 60:
            self.backed_up = time.monotonic()
            self.check_backup()

    def finish(self) -> None:
        retry("backup", self.check_backup)
