import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, observedRole } from '../../core/model/topology';
import { matchesCommandName } from '../console/typed-command';
import { serverAliasInHeading } from './headings';
import type { MatchedPaste } from './paste-context';
import type { PastedCommand } from './pasted-command';
import { findServerArgument } from './rewrite-command';

/** Where a command would run. */
export interface CommandTarget {
  readonly node: NodeSnapshot | undefined;
  readonly reasonToSkip?: Text;
  readonly remark?: Text;
}

interface ConfiguredReplicas {
  /** The nodes whose servers a reply shows to be replicas. */
  readonly replicasInReplies: readonly NodeSnapshot[];
  /** The nodes for each `replicaof` line that needs them. Other commands have no entry. */
  readonly targetsByCommand: ReadonlyMap<PastedCommand, readonly CommandTarget[]>;
}

/** Finds the nodes for the `replicaof` lines of configuration files. Tutorials often show one file for all their replicas. */
export function assignReplicaOfLinesToNodes(paste: MatchedPaste): ConfiguredReplicas {
  const { commands, aliasGroups, maxShownReplicaCount, servers, topology, consoleNode, nodeOf } = paste;
  const masterNodeInArgs = (args: readonly string[]) => nodeOf(findServerArgument(args)?.alias);
  const nodeOfCommand = ({ server }: PastedCommand) => nodeOf(server);
  const targetsByCommand = new Map<PastedCommand, readonly CommandTarget[]>();
  const replicaOfLines = commands.filter(
    ({ args, uncertainty }) =>
      matchesCommandName(args, 'REPLICAOF', 'SLAVEOF') && uncertainty !== 'sample' && masterNodeInArgs(args),
  );
  // No server is its own replica, so such a line belongs to the next file, or does not mean the console's node.
  const unassignedLines = replicaOfLines.filter((line) => {
    const isOwnMaster = (line.server ? nodeOfCommand(line) : consoleNode) === masterNodeInArgs(line.args);
    return line.sourceForm === 'config'
      ? !line.server || isOwnMaster
      : line.sourceForm === 'bare' && commands.length > 1 && isOwnMaster;
  });
  const assignedLines = replicaOfLines.filter((line) => !unassignedLines.includes(line));
  const [master] = replicaOfLines.map(({ args }) => masterNodeInArgs(args));
  const unconnectedNodes = dataNodes(topology).filter(
    (node) => node !== master && !assignedLines.map(nodeOfCommand).includes(node),
  );
  const mentionedNodes = unconnectedNodes.filter((node) => servers.some((server) => server.node === node));
  const candidates = [...new Set([...mentionedNodes, ...unconnectedNodes])];
  const remark = text('a line of a replica’s configuration');
  const uncertainTarget = (node: NodeSnapshot): CommandTarget => ({
    node,
    reasonToSkip: text('the text does not say whether this node gets the line too'),
  });
  // Next to a typed command, a file may only show another way to connect the same replica.
  const hasTypedReplicaOf = assignedLines.some(({ sourceForm }) => sourceForm !== 'config');
  for (const [i, line] of unassignedLines.entries()) {
    const isLast = i === unassignedLines.length - 1;
    const end = isLast
      ? Math.max(mentionedNodes.length, i + 1, maxShownReplicaCount - assignedLines.length)
      : i + 1;
    const limit =
      hasTypedReplicaOf && line.sourceForm === 'config' ? Math.min(end, mentionedNodes.length) : end;
    const nodes = candidates.slice(i, limit);
    const remainingNodes = isLast ? candidates.slice(i + nodes.length) : [];
    const lineTargets = [...nodes.map((node) => ({ node, remark })), ...remainingNodes.map(uncertainTarget)];
    const anyReplica = dataNodes(topology).find((node) => node !== masterNodeInArgs(line.args));
    targetsByCommand.set(
      line,
      lineTargets.length > 0 ? lineTargets : [uncertainTarget(anyReplica ?? consoleNode)],
    );
  }
  const templateLine = assignedLines.findLast(
    (line) => line.sourceForm === 'config' && masterNodeInArgs(line.args) === master,
  );
  const listedReplicas = aliasGroups.flatMap(({ primaryAlias, isReplica }) =>
    isReplica ? nodeOf(primaryAlias) : [],
  );
  const otherTargets = (
    templateLine?.enclosingSentence && nodeOfCommand(templateLine) ? unconnectedNodes : mentionedNodes
  ).map((node) => (listedReplicas.includes(node) ? { node, remark } : uncertainTarget(node)));
  if (templateLine && unassignedLines.length === 0)
    targetsByCommand.set(templateLine, [{ node: nodeOfCommand(templateLine) }, ...otherTargets]);
  const nodesAnsweringAsReplica = commands
    .filter(({ roleInReply }) => roleInReply === 'replica')
    .map(nodeOfCommand);
  const shownReplicas = dataNodes(topology).filter(
    (node) => listedReplicas.includes(node) || nodesAnsweringAsReplica.includes(node),
  );
  // A text may type the command once, and leave the other replicas to the reader.
  const typedLine = assignedLines.findLast(
    (line) => nodeOfCommand(line) && masterNodeInArgs(line.args) === master,
  );
  const intro =
    assignedLines.length === 1 && typedLine?.server === 'replica1' && typedLine.section?.introLine;
  const isReplicaUnnamed = intro && serverAliasInHeading(intro) !== 'replica1';
  const remainingReplicas = unconnectedNodes.filter(
    (node) => (isReplicaUnnamed || shownReplicas.includes(node)) && observedRole(node) !== 'replica',
  );
  if (typedLine && targetsByCommand.size === 0)
    targetsByCommand.set(typedLine, [
      { node: nodeOfCommand(typedLine) },
      ...remainingReplicas.map(uncertainTarget),
    ]);
  return { replicasInReplies: shownReplicas, targetsByCommand };
}
