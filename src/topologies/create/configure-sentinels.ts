import type { OperationContext } from '../../core/model/operation-context';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { Login } from '../../core/model/secrets';
import { masterNameOf, type SentinelSpec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import { isDataNodeHandle, type NodeHandle } from '../nodes/node-handle';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { SENTINEL_OPTIONS_BY_SPEC_FIELD, sentinelAuthCommand } from '../server-config/server-config';
import { waitForServer } from './configure-replication';

const DISCOVERY_TIMEOUT_MS = 30_000;

export type SentinelMonitorSettings = Pick<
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
  const master = nodes.find((node) => node.role === 'master');
  const sentinels = nodes.filter((node) => node.role === 'sentinel');
  if (!master) return;
  const name = masterNameOf(spec);
  await Promise.all(
    sentinels.map(async (sentinel) => {
      await waitForServer(sentinel, operation.signal);
      await makeSentinelMonitorMaster(sentinel, master, { ...spec, name }, login);
    }),
  );
  await introduceSentinels(
    sentinels,
    master,
    nodes.filter(isDataNodeHandle).length - 1,
    name,
    operation.signal,
  );
}

/** Makes a sentinel monitor the master with these settings. If it already does, only the settings are applied. */
export async function makeSentinelMonitorMaster(
  sentinel: NodeHandle,
  master: Pick<NodeHandle, 'address' | 'port'>,
  spec: SentinelMonitorSettings,
  login: Login | undefined,
): Promise<void> {
  const { name, quorum } = spec;
  const [masterReply] = await sentinel.connection.runAllSettled([['SENTINEL', 'MASTER', name]]);
  const commands: string[][] = [];
  if (masterReply instanceof ServerError)
    commands.push(['SENTINEL', 'MONITOR', name, master.address, String(master.port), String(quorum)]);
  if (login) commands.push(sentinelAuthCommand(name, login));
  for (const [field, option] of SENTINEL_OPTIONS_BY_SPEC_FIELD)
    commands.push(['SENTINEL', 'SET', name, option, String(spec[field])]);
  await sentinel.connection.runAllOrThrow(commands);
}

/**
 * Introduces the sentinels to each other immediately instead of after 2 s, by publishing the messages that each of them
 * would publish on the master's channel `__sentinel__:hello` (sentinel.c, sentinelSendHello). The messages carry the
 * highest configuration epoch of all sentinels, so that a new one learns it too.
 * @param replicaCount how many replicas each sentinel must know
 */
export async function introduceSentinels(
  sentinels: readonly NodeHandle[],
  master: NodeHandle,
  replicaCount: number,
  masterName: string,
  signal: AbortSignal,
): Promise<void> {
  const identities = await Promise.all(
    sentinels.map(async (sentinel) => {
      const [id, masterReply] = await sentinel.connection.runAllSettled([
        ['SENTINEL', 'MYID'],
        ['SENTINEL', 'MASTER', masterName],
      ]);
      if (id instanceof ServerError) throw id;
      return {
        s: sentinel,
        id: String(id),
        epoch: Number(flatReplyToMap(masterReply)?.get('config-epoch') ?? 0),
      };
    }),
  );
  const epoch = Math.max(0, ...identities.map((one) => one.epoch));
  const hellos = identities.map(({ s: sentinel, id }) => {
    const helloFields = [
      sentinel.address,
      sentinel.port,
      id,
      epoch,
      masterName,
      master.address,
      master.port,
      epoch,
    ];
    return ['PUBLISH', '__sentinel__:hello', helloFields.join(',')];
  });
  let round = 0;
  await waitUntil(
    text('waiting for the sentinels to discover each other'),
    async () => {
      const missingPeerMessages = (
        await Promise.all(
          sentinels.map((sentinel) =>
            describeMissingPeers(sentinel, masterName, replicaCount, sentinels.length - 1),
          ),
        )
      ).filter((message) => message !== undefined);
      if (missingPeerMessages.length === 0) return true;
      // A sentinel that has not subscribed yet misses the hello messages, which is likely only at first.
      if (round < 10 || round % 8 === 0) await master.connection.runAllSettled(hellos);
      round++;
      return new ConditionNotMet(missingPeerMessages.join('; '));
    },
    { signal, timeoutMs: DISCOVERY_TIMEOUT_MS, pollIntervalMs: 15 },
  );
}

/** Describes how many replicas and sentinels a sentinel does not know yet; undefined when it knows all. */
async function describeMissingPeers(
  sentinel: NodeHandle,
  masterName: string,
  replicaCount: number,
  otherSentinelCount: number,
): Promise<string | undefined> {
  const fields = flatReplyToMap(await sentinel.connection.run(['SENTINEL', 'MASTER', masterName]));
  const knownReplicas = Number(fields?.get('num-slaves') ?? 0);
  const knownOthers = Number(fields?.get('num-other-sentinels') ?? 0);
  if (knownReplicas >= replicaCount && knownOthers >= otherSentinelCount) return undefined;
  return `${sentinel.name} knows ${knownReplicas} of ${replicaCount} replicas and ${knownOthers} of ${otherSentinelCount} sentinels`;
}

/** Settings that SENTINEL MASTER reports and SENTINEL SET accepts. */
const PRESERVED_OPTIONS = [
  ...SENTINEL_OPTIONS_BY_SPEC_FIELD.map(([, option]) => option),
  'notification-script',
  'client-reconfig-script',
];

/** The commands that make a sentinel monitor a master again with the same settings, in the order it accepts them. */
interface RemonitorCommands {
  /** Forgets the master with this name and monitors the one at this address, with the same quorum. */
  readonly master: (ip: string, port: number) => string[][];
  /** The remaining settings: timeouts, scripts and login. */
  readonly settingCommands: readonly string[][];
}

/**
 * Reads how a sentinel monitors a master.
 * @param login how it logs in to the data nodes, which sentinels do not reveal
 * @throws NoRouteError, NoReplyError; ServerError when it monitors no master with this name
 */
export async function readRemonitorCommands(
  connection: NodeConnection,
  name: string,
  login: Login | undefined,
): Promise<RemonitorCommands> {
  const masterFields = flatReplyToMap(await connection.run(['SENTINEL', 'MASTER', name]));
  const setCommands = PRESERVED_OPTIONS.flatMap((option) => {
    const value = masterFields?.get(option);
    return value === undefined ? [] : [['SENTINEL', 'SET', name, option, value]];
  });
  const quorum = masterFields?.get('quorum') ?? '1';
  return {
    master: (ip, port) => [
      ['SENTINEL', 'REMOVE', name],
      ['SENTINEL', 'MONITOR', name, ip, String(port), quorum],
    ],
    settingCommands: login ? [sentinelAuthCommand(name, login), ...setCommands] : setCommands,
  };
}
