/** The sentinels here may promote another replica than the author's did. The two replicas are then swapped. */

import type { NodeSnapshot } from '../../core/model/snapshot';
import { dataNodes, masterChosenBySentinels, observedRole } from '../../core/model/topology';
import { haveSentinelsFailedOver } from '../goals/evidence';
import { DEFAULT_REDIS_PORT, type PastedServerAlias, splitServerAlias } from './aliases';
import type { TutorialRole } from './headings';
import type { ServerLifecycleStep } from './lifecycle-steps';
import { WRITE_COMMAND_PATTERN } from './line-patterns';
import { type NodeNameByAlias, nodeNamesToRemember } from './match-servers';
import { type MatchedPaste, toMatchedPaste } from './paste-context';
import { replicaOfMasterAlias } from './pasted-command';
import { pastePauseId } from './pauses';

/** @returns also the names that later pastes should remember */
export function rematchAfterFailover(paste: MatchedPaste): { matched: MatchedPaste; names: NodeNameByAlias } {
  const { topology, rememberedNodeNames: remembered } = paste;
  const actualMaster = masterChosenBySentinels(topology);
  const tutorialMaster =
    actualMaster &&
    haveSentinelsFailedOver(topology) &&
    observedRole(actualMaster) === 'master' &&
    findNodePromotedInTutorial(paste, actualMaster);
  const swappedNodeByName = new Map<string, NodeSnapshot>();
  if (tutorialMaster)
    swappedNodeByName.set(actualMaster.name, tutorialMaster).set(tutorialMaster.name, actualMaster);
  const servers = paste.servers.map((server) => ({
    ...server,
    node: swappedNodeByName.get(server.node?.name ?? '') ?? server.node,
  }));
  const rememberedEntries = Object.entries(remembered).map(([alias, name]) => [
    alias,
    swappedNodeByName.get(name)?.name ?? name,
  ]);
  const names = { ...Object.fromEntries(rememberedEntries), ...nodeNamesToRemember(servers) };
  return { matched: toMatchedPaste(paste, servers), names };
}

/** Finds the replica here whose server is the master in the text, until the text's next failover. */
function findNodePromotedInTutorial(paste: MatchedPaste, master: NodeSnapshot): NodeSnapshot | undefined {
  const { commands, lifecycleSteps, topology, progress, chosenNodeNames } = paste;
  // A node that the user has chosen is never swapped.
  const nodeOf = (alias: PastedServerAlias = '') =>
    Object.hasOwn(chosenNodeNames, alias) ? undefined : paste.nodeOf(alias);
  const failovers = lifecycleSteps.filter(({ action }) => action !== 'start');
  const wasPerformed = (one: ServerLifecycleStep): boolean =>
    progress.doneIds.has(pastePauseId(lifecycleSteps.indexOf(one)));
  const latestFailover = failovers.findLast(wasPerformed);
  const commandsSinceFailover = commands.slice(
    latestFailover?.nextCommandIndex,
    failovers.find((one) => !wasPerformed(one))?.nextCommandIndex,
  );
  if (!latestFailover && commandsSinceFailover.some(replicaOfMasterAlias)) return undefined;
  const nodesShownAs = (role: TutorialRole): NodeSnapshot[] =>
    commandsSinceFailover.flatMap(
      ({ server, roleInReply }) => (roleInReply === role && nodeOf(server)) || [],
    );
  const candidates = dataNodes(topology).filter(
    (node) =>
      observedRole(node) === 'replica' &&
      node.name !== progress.startedNodeName &&
      (latestFailover || node.intendedRole !== 'master'),
  );
  const nodeAt = (address: PastedServerAlias = ''): NodeSnapshot | undefined => {
    const { port } = splitServerAlias(address);
    return nodeOf(address) ?? (port === DEFAULT_REDIS_PORT ? undefined : nodeOf(`:${port}`));
  };
  const mayBePromoted = (node: NodeSnapshot | undefined): boolean =>
    node === master || candidates.some((one) => one === node);
  const namedNode =
    nodeAt(latestFailover?.promotedServer) ??
    [
      ...commandsSinceFailover.map(({ masterInReply }) => nodeAt(masterInReply)),
      ...nodesShownAs('master'),
    ].find(mayBePromoted);
  if (namedNode) return candidates.includes(namedNode) ? namedNode : undefined;
  const [firstCandidate, secondCandidate] = candidates.filter(
    (node) => !nodesShownAs('replica').includes(node),
  );
  if (nodesShownAs('replica').includes(master)) return secondCandidate ? undefined : firstCandidate;
  // After a failover, a write without a printed reply is hardly meant to fail.
  const writeTargetNode = commandsSinceFailover
    .filter(
      ({ args, uncertainty, expectsError }) =>
        latestFailover && WRITE_COMMAND_PATTERN.test(args[0] ?? '') && !uncertainty && !expectsError,
    )
    .map(({ server }) => nodeOf(server))
    .find(mayBePromoted);
  return writeTargetNode === master ? undefined : writeTargetNode;
}
