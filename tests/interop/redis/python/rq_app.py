"""RQ: a job that succeeds, one that fails, one that waits for another. Usage: rq_app.py PORT"""

import operator
import sys

import redis
import rq

queue = rq.Queue(connection=redis.Redis(port=int(sys.argv[1])))
done = queue.enqueue(operator.add, 2, 3)
failed = queue.enqueue(operator.truediv, 1, 0)
after = queue.enqueue(operator.neg, 4, depends_on=done)
rq.SimpleWorker([queue], connection=queue.connection).work(burst=True)
assert done.get_status(refresh=True) == "finished" and done.return_value() == 5
assert failed.get_status(refresh=True) == "failed" and failed.id in queue.failed_job_registry
assert after.get_status(refresh=True) == "finished" and after.return_value() == -4
