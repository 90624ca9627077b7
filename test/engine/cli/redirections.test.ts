// @module-tag release
import { afterAll, expect, test } from 'vitest';
import { requireContainer } from '../../../src/core/model/topology';
import { RedisCliTerminalSession } from '../../../src/learn/redis-cli/session';
import { startWithInput, succeed } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';
import { describeRows, forRelease } from '../../fixtures/variants';
import { testLog } from '../../lab/test-log';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

/** In a cluster of three masters, each has one of these. */
const KEYS = ['a', 'b', 'c'];

describeRows([forRelease(['redis:8.0', '--auth password']), ['valkey/valkey:9.1', '--auth users --tls']])(
  'the default cluster of %s with %s',
  (image, options) => {
    test('redis-cli follows redirections and runs DEBUG: for a command, for piped input and on a terminal', async () => {
      const { name, firstPort } = await fixture.spec('cluster', image);
      const wanted = `--shape cluster --replicas 0 --image ${image} --port ${firstPort} ${options} --json`;
      const { id } = JSON.parse(await succeed('up', name, ...wanted.split(' ')));
      fixture.adopt(id);
      for (const key of KEYS) expect(await succeed('cli', name, 'SET', key, `=${key}`)).toBe('OK\n');
      const piped = await startWithInput(KEYS.map((key) => `GET ${key}\n`).join(''), ['cli', name]).ended;
      expect(piped.stdout.match(/^=.$/gm)).toEqual(['=a', '=b', '=c']);
      // Servers allow this only from their own container.
      expect(await succeed('cli', name, 'DEBUG', 'SLEEP', '0')).toBe('OK\n');
      const repliesTo = async (input: string): Promise<string> =>
        (await startWithInput(input, ['cli', name]).ended).stdout.replace(/^->.*\n/gm, '');
      expect(await repliesTo('DEBUG SLEEP 0\nGET a\nGET b\ndebug sleep 0')).toBe('OK\n=a\n=b\nOK\n');
      expect(await repliesTo('MULTI\nGET b\nDEBUG SLEEP 0\nEXEC\n')).toBe('OK\nQUEUED\nQUEUED\n=b\nOK\n');
      expect(await repliesTo('GET b\nquit\nDEBUG SLEEP 0\nGET a\n')).toBe('=b\n');

      await fixture.monitor.refresh();
      const topology = await fixture.monitor.queryNodes(id);
      const node = topology?.nodes[0];
      if (!topology || !node) throw new Error(`${name} is not listed`);
      const engine = await fixture.engine();
      let shown = '';
      let exitCode: number | undefined;
      const session = new RedisCliTerminalSession({
        ...{ engine, topology, node, log: testLog, cliLogin: undefined },
        onData: (data) => {
          shown += data;
          // As a terminal does when redis-cli has started before it knew its width.
          if (data.includes('\x1b[6n')) setImmediate(() => session.handleInput('\x1b[1;100R'));
        },
        onEnd: (code) => {
          exitCode = code;
        },
      });
      await session.open({ columns: 100, rows: 24 });
      const soon = { timeout: 30_000 };
      await expect.poll(() => shown, soon).toContain('> ');
      for (const [command, reply] of [
        ['DEBUG SLEEP 0', 'OK'],
        ['APPEND a !', '(integer) 3'],
        ['GET c', '"=c"'],
        ['GET a', '"=a!"'],
        ['GET b', '"=b"'],
        ['DEBUG SLEEP 0', 'OK'],
      ]) {
        shown = '';
        session.handleInput(`${command}\r`);
        await expect
          .poll(() => shown.split(`\n${reply}\r\n`)[1] ?? shown.replaceAll('>', ''), soon)
          .toContain('> ');
        expect(shown).not.toContain('Could not connect');
      }
      session.handleInput('exit\r');
      await expect.poll(() => exitCode, soon).toBe(0);
      const all = await engine.docker.listContainers({ all: true });
      const ofVolume = all.filter(({ Mounts }) =>
        Mounts.some(({ Name }) => Name === node.container?.volumeName),
      );
      expect(ofVolume.map(({ Id }) => Id)).toEqual([requireContainer(node).id]);
    }, 180_000);
  },
);
