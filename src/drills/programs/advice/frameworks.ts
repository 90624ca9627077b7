import { text } from '../../../core/model/text';
import {
  IOREDIS,
  NODE_REDIS,
  REDIS_PY,
} from '../../../topologies/connection-code/libraries/client-libraries';
import type { Framework } from './framework';

/** A worker waits for a job this long at most, unless its drainDelay is longer. */
const BULLMQ_WAIT_SECONDS = 10;

/** A worker gets UNBLOCKED first, after which it would rest for 15 s. */
const BULLMQ_RECONNECTS = {
  how: text('Add this to the “connection” of each worker and queue.'),
  line: () => 'reconnectOnError: (error) => /^(READONLY|UNBLOCKED)/.test(error.message) && 2',
};

export const BULLMQ: Framework = {
  title: 'BullMQ',
  reportsAs: /^(?:$|ioredis)/i,
  signs: { name: /^bull:/, command: /^\S+ \{?bull\b/ },
  // Bull has the same prefix and client names, but other options.
  proof: /^BZPOPMIN\b|:(?:marker|meta|events)(?: |$)/,
  tested: { version: '6.9', cures: ['silentEndpoint', 'readOnly', 'stopped'] },
  client: IOREDIS,
  clientPlace: text('Give BullMQ an ioredis client as “connection”, with maxRetriesPerRequest: null.'),
  cures: {
    silentEndpoint: {
      how: text(
        'Add this to the “connection” of each worker and queue. With a shorter timeout, a worker fails whenever it waits for a job. Drill it with {0}.',
        '--hold 60s',
      ),
      line: (wait) => `socketTimeout: ${(Math.max(wait, BULLMQ_WAIT_SECONDS) + 2) * 1000}`,
    },
    readOnly: BULLMQ_RECONNECTS,
    stopped: BULLMQ_RECONNECTS,
  },
};

export const SOCKET_IO: Framework = {
  title: 'Socket.IO',
  reportsAs: /^(?:ioredis|node-redis)/i,
  signs: { command: /^\S+ socket\.io/ },
  tested: { version: '4.8', cures: ['subscription'] },
  clientPlace: text('For Socket.IO, change the clients that you pass to createAdapter.'),
  cures: {},
};

export const EXPRESS_SESSION: Framework = {
  title: 'express-session',
  reportsAs: /^(?:ioredis|node-redis)/i,
  signs: { command: /^\S+ sess:/ },
  tested: { version: '1.19', cures: ['silentEndpoint', 'readOnly'] },
  client: NODE_REDIS,
  clientPlace: text('For express-session, change the client that you pass to RedisStore.'),
  cures: {},
};

export const PHP_SESSIONS: Framework = {
  title: 'PHP sessions',
  reportsAs: /^$/,
  signs: { command: /^\S+ PHPREDIS_SESSION/ },
  tested: { version: 'with phpredis 5.3', cures: ['silentEndpoint'], survives: ['readOnly'] },
  cures: {
    silentEndpoint: {
      how: text('Append this to session.save_path, with & in place of ? if that has parameters.'),
      line: () => '?read_timeout=2',
    },
  },
};

/** Both caches put `:1:` between their prefix and a key, and each ignores or rejects the other's spelling. */
const DJANGO_CACHE = {
  reportsAs: /^(?:$|redis-py)/i,
  signs: { command: /^\S+ :(?:\d+|\*):/ },
  // With a KEY_PREFIX, they look like user:42:cart.
  maybe: { reportsAs: /^redis-py/i, signs: { command: /^M?[GS]ET [\w-]+:\*:/ } },
  client: REDIS_PY,
};

export const DJANGO: Framework = {
  ...DJANGO_CACHE,
  title: 'Django',
  tested: { version: '6.1', cures: ['silentEndpoint', 'readOnly'] },
  cures: {
    silentEndpoint: {
      how: text('If the BACKEND in CACHES is Django’s own, add this to that cache.'),
      line: (wait) => `"OPTIONS": {"socket_timeout": ${wait + 2}}`,
    },
    readOnly: {
      how: text('If the BACKEND in CACHES is Django’s own, import redis, and add this to that cache.'),
      line: () => '"OPTIONS": {"retry_on_error": [redis.ReadOnlyError]}',
    },
  },
};

export const DJANGO_REDIS: Framework = {
  ...DJANGO_CACHE,
  title: 'django-redis',
  tested: { version: '7.0', cures: ['silentEndpoint', 'readOnly'] },
  cures: {
    silentEndpoint: {
      how: text('Add this to the cache in CACHES.'),
      line: (wait) => `"OPTIONS": {"SOCKET_TIMEOUT": ${wait + 2}}`,
    },
    readOnly: {
      how: text('Import redis, and add this to the cache in CACHES.'),
      line: () => '"OPTIONS": {"CONNECTION_POOL_KWARGS": {"retry_on_error": [redis.ReadOnlyError]}}',
    },
  },
};

export const SIDEKIQ: Framework = {
  title: 'Sidekiq',
  reportsAs: /^(?:$|redis-client|redis-rb)/i,
  signs: { name: /sidekiq/i, command: /^(?:BRPOP|LPUSH) queue:(?:default|critical|high|low|mailers)$/ },
  tested: { version: '7.3', cures: ['silentEndpoint', 'fixedSentinel'], survives: ['readOnly'] },
  cures: {
    silentEndpoint: {
      how: text('Set this timeout in Sidekiq.configure_server and configure_client.'),
      line: (wait) => `config.redis = { timeout: ${Math.max(wait, 2) + 1} }`,
    },
    fixedSentinel: {
      how: text('Set this in Sidekiq.configure_server and configure_client.'),
      line: () => 'config.redis = { url: "redis://#{master_name}", sentinels: sentinels, role: :master }',
    },
  },
};

const CELERY_HANGS = {
  how: text(
    'No cure is known: a Celery worker hangs even with socket_timeout. Restart it when “celery inspect ping” fails.',
  ),
};

const CELERY_RETRIES = {
  how: text('Add this where you configure the Celery app.'),
  line: () => 'app.conf.broker_channel_error_retry = True',
};

export const CELERY: Framework = {
  title: 'Celery',
  reportsAs: /^(?:$|redis-py)/i,
  signs: { name: /celery/i, command: /^BRPOP celery|celery\.pidbox|celeryev|_kombu/ },
  tested: { version: '5.7', cures: ['stopped'] },
  client: REDIS_PY,
  subscribes: true,
  cures: { silentEndpoint: CELERY_HANGS, silentSentinel: CELERY_HANGS, stopped: CELERY_RETRIES },
};

/** RQ waits 15 s less than this for a job, and sets its own socket timeout 10 s above that wait. */
const RQ_WORKER = 'while true; do rq worker --worker-ttl 16; sleep 1; done';

const RQ_HOW = text(
  'Start the worker like this, with your own arguments. It can exit when Redis fails, so your supervisor must always restart it. RQ overrides socket_timeout.',
);

const RQ_RESTARTS = { how: RQ_HOW, line: () => RQ_WORKER };

/** A job runs in a process with a connection of its own. That one times out first, and then the worker's. */
const RQ_TIMES_OUT = {
  how: text(
    '{0} During a job, the worker needs two timeouts to recover, so drill it with {1}.',
    RQ_HOW,
    '--hold 30s',
  ),
  line: () => RQ_WORKER,
};

const RQ_STAYS_SUBSCRIBED = {
  how: text('No cure is known: an RQ worker misses commands such as stop-job until it is restarted.'),
};

export const RQ: Framework = {
  title: 'RQ',
  reportsAs: /^(?:$|redis-py)/i,
  signs: { command: /^(?:BL\w+|[PS]?SUBSCRIBE) rq:/ },
  tested: { version: '3.1', cures: ['silentEndpoint', 'stopped'] },
  client: REDIS_PY,
  cures: {
    silentEndpoint: RQ_TIMES_OUT,
    subscription: RQ_STAYS_SUBSCRIBED,
    stopped: RQ_RESTARTS,
    exit: RQ_RESTARTS,
  },
};
