// @module-tag release
// The connection code that users copy passes the drills as it is. Only its last line gives way to a loop that writes.
import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import type { DrillResult } from '../../../../src/cli/library-types';
import { GENERATED_CLIENT_NAME } from '../../../../src/core/model/client-environment';
import {
  buildConnectionInfo,
  type ConnectionInfo,
  connectionThroughEndpoint,
} from '../../../../src/core/model/connection-info';
import { CONNECTION_CODE_GENERATORS } from '../../../../src/topologies/connection-code/clients';
import { cli, succeed } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { buildGoProgram } from '../../../fixtures/go-programs';
import { topology } from '../../../fixtures/offline/observed';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { currentRedisPy } from './current-redis-py';

const { create } = topologiesPerTest();

const LIBRARIES = ['ioredis', 'node-redis', 'redis-py'] as const;

type Library = (typeof LIBRARIES)[number] | 'go-redis';

const FAULTS = ['kill', 'freeze'] as const;

/** In a cluster, its slot belongs to the first master. */
const KEY = '{b}:visits';

/** How programs write. Commands that do not wait for each other keep a socket timeout of node-redis from expiring. */
const PACES = {
  steady: { pauseMs: 100, isAwaited: false },
  slow: { pauseMs: 1000, isAwaited: false },
  awaited: { pauseMs: 1500, isAwaited: true },
} as const;

type Pace = keyof typeof PACES;

/** The commands of redis-py are always awaited. */
const PROGRAMS = LIBRARIES.flatMap((library) =>
  (Object.keys(PACES) as Pace[])
    .filter((pace) => library !== 'redis-py' || pace !== 'slow')
    .map((pace) => ({ library, pace, name: `${GENERATED_CLIENT_NAME}-${library}-${pace}` })),
);

interface Program {
  readonly library: Library;
  readonly pace: Pace;
  readonly name: string;
}

/** It has tests of its own, so that the others need no compiler. */
const GO_PROGRAMS: readonly Program[] = [
  { library: 'go-redis', pace: 'steady', name: GENERATED_CLIENT_NAME },
];

const goLoop = (pace: Pace): string => `
    for ; ; time.Sleep(${PACES[pace].pauseMs} * time.Millisecond) {
        if count, err := client.Incr(ctx, "${KEY}").Result(); err == nil {
            fmt.Println(count)
        }
    }
}`;

const nodeLoop = (client: string, pace: Pace): string => `
for (;;) {
  ${PACES[pace].isAwaited ? 'await ' : ''}${client}.incr('${KEY}').then(console.log, () => {});
  await new Promise((resolve) => setTimeout(resolve, ${PACES[pace].pauseMs}));
}`;

const pythonLoop = (pace: Pace): string => `
import time
while True:
    try: print(client.incr('${KEY}'), flush=True)
    except Exception: pass
    time.sleep(${PACES[pace].pauseMs / 1000})`;

const LAST_LINE = /(?:await )?(\w+)\.(?:quit|close|disconnect)\(\);\s*$/;

async function commandOf(library: Library, pace: Pace, code: string): Promise<[string, ...string[]]> {
  if (library === 'redis-py') return [await currentRedisPy(), '-c', code + pythonLoop(pace)];
  if (library === 'go-redis') return [await buildGoProgram(code.replace(/\}\s*$/, goLoop(pace)))];
  const endless = code.replace(LAST_LINE, (_, client: string) => nodeLoop(client, pace));
  return [process.execPath, '--input-type=module', '-e', endless];
}

/** Starts a program for each library and pace. @returns what waits until all have written four more times */
async function startPrograms(
  wanted: readonly Program[],
  codeOf: (library: Library) => Promise<string>,
): Promise<() => Promise<void>> {
  const libraries = [...new Set(wanted.map(({ library }) => library))];
  const codes = await Promise.all(libraries.map(codeOf));
  const programs = await Promise.all(
    wanted.map(async ({ library, pace, name }) => {
      const code = codes[libraries.indexOf(library)]?.replaceAll(GENERATED_CLIENT_NAME, name) ?? '';
      const [program, ...args] = await commandOf(library, pace, code);
      const child = spawn(program, args);
      onTestFinished(() => void child.kill('SIGKILL'));
      const seen = { name, writes: 0, errors: '' };
      child.stdout.on('data', () => seen.writes++);
      child.stderr.on('data', (data: Buffer) => {
        seen.errors = `${seen.errors}${data}`.slice(-1000);
      });
      return seen;
    }),
  );
  return async () => {
    for (const program of programs) program.writes = 0;
    await expect.poll(() => programs.filter(({ writes }) => writes < 4), { timeout: 60_000 }).toEqual([]);
  };
}

