import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, masterChosenBySentinels, masterOf, observedRole } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { headingAlias, type TutorialRole } from './headings';
import { WRITE_COMMAND_PATTERN } from './line-patterns';
import type { MatchedPaste } from './paste-setting';
import type { PastedCommand } from './pasted-command';
import { findServerArgument } from './rewrite-command';

/** For these commands, it matters which replica gets them. */
const SERVER_CHANGING_PATTERN =
  /^(?:(?:replica|slave)of|shutdown|debug|config (?!get)|acl|client|cluster|flush)/i;

/** Follows the roles from those that the nodes have now through the ticked commands, in the order of the text. */
export class PlannedRoles {
  readonly #masterByReplica = new Map<NodeSnapshot | undefined, NodeSnapshot | undefined>();
  readonly #writableReplicas = new Set<NodeSnapshot | undefined>();
  /** The nodes that are or were connected. The others are only spare. */
  readonly #connectedNodes: Set<NodeSnapshot | undefined>;
  /** All commands of a visit stay on its nodes, even if one of them changes the role. */
  readonly #nodesByVisit = new Map<PastedCommand['server'], readonly NodeSnapshot[]>();

  /** @param namedMasters the nodes that the text names as masters */
  constructor(
    readonly topology: TopologySnapshot,
    private readonly namedMasters: readonly NodeSnapshot[],
  ) {
    for (const node of topology.nodes)
      if (observedRole(node) === 'replica') this.#masterByReplica.set(node, masterOf(node, topology));
    this.#connectedNodes = new Set([
      ...namedMasters,
      ...[...this.#masterByReplica].flat(),
      masterChosenBySentinels(topology),
    ]);
  }

  noteTicked({ args, line }: PastedCommand, node?: NodeSnapshot, target?: NodeSnapshot): void {
    if (/^config set \w+-read-only no/i.test(line)) this.#writableReplicas.add(node);
    if (!isCommand(args, 'REPLICAOF', 'SLAVEOF')) return;
    this.#connectedNodes.add(node);
    if (target) this.#masterByReplica.set(node, target);
    else this.#masterByReplica.delete(node);
  }

  /** Undefined for a sentinel, and for a node that does not answer. */
  roleOf(node: NodeSnapshot): TutorialRole | undefined {
    if (node.answer.kind !== 'data') return undefined;
    return this.#masterByReplica.has(node) ? 'replica' : 'master';
  }

  masterOf(node: NodeSnapshot): NodeSnapshot | undefined {
    return this.#masterByReplica.get(node);
  }

  /** Finds a node that was never connected, if a master has fewer than `count` replicas. */
  findSpareNode(master: NodeSnapshot, count: number): NodeSnapshot | undefined {
    const replicas = [...this.#masterByReplica.values()].filter((one) => one === master);
    if (replicas.length >= count || this.topology.shape === 'cluster') return undefined;
    return this.topology.nodes.find(
      (one) => one !== master && !this.#connectedNodes.has(one) && this.roleOf(one),
    );
  }

  /** @param startingNode a node that is about to start. A former master stays one, unless sentinels demote it. */
  masters(startingNode?: NodeSnapshot): NodeSnapshot[] {
    if (this.topology.shape === 'cluster') return [];
    const returnsAsMaster = (node: NodeSnapshot): boolean =>
      node === startingNode &&
      !this.roleOf(node) &&
      this.namedMasters.includes(node) &&
      !masterChosenBySentinels(this.topology);
    return dataNodes(this.topology).filter(
      (node) => returnsAsMaster(node) || (this.#connectedNodes.has(node) && this.roleOf(node) === 'master'),
    );
  }

  /**
   * The nodes for a command of whose server only the role is known; none if the user has to choose.
   * @param started the name of the node that the text has just started
   */
  nodesByRole(
    { role, server }: PastedCommand,
    commands: readonly PastedCommand[],
    started: string | undefined,
  ): readonly NodeSnapshot[] {
    if (!role || this.topology.shape === 'cluster') return [];
    return getOrCreate(this.#nodesByVisit, server, () => {
      const nodes = dataNodes(this.topology).filter((node) => this.roleOf(node) === role);
      if (role === 'master') {
        const masters = this.masters();
        if (masters.length > 1) return [];
        return masters.length === 0 && (nodes.length === 1 || this.#masterByReplica.size === 0)
          ? nodes.slice(0, 1)
          : masters;
      }
      if (
        nodes.length > 1 &&
        commands.some((one) => one.server === server && SERVER_CHANGING_PATTERN.test(one.line))
      )
        return [];
      const restarted = nodes.filter(({ name }) => name === started);
      return restarted.length > 0 ? restarted : nodes;
    });
  }

  /** In a cluster, a replica redirects a write instead. */
  rejectsWrite({ args: [name = ''] }: PastedCommand, node: NodeSnapshot | undefined): boolean {
    return (
      WRITE_COMMAND_PATTERN.test(name) &&
      this.#masterByReplica.has(node) &&
      !this.#writableReplicas.has(node) &&
      this.topology.shape !== 'cluster'
    );
  }

  /** Why a command does not suit the roles here. */
  cautionAbout(command: PastedCommand, node?: NodeSnapshot, target?: NodeSnapshot): Text | undefined {
    const { args, form, shownRole, expectsError } = command;
    if (!node) return undefined;
    if (target && isCommand(args, 'REPLICAOF', 'SLAVEOF') && this.#masterByReplica.get(target) === node)
      return text('{0} is still a replica here', target.name);
    const isMaster = this.roleOf(node) === 'master';
    if (
      isMaster &&
      [...this.#masterByReplica.values()].includes(node) &&
      isCommand(args, 'REPLICAOF NO', 'SLAVEOF NO')
    )
      return text('{0} is already a master', node.name);
    if (shownRole === 'replica' && isMaster && WRITE_COMMAND_PATTERN.test(args[0] ?? ''))
      return text('the text expects a replica, but {0} may accept this write', node.name);
    // Tutorials also write to a replica on purpose, to show that it fails.
    const isDeliberate = form !== 'bare' || command.role !== undefined || command.visit?.isOpened;
    return this.rejectsWrite(command, node) && !expectsError && (shownRole === 'master' || !isDeliberate)
      ? text('{0} is still a replica here', node.name)
      : undefined;
  }
}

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
