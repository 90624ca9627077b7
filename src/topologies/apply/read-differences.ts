import { versionOf } from '../../core/model/images/server-version';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeControl } from '../../core/monitor/roles';
import type { Difference } from './apply-plan';
import { differencesFrom, goalOf } from './differences';
import { concernedDirectives, editedDirectives, planApply } from './plan-apply';
import { readRunning } from './read-running';
import { literalSetting, settingLines, wantedValue } from './settings';
import { trySettings } from './try-settings';
import type { ApplyRequest } from './wanted-spec';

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
