"""The application under test: one task, which records its effect in Redis."""

import os
import time

import celery
import redis

URL = f"redis://{os.environ['BROKER']}"

app = celery.Celery("tasks", broker=URL)
app.conf.task_acks_late = os.environ.get("ACK") == "late"
app.conf.task_reject_on_worker_lost = True
# By default, a dead worker's jobs are redelivered only after an hour.
app.conf.broker_transport_options = {"visibility_timeout": 5}

store = redis.Redis.from_url(URL, socket_timeout=5)


@app.task
def work(key, number):
    # The job takes a while, so that a fault can interrupt it.
    time.sleep(0.05)
    # Celery discards a task that raises an exception, so the task must outlast an outage of its store.
    while True:
        try:
            store.rpush(key, number)
            return
        except redis.RedisError:
            time.sleep(0.2)
