import { expect, test } from 'vitest';
import { parseCommandList } from '../../../src/learn/console/command-list';
import { cliArgsMayWrite } from '../../../src/learn/redis-cli/container';

const list = parseCommandList(
  [
    ['get', 2, ['readonly'], 1],
    ['set', -3, ['write'], 1],
  ],
  undefined,
);

test.each([
  'ping',
  'GET set',
  '--json -n 2 GET a',
  '-r -1 -i 1 INFO',
  'CONFIG GET save',
  '--scan --pattern a*',
  '--bigkeys',
  '--rdb copy.rdb',
])('redis-cli %s only reads', (line) => expect(cliArgsMayWrite(line.split(' '), list)).toBe(false));

test.each([
  'SET get 1',
  '-n 2 SET a 1',
  '-x SET a',
  'CONFIG SET save 1',
  'RENAMED a',
  '--pipe',
  '--eval get.lua',
  '--cluster fix 127.0.0.1:7000',
])('redis-cli %s may write', (line) => expect(cliArgsMayWrite(line.split(' '), list)).toBe(true));
