import { once } from 'node:events';
import { type AddressInfo, Server } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isHostPortFree } from '../../../src/docker/ports';

test('a port that Windows reserves is taken, but a privileged one is left to the engine', async () => {
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
    this.emit('error', Object.assign(new Error('listen EACCES'), { code: 'EACCES' }));
    return this;
  });
  onTestFinished(() => listen.mockRestore());
  expect(await isHostPortFree(7000)).toBe(false);
  expect(await isHostPortFree(80)).toBe(true);
});

test('on Windows, a program that listens on all addresses is found without listening there', async () => {
  const other = new Server((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(other, 'listening');
  const { port } = other.address() as AddressInfo;
  // Windows lets a second program listen on 127.0.0.1.
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server, ...args) {
    (args.at(-1) as () => void)();
    return this;
  });
  onTestFinished(() => listen.mockRestore());
  expect(await isHostPortFree(port, 'win32')).toBe(false);
  await once(other.close(), 'close');
  expect(await isHostPortFree(port, 'win32')).toBe(true);
  expect(JSON.stringify(listen.mock.calls)).not.toContain('0.0.0.0');
});
