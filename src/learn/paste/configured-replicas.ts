import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, observedRole } from '../../core/model/topology';
import { isCommand } from '../console/typed-command';
import { headingAlias } from './headings';
import type { MatchedPaste } from './paste-context';
import type { PastedCommand } from './pasted-command';
import { findServerArgument } from './rewrite-command';

/** Where a command would run. */
export interface CommandPlacement {
  readonly node: NodeSnapshot | undefined;
  readonly caution?: Text;
  readonly remark?: Text;
}

interface ConfiguredReplicas {
  /** The nodes whose servers a reply shows to be replicas. */
  readonly shownReplicas: readonly NodeSnapshot[];
  /** The nodes for each `replicaof` line that needs them. Other commands have no entry. */
  readonly placements: ReadonlyMap<PastedCommand, readonly CommandPlacement[]>;
}

/** Finds the nodes for the `replicaof` lines of configuration files. Tutorials often show one file for all their replicas. */
export function placeReplicaOfLines(paste: MatchedPaste): ConfiguredReplicas {
  const { commands, facts, replicaCount, servers, topology, current, nodeOf } = paste;
  const masterIn = (args: readonly string[]) => nodeOf(findServerArgument(args)?.alias);
  const ownerOf = ({ server }: PastedCommand) => nodeOf(server);
  const placements = new Map<PastedCommand, readonly CommandPlacement[]>();
  const replicaOfLines = commands.filter(
    ({ args, doubt }) => isCommand(args, 'REPLICAOF', 'SLAVEOF') && doubt !== 'sample' && masterIn(args),
  );
  // No server is its own replica, so such a line belongs to the next file, or does not mean the console's node.
  const unownedLines = replicaOfLines.filter((line) => {
    const isOwnMaster = (line.server ? ownerOf(line) : current) === masterIn(line.args);
    return line.form === 'config'
      ? !line.server || isOwnMaster
      : line.form === 'bare' && commands.length > 1 && isOwnMaster;
  });
  const ownedLines = replicaOfLines.filter((line) => !unownedLines.includes(line));
  const [master] = replicaOfLines.map(({ args }) => masterIn(args));
  const unconnectedNodes = dataNodes(topology).filter(
    (node) => node !== master && !ownedLines.map(ownerOf).includes(node),
  );
  const mentionedNodes = unconnectedNodes.filter((node) => servers.some((server) => server.node === node));
  const candidates = [...new Set([...mentionedNodes, ...unconnectedNodes])];
  const remark = text('a line of a replica’s configuration');
  const doubtfulPlacement = (node: NodeSnapshot): CommandPlacement => ({
    node,
    caution: text('the text does not say whether this node gets the line too'),
  });
  // Next to a typed command, a file may only show another way to connect the same replica.
  const isTyped = ownedLines.some(({ form }) => form !== 'config');
  for (const [i, line] of unownedLines.entries()) {
    const isLast = i === unownedLines.length - 1;
    const end = isLast ? Math.max(mentionedNodes.length, i + 1, replicaCount - ownedLines.length) : i + 1;
    const limit = isTyped && line.form === 'config' ? Math.min(end, mentionedNodes.length) : end;
    const nodes = candidates.slice(i, limit);
    const remainingNodes = isLast ? candidates.slice(i + nodes.length) : [];
    const linePlacements = [
      ...nodes.map((node) => ({ node, remark })),
      ...remainingNodes.map(doubtfulPlacement),
    ];
    const anyReplica = dataNodes(topology).find((node) => node !== masterIn(line.args));
    placements.set(
      line,
      linePlacements.length > 0 ? linePlacements : [doubtfulPlacement(anyReplica ?? current)],
    );
  }
  const templateLine = ownedLines.findLast(
    (line) => line.form === 'config' && masterIn(line.args) === master,
  );
  const listedReplicas = facts.flatMap(({ subject, isReplica }) => (isReplica ? nodeOf(subject) : []));
  const otherPlacements = (
    templateLine?.quotedIn && ownerOf(templateLine) ? unconnectedNodes : mentionedNodes
  ).map((node) => (listedReplicas.includes(node) ? { node, remark } : doubtfulPlacement(node)));
  if (templateLine && unownedLines.length === 0)
    placements.set(templateLine, [{ node: ownerOf(templateLine) }, ...otherPlacements]);
  const nodesAnsweringAsReplica = commands.filter(({ shownRole }) => shownRole === 'replica').map(ownerOf);
  const shownReplicas = dataNodes(topology).filter(
    (node) => listedReplicas.includes(node) || nodesAnsweringAsReplica.includes(node),
  );
  // A text may type the command once, and leave the other replicas to the reader.
  const typedLine = ownedLines.findLast((line) => ownerOf(line) && masterIn(line.args) === master);
  const intro = ownedLines.length === 1 && typedLine?.server === 'replica1' && typedLine.visit?.intro;
  const isUnnamed = intro && headingAlias(intro) !== 'replica1';
  const remainingReplicas = unconnectedNodes.filter(
    (node) => (isUnnamed || shownReplicas.includes(node)) && observedRole(node) !== 'replica',
  );
  if (typedLine && placements.size === 0)
    placements.set(typedLine, [{ node: ownerOf(typedLine) }, ...remainingReplicas.map(doubtfulPlacement)]);
  return { shownReplicas, placements };
}
