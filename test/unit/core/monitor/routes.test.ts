import { Duplex } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { directRoutesTo, type ServerTarget } from '../../../../src/core/redis/dial';
import { VerifiedRoutes } from '../../../../src/core/redis/route-proofs';

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

const published = { host: '127.0.0.1', port: 7000 };
const at = (host: string): ServerTarget => ({
  routesKey: 'k',
  name: 'n',
  publishedAddress: published,
  containerAddress: { host, port: 6379 },
});
const stream = () => new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });

test('a container’s address is dialled only from within its network', { tags: ['linux'] }, () => {
  expect(directRoutesTo(at('127.9.9.9')).map(({ route }) => route)).toEqual(['address', 'published']);
  expect(directRoutesTo(at('203.0.113.9')).map(({ route }) => route)).toEqual(['published']);
});

test('a route is proven for as long as a connection over it stands, and a moment longer', async () => {
  const proofs = new VerifiedRoutes();
  const isProven = () => directRoutesTo({ ...at('203.0.113.9'), verifiedRoutes: proofs })[0]?.isVerified;
  expect(isProven()).toBe(false);
  proofs.markVerified('k 127.0.0.1:7000');
  const connection = stream();
  proofs.trackConnection('k 127.0.0.1:7000', connection);
  vi.advanceTimersByTime(60_000);
  expect(isProven()).toBe(true);
  connection.destroy();
  await new Promise((closed) => connection.once('close', closed));
  vi.advanceTimersByTime(4000);
  expect(isProven(), 'a cut connection').toBe(true);
  vi.advanceTimersByTime(2000);
  expect(isProven(), 'whoever listens there now may be another').toBe(false);
});

test('a failed route is not retried for a second, and concurrent connections wait for one search', async () => {
  const proofs = new VerifiedRoutes();
  proofs.markFailed('r');
  expect(proofs.isDueForCheck('r')).toBe(false);
  vi.advanceTimersByTime(1000);
  expect(proofs.isDueForCheck('r')).toBe(true);
  const search = proofs.runSearch('s', () => Promise.reject(new Error('none')));
  const waiting = proofs.pendingSearch('s');
  await expect(search).rejects.toThrow('none');
  await expect(waiting).resolves.toBeUndefined();
  expect(proofs.pendingSearch('s')).toBeUndefined();
});
