"""The Python clients of queues.py. Each appends a byte to $PROGRESS for each job, key or call.

    python_client.py celery-add|celery-work|rq-add|rq-work QUEUE CONCURRENCY URL
    python_client.py load|set|mget|mset|keys|scan|dbsize|get KEYS THREADS URL...
    python_client.py script|exec|pipeline|increment PAUSE_MS THREADS URL...

The second form works on a database of KEYS keys, which `load` creates. The third form also prints
the start and end time of each request. A client runs until it is killed or a reply is wrong.
"""
import itertools
import os
import random
import sys
import threading
import time
import traceback

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

TEXT = b"x" * 150
BATCH = 100
PIPELINE = 1000
SCRIPT = "return redis.call('HSET', KEYS[2], 'last', redis.call('INCR', KEYS[1]))"
PROGRESS = os.open(os.environ["PROGRESS"], os.O_WRONLY | os.O_APPEND)


def count(units=1):
    os.write(PROGRESS, b"." * units)


def celery_url(url):
    return f"{url}?ssl_cert_reqs=required" if url.startswith("rediss:") else url


def celery_add(queue, _, url):
    from celery import Celery

    app = Celery(broker=celery_url(url))
    while True:
        app.send_task("mail", (TEXT.decode(),), queue=queue)
        count()


def celery_work(queue, processes, url):
    from celery import Celery, signals

    app = Celery(broker=celery_url(url), backend=celery_url(url))

    @app.task(name="mail")
    def mail(text):
        return len(text)

    signals.task_success.connect(lambda **_: count(), weak=False)  # after the result is stored
    app.worker_main(["--quiet", "worker", "--queues", queue, "--concurrency", processes,
                     "--without-gossip", "--without-mingle"])


def rq_add(queue, _, url):
    from rq import Queue

    jobs = Queue(queue, connection=redis.Redis.from_url(url))
    while True:
        jobs.enqueue("builtins.len", TEXT)
        count()


def rq_work(queue, _, url):
    from rq import SimpleWorker

    class Worker(SimpleWorker):  # does not fork for each job, which would hide the server's cost
        def handle_job_success(self, *args, **options):
            super().handle_job_success(*args, **options)
            count()

    Worker([queue], connection=redis.Redis.from_url(url)).work(logging_level="WARNING")


class Commands:
    """Each public method makes one call, checks the reply, and returns the units to count."""

    def __init__(self, client, size, batches):
        self.client, self.size, self.batches = client, size, batches
        self.cursor = self.scanned = 0

    def _sample(self, size):
        return [b"key:%d" % number for number in random.sample(range(self.size), size)]

    def load(self):
        first = next(self.batches) * BATCH
        numbers = range(first, min(first + BATCH, self.size))
        if not numbers:
            sys.exit()  # ends this thread
        assert self.client.mset({b"key:%d" % number: TEXT for number in numbers})
        return len(numbers)

    def set(self):
        pipeline = self.client.pipeline(transaction=False)
        for key in self._sample(PIPELINE):
            pipeline.set(key, TEXT, ex=3600)
        assert all(pipeline.execute())
        return PIPELINE

    def mget(self):
        assert self.client.mget(self._sample(BATCH)) == [TEXT] * BATCH
        return 1

    def mset(self):
        assert self.client.mset(dict.fromkeys(self._sample(BATCH), TEXT))
        return 1

    def get(self):
        assert self.client.get(b"key:0") == TEXT
        return 1

    def keys(self):
        assert len(self.client.keys()) == self.size
        return self.size

    def scan(self):
        self.cursor, keys = self.client.scan(self.cursor, count=1000)
        self.scanned += len(keys)
        if self.cursor == 0:
            assert self.scanned >= self.size
            self.scanned = 0
        return len(keys)

    def dbsize(self):
        assert self.client.dbsize() == self.size
        return 1


class Writes:
    """Each public method makes one write request, and returns whether it succeeded."""

    def __init__(self, client):
        self.client, self.last = client, 0
        self.keys = [f"{os.getpid()}:{threading.get_ident()}:{number}" for number in range(10)]

    def _set_all(self, transaction):
        pipeline = self.client.pipeline(transaction=transaction)
        for key in self.keys:
            pipeline.set(key, TEXT)
        assert all(pipeline.execute())
        return True

    def script(self):
        self.client.eval(SCRIPT, 2, *self.keys[:2])
        return True

    def exec(self):
        return self._set_all(transaction=True)

    def pipeline(self):
        return self._set_all(transaction=False)

    def increment(self):
        """Tolerates errors, because it runs during a failover."""
        try:
            value = self.client.incr("counter")
        except redis.ResponseError as error:
            print(error, file=sys.stderr)
            return False
        assert value > self.last, "an acknowledged increment was lost"
        self.last = value
        return True


def repeat(name, number, url, batches):
    client = redis.Redis.from_url(url, socket_timeout=None, retry=Retry(NoBackoff(), 0))
    if hasattr(Commands, name):
        call = getattr(Commands(client, number, batches), name)
        while True:
            count(call())
    call = getattr(Writes(client), name)
    while True:
        start = time.monotonic()
        is_done = call()
        os.write(1, f"{start} {time.monotonic()} {int(is_done)}\n".encode())
        count(int(is_done))
        time.sleep(number / 1000)


def exit_on_error(failure):
    if failure.exc_type is not SystemExit:
        traceback.print_exception(failure.exc_value)
        os._exit(1)


def main(name, subject, concurrency, *urls):
    queues = {"celery-add": celery_add, "celery-work": celery_work,
              "rq-add": rq_add, "rq-work": rq_work}
    if name in queues:
        queues[name](subject, concurrency, *urls)
        return
    threading.excepthook = exit_on_error
    batches = itertools.count()
    for url in itertools.islice(itertools.cycle(urls), int(concurrency)):
        threading.Thread(target=repeat, args=(name, int(subject), url, batches)).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
