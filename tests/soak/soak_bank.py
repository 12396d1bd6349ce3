"""Transfers in Redis transactions and scripts, checked by MGET, by SQL and in restored backups."""
import random
import time

from soak_cluster import Client, Cluster, Peer
from soak_net import ViolationError, retry

ACCOUNTS = [f"account{i}" for i in range(40)]
TOTAL = 1000 * len(ACCOUNTS)
SCRIPT = """redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1])
            return redis.call('INCR', KEYS[3])"""


def open_bank(cluster: Cluster, bank: str) -> None:
    retry("open a bank", lambda: cluster.any().redis(bank).mset(dict.fromkeys(ACCOUNTS, 1000)))


def check_total(what: str, total: int) -> None:
    if total != TOTAL:
        raise ViolationError(f"{what}: the total is {total} instead of {TOTAL}")


class Teller(Client):
    """Each transfer also increments the teller's counter, which shows a lost or repeated one."""

    rushes = True

    def __init__(self, cluster: Cluster, bank: str, method: str) -> None:
        super().__init__(cluster, f"{bank} {method}", "transfers")
        self.bank, self.method = bank, method
        self.least = self.unknown = 0

    def observe(self, count: int) -> None:
        if not self.least <= count <= self.least + self.unknown:
            raise ViolationError(f"{self.name}: {count} transfers, but {self.least} are known and "
                                 f"{self.unknown} unknown")
        self.least, self.unknown = count, self.unknown - (count - self.least)

    def step(self) -> None:
        (source, target), amount = random.sample(ACCOUNTS, 2), random.randint(1, 50)
        link = self.cluster.any().redis(self.bank)
        link.ping()
        self.unknown += 1
        if self.method == "script":
            count = link.eval(SCRIPT, 3, source, target, self.name, amount)
        else:
            count = link.pipeline().decr(source, amount).incr(target, amount) \
                .incr(self.name).execute()[2]
        self.least, self.unknown = self.least + 1, self.unknown - 1
        self.observe(count)
        self.count("transfers")

    def finish(self) -> None:
        self.observe(int(retry("read", lambda: self.cluster.any().redis(self.bank).get(self.name))))


class Auditor(Client):
    """Needs the current version at all peers, and history in the namespace."""

    pause_s, BACKUP_S = 5, 180

    def __init__(self, teller: Teller, spare: int) -> None:
        """`spare` is the number of the peer into which it restores its backups."""
        super().__init__(teller.cluster, f"{teller.bank} auditor", "totals", "backups restored")
        self.teller, self.bank, self.spare = teller, teller.bank, spare
        self.backed_up = time.monotonic() - random.uniform(0, self.BACKUP_S)

    def check_backup(self) -> bool:
        series, least = self.cluster.folder / f"backups-{self.bank}", self.teller.least
        series.mkdir(exist_ok=True)
        self.cluster.any().tool("backup", series, "--ns", self.bank, "--incremental", "--keep", 3)
        target = Peer(self.cluster, self.spare)
        target.start([])
        assert target.process
        self.cluster.helpers.append(target.process)
        target.await_readiness()
        retry("restore", lambda: target.tool("restore", series))
        link = target.redis(self.bank, self.cluster.admin_token)
        *balances, count = map(int, retry("read", lambda: link.mget(*ACCOUNTS, self.teller.name)))
        check_total("a restored backup", sum(balances))
        if count < least:
            raise ViolationError(f"a backup has {count} of {least} acknowledged transfers")
        target.destroy()
        self.count("backups restored")
        return True

    def step(self) -> None:
        check_total("MGET", sum(map(int, self.cluster.any().redis(self.bank).mget(ACCOUNTS))))
        query = f"SELECT sum(value) AS total FROM {self.bank} WHERE key LIKE 'account%'"
        check_total("SQL", self.cluster.any().tool("sql", "--at", "now", query)[0]["total"])
        self.count("totals")
        if time.monotonic() > self.backed_up + self.BACKUP_S:
            self.backed_up = time.monotonic()
            self.check_backup()

    def finish(self) -> None:
        retry("backup", self.check_backup)
