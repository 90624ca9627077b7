import { expect, test } from 'vitest';
import { splitCommandLine } from '../../../../src/learn/console/command-line';
import { needsTopologyLock } from '../../../../src/learn/console/precautions';
import { decodeUtf8 } from '../../../../src/learn/console/typed-command';

const locks = (line: string): boolean => needsTopologyLock((splitCommandLine(line) ?? []).map(decodeUtf8));

test.each([
  'flushall',
  'FUNCTION FLUSH ASYNC',
  'FUNCTION RESTORE payload flush',
  'SFLUSH 0 100',
  'TRIMSLOTS RANGES 1 0 100',
  'FT.DROPINDEX products DD',
  `EVAL "redis.call('flushdb')" 0`,
  'EVAL "redis.call([[FLUSHALL]])" 0',
  'debug reload',
  'DEBUG LOADAOF',
])('%s needs the lock', (line) => expect(locks(line)).toBe(true));

test.each([
  'DEL a',
  'FUNCTION LIST',
  'FT.DROPINDEX products',
  'EVAL "return 1" 0',
  'CLUSTER NODES',
  'DEBUG SLEEP 1',
])('%s may run during another operation', (line) => expect(locks(line)).toBe(false));
