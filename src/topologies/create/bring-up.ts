import type { Application } from '../../core/application';
import { startableNodes } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import { starting } from '../../core/model/health/effects';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { ofName } from '../../core/monitor/known-topologies';
import { refuseWhileRestoring } from '../backup/lockout/admit-clients';
import { prepareSeed, withImageForSeed } from '../backup/seed';
import { createAgain } from '../rebuild/create-again';
import { runOperation } from '../run-operation';
import { createOrStart, finishCreation, waitUntilVerified } from '../start-stop/bring-up';
import { tiltRemarks } from '../verify/tilted-sentinels';
import { secretsFor } from './new-secrets';
import type { UpRequest } from './propose-creation';
import { settlePorts, waitForPorts } from './published-ports';
import { assertFreePorts, portNeeds } from './wanted-ports';

/** How long restarted servers may take to load their data and connect to each other, ms. */
const READY_MS = 60_000;

/**
 * Waits until a topology passes verification, and its published ports answer.
 * @param nodes `running`: stopped nodes do not matter, as long as the others replace them
 * @throws Failure listing the failed checks; Cancelled
 */
export async function waitReady(
  { monitor }: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
  nodes: 'all' | 'running' = 'all',
): Promise<void> {
  await refuseWhileRestoring(monitor, topology);
  await waitUntilVerified(monitor, topology.id, READY_MS, operation, nodes);
  await waitForPorts(monitor, topology.id, operation);
}

const withRemarks = ({ notify }: Application, operation: OperationContext): OperationContext => ({
  ...operation,
  onRemark: operation.onRemark ?? notify,
});

/**
 * Makes sure that the topology described by a spec is running and ready: creates it, or starts its
 * stopped nodes if it exists. The files of a seed are not even read for an existing topology.
 * @throws Failure, Cancelled
 */
export async function bringUp(
  app: Application,
  given: Spec,
  operation: OperationContext,
  { asked, mark: file = '', password, seed }: Omit<UpRequest, 'spec'> = {},
): Promise<{ readonly id: string; readonly made: boolean }> {
  const { monitor } = app;
  await monitor.relist();
  const there = ofName(monitor, given.name);
  const spec = there && there.state !== 'partial' ? given : await withImageForSeed(given, seed);
  const loadData = there ? undefined : await prepareSeed(app, seed);
  const act = async (own: OperationContext) => {
    // If the user gave only a name, an interrupted creation begins again with its own spec.
    const isDescribed = file !== '' || asked === undefined || Object.keys(asked).length > 0;
    const attempt = {
      spec: isDescribed || !there?.spec ? spec : undefined,
      file,
      password,
      prepareSeed: () => prepareSeed(app, seed),
      assertPorts: () => assertFreePorts(app, spec, portNeeds(asked ?? {})),
    };
    if (there && (await createAgain({ monitor, topology: there, operation: withRemarks(app, own) }, attempt)))
      return { id: there.id, made: true };
    const secrets = secretsFor(spec, password);
    const { remarks = [], ...brought } = await createOrStart(monitor, spec, own, { secrets, file, loadData });
    for (const { what } of remarks) (operation.onRemark ?? app.notify)(what);
    return brought;
  };
  // A new topology needs no lock: nobody else knows it yet.
  if (!there) return act(operation);
  if (password !== undefined && there.state === 'complete') await assertPassword(app, there, password);
  const stopped = startableNodes(there).map(({ id }) => id);
  const shown = {
    doing: text('Bringing up {0}', spec.name),
    effects: starting(there, stopped),
    startsNodes: stopped.length > 0,
    exclusive: there.state === 'partial' || there.missing !== undefined || ('ifNeeded' as const),
  };
  const result = await runOperation(app, there, shown, operation, act);
  // Without containers, its password could not be read before.
  if (password !== undefined && there.state !== 'complete') await assertPassword(app, there, password);
  if (!result.made)
    for (const what of await tiltRemarks(monitor, there.nodes)) (operation.onRemark ?? app.notify)(what);
  return result;
}

/** @throws Failure if applications could not log in to an existing topology with this password */
async function assertPassword(
  { monitor }: Application,
  { id, name }: TopologySnapshot,
  password: string,
): Promise<void> {
  if ((await monitor.credentials.loginOf(id, 'app'))?.password === password) return;
  throw new Failure(text('{0} already exists, and does not have this password', name), {
    next: text(
      'To use the existing topology, leave out the password. To set a new password, remove the topology first; that deletes its data.',
    ),
  });
}

/**
 * Finishes a topology whose creation was interrupted because its window closed or the engine stopped. @throws Failure,
 * Cancelled
 */
export function finishTopology(
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<void> {
  const { id, name, nodes } = topology;
  const ended = () => ({ severity: 'good' as const, what: text('Finished creating {0}: it is ready', name) });
  const shown = {
    doing: text('Finishing {0}', name),
    entry: { nodes: nodes.map((node) => node.id), gathers: ['start'] as const, ended },
  };
  return runOperation(app, topology, shown, operation, async (own) => {
    if (!(await createAgain({ monitor: app.monitor, topology, operation: withRemarks(app, own) })))
      await finishCreation(app.monitor, id, own);
    await settlePorts(app, id, own);
  });
}
