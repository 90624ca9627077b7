import os
import sys
import threading
import time

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.sentinel import Sentinel


def addresses(variable):
    return [(one.split(":")[0], int(one.split(":")[1])) for one in os.environ.get(variable, "").split(",") if one]


failure = sys.argv[1]
sentinels = addresses("REDIS_SENTINELS")
nodes = [ClusterNode(*address) for address in addresses("REDIS_CLUSTER_NODES")]
master_name = os.environ.get("REDIS_SENTINEL_MASTER")
lua = "return redis.call('INCR', KEYS[1])"
channels = ["news"]
options = dict(
    # <advice /^(?:socket_timeout|retry_on_error)/ %,>
    # </advice>
)

if failure == "silentSentinel":
    client = Sentinel(sentinels, **options).master_for(master_name)
elif failure == "silentCluster":
    client = RedisCluster(startup_nodes=nodes, **options)
else:
    # <advice /^(?:Sentinel|RedisCluster)/ client = %>
    client = redis.Redis.from_url(os.environ["REDIS_URL"], **options)
    # </advice>


def repeat(work):
    while True:
        try:
            work()
            os.write(1, b"done work\n")
        except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
            os.write(1, f"error {error}\n".encode())
        time.sleep(0.1)


def handle(message):
    os.write(1, b"done message\n")


if failure == "blocking":
    client.rpush("jobs", "first")
    repeat(lambda: client.blpop("jobs", 3))
if failure == "subscription":
    threading.Thread(target=repeat, args=[lambda: client.publish("news", "hello")], daemon=True).start()
    # <advice /pubsub/>
    pubsub = client.pubsub()
    pubsub.subscribe(*channels)
    for message in pubsub.listen():
        handle(message)
    # </advice>
if failure == "script":
    sha = client.script_load(lua)
    # <advice /register_script/ %; repeat(lambda: my_script(["visits"], []))>
    repeat(lambda: client.evalsha(sha, 1, "visits"))
    # </advice>
# In a cluster, its slot belongs to the first master.
repeat(lambda: client.incr("{b}:visits"))
