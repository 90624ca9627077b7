import { once } from 'node:events';
import { type AddressInfo, Server } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { assertPortFreeOnLocalhost, isHostPortFree } from '../../../../src/core/docker/networks/ports';

test('a port that Windows reserves is taken, but a privileged one is left to the engine', async () => {
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
    this.emit('error', Object.assign(new Error('listen EACCES'), { code: 'EACCES' }));
    return this;
  });
  onTestFinished(() => listen.mockRestore());
  expect(await isHostPortFree(7000)).toBe(false);
  expect(await isHostPortFree(80)).toBe(true);
});

async function listening(host: string): Promise<{ other: Server; port: number }> {
  const other = new Server((socket) => socket.destroy()).listen(0, host);
  await once(other, 'listening');
  onTestFinished(() => void other.close());
  return { other, port: (other.address() as AddressInfo).port };
}

test('a port on which another program answers for localhost over IPv6 is taken, except for other addresses', async () => {
  const { other, port } = await listening('::1');
  expect(await isHostPortFree(port)).toBe(false);
  for (const host of ['127.0.0.1', '0.0.0.0'])
    await expect(assertPortFreeOnLocalhost(host, port)).rejects.toThrow(`port ${port} is not free on ::1`);
  await expect(assertPortFreeOnLocalhost('192.0.2.1', port)).resolves.toBeUndefined();
  await once(other.close(), 'close');
  expect(await isHostPortFree(port)).toBe(true);
});

test.each(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EACCES'])(
  'a port is free on a machine that answers IPv6 with %s',
  async (code) => {
    const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server, ...args) {
      if (JSON.stringify(args[0]).includes('::1'))
        this.emit('error', Object.assign(new Error(code), { code }));
      else (args.at(-1) as () => void)();
      return this;
    });
    onTestFinished(() => listen.mockRestore());
    expect(await isHostPortFree(7000, 'linux')).toBe(true);
  },
);

test.each([
  ['win32', '127.0.0.1'],
  ['win32', '::1'],
  ['darwin', '::1'],
] as const)('on %s, a program that listens on all addresses is found at %s', async (platform, host) => {
  const { other, port } = await listening(host);
  // These systems let a second program listen on a loopback address.
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server, ...args) {
    (args.at(-1) as () => void)();
    return this;
  });
  onTestFinished(() => listen.mockRestore());
  expect(await isHostPortFree(port, platform)).toBe(false);
  await once(other.close(), 'close');
  expect(await isHostPortFree(port, platform)).toBe(true);
  expect(JSON.stringify(listen.mock.calls).includes('0.0.0.0')).toBe(platform !== 'win32');
});
