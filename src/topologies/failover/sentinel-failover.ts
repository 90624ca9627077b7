import { assertChecksPassed, type ReadinessCheck } from '../../core/model/checks';
import { isConfigRewriteError, unsavedConfigRemarks } from '../../core/model/config/saving';
import { errorMessage, Failure, withNothingChanged } from '../../core/model/failure';
import { allSentinelViews, monitoredMasterName } from '../../core/model/health/node-health';
import { maskSecrets } from '../../core/model/mask';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import type { SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import { readRemonitorCommands } from '../create/configure-sentinels';
import { type FailoverNode, handleHasAddress, readSentinelView } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { readSentinelSetCommandsFromFile, readServerSettings } from '../nodes/server-settings';
import { checkEachNode, checkUntilPassed } from '../verify/checks';
import {
  announceMasterToSentinels,
  chooseHelloSenders,
  requestFailoverEpoch,
  type SentinelGroup,
} from './sentinel-election';
import {
  CONVERGENCE_WAIT_OPTIONS,
  type FailoverContext,
  FailoverStepLog,
  type RoleSwitchResult,
  switchRoles,
  verifyRolesAfterFailover,
} from './switch-roles';

/** How much of the 500 ms that writers may wait is available for the replica to catch up. */
const CATCH_UP_TIMEOUT_MS = 150;

interface SentinelDeployment extends SentinelGroup {
  /** How the sentinels log in to the master. */
  readonly login: Login | undefined;
  /** For sentinels that know no other: the commands that restore the options in their files. */
  readonly optionCommandsByLoneSentinel: ReadonlyMap<FailoverNode, readonly string[][]>;
}

/**
 * Reads everything that is needed to inform the sentinels, so that writers do not wait for that.
 * @throws Failure, and connection errors
 */
export async function readSentinelDeployment(
  scope: TopologyOperationScope,
  sentinels: readonly FailoverNode[],
): Promise<SentinelDeployment> {
  const { monitor, topology } = scope;
  const masterName = monitoredMasterName(topology);
  const optionCommandsByLoneSentinel = new Map<FailoverNode, string[][]>();
  if (allSentinelViews(topology).every(({ view }) => view.otherSentinels.length === 0))
    for (const sentinel of sentinels)
      optionCommandsByLoneSentinel.set(
        sentinel,
        await readSentinelSetCommandsFromFile(await monitor.connect(), sentinel, masterName),
      );
  const needsLogin =
    topology.origin === 'created' ||
    (optionCommandsByLoneSentinel.size > 0 && !(await hasPasswordlessDataNodes(monitor, topology)));
  const login = needsLogin ? await monitor.credentials.loginOf(topology.id, 'sentinel') : undefined;
  return { sentinels, name: masterName, login, optionCommandsByLoneSentinel };
}

/** A sentinel saves the login that it gets, so it must not get ours if it has worked without one. */
async function hasPasswordlessDataNodes(
  monitor: RedisServerAccess,
  { nodes }: TopologySnapshot,
): Promise<boolean> {
  const node = nodes.find(({ pollResult }) => pollResult.kind === 'data');
  const rules = node && (await readServerSettings(await monitor.connectionTo(node.id))).users?.get('default');
  return ['on', 'nopass'].every((rule) => rules?.includes(rule));
}

/**
 * Fails over the master of a Sentinel deployment. SENTINEL FAILOVER is not used: its states advance on a timer, it
 * learns of the promotion from one INFO per second (SENTINEL DEBUG info-period does not apply during a failover), and
 * it demotes the old master eleven seconds later, so thousands of writes were lost when measured. With COORDINATED
 * (Valkey 9.1) it loses nothing, but writers waited 0.9 to 3.2 s, compared to 13 to 59 ms here.
 *
 * Instead, roles are switched as in a plain replication group. While writes are paused, a majority of the sentinels
 * votes for an epoch, and each one gets the hello message that names the new master. They adopt it immediately, all
 * with the same epoch, and start no failover of their own.
 * @throws Failure, Cancelled
 */
export async function failOverSentinel(
  context: FailoverContext,
  deployment: SentinelDeployment,
): Promise<RoleSwitchResult> {
  const { to, master, otherReplicas, steps } = context;
  await assertSentinelsReachReplica(context, deployment);
  let settingsRestored = Promise.resolve();
  // Sentinels that have voted start no failover of their own for twice failover-timeout. So votes are only requested
  // when they will be used and the operation can no longer be cancelled.
  const switchResult = await switchRoles(context, CATCH_UP_TIMEOUT_MS, async () => {
    const update = await prepareSentinelUpdate(deployment, steps);
    return async () => {
      const warn = (error: unknown) => steps.log.warn(errorMessage(error));
      await update.master(to).then(() => steps.report(text('The sentinels report {0}', to.name)), warn);
      // Writers do not wait for this, but a sentinel without a password soon considers the new master down.
      settingsRestored = update.restoreSettings();
      settingsRestored.catch(warn);
    };
  });
  await settingsRestored;
  const replicas = [master, ...otherReplicas];
  const [roleChecks, sentinelCheck] = await Promise.all([
    verifyRolesAfterFailover(to, replicas, context.isNewMasterWritable),
    verifySentinelsAgree(deployment, to, replicas),
  ]);
  assertChecksPassed([...roleChecks, sentinelCheck]);
  steps.report(text('Every replica follows {0}, and every sentinel agrees', to.name));
  return { ...switchResult, checks: [...roleChecks, sentinelCheck] };
}

/** Sentinels ping every second, and exchange hello messages every two. */
const SENTINEL_UPDATE_TIMEOUT_MS = 5000;

/** Sentinels that cannot reach the new master, or log in to it, would replace it at once. @throws Failure, Cancelled */
async function assertSentinelsReachReplica(
  { to, signal }: FailoverContext,
  { sentinels, name }: SentinelGroup,
): Promise<void> {
  const what = text('The sentinels consider {0} down, so it would not stay master', to.name);
  const { outcome, evidence } = await checkUntilPassed(
    what,
    { timeoutMs: SENTINEL_UPDATE_TIMEOUT_MS, signal },
    async () => {
      const views = await Promise.all(sentinels.map((sentinel) => readSentinelView(sentinel, name)));
      const downEvidence = views.flatMap((view, i) => {
        const entries = replicaEntriesOf(view, to);
        if (entries.some(({ flags }) => !flags.includes('s_down'))) return [];
        return entries.map(({ ip, port, flags }) => `${sentinels[i]?.name}: ${ip}:${port} ${flags.join()}`);
      });
      return { passed: downEvidence.length === 0, evidence: downEvidence };
    },
  );
  if (outcome === 'passed') return;
  throw new Failure(what, {
    why: evidence.join('; '),
    next: withNothingChanged(
      text('Check that the sentinels can reach that node, and that it accepts their password (auth-pass).'),
    ),
    remedies: ['retry'],
  });
}

export function verifySentinelsReportMaster(
  master: FailoverNode,
  { sentinels, name }: SentinelGroup,
): Promise<ReadinessCheck> {
  const waitOptions = { timeoutMs: SENTINEL_UPDATE_TIMEOUT_MS, signal: NEVER_ABORTED };
  return checkEachNode(
    text('The sentinels report {0}', master.name),
    sentinels,
    waitOptions,
    async (sentinel) => {
      const { masterIp, masterPort } = await readSentinelView(sentinel, name);
      const line = `${masterIp}:${masterPort}`;
      return { ok: handleHasAddress(master, line), evidenceLine: line };
    },
  );
}

/** The remark for a failed {@link verifySentinelsReportMaster}. */
export const sentinelsDisagreeRemark = ({ name }: { readonly name: string }, why: string): Text =>
  text(
    'Not every sentinel sends clients to {0} ({1}). Use {2} to correct that.',
    name,
    why,
    userActionTitle('repair'),
  );

/**
 * @returns functions that inform the sentinels.
 * @throws Failure when they do not vote
 */
export async function prepareSentinelUpdate(
  deployment: SentinelDeployment,
  stepLog: FailoverStepLog,
): Promise<SentinelUpdate> {
  const { name, optionCommandsByLoneSentinel } = deployment;
  if (optionCommandsByLoneSentinel.size > 0) {
    const updates = await Promise.all(
      [...optionCommandsByLoneSentinel.keys()].map((sentinel) =>
        prepareLoneSentinelUpdate(sentinel, deployment, stepLog),
      ),
    );
    return {
      master: async (newMaster) =>
        void (await Promise.all(updates.map((update) => update.master(newMaster)))),
      restoreSettings: async () =>
        void (await Promise.all(updates.map((update) => update.restoreSettings()))),
    };
  }
  const grant = await requestFailoverEpoch(deployment);
  stepLog.report(text('The sentinels voted for the failover (epoch {0})', grant.epoch));
  const senders = await chooseHelloSenders(deployment, grant.leaderRunId);
  return {
    master: (newMaster) => announceMasterToSentinels(senders, name, newMaster, grant, stepLog.log),
    restoreSettings: async () => {},
  };
}

/** Makes the sentinels monitor another master at once, while no writer waits for them. @throws Failure, NoRouteError, NoReplyError */
export async function redirectSentinels(
  scope: TopologyOperationScope,
  sentinels: readonly FailoverNode[],
  master: FailoverNode,
): Promise<ReadinessCheck> {
  const deployment = await readSentinelDeployment(scope, sentinels);
  const update = await prepareSentinelUpdate(
    deployment,
    new FailoverStepLog(scope.operation, scope.monitor.log),
  );
  await update.master(master);
  await update.restoreSettings();
  return verifySentinelsReportMaster(master, deployment);
}

/** How long writers wait for a lone sentinel to accept the new master. */
const LONE_SENTINEL_TIMEOUT_MS = 300;

/**
 * Informing a sentinel, in two parts: the new master, which writers wait for, and the other settings, which can follow
 * later.
 */
interface SentinelUpdate {
  /** @throws Failure, NoRouteError, NoReplyError */
  readonly master: (newMaster: FailoverNode) => Promise<void>;
  /** @throws Failure, NoRouteError, NoReplyError */
  readonly restoreSettings: () => Promise<void>;
}

/**
 * Prepares to inform a lone sentinel of a new master. It has no peer whose message it would accept, so it has to forget
 * the old master and monitor the new one with the same settings.
 * @throws NoRouteError, NoReplyError, ServerError
 */
async function prepareLoneSentinelUpdate(
  sentinel: FailoverNode,
  { name, login, optionCommandsByLoneSentinel }: SentinelDeployment,
  stepLog: FailoverStepLog,
): Promise<SentinelUpdate> {
  const savedOptionCommands = optionCommandsByLoneSentinel.get(sentinel) ?? [];
  const hasSavedAuthPass = savedOptionCommands.some((command) => command.includes('auth-pass'));
  const remonitorCommands = await readRemonitorCommands(
    sentinel.connection,
    name,
    hasSavedAuthPass ? undefined : login,
  );
  const sendAndCollectErrors = async (
    commands: readonly (readonly string[])[],
    timeoutMs: number,
  ): Promise<string[]> =>
    (await sentinel.sendUnderLock(commands, timeoutMs)).flatMap((reply) =>
      reply instanceof ServerError ? reply.message : [],
    );
  return {
    master: async ({ ref }) => {
      const errors = await sendAndCollectErrors(
        remonitorCommands.master(ref.ip, ref.port),
        LONE_SENTINEL_TIMEOUT_MS,
      );
      if (errors.some(isConfigRewriteError))
        stepLog.remarks.push(...unsavedConfigRemarks([{ node: sentinel.name, obstacle: 'readOnly' }]));
      const why = errors.find((error) => !isConfigRewriteError(error));
      if (why) throw new Failure(text('{0} does not monitor the new master', sentinel.name), { why });
    },
    // Whether the sentinel works with the new master is read back afterwards.
    restoreSettings: async () => {
      const why = (
        await sendAndCollectErrors([...savedOptionCommands, ...remonitorCommands.settingCommands], 5000)
      ).find((error) => !isConfigRewriteError(error));
      if (why)
        stepLog.remarks.push(
          text('Some settings of {0} could not be restored ({1}).', sentinel.name, maskSecrets(why)),
        );
    },
  };
}

/**
 * Checks that every sentinel names the new master, considers it healthy, sees the others follow it and has no failover
 * in progress, and that all have the same config epoch.
 */
function verifySentinelsAgree(
  { sentinels, name }: SentinelGroup,
  master: FailoverNode,
  replicas: readonly FailoverNode[],
): Promise<ReadinessCheck> {
  return checkUntilPassed(
    text('Every sentinel agrees on {0}', master.name),
    CONVERGENCE_WAIT_OPTIONS,
    async () => {
      const views = await Promise.all(sentinels.map((sentinel) => readSentinelView(sentinel, name)));
      const epochs = new Set(views.map((v) => v.configEpoch));
      const disagreements = views.map((v) => describeDisagreement(v, master, replicas));
      return {
        passed: epochs.size === 1 && disagreements.every((d) => d === undefined),
        evidence: views.map(
          (view, i) =>
            `${sentinels[i]?.name}: ${view.masterIp}:${view.masterPort} in epoch ${view.configEpoch}, ${disagreements[i] ?? 'all follow it'}`,
        ),
      };
    },
  );
}

/** A sentinel may list a replica twice: by name, and by its IP address. */
const replicaEntriesOf = ({ replicas }: SentinelView, node: FailoverNode): SentinelView['replicas'] =>
  replicas.filter(({ ip, port }) => handleHasAddress(node, `${ip}:${port}`));

function describeDisagreement(
  view: SentinelView,
  master: FailoverNode,
  replicas: readonly FailoverNode[],
): string | undefined {
  if (!handleHasAddress(master, `${view.masterIp}:${view.masterPort}`)) return 'another master';
  if (view.flags.join() !== 'master') return `flags ${view.flags.join()}`;
  for (const replica of replicas) {
    const entries = replicaEntriesOf(view, replica);
    if (!entries[0]) return `${replica.name} not known`;
    if (!entries.some(({ isMasterLinkUp: linkOk, flags }) => linkOk && flags.join() === 'slave'))
      return `${replica.name}: ${entries[0].flags.join()}, link not yet up`;
  }
  return undefined;
}
