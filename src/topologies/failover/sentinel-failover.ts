import { assertChecks, type Check } from '../../core/model/checks';
import { isSaveError, unsavedRemarks } from '../../core/model/config/saving';
import { errorMessage, Failure, nothingChanged } from '../../core/model/failure';
import { monitoredName, sentinelViews } from '../../core/model/health/node-health';
import { maskSecrets } from '../../core/model/mask';
import { NEVER } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import type { SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import type { ServerAccess } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import { monitorCommands } from '../create/configure-sentinels';
import { type FailoverNode, isAt, readSentinelView, type Task } from '../nodes/node-handle';
import { readSettings, savedMonitorOptions } from '../nodes/server-settings';
import { checkEach, checkUntil } from '../verify/checks';
import { announceMaster, helloSenders, requestEpoch, type Watching } from './sentinel-election';
import {
  type FailoverContext,
  proveRoles,
  SETTLING,
  StepLog,
  type Switched,
  switchRoles,
} from './switch-roles';

/** How much of the 500 ms that writers may wait is available for the replica to catch up. */
const EQUAL_WITHIN_MS = 150;

interface Deployment extends Watching {
  /** How the sentinels log in to the master. */
  readonly login: Login | undefined;
  /** For sentinels that know no other: the commands that restore the options in their files. */
  readonly lone: ReadonlyMap<FailoverNode, readonly string[][]>;
}

/** Reads what informing the sentinels takes, so that writers do not wait for that. @throws Failure, and connection errors */
export async function readDeployment(task: Task, sentinels: readonly FailoverNode[]): Promise<Deployment> {
  const { monitor, topology } = task;
  const name = monitoredName(topology);
  const lone = new Map<FailoverNode, string[][]>();
  if (sentinelViews(topology).every(({ view }) => view.otherSentinels.length === 0))
    for (const s of sentinels) lone.set(s, await savedMonitorOptions(await monitor.connect(), s, name));
  const needsLogin =
    topology.origin === 'created' || (lone.size > 0 && !(await hasOpenDataNodes(monitor, topology)));
  const login = needsLogin ? await monitor.credentials.loginOf(topology.id, 'sentinel') : undefined;
  return { sentinels, name, login, lone };
}

/** A sentinel saves the login that it gets, so it must not get ours if it has worked without one. */
async function hasOpenDataNodes(monitor: ServerAccess, { nodes }: TopologySnapshot): Promise<boolean> {
  const node = nodes.find(({ answer }) => answer.kind === 'data');
  const rules = node && (await readSettings(await monitor.connectionTo(node.id))).users?.get('default');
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
export async function failOverSentinel(context: FailoverContext, deployment: Deployment): Promise<Switched> {
  const { to, master, others, steps } = context;
  await assertReachable(context, deployment);
  let settings = Promise.resolve();
  // Sentinels that have voted start no failover of their own for twice failover-timeout. So votes are only requested
  // when they will be used and the operation can no longer be cancelled.
  const switched = await switchRoles(context, EQUAL_WITHIN_MS, async () => {
    const update = await prepareSentinels(deployment, steps);
    return async () => {
      const warn = (error: unknown) => steps.log.warn(errorMessage(error));
      await update.master(to).then(() => steps.note(text('The sentinels report {0}', to.name)), warn);
      // Writers do not wait for this, but a sentinel without a password soon considers the new master down.
      settings = update.settings();
      settings.catch(warn);
    };
  });
  await settings;
  const replicas = [master, ...others];
  const [roles, agreed] = await Promise.all([
    proveRoles(to, replicas, context.isWritable),
    proveSentinelsAgree(deployment, to, replicas),
  ]);
  assertChecks([...roles, agreed]);
  steps.note(text('Every replica follows {0}, and every sentinel agrees', to.name));
  return { ...switched, checks: [...roles, agreed] };
}

/** Sentinels ping every second, and exchange hello messages every two. In ms. */
const NOTICED_MS = 5000;

/** Sentinels that cannot reach the new master, or log in to it, would replace it at once. @throws Failure, Cancelled */
async function assertReachable(
  { to, signal }: FailoverContext,
  { sentinels, name }: Watching,
): Promise<void> {
  const what = text('The sentinels consider {0} down, so it would not stay master', to.name);
  const { outcome, evidence } = await checkUntil(what, { timeoutMs: NOTICED_MS, signal }, async () => {
    const views = await Promise.all(sentinels.map((s) => readSentinelView(s, name)));
    const down = views.flatMap((view, i) => {
      const entries = entriesOf(view, to);
      if (entries.some(({ flags }) => !flags.includes('s_down'))) return [];
      return entries.map(({ ip, port, flags }) => `${sentinels[i]?.name}: ${ip}:${port} ${flags.join()}`);
    });
    return { passed: down.length === 0, evidence: down };
  });
  if (outcome === 'passed') return;
  throw new Failure(what, {
    why: evidence.join('; '),
    next: nothingChanged(
      text('Check that the sentinels can reach that node, and that it accepts their password (auth-pass).'),
    ),
    remedies: ['retry'],
  });
}

export function proveSentinelsReport(master: FailoverNode, { sentinels, name }: Watching): Promise<Check> {
  const patience = { timeoutMs: NOTICED_MS, signal: NEVER };
  return checkEach(text('The sentinels report {0}', master.name), sentinels, patience, async (s) => {
    const { masterIp, masterPort } = await readSentinelView(s, name);
    const line = `${masterIp}:${masterPort}`;
    return { ok: isAt(master, line), line };
  });
}

/** The remark for a failed {@link proveSentinelsReport}. */
export const notEverySentinel = ({ name }: { readonly name: string }, why: string): Text =>
  text(
    'Not every sentinel sends clients to {0} ({1}). Use {2} to correct that.',
    name,
    why,
    userAction('repair'),
  );

/**
 * @returns functions that inform the sentinels.
 * @throws Failure when they do not vote
 */
export async function prepareSentinels(deployment: Deployment, steps: StepLog): Promise<SentinelUpdate> {
  const { name, lone } = deployment;
  if (lone.size > 0) {
    const tellings = await Promise.all([...lone.keys()].map((s) => replaceMonitor(s, deployment, steps)));
    return {
      master: async (at) => void (await Promise.all(tellings.map((update) => update.master(at)))),
      settings: async () => void (await Promise.all(tellings.map((update) => update.settings()))),
    };
  }
  const grant = await requestEpoch(deployment);
  steps.note(text('The sentinels voted for the failover (epoch {0})', grant.epoch));
  const senders = await helloSenders(deployment, grant.leader);
  return { master: (at) => announceMaster(senders, name, at, grant, steps.log), settings: async () => {} };
}

/** Makes the sentinels monitor another master at once, while no writer waits for them. @throws Failure, NoRoute, NoReply */
export async function tellSentinels(
  task: Task,
  sentinels: readonly FailoverNode[],
  master: FailoverNode,
): Promise<Check> {
  const deployment = await readDeployment(task, sentinels);
  const update = await prepareSentinels(deployment, new StepLog(task.operation, task.monitor.log));
  await update.master(master);
  await update.settings();
  return proveSentinelsReport(master, deployment);
}

/** How long writers wait for a lone sentinel to accept the new master, in ms. */
const HEAR_MS = 300;

/**
 * Informing a sentinel, in two parts: the new master, which writers wait for, and the other settings, which can follow
 * later.
 */
interface SentinelUpdate {
  /** @throws Failure, NoRoute, NoReply */
  readonly master: (master: FailoverNode) => Promise<void>;
  /** @throws Failure, NoRoute, NoReply */
  readonly settings: () => Promise<void>;
}

/**
 * Prepares to inform a lone sentinel of a new master. It has no peer whose message it would accept, so it has to forget
 * the old master and monitor the new one with the same settings.
 * @throws NoRoute, NoReply, ServerError
 */
async function replaceMonitor(
  sentinel: FailoverNode,
  { name, login, lone }: Deployment,
  steps: StepLog,
): Promise<SentinelUpdate> {
  const saved = lone.get(sentinel) ?? [];
  const hasOwnLogin = saved.some((command) => command.includes('auth-pass'));
  const again = await monitorCommands(sentinel.connection, name, hasOwnLogin ? undefined : login);
  const errorsOf = async (commands: readonly (readonly string[])[], withinMs: number): Promise<string[]> =>
    (await sentinel.order(commands, withinMs)).flatMap((reply) =>
      reply instanceof ServerError ? reply.message : [],
    );
  return {
    master: async ({ place }) => {
      const errors = await errorsOf(again.master(place.ip, place.port), HEAR_MS);
      if (errors.some(isSaveError))
        steps.remarks.push(...unsavedRemarks([{ node: sentinel.name, obstacle: 'readOnly' }]));
      const why = errors.find((error) => !isSaveError(error));
      if (why) throw new Failure(text('{0} does not monitor the new master', sentinel.name), { why });
    },
    // Whether the sentinel works with the new master is read back afterwards.
    settings: async () => {
      const why = (await errorsOf([...saved, ...again.settings], 5000)).find((error) => !isSaveError(error));
      if (why)
        steps.remarks.push(
          text('Some settings of {0} could not be restored ({1}).', sentinel.name, maskSecrets(why)),
        );
    },
  };
}

/**
 * Checks that every sentinel names the new master, considers it healthy, sees the others follow it and has no failover
 * in progress, and that all have the same config epoch.
 */
function proveSentinelsAgree(
  { sentinels, name }: Watching,
  master: FailoverNode,
  replicas: readonly FailoverNode[],
): Promise<Check> {
  return checkUntil(text('Every sentinel agrees on {0}', master.name), SETTLING, async () => {
    const views = await Promise.all(sentinels.map((s) => readSentinelView(s, name)));
    const epochs = new Set(views.map((v) => v.configEpoch));
    const doubts = views.map((v) => doubt(v, master, replicas));
    return {
      passed: epochs.size === 1 && doubts.every((d) => d === undefined),
      evidence: views.map(
        (v, i) =>
          `${sentinels[i]?.name}: ${v.masterIp}:${v.masterPort} in epoch ${v.configEpoch}, ${doubts[i] ?? 'all follow it'}`,
      ),
    };
  });
}

/** A sentinel may list a replica twice: by name, and by its IP address. */
const entriesOf = ({ replicas }: SentinelView, node: FailoverNode): SentinelView['replicas'] =>
  replicas.filter(({ ip, port }) => isAt(node, `${ip}:${port}`));

function doubt(
  view: SentinelView,
  master: FailoverNode,
  replicas: readonly FailoverNode[],
): string | undefined {
  if (!isAt(master, `${view.masterIp}:${view.masterPort}`)) return 'another master';
  if (view.flags.join() !== 'master') return `flags ${view.flags.join()}`;
  for (const r of replicas) {
    const entries = entriesOf(view, r);
    if (!entries[0]) return `${r.name} not known`;
    if (!entries.some(({ linkOk, flags }) => linkOk && flags.join() === 'slave'))
      return `${r.name}: ${entries[0].flags.join()}, link not yet up`;
  }
  return undefined;
}
