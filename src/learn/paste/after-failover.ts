/** The sentinels here may promote another replica than the author's did. The two replicas are then swapped. */

import type { NodeSnapshot } from '../../core/model/snapshot';
import { dataNodes, masterChosenBySentinels, observedRole } from '../../core/model/topology';
import { hasFailedOver } from '../goals/evidence';
import { type Alias, DEFAULT_REDIS_PORT, splitAlias } from './aliases';
import type { TutorialRole } from './headings';
import type { TutorialInterruption } from './interruptions';
import { WRITE_COMMAND_PATTERN } from './line-patterns';
import { type NodeNameByAlias, namesToRemember } from './match-servers';
import { type MatchedPaste, toMatchedPaste } from './paste-context';
import { masterNamedBy } from './pasted-command';
import { pauseId } from './pauses';

/** @returns also the names that later pastes should remember */
export function rematchAfterFailover(paste: MatchedPaste): { matched: MatchedPaste; names: NodeNameByAlias } {
  const { topology, remembered } = paste;
  const actualMaster = masterChosenBySentinels(topology);
  const tutorialMaster =
    actualMaster &&
    hasFailedOver(topology) &&
    observedRole(actualMaster) === 'master' &&
    findPromotedInText(paste, actualMaster);
  const swap = new Map<string, NodeSnapshot>();
  if (tutorialMaster) swap.set(actualMaster.name, tutorialMaster).set(tutorialMaster.name, actualMaster);
  const servers = paste.servers.map((server) => ({
    ...server,
    node: swap.get(server.node?.name ?? '') ?? server.node,
  }));
  const rememberedEntries = Object.entries(remembered).map(([alias, name]) => [
    alias,
    swap.get(name)?.name ?? name,
  ]);
  const names = { ...Object.fromEntries(rememberedEntries), ...namesToRemember(servers) };
  return { matched: toMatchedPaste(paste, servers), names };
}

/** Finds the replica here whose server is the master in the text, until the text's next failover. */
function findPromotedInText(paste: MatchedPaste, master: NodeSnapshot): NodeSnapshot | undefined {
  const { commands, interruptions, topology, progress, chosen } = paste;
  // A node that the user has chosen is never swapped.
  const nodeOf = (alias: Alias = '') => (Object.hasOwn(chosen, alias) ? undefined : paste.nodeOf(alias));
  const failovers = interruptions.filter(({ action }) => action !== 'start');
  const isPast = (one: TutorialInterruption): boolean =>
    progress.done.has(pauseId(interruptions.indexOf(one)));
  const latestFailover = failovers.findLast(isPast);
  const commandsSince = commands.slice(latestFailover?.before, failovers.find((one) => !isPast(one))?.before);
  if (!latestFailover && commandsSince.some(masterNamedBy)) return undefined;
  const nodesShownAs = (role: TutorialRole): NodeSnapshot[] =>
    commandsSince.flatMap(({ server, shownRole }) => (shownRole === role && nodeOf(server)) || []);
  const candidates = dataNodes(topology).filter(
    (node) =>
      observedRole(node) === 'replica' &&
      node.name !== progress.started &&
      (latestFailover || node.intended !== 'master'),
  );
  const nodeAt = (address: Alias = ''): NodeSnapshot | undefined => {
    const { port } = splitAlias(address);
    return nodeOf(address) ?? (port === DEFAULT_REDIS_PORT ? undefined : nodeOf(`:${port}`));
  };
  const mayBePromoted = (node: NodeSnapshot | undefined): boolean =>
    node === master || candidates.some((one) => one === node);
  const namedNode =
    nodeAt(latestFailover?.promoted) ??
    [...commandsSince.map(({ shownMaster }) => nodeAt(shownMaster)), ...nodesShownAs('master')].find(
      mayBePromoted,
    );
  if (namedNode) return candidates.includes(namedNode) ? namedNode : undefined;
  const [firstCandidate, secondCandidate] = candidates.filter(
    (node) => !nodesShownAs('replica').includes(node),
  );
  if (nodesShownAs('replica').includes(master)) return secondCandidate ? undefined : firstCandidate;
  // After a failover, a write without a printed reply is hardly meant to fail.
  const writtenNode = commandsSince
    .filter(
      ({ args, doubt, expectsError }) =>
        latestFailover && WRITE_COMMAND_PATTERN.test(args[0] ?? '') && !doubt && !expectsError,
    )
    .map(({ server }) => nodeOf(server))
    .find(mayBePromoted);
  return writtenNode === master ? undefined : writtenNode;
}
