import { expect, test } from 'vitest';
import type { EngineEndpoint } from '../../../../src/core/docker/endpoint';
import { isSameEngineEndpoint } from '../../../../src/core/docker/endpoint';

const at: EngineEndpoint = { id: 'tcp://a:2376', name: 'a', host: 'tcp://a:2376', source: 'currentContext' };
const withKey = (key: string): EngineEndpoint => ({ ...at, tls: { key: Buffer.from(key) } });

test('endpoints differ by address, name, key or TLS verification, but not by how they were chosen', () => {
  expect(isSameEngineEndpoint(at, { ...at, source: 'setting' })).toBe(true);
  expect(isSameEngineEndpoint(withKey('1'), withKey('1'))).toBe(true);
  for (const other of [
    { ...at, id: 'tcp://b:2376' },
    { ...at, name: 'b' },
    withKey('1'),
    { ...at, tls: { skipVerify: true } },
  ])
    expect(isSameEngineEndpoint(at, other)).toBe(false);
  expect(isSameEngineEndpoint(withKey('1'), withKey('2'))).toBe(false);
});
