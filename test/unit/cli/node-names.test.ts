// The command line on an engine that is only a list of topologies. Commands report the nodes that they would act on.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import * as application from '../../../src/cli/core/application';
import { createCliProgram } from '../../../src/cli/program';
import * as nextStart from '../../../src/compose/projects/next-start';
import { parseContainerSummary } from '../../../src/core/docker/containers/container-row';
import type { NodeSnapshot, PollResult, TopologySnapshot } from '../../../src/core/model/snapshot';
import { text } from '../../../src/core/model/text';
import * as diagnose from '../../../src/diagnosis/findings/diagnose';
import * as addresses from '../../../src/diagnosis/watch/watch-address';
import * as leftover from '../../../src/learn/redis-cli/keep-topology-on-write';
import * as logs from '../../../src/topologies/nodes/node-logs';
import { cluster } from '../../fixtures/offline/broken';
import { master, observed, replica, sentinel, topology } from '../../fixtures/offline/observed';

type Member = readonly [name: string, answer: PollResult, container: string, service?: string];

const named = (name: string, ...members: Member[]): TopologySnapshot => ({
  ...topology(
    'sentinel',
    members.map(([node, answer, container, service], i) => {
      const Labels = service ? { 'com.docker.compose.service': service } : {};
      const { facts } = parseContainerSummary({
        Id: container,
        Names: [container],
        State: 'running',
        Labels,
      } as never);
      return observed(i, answer, { id: `id-${name}/${node}`, name: node, container: facts });
    }),
  ),
  id: `id-${name}`,
  name,
});

const composed = (service: string, answer: PollResult, number = 1): Member => {
  const container = `app-${service}-${number}`;
  return [container, answer, container, service];
};

const TOPOLOGIES = [
  named(
    'shop',
    ['shop-6379', master(), 'shop-6379'],
    ['sentinel-1', sentinel(), 'shop-sentinel-1'],
    ['sentinel-2', sentinel(), 'shop-sentinel-2'],
  ),
  named(
    'app',
    // After a failover.
    composed('master', replica(1)),
    composed('redis-2', master()),
    composed('copy', replica(1)),
    composed('copy', replica(1), 2),
    composed('sentinel-1', sentinel()),
    composed('spare', replica(1)),
  ),
  cluster(),
];

const topologyWithId = (id: string) => TOPOLOGIES.find((one) => one.id === id);

// Not vi.mock, which misses the modules that an earlier file has loaded.
beforeEach(() => {
  const monitor = {
    store: { topologies: TOPOLOGIES, get: topologyWithId, interruptedDrills: [] },
    relistTopologies: async () => {},
    queryNodesOrThrow: async (id: string) => topologyWithId(id),
    discovery: {
      waitForExaminations: async () => false,
      containerNamed: (name: string) => (name === 'spare' ? { state: 'exited' } : undefined),
      stoppedServerContainerNames: [],
    },
  };
  vi.spyOn(application, 'createApplication').mockReturnValue({
    engineSessions: { all: [{ monitor }], topologies: TOPOLOGIES.map((one) => ({ topology: one })) },
    monitor,
    featureHooks: { undoInterruptedDrills: async () => [] },
    activity: { findLosses: async () => [] },
    contextForEngineOf: () => ({ monitor }),
    close: async () => {},
  } as never);
  vi.spyOn(logs, 'readNodeLogs').mockImplementation(async (_, nodes) => nodes as never);
  vi.spyOn(logs, 'splitNodeLogLines').mockImplementation((node) => [(node as unknown as NodeSnapshot).name]);
  vi.spyOn(leftover, 'runKeepingTopologyOnWrite').mockImplementation(
    async (_, { node, args }) => process.stdout.write(`${node.name}> ${args.join(' ')}\n`) as never,
  );
  vi.spyOn(diagnose, 'diagnoseWithClientAccess').mockImplementation(
    async (_, id) =>
      ({
        topology: topologyWithId(id),
        findings: [],
        health: { level: 'ok', sentence: text('well') },
      }) as never,
  );
  vi.spyOn(nextStart, 'predictNextStart').mockResolvedValue(undefined);
  vi.spyOn(addresses, 'surveyServersByAddress').mockRejectedValue(
    new addresses.ConnectionInputNeededFailure('login', text('It requires a password'), 'NOAUTH'),
  );
});

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

