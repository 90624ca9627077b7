import type { OperationContext } from '../../core/model/operation-context';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { Login } from '../../core/model/secrets';
import { masterNameOf, type SentinelSpec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { isData, type NodeHandle } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import { waitForServer } from './configure-replication';
import { SENTINEL_TIMINGS, setLogin } from './server-config';

const ACQUAINTED_MS = 30_000;

export type MonitorSettings = Pick<
  SentinelSpec,
  'name' | 'quorum' | 'downAfterMs' | 'failoverTimeoutMs' | 'parallelSyncs'
>;

/**
 * Makes the sentinels monitor the master and introduces them to each other. The replicas must already be connected: a
 * sentinel asks the master for them immediately, and then not again for ten seconds.
 */
export async function configureSentinels(
  nodes: readonly NodeHandle[],
  spec: SentinelSpec,
  login: Login | undefined,
  operation: OperationContext,
): Promise<void> {
  const master = nodes.find((m) => m.role === 'master');
  const sentinels = nodes.filter((m) => m.role === 'sentinel');
  if (!master) return;
  const name = masterNameOf(spec);
  await Promise.all(
    sentinels.map(async (s) => {
      await waitForServer(s, operation.signal);
      await monitor(s, master, { ...spec, name }, login);
    }),
  );
  await introduce(sentinels, master, nodes.filter(isData).length - 1, name, operation.signal);
}

/** Makes a sentinel monitor the master with these settings. If it already does, only the settings are applied. */
export async function monitor(
  s: NodeHandle,
  master: Pick<NodeHandle, 'address' | 'port'>,
  spec: MonitorSettings,
  login: Login | undefined,
): Promise<void> {
  const { name, quorum } = spec;
  const [present] = await s.connection.batch([['SENTINEL', 'MASTER', name]]);
  const commands: string[][] = [];
  if (present instanceof ServerError)
    commands.push(['SENTINEL', 'MONITOR', name, master.address, String(master.port), String(quorum)]);
  if (login) commands.push(setLogin(name, login));
  for (const [field, option] of SENTINEL_TIMINGS)
    commands.push(['SENTINEL', 'SET', name, option, String(spec[field])]);
  await s.connection.runAll(commands);
}

/**
 * Introduces the sentinels to each other immediately instead of after 2 s, by publishing the messages that each of them
 * would publish on the master's channel `__sentinel__:hello` (sentinel.c, sentinelSendHello). The messages carry the
 * highest configuration epoch of all sentinels, so that a new one learns it too.
 * @param replicas how many replicas each sentinel must know
 */
export async function introduce(
  sentinels: readonly NodeHandle[],
  master: NodeHandle,
  replicas: number,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const said = await Promise.all(
    sentinels.map(async (s) => {
      const [id, known] = await s.connection.batch([
        ['SENTINEL', 'MYID'],
        ['SENTINEL', 'MASTER', name],
      ]);
      if (id instanceof ServerError) throw id;
      return { s, id: String(id), epoch: Number(fieldsOf(known)?.get('config-epoch') ?? 0) };
    }),
  );
  const epoch = Math.max(0, ...said.map((one) => one.epoch));
  const hellos = said.map(({ s, id }) => {
    const about = [s.address, s.port, id, epoch, name, master.address, master.port, epoch];
    return ['PUBLISH', '__sentinel__:hello', about.join(',')];
  });
  let round = 0;
  await waitUntil(
    text('waiting for the sentinels to discover each other'),
    async () => {
      const strangers = (
        await Promise.all(sentinels.map((s) => lacking(s, name, replicas, sentinels.length - 1)))
      ).filter((l) => l !== undefined);
      if (strangers.length === 0) return true;
      // A sentinel that has not subscribed yet misses them, which is likely only at first.
      if (round < 10 || round % 8 === 0) await master.connection.batch(hellos);
      round++;
      return new NotYet(strangers.join('; '));
    },
    { signal, timeoutMs: ACQUAINTED_MS, everyMs: 15 },
  );
}

/** What a sentinel does not know yet, in words; undefined when it knows all. */
async function lacking(
  s: NodeHandle,
  name: string,
  replicas: number,
  others: number,
): Promise<string | undefined> {
  const fields = fieldsOf(await s.connection.run(['SENTINEL', 'MASTER', name]));
  const knownReplicas = Number(fields?.get('num-slaves') ?? 0);
  const knownOthers = Number(fields?.get('num-other-sentinels') ?? 0);
  if (knownReplicas >= replicas && knownOthers >= others) return undefined;
  return `${s.name} knows ${knownReplicas} of ${replicas} replicas and ${knownOthers} of ${others} sentinels`;
}

/** Settings that SENTINEL MASTER reports and SENTINEL SET accepts. */
const KEPT = [
  ...SENTINEL_TIMINGS.map(([, option]) => option),
  'notification-script',
  'client-reconfig-script',
];

/** The commands that make a sentinel monitor a master again with the same settings, in the order it accepts them. */
interface MonitorAgain {
  /** Forgets the master with this name and monitors the one at this address, with the same quorum. */
  readonly master: (ip: string, port: number) => string[][];
  /** The remaining settings: timeouts, scripts and login. */
  readonly settings: readonly string[][];
}

/**
 * Reads how a sentinel monitors a master.
 * @param login how it logs in to the data nodes, which sentinels do not reveal
 * @throws NoRoute, NoReply; ServerError when it monitors no master with this name
 */
export async function monitorCommands(
  connection: NodeConnection,
  name: string,
  login: Login | undefined,
): Promise<MonitorAgain> {
  const present = fieldsOf(await connection.run(['SENTINEL', 'MASTER', name]));
  const kept = KEPT.flatMap((option) => {
    const value = present?.get(option);
    return value === undefined ? [] : [['SENTINEL', 'SET', name, option, value]];
  });
  const quorum = present?.get('quorum') ?? '1';
  return {
    master: (ip, port) => [
      ['SENTINEL', 'REMOVE', name],
      ['SENTINEL', 'MONITOR', name, ip, String(port), quorum],
    ],
    settings: login ? [setLogin(name, login), ...kept] : kept,
  };
}
