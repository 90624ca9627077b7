// @module-tag linux
// @module-tag weekly
import { pythonWith } from '../install-clients';
import { command, PACKAGES } from './python-command';
import { scriptFile } from './script-file';
import { testEntry } from './test-entry';

testEntry('Django', { file: 'django_cache.py', command, takes: /^"OPTIONS": \{"[a-z]/ });

testEntry('django-redis', {
  file: 'django_cache.py',
  command: (source) => command(source.replace('django.core.cache.backends.redis', 'django_redis.cache')),
  takes: /^"OPTIONS": \{"[A-Z]/,
});

testEntry('Celery', {
  file: 'celery_worker.py',
  command: async (source) => [
    ...(await pythonWith('celery[redis]==5.7.0')),
    await scriptFile('program.py', source),
  ],
});

testEntry('RQ', {
  file: 'rq.sh',
  incurable: /lost no write.*a subscription does not notice.*No cure is\sknown/s,
  variants: [{ title: 'during a job', failure: 'silentEndpoint', argument: 'busy' }],
  command: async (source) => {
    const python = await pythonWith(...PACKAGES);
    return [...python.slice(0, -1), `PYTHON=${python.at(-1)}`, 'sh', await scriptFile('rq.sh', source)];
  },
});
