"""A Celery worker that gives itself a task every half second."""

import os
import threading
import time

from celery import Celery, signals

app = Celery("worker", broker=os.environ["REDIS_URL"])
# <advice /app\.conf/>
# </advice>


@app.task(name="work")
def work(number):
    os.write(1, b"done task\n")


def produce():
    for number in range(1, 100_000):
        try:
            work.delay(number)
        except Exception as error:
            os.write(1, f"error {error!r}\n".encode())
        time.sleep(0.5)


@signals.worker_ready.connect
def start_producing(**_):
    threading.Thread(target=produce, daemon=True).start()


app.worker_main(["worker", "--concurrency", "1"])
