import { expect, test } from 'vitest';
import { parseServerUrl } from '../../../../src/core/model/addresses/server-url';

test.each([
  [' cache ', { seeds: [{ host: 'cache', port: 6379 }], tls: false }, undefined],
  ['REDISS://[::1]:6380/2?ssl=true', { seeds: [{ host: '::1', port: 6380 }], tls: true }, undefined],
  [
    'valkey://a:1, b:2#my%20master',
    { seeds: [{ port: 1 }, { host: 'b' }], masterName: 'my master' },
    undefined,
  ],
  ['redis://default:p%40ss@a', { user: undefined }, 'p@ss'],
  ['redis://app:5%:/#@x@a', { user: 'app', seeds: [{ host: 'a' }] }, '5%:/#@x'],
])('%s is read', (given, url, password) => {
  expect(parseServerUrl(given)).toMatchObject({ url, password });
});

test.each(['', 'redis://', 'redis://a:0', 'redis://a:b', 'redis://-h', 'redis://a,', 'a b'])(
  '"%s" is refused',
  (given) => {
    expect(() => parseServerUrl(given)).toThrow('not valid');
  },
);
