import { versionOf } from '../../domain/model/images/server-version';
import type { OperationContext } from '../../domain/model/operation-context';
import type { Difference } from '../../domain/topologies/apply/apply-plan';
import { differencesFrom, goalOf } from '../../domain/topologies/apply/differences';
import { concernedDirectives, editedDirectives, planApply } from '../../domain/topologies/apply/plan-apply';
import { literalSetting, settingLines, wantedValue } from '../../domain/topologies/apply/settings';
import type { ApplyRequest } from '../../domain/topologies/apply/wanted-spec';
import type { NodeControl } from '../../monitor/roles';
import { readRunning } from './read-running';
import { trySettings } from './try-settings';

/**
 * The differences that a plan would have, including those that cannot be applied. Nodes that do not respond are judged by
 * the topology's spec.
 * @throws Failure, Cancelled
 */
export async function compareWithServers(
  monitor: NodeControl,
  topologyId: string,
  request: ApplyRequest,
  operation: OperationContext,
): Promise<readonly Difference[]> {
  const topology = await monitor.query(topologyId, { retry: true });
  const goal = goalOf(topology, request);
  const [facts] = topology.nodes.flatMap(({ answer }) => (answer.kind === 'data' ? [answer.server] : []));
  const server = facts && versionOf(facts);
  if (!server || topology.spec?.shape !== goal.wanted.shape || topology.state !== 'complete')
    return differencesFrom(topology, goal);
  // A directive that the user has edited is a difference already,
  // so it is not tried on a server: the present image may not even know it.
  const edited = editedDirectives(topology, goal);
  const directives = concernedDirectives(topology, goal).filter((name) => !edited.includes(name));
  const lines = settingLines(goal.current, server, directives);
  const literal = directives.map((name) => literalSetting(name, lines));
  const running = await readRunning(monitor, topology, literal);
  // Starting a server takes a second, so that is only done if a value may just be spelled differently.
  if (
    literal.every((setting) =>
      running.data.every(({ values }) => values.get(setting.name) === wantedValue(setting)),
    )
  )
    return planApply(running, goal, literal).differences;
  const settings = await trySettings(monitor, topology, goal.current, directives, operation);
  return planApply(await readRunning(monitor, topology, settings), goal, settings).differences;
}
