"""The same as client-program.mjs, with redis-py. `redis-py-fixed` was told the master's address once."""

import json
import sys
import time

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.sentinel import Sentinel

kind, where = sys.argv[1], json.loads(sys.argv[2])
options = {"client_name": kind, "socket_timeout": 1}
if kind == "redis-py-fixed":
    client = redis.Redis(**where["nodes"][0], **options)
elif where["shape"] == "cluster":
    client = RedisCluster(startup_nodes=[ClusterNode(**one) for one in where["nodes"]], **options)
else:
    sentinels = [(one["host"], one["port"]) for one in where["sentinels"]]
    client = Sentinel(sentinels, socket_timeout=1).master_for(where["masterName"], **options)

while True:
    try:
        # The tag is in a slot of the first master.
        client.set("{b}" + kind, "x")
        print(int(time.time() * 1000), flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException):
        # Like a web server, it goes on with the next request.
        pass
    time.sleep(0.02)
