"""The same as logging-program.mjs, with redis-py. It does one unit after another."""

import itertools
import json
import os
import sys
import time

import redis
from redis import cluster, sentinel

recipe = json.loads(sys.argv[1])
name = recipe["name"]
key = "{b}:" + name
master = {"host": os.environ["REDIS_HOST"], "port": int(os.environ["REDIS_PORT"])}


def addresses(variable):
    pairs = [one.split(":") for one in os.environ.get(variable, "").split(",") if one]
    return [(host, int(port)) for host, port in pairs]


def advised(*starts):
    return next((line for line in recipe.get("fix", []) if line.startswith(starts)), "")


class Sentinel(sentinel.Sentinel):
    def master_for(self, service_name, **options):
        return super().master_for(service_name, client_name=name, **options)


def RedisCluster(**options):
    return cluster.RedisCluster(client_name=name, **options)


# What advised code refers to.
nodes = [cluster.ClusterNode(*one) for one in addresses("REDIS_CLUSTER_NODES")]
sentinels = addresses("REDIS_SENTINELS")
master_name = os.environ.get("REDIS_SENTINEL_MASTER")
lua = "return redis.call('SADD', KEYS[1], ARGV[1]) -- python"

options = eval(f"dict({advised('socket_')})")
if advised("Sentinel", "RedisCluster"):
    client = eval(advised("Sentinel", "RedisCluster"))
elif recipe.get("fixed"):
    client = redis.Redis(**master, client_name=name)
elif nodes:
    client = RedisCluster(startup_nodes=nodes, **options)
else:
    client = Sentinel(sentinels, **options).master_for(master_name)

if advised("my_script"):
    exec(advised("my_script"))
    unit = lambda n: my_script(keys=[key], args=[n])
elif recipe.get("work") == "script":
    digest = client.script_load(lua)
    unit = lambda n: client.evalsha(digest, 1, key, n)
else:
    unit = lambda n: client.sadd(key, n)

for n in itertools.count(1):
    try:
        unit(n)
        print(int(time.time() * 1000), "ok", n, flush=True)
    except Exception as error:
        # Like a web server, it goes on with the next request.
        print(int(time.time() * 1000), "error", repr(error), flush=True)
    time.sleep(0.1)
