import os
import time

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker

url = os.environ["REDIS_URL"]
# <advice /^\?/ url += "%">
# </advice>
# <advice /^client=/ broker = RedisBroker(%)>
broker = RedisBroker(url=url)
# </advice>


@dramatiq.actor(broker=broker)
def resize():
    os.write(1, b"done job\n")


dramatiq.Worker(broker, worker_threads=1).start()
while True:
    try:
        resize.send()
    except redis.RedisError as error:
        os.write(1, f"error {error}\n".encode())
    time.sleep(0.2)
