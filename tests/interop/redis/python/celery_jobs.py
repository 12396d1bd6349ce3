"""Celery as a producer or a worker for queues.py. A worker prints the number of each job.
Usage: celery_jobs.py produce PORT COUNT RATE, or celery_jobs.py work PORT"""

import os
import sys
import time

import celery
import redis
from kombu.exceptions import OperationalError

AHEAD = 200  # jobs that wait, about; operations on a list of many megabytes are slower

app = celery.Celery("jobs", broker=f"redis://127.0.0.1:{sys.argv[2]}/0")
app.conf.update(
    task_acks_late=True,
    broker_connection_max_retries=None,
    broker_transport_options={"visibility_timeout": 30},
)


@app.task(name="job")
def job(number):
    os.write(1, b"%d\n" % number)


if sys.argv[1] == "work":
    app.worker_main(["--quiet", "worker", "--pool=solo", "--without-mingle", "--without-gossip"])
else:
    sent, start = 0, time.monotonic()
    broker = redis.Redis(port=int(sys.argv[2]))
    connection = app.connection_for_write()
    while sent < int(sys.argv[3]):
        time.sleep(max(0, start + sent / float(sys.argv[4]) - time.monotonic()))
        try:
            if sent % 50 == 0 and broker.llen("celery") > AHEAD:
                time.sleep(0.2)
                continue
            job.apply_async((sent,), connection=connection, retry=False)
            sent += 1
        except (OperationalError, redis.RedisError) as error:
            print(error, file=sys.stderr)
            time.sleep(0.1)
            # kombu 5.7 can crash when it reuses a connection whose server has died.
            connection = app.connection_for_write()
