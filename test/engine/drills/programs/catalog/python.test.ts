// @module-tag linux
// @module-tag weekly
import { command } from './python-command';
import { testEntry, WITH_PASSWORD } from './test-entry';

testEntry('redis-py', { file: 'redis_py.py', command, variants: [WITH_PASSWORD] });
