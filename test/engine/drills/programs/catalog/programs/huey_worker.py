import os
import signal
import time

import redis
from huey import RedisHuey

url = os.environ["REDIS_URL"]
# <advice /^connection_pool=/ huey = RedisHuey("shop", %)>
huey = RedisHuey("shop", url=url)
# </advice>


@huey.task()
def resize():
    os.write(1, b"done job\n")


huey.create_consumer(periodic=False).start()
signal.signal(signal.SIGTERM, signal.SIG_DFL)
while True:
    try:
        resize()
    except redis.RedisError as error:
        os.write(1, f"error {error}\n".encode())
    time.sleep(0.2)
