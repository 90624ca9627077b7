# A worker, and a program that gives it a job twice a second. With the argument "busy", each job takes half a second.
export RQ_REDIS_URL="$REDIS_URL"
rq() { "$PYTHON" -m rq.cli "$@" --logging_level WARNING; }

"$PYTHON" -c '
import os, sys, time, redis, rq
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=2, retry_on_error=[redis.ReadOnlyError])
job = ["os.system", "sleep 0.5; echo done job"] if sys.argv[1] == "busy" else ["os.write", 1, b"done job\n"]
while True:
    try:
        rq.Queue(connection=client).enqueue(*job)
    except redis.RedisError as error:
        print("error", error)
        client.connection_pool.disconnect()
    time.sleep(0.5)' "$2" &

# <advice /rq worker/>
rq worker
# </advice>
wait