function expectRecovered(
  wanted: readonly Program[],
  fault: string,
  { programs, lostWrites }: DrillResult,
): void {
  // If the master took writes of the test clients with it, no program can be said to have lost none.
  const verdict = lostWrites === 0 ? 'survived' : expect.stringMatching(/^(survived|unknown)$/);
  expect
    .soft(
      wanted.map(({ name }) => programs.find((program) => program.name === name)),
      `${fault}: ${programs.map(({ name, summary }) => `${name} ${summary}`).join('; ')}`,
    )
    .toMatchObject(
      wanted.map(({ library, pace }) => ({
        library: expect.stringContaining(library),
        // Sampling cannot tell a short interruption from the usual pauses of a slow program.
        outcome: pace === 'steady' ? 'back' : expect.stringMatching(/back|unaffected/),
        verdict,
      })),
    );
}

const LONG = { timeout: 300_000 };

const SHAPES = { sentinel: quickFailover(2000), cluster: { nodeTimeoutMs: 2000 } };

async function drillDirectly(shape: keyof typeof SHAPES, wanted: readonly Program[]): Promise<void> {
  const { name } = await create(shape, 'redis:8.6', { ...SHAPES[shape], clients: 'host' });
  const working = await startPrograms(wanted, (library) => succeed('code', name, '--library', library));
  for (const fault of FAULTS) {
    await working();
    const { stdout, stderr } = await cli('drill', name, '--fault', fault, '--json');
    expect(stdout, stderr).toContain('programs');
    expectRecovered(wanted, fault, JSON.parse(stdout));
  }
}

test.each(['sentinel', 'cluster'] as const)(
  '%s: it works again after a killed and a frozen master',
  { ...LONG, tags: ['release'] },
  (shape) => drillDirectly(shape, PROGRAMS),
);

function endpointCode(library: Library, port: string | undefined): string {
  const direct = buildConnectionInfo(topology('sentinel', []), 'host', false);
  const info: ConnectionInfo = connectionThroughEndpoint(direct, { host: '127.0.0.1', port: Number(port) });
  return CONNECTION_CODE_GENERATORS.find(({ name }) => name.startsWith(library))?.generateCode(info) ?? '';
}

async function drillThroughEndpoint(wanted: readonly Program[]): Promise<void> {
  await using redis = await startTopologyInProcess({
    image: 'redis:8.6',
    ...quickFailover(2000),
    endpoint: true,
  });
  const working = await startPrograms(wanted, async (library) => endpointCode(library, redis.env.REDIS_PORT));
  for (const fault of FAULTS) {
    await working();
    expectRecovered(
      wanted,
      fault,
      await redis.drill({ fault, oldConnections: fault === 'kill' ? 'silent' : 'keep' }),
    );
  }
}

test('through an endpoint, it works again after a killed and a frozen master', LONG, () =>
  drillThroughEndpoint(PROGRAMS),
);

test.each(['sentinel', 'cluster', 'endpoint'] as const)(
  '%s: the code for go-redis works again after a killed and a frozen master',
  { timeout: 600_000, tags: ['release', 'linux'] },
  (way) => (way === 'endpoint' ? drillThroughEndpoint(GO_PROGRAMS) : drillDirectly(way, GO_PROGRAMS)),
);

/** Runs a burst, a pause and a blocking command before the code's last line, and expects no error and no lost connection. */
async function expectUndisturbed(code: string, blockSeconds: number): Promise<void> {
  const work = `
for (const event of ['end', 'reconnecting', 'node-disconnect', 'node-reconnecting'])
  client.on(event, () => client.isOpen && console.log(event));
await Promise.all(Array.from({ length: 1000 }, () => client.incr('${KEY}')));
await new Promise((resolve) => setTimeout(resolve, 5000));
console.log(await client.blPop('{b}:nothing', ${blockSeconds}), await client.get('${KEY}'));`;
  const program = code.replace(LAST_LINE, (last) => `${work}\n${last}`);
  const output = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], {
    timeout: 60_000,
  });
  expect(output).toEqual({ stdout: 'hello\nnull 1000\n', stderr: '' });
}

test('the watchdog of node-redis disturbs no ordinary use of a cluster', {
  ...LONG,
  tags: ['release'],
}, async () => {
  const { name } = await create('cluster', 'redis:8.6', { replicas: 0, clients: 'host' });
  await expectUndisturbed(await succeed('code', name, '--library', 'node-redis'), 6);
});

test('the watchdog of node-redis disturbs no ordinary use of an endpoint', {
  ...LONG,
  tags: ['release'],
}, async () => {
  await using redis = await startTopologyInProcess({
    image: 'redis:8.6',
    shape: 'replication',
    endpoint: true,
  });
  await expectUndisturbed(endpointCode('node-redis', redis.env.REDIS_PORT), 1);
});
