// @module-tag linux
// @module-tag docker
// @module-tag release
// With one password, the printed code does not log in to the sentinels, whose default user may only ask.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { killContainer } from '../../../../src/core/docker/containers/containers';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { parseAclLog } from '../../../../src/core/redis/queries/query-records';
import { PYTHON } from '../../../fixtures/client-programs';
import { succeed } from '../../../fixtures/command-line';
import { node, pollTopology, quickFailover } from '../../../fixtures/fixture';
import { buildGoProgram } from '../../../fixtures/go-programs';
import { buildSpringApplication } from '../../../fixtures/spring-application';
import { condaPackages } from '../../../lab/conda';
import { clientFixture } from './client-fixture';
import { AWKWARD } from './copied-code';
import { buildJavaCode } from './java-code';

const { fixture, scratch } = clientFixture();

/** Repeats the first line that writes the greeting, on the same client and whatever fails. */
function inLoop(code: string, loop: (write: string) => string): string {
  const looped = code.replace(/^.*set\(.*hello.*$/m, loop);
  expect(looped).not.toBe(code);
  return looped;
}

const forNode = (name: string) => async (code: string) => [
  process.execPath,
  scratch.file(
    `${name}.mjs`,
    inLoop(
      code,
      (write) => `for (;;) { try { ${write} } catch {} await new Promise((go) => setTimeout(go, 100)); }`,
    ),
  ),
];

const forJava = (library: 'Jedis' | 'Lettuce' | 'Redisson') => (code: string) =>
  buildJavaCode(
    library,
    inLoop(
      code,
      (write) => `while (args != null) try { Thread.sleep(100); ${write} } catch (RuntimeException e) {}`,
    ),
  );

/** Runs a script that opens redis-cli again and again, each time with one command. */
const repeatedly = (...command: string[]): string[] => [
  'sh',
  '-c',
  'while sleep 0.1; do echo SET greeting hello | "$@"; done',
  'sh',
  ...command,
];

async function forPowerShell(code: string): Promise<string[]> {
  const prefix = await condaPackages('powershell', ['powershell']);
  const dotnet = [`DOTNET_ROOT=${join(prefix, 'lib/dotnet')}`, 'DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1'];
  const script = `while ($true) {\n${code.trimEnd()} SET greeting hello\nStart-Sleep -Milliseconds 100\n}`;
  return ['env', ...dotnet, join(prefix, 'bin/pwsh'), '-NoProfile', scratch.file('connect.ps1', script)];
}

/** By the name of the library, the command that keeps setting `greeting` with the code for it. */
const WRITERS: Record<string, (code: string) => Promise<string[]>> = {
  ioredis: forNode('ioredis'),
  'node-redis': forNode('node-redis'),
  'redis-py': async (code) => [
    PYTHON,
    '-c',
    inLoop(
      code,
      (write) => `import time\nwhile True:\n  time.sleep(0.1)\n  try: ${write}\n  except Exception: pass`,
    ),
  ],
  jedis: forJava('Jedis'),
  lettuce: forJava('Lettuce'),
  redisson: forJava('Redisson'),
  'go-redis': async (code) => [
    await buildGoProgram(
      code.replace(/^.*client\.Set\(/m, 'for ctx != nil { client.Set(ctx, "greeting", "hello", 0) }\n$&'),
    ),
  ],
  'redis-cli': async (code) => repeatedly('sh', scratch.file('connect.sh', code)),
  'redis-cli-powershell': forPowerShell,
  spring: async (code) => [
    ...(await buildSpringApplication()),
    `--spring.config.location=${scratch.file('application.properties', code)}`,
    '--keep-writing',
    '--survive-errors',
  ],
};

test.for(Object.entries(WRITERS))(
  '%s finds the master and follows a planned failover and a crash, and no sentinel refuses it anything',
  { timeout: 600_000 },
  async ([library, writer]) => {
    const wanted = {
      auth: 'password',
      clients: 'host',
      masterName: 'mymaster',
      ...quickFailover(3000),
    } as const;
    const { id, name } = await fixture.create(await fixture.spec('sentinel', 'redis:8.6', wanted), {
      password: AWKWARD,
    });
    onTestFinished(async () => void (await succeed('down', name)), 60_000);
    const env: Record<string, string> = JSON.parse(await succeed('env', name, '--json'));
    const [program = '', ...args] = await writer(await succeed('code', name, '--library', library));
    const child = spawn(program, args, {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    let errors = '';
    child.stderr.on('data', (data: Buffer) => {
      errors = `${errors}${data}`.slice(-1000);
    });

    async function masterWithWrites(not?: string) {
      await fixture.see(id, 'another master', 45_000, ({ nodes }) =>
        nodes.some((one) => one.id !== not && observedRole(one) === 'master'),
      );
      await pollTopology(fixture.monitor, id);
      const master = node(fixture.get(id), (one) => one.id !== not && observedRole(one) === 'master');
      await fixture.run(master, 'FLUSHALL');
      const hasWritten = async () => Number(await fixture.run(master, 'DBSIZE')) > 0 || errors;
      await expect.poll(hasWritten, { timeout: 60_000 }).toBe(true);
      return master;
    }

    const first = await masterWithWrites();
    await succeed('failover', name);
    const second = await masterWithWrites(first.id);
    await killContainer(await fixture.engine(), requireContainer(second).id, 'SIGKILL');
    await masterWithWrites(second.id);
    for (const sentinel of fixture
      .get(id)
      .nodes.filter(({ intendedRole: intended }) => intended === 'sentinel'))
      expect(
        parseAclLog(await fixture.run(sentinel, 'ACL', 'LOG'))?.filter(({ reason }) => reason !== 'auth'),
      ).toEqual([]);
  },
);
