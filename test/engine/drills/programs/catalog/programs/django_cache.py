"""Writes to Django's cache ten times a second."""

import os
import time

import redis
from django.conf import settings

settings.configure(
    CACHES={
        "default": {
            "BACKEND": "django.core.cache.backends.redis.RedisCache",
            "LOCATION": os.environ["REDIS_URL"],
            # <advice /OPTIONS/ %,>
            # </advice>
        }
    }
)

from django.core.cache import cache

while True:
    try:
        cache.set("page", time.time())
        print("done work")
    except Exception as error:
        print("error", error)
    time.sleep(0.1)