async function run(line: string): Promise<[code: unknown, printed: string]> {
  const args = line.split(' ');
  const program = await createCliProgram(args);
  let printed = '';
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((words) => {
      printed += words;
      return true;
    });
  // Each command listens for signals and for a closed output.
  for (const emitter of [process, process.stdout] as NodeJS.EventEmitter[])
    vi.spyOn(emitter, 'on').mockReturnThis();
  await program.parseAsync(args, { from: 'user' });
  return [process.exitCode, printed.trim()];
}

test.each([
  ['logs app redis-2', 'app-redis-2-1'],
  ['logs redis-2', 'app-redis-2-1'],
  ['logs shop-sentinel-1 shop-sentinel-2', 'sentinel-1\nsentinel-2'],
  ['logs app master', 'app-redis-2-1'],
  ['cli --node redis-2 ROLE', 'app-redis-2-1> ROLE'],
  ['cli --node shop-sentinel-2 -r 2 ping', 'sentinel-2> -r 2 ping'],
  ['cli --node shop-6379 get a', 'shop-6379> get a'],
  ['cli --node sentinel-1 shop PING', 'sentinel-1> PING'],
  ['status app-redis-2-1', expect.stringMatching(/^✔ app: well/)],
])('“%s” resolves to the intended node or topology', async (line, printed) => {
  expect(await run(line)).toEqual([0, printed]);
});

test.each([
  ['logs master', 'There is no topology master: known'],
  ['logs spare', 'The container spare is stopped'],
  ['cli --node shop-6379 shpo PING', 'There is no topology shpo'],
  ['cli cluster --node shop-6379 INFO', 'There is no topology cluster'],
  ['down redis-2', 'is a node of app'],
  ['repair redis-2', 'is a node of app'],
])('“%s” fails with an explanation instead of guessing another target', async (line, printed) => {
  expect(await run(line)).toEqual([1, expect.stringContaining(printed)]);
});

const SHARED = 'The name sentinel-1 is ambiguous. These topologies have a node of that name: shop, app';
const MASTERS = 'The masters are n0, n2, n4.';

test.each([
  ['logs sentinel-1 -n 1', SHARED, 'logs shop sentinel-1 -n 1'],
  ['logs sentinel-1 redis-2', SHARED, 'logs app sentinel-1 redis-2'],
  ['cli --node sentinel-1 PING', SHARED, 'cli shop --node sentinel-1 PING'],
  ['status sentinel-1', SHARED, 'status shop'],
  ['logs copy', 'The name copy is ambiguous. It fits these nodes: app-copy-1, app-copy-2', 'logs app-copy-1'],
  [
    'cli shop --node shop-637 PING',
    'There is no node shop-637 for --node: known: shop-6379, sentinel-1, sentinel-2',
    'cli shop --node shop-6379 PING',
  ],
])('“%s” is answered with the choices and a line that works', async (line, error, example) => {
  expect(await run(line)).toEqual([1, `${error}\nFor example: redis-topology-lab ${example}`]);
  expect((await run(example))[0]).toBe(0);
});

test.each([
  [
    'reshard t --slots 10 --to n3',
    `--to needs a master, but n3 is a replica. ${MASTERS}`,
    '--slots 10 --to n2',
  ],
  [
    'reshard t --from n2 --to n3 --slots 1 --accept-loss',
    `--to needs a master, but n3 is a replica. ${MASTERS}`,
    '--from n2 --to n0 --slots 1',
  ],
  ['reshard t --to n5', `“reshard” needs --slots. ${MASTERS}`, '--to n4 --slots 100'],
  ['reshard t --drain nobody', `There is no node nobody for --drain. ${MASTERS}`, '--drain n0'],
  ['add t replica --of n3', `--of needs a master, but n3 is a replica. ${MASTERS}`, 'replica --of n2'],
])('“%s” is answered with the flag and the masters', async (line, error, rest) => {
  const [command] = line.split(' ');
  expect(await run(line)).toEqual([1, `${error}\nFor example: redis-topology-lab ${command} t ${rest}`]);
});

test('an example repeats no password from a command for redis-cli', async () => {
  for (const words of ['AUTH s3cret', '-a s3cret PING', 'CONFIG SET requirepass s3cret'])
    expect((await run(`cli shop --node nobody ${words}`))[1]).toMatch(/^(?!.*s3cret).*For example/s);
});

test('a server that needs a password gets a line that asks for it', async () => {
  expect((await run('status redis://127.0.0.1:1 --trust-announced'))[1].split('\n').at(-1)).toBe(
    'For example: redis-topology-lab status redis://127.0.0.1:1 --trust-announced --ask-password',
  );
});
