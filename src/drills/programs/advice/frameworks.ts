import { text } from '../../../core/model/text';
import {
  IOREDIS_LIBRARY,
  NODE_REDIS_LIBRARY,
  REDIS_PY_LIBRARY,
} from '../../../topologies/connection-code/libraries/client-libraries';
import type { ClientFramework } from './framework';

/** A worker waits for a job this long at most, unless its drainDelay is longer. */
const BULLMQ_WAIT_SECONDS = 10;

/** A worker gets UNBLOCKED first, after which it would rest for 15 s. */
const BULLMQ_RECONNECT_SETTING = {
  instruction: text('Add this to the “connection” of each worker and queue.'),
  snippet: () => 'reconnectOnError: (error) => /^(READONLY|UNBLOCKED)/.test(error.message) && 2',
};

export const BULLMQ: ClientFramework = {
  title: 'BullMQ',
  libNamePattern: /^(?:$|ioredis)/i,
  extraPatterns: { name: /^bull:/, command: /^\S+ \{?bull\b/ },
  // Bull has the same prefix and client names, but other options.
  uniqueCommand: /^BZPOPMIN\b|:(?:marker|meta|events)(?: |$)/,
  tested: { version: '6.9', failuresWithTestedCode: ['silentEndpoint', 'readOnly', 'stopped'] },
  clientLibrary: IOREDIS_LIBRARY,
  clientInstruction: text('Give BullMQ an ioredis client as “connection”, with maxRetriesPerRequest: null.'),
  settingsByFailure: {
    silentEndpoint: {
      instruction: text(
        'Add this to the “connection” of each worker and queue. With a shorter timeout, a worker fails whenever it waits for a job. Drill it with {0}.',
        '--hold 60s',
      ),
      snippet: (waitSeconds) => `socketTimeout: ${(Math.max(waitSeconds, BULLMQ_WAIT_SECONDS) + 2) * 1000}`,
    },
    readOnly: BULLMQ_RECONNECT_SETTING,
    stopped: BULLMQ_RECONNECT_SETTING,
  },
};

export const SOCKET_IO: ClientFramework = {
  title: 'Socket.IO',
  libNamePattern: /^(?:ioredis|node-redis)/i,
  extraPatterns: { command: /^\S+ socket\.io/ },
  tested: { version: '4.8', failuresWithTestedCode: ['subscription'] },
  clientInstruction: text('For Socket.IO, change the clients that you pass to createAdapter.'),
  settingsByFailure: {},
};

export const EXPRESS_SESSION: ClientFramework = {
  title: 'express-session',
  libNamePattern: /^(?:ioredis|node-redis)/i,
  extraPatterns: { command: /^\S+ sess:/ },
  tested: { version: '1.19', failuresWithTestedCode: ['silentEndpoint', 'readOnly'] },
  clientLibrary: NODE_REDIS_LIBRARY,
  clientInstruction: text('For express-session, change the client that you pass to RedisStore.'),
  settingsByFailure: {},
};

export const PHP_SESSIONS: ClientFramework = {
  title: 'PHP sessions',
  libNamePattern: /^$/,
  extraPatterns: { command: /^\S+ PHPREDIS_SESSION/ },
  tested: {
    version: 'with phpredis 5.3',
    failuresWithTestedCode: ['silentEndpoint'],
    failuresSurvivedByDefault: ['readOnly'],
  },
  settingsByFailure: {
    silentEndpoint: {
      instruction: text('Append this to session.save_path, with & in place of ? if that has parameters.'),
      snippet: () => '?read_timeout=2',
    },
  },
};

/** Both caches put `:1:` between their prefix and a key, and each ignores or rejects the other's spelling. */
const DJANGO_CACHE_PATTERNS = {
  libNamePattern: /^(?:$|redis-py)/i,
  extraPatterns: { command: /^\S+ :(?:\d+|\*):/ },
  // With a KEY_PREFIX, they look like user:42:cart.
  possibleMatchPatterns: { libNamePattern: /^redis-py/i, extraPatterns: { command: /^M?[GS]ET [\w-]+:\*:/ } },
  clientLibrary: REDIS_PY_LIBRARY,
};

export const DJANGO: ClientFramework = {
  ...DJANGO_CACHE_PATTERNS,
  title: 'Django',
  tested: { version: '6.1', failuresWithTestedCode: ['silentEndpoint', 'readOnly'] },
  settingsByFailure: {
    silentEndpoint: {
      instruction: text('If the BACKEND in CACHES is Django’s own, add this to that cache.'),
      snippet: (waitSeconds) => `"OPTIONS": {"socket_timeout": ${waitSeconds + 2}}`,
    },
    readOnly: {
      instruction: text(
        'If the BACKEND in CACHES is Django’s own, import redis, and add this to that cache.',
      ),
      snippet: () => '"OPTIONS": {"retry_on_error": [redis.ReadOnlyError]}',
    },
  },
};

export const DJANGO_REDIS: ClientFramework = {
  ...DJANGO_CACHE_PATTERNS,
  title: 'django-redis',
  tested: { version: '7.0', failuresWithTestedCode: ['silentEndpoint', 'readOnly'] },
  settingsByFailure: {
    silentEndpoint: {
      instruction: text('Add this to the cache in CACHES.'),
      snippet: (waitSeconds) => `"OPTIONS": {"SOCKET_TIMEOUT": ${waitSeconds + 2}}`,
    },
    readOnly: {
      instruction: text('Import redis, and add this to the cache in CACHES.'),
      snippet: () => '"OPTIONS": {"CONNECTION_POOL_KWARGS": {"retry_on_error": [redis.ReadOnlyError]}}',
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
    failuresWithTestedCode: ['silentEndpoint', 'fixedSentinel'],
    failuresSurvivedByDefault: ['readOnly'],
  },
  settingsByFailure: {
    silentEndpoint: {
      instruction: text('Set this timeout in Sidekiq.configure_server and configure_client.'),
      snippet: (waitSeconds) => `config.redis = { timeout: ${Math.max(waitSeconds, 2) + 1} }`,
    },
    fixedSentinel: {
      instruction: text('Set this in Sidekiq.configure_server and configure_client.'),
      snippet: () => 'config.redis = { url: "redis://#{master_name}", sentinels: sentinels, role: :master }',
    },
  },
};

const CELERY_NO_KNOWN_FIX = {
  instruction: text(
    'No cure is known: a Celery worker hangs even with socket_timeout. Restart it when “celery inspect ping” fails.',
  ),
};

const CELERY_RETRY_SETTING = {
  instruction: text('Add this where you configure the Celery app.'),
  snippet: () => 'app.conf.broker_channel_error_retry = True',
};

export const CELERY: ClientFramework = {
  title: 'Celery',
  libNamePattern: /^(?:$|redis-py)/i,
  extraPatterns: { name: /celery/i, command: /^BRPOP celery|celery\.pidbox|celeryev|_kombu/ },
  tested: { version: '5.7', failuresWithTestedCode: ['stopped'] },
  clientLibrary: REDIS_PY_LIBRARY,
  unresponsiveMasterFixCoversSubscriptions: true,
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

const RQ_RESTART_SETTING = { instruction: RQ_WORKER_INSTRUCTION, snippet: () => RQ_WORKER_COMMAND };

/**
 * A job runs in a process with a connection of its own. The job's connection times out first, and then the worker's.
 */
const RQ_TIMEOUT_SETTING = {
  instruction: text(
    '{0} During a job, the worker needs two timeouts to recover, so drill it with {1}.',
    RQ_WORKER_INSTRUCTION,
    '--hold 30s',
  ),
  snippet: () => RQ_WORKER_COMMAND,
};

const RQ_SUBSCRIPTION_NO_KNOWN_FIX = {
  instruction: text('No cure is known: an RQ worker misses commands such as stop-job until it is restarted.'),
};

export const RQ: ClientFramework = {
  title: 'RQ',
  libNamePattern: /^(?:$|redis-py)/i,
  extraPatterns: { command: /^(?:BL\w+|[PS]?SUBSCRIBE) rq:/ },
  tested: { version: '3.1', failuresWithTestedCode: ['silentEndpoint', 'stopped'] },
  clientLibrary: REDIS_PY_LIBRARY,
  settingsByFailure: {
    silentEndpoint: RQ_TIMEOUT_SETTING,
    subscription: RQ_SUBSCRIPTION_NO_KNOWN_FIX,
    stopped: RQ_RESTART_SETTING,
    exit: RQ_RESTART_SETTING,
  },
};
