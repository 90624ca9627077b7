import { text } from '../../../core/model/text';
import {
  IOREDIS,
  NODE_REDIS,
  REDIS_PY,
} from '../../../topologies/connection-code/libraries/client-libraries';
import type { ClientFramework } from './framework';

/** A worker waits for a job this long at most, unless its drainDelay is longer. */
const BULLMQ_WAIT_SECONDS = 10;

/** A worker gets UNBLOCKED first, after which it would rest for 15 s. */
const BULLMQ_RECONNECT_SETTING = {
  how: text('Add this to the “connection” of each worker and queue.'),
  line: () => 'reconnectOnError: (error) => /^(READONLY|UNBLOCKED)/.test(error.message) && 2',
};

export const BULLMQ: ClientFramework = {
  title: 'BullMQ',
  libNamePattern: /^(?:$|ioredis)/i,
  extraPatterns: { name: /^bull:/, command: /^\S+ \{?bull\b/ },
  // Bull has the same prefix and client names, but other options.
  uniqueCommand: /^BZPOPMIN\b|:(?:marker|meta|events)(?: |$)/,
  tested: { version: '6.9', fixedFailures: ['silentEndpoint', 'readOnly', 'stopped'] },
  client: IOREDIS,
  clientInstruction: text('Give BullMQ an ioredis client as “connection”, with maxRetriesPerRequest: null.'),
  settingsByFailure: {
    silentEndpoint: {
      how: text(
        'Add this to the “connection” of each worker and queue. With a shorter timeout, a worker fails whenever it waits for a job. Drill it with {0}.',
        '--hold 60s',
      ),
      line: (waitSeconds) => `socketTimeout: ${(Math.max(waitSeconds, BULLMQ_WAIT_SECONDS) + 2) * 1000}`,
    },
    readOnly: BULLMQ_RECONNECT_SETTING,
    stopped: BULLMQ_RECONNECT_SETTING,
  },
};

export const SOCKET_IO: ClientFramework = {
  title: 'Socket.IO',
  libNamePattern: /^(?:ioredis|node-redis)/i,
  extraPatterns: { command: /^\S+ socket\.io/ },
  tested: { version: '4.8', fixedFailures: ['subscription'] },
  clientInstruction: text('For Socket.IO, change the clients that you pass to createAdapter.'),
  settingsByFailure: {},
};

export const EXPRESS_SESSION: ClientFramework = {
  title: 'express-session',
  libNamePattern: /^(?:ioredis|node-redis)/i,
  extraPatterns: { command: /^\S+ sess:/ },
  tested: { version: '1.19', fixedFailures: ['silentEndpoint', 'readOnly'] },
  client: NODE_REDIS,
  clientInstruction: text('For express-session, change the client that you pass to RedisStore.'),
  settingsByFailure: {},
};

export const PHP_SESSIONS: ClientFramework = {
  title: 'PHP sessions',
  libNamePattern: /^$/,
  extraPatterns: { command: /^\S+ PHPREDIS_SESSION/ },
  tested: { version: 'with phpredis 5.3', fixedFailures: ['silentEndpoint'], survivedFailures: ['readOnly'] },
  settingsByFailure: {
    silentEndpoint: {
      how: text('Append this to session.save_path, with & in place of ? if that has parameters.'),
      line: () => '?read_timeout=2',
    },
  },
};

/** Both caches put `:1:` between their prefix and a key, and each ignores or rejects the other's spelling. */
const DJANGO_CACHE_PATTERNS = {
  libNamePattern: /^(?:$|redis-py)/i,
  extraPatterns: { command: /^\S+ :(?:\d+|\*):/ },
  // With a KEY_PREFIX, they look like user:42:cart.
  ambiguousMatch: { libNamePattern: /^redis-py/i, extraPatterns: { command: /^M?[GS]ET [\w-]+:\*:/ } },
  client: REDIS_PY,
};

export const DJANGO: ClientFramework = {
  ...DJANGO_CACHE_PATTERNS,
  title: 'Django',
  tested: { version: '6.1', fixedFailures: ['silentEndpoint', 'readOnly'] },
  settingsByFailure: {
    silentEndpoint: {
      how: text('If the BACKEND in CACHES is Django’s own, add this to that cache.'),
      line: (waitSeconds) => `"OPTIONS": {"socket_timeout": ${waitSeconds + 2}}`,
    },
    readOnly: {
      how: text('If the BACKEND in CACHES is Django’s own, import redis, and add this to that cache.'),
      line: () => '"OPTIONS": {"retry_on_error": [redis.ReadOnlyError]}',
    },
  },
};

export const DJANGO_REDIS: ClientFramework = {
  ...DJANGO_CACHE_PATTERNS,
  title: 'django-redis',
  tested: { version: '7.0', fixedFailures: ['silentEndpoint', 'readOnly'] },
  settingsByFailure: {
    silentEndpoint: {
      how: text('Add this to the cache in CACHES.'),
      line: (waitSeconds) => `"OPTIONS": {"SOCKET_TIMEOUT": ${waitSeconds + 2}}`,
    },
    readOnly: {
      how: text('Import redis, and add this to the cache in CACHES.'),
      line: () => '"OPTIONS": {"CONNECTION_POOL_KWARGS": {"retry_on_error": [redis.ReadOnlyError]}}',
    },
  },
};

export const SIDEKIQ: ClientFramework = {
  title: 'Sidekiq',
  libNamePattern: /^(?:$|redis-client|redis-rb)/i,
  extraPatterns: {
    name: /sidekiq/i,
    command: /^(?:BRPOP|LPUSH) queue:(?:default|critical|high|low|mailers)$/,
  },
  tested: {
    version: '7.3',
    fixedFailures: ['silentEndpoint', 'fixedSentinel'],
    survivedFailures: ['readOnly'],
  },
  settingsByFailure: {
    silentEndpoint: {
      how: text('Set this timeout in Sidekiq.configure_server and configure_client.'),
      line: (waitSeconds) => `config.redis = { timeout: ${Math.max(waitSeconds, 2) + 1} }`,
    },
    fixedSentinel: {
      how: text('Set this in Sidekiq.configure_server and configure_client.'),
      line: () => 'config.redis = { url: "redis://#{master_name}", sentinels: sentinels, role: :master }',
    },
  },
};

const CELERY_NO_KNOWN_FIX = {
  how: text(
    'No cure is known: a Celery worker hangs even with socket_timeout. Restart it when “celery inspect ping” fails.',
  ),
};

const CELERY_RETRY_SETTING = {
  how: text('Add this where you configure the Celery app.'),
  line: () => 'app.conf.broker_channel_error_retry = True',
};

export const CELERY: ClientFramework = {
  title: 'Celery',
  libNamePattern: /^(?:$|redis-py)/i,
  extraPatterns: { name: /celery/i, command: /^BRPOP celery|celery\.pidbox|celeryev|_kombu/ },
  tested: { version: '5.7', fixedFailures: ['stopped'] },
  client: REDIS_PY,
  silentMasterFixCoversSubscriptions: true,
  settingsByFailure: {
    silentEndpoint: CELERY_NO_KNOWN_FIX,
    silentSentinel: CELERY_NO_KNOWN_FIX,
    stopped: CELERY_RETRY_SETTING,
  },
};

/** RQ waits for a job 15 s less than the worker's TTL, and sets its own socket timeout 10 s above that wait. */
const RQ_WORKER_COMMAND = 'while true; do rq worker --worker-ttl 16; sleep 1; done';

const RQ_WORKER_INSTRUCTION = text(
  'Start the worker like this, with your own arguments. It can exit when Redis fails, so your supervisor must always restart it. RQ overrides socket_timeout.',
);

const RQ_RESTART_SETTING = { how: RQ_WORKER_INSTRUCTION, line: () => RQ_WORKER_COMMAND };

/**
 * A job runs in a process with a connection of its own. The job's connection times out first, and then the worker's.
 */
const RQ_TIMEOUT_SETTING = {
  how: text(
    '{0} During a job, the worker needs two timeouts to recover, so drill it with {1}.',
    RQ_WORKER_INSTRUCTION,
    '--hold 30s',
  ),
  line: () => RQ_WORKER_COMMAND,
};

const RQ_SUBSCRIPTION_NO_KNOWN_FIX = {
  how: text('No cure is known: an RQ worker misses commands such as stop-job until it is restarted.'),
};

export const RQ: ClientFramework = {
  title: 'RQ',
  libNamePattern: /^(?:$|redis-py)/i,
  extraPatterns: { command: /^(?:BL\w+|[PS]?SUBSCRIBE) rq:/ },
  tested: { version: '3.1', fixedFailures: ['silentEndpoint', 'stopped'] },
  client: REDIS_PY,
  settingsByFailure: {
    silentEndpoint: RQ_TIMEOUT_SETTING,
    subscription: RQ_SUBSCRIPTION_NO_KNOWN_FIX,
    stopped: RQ_RESTART_SETTING,
    exit: RQ_RESTART_SETTING,
  },
};
