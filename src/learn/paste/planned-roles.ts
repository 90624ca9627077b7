import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, masterChosenBySentinels, masterOf, observedRole } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { matchesCommandName } from '../console/typed-command';
import type { TutorialRole } from './headings';
import { WRITE_COMMAND_PATTERN } from './line-patterns';
import type { PastedCommand } from './pasted-command';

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
  readonly #nodesByServerAlias = new Map<PastedCommand['server'], readonly NodeSnapshot[]>();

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

  noteCheckedCommand({ args, line }: PastedCommand, node?: NodeSnapshot, argumentNode?: NodeSnapshot): void {
    if (/^config set \w+-read-only no/i.test(line)) this.#writableReplicas.add(node);
    if (!matchesCommandName(args, 'REPLICAOF', 'SLAVEOF')) return;
    this.#connectedNodes.add(node);
    if (argumentNode) this.#masterByReplica.set(node, argumentNode);
    else this.#masterByReplica.delete(node);
  }

  /** Undefined for a sentinel, and for a node that does not answer. */
  roleOf(node: NodeSnapshot): TutorialRole | undefined {
    if (node.pollResult.kind !== 'data') return undefined;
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
   * @param startedNodeName the name of the node that the text has just started
   */
  nodesByRole(
    { unnamedServerRole: role, server }: PastedCommand,
    commands: readonly PastedCommand[],
    startedNodeName: string | undefined,
  ): readonly NodeSnapshot[] {
    if (!role || this.topology.shape === 'cluster') return [];
    return getOrCreate(this.#nodesByServerAlias, server, () => {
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
      const restarted = nodes.filter(({ name }) => name === startedNodeName);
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
  explainRoleConflict(
    command: PastedCommand,
    node?: NodeSnapshot,
    argumentNode?: NodeSnapshot,
  ): Text | undefined {
    const { args, sourceForm, roleInReply, expectsError } = command;
    if (!node) return undefined;
    if (
      argumentNode &&
      matchesCommandName(args, 'REPLICAOF', 'SLAVEOF') &&
      this.#masterByReplica.get(argumentNode) === node
    )
      return text('{0} is still a replica here', argumentNode.name);
    const isMaster = this.roleOf(node) === 'master';
    if (
      isMaster &&
      [...this.#masterByReplica.values()].includes(node) &&
      matchesCommandName(args, 'REPLICAOF NO', 'SLAVEOF NO')
    )
      return text('{0} is already a master', node.name);
    if (roleInReply === 'replica' && isMaster && WRITE_COMMAND_PATTERN.test(args[0] ?? ''))
      return text('the text expects a replica, but {0} may accept this write', node.name);
    // Tutorials also write to a replica on purpose, to show that it fails.
    const isDeliberate =
      sourceForm !== 'bare' || command.unnamedServerRole !== undefined || command.section?.showsCliStart;
    return this.rejectsWrite(command, node) && !expectsError && (roleInReply === 'master' || !isDeliberate)
      ? text('{0} is still a replica here', node.name)
      : undefined;
  }
}
