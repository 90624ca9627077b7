import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, masterOf, observedRole, sentinelsMaster } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { headingAlias, type Role } from './headings';
import { WRITE } from './line-patterns';
import type { MatchedPaste } from './paste-setting';
import type { PastedCommand } from './pasted-command';
import { argumentIn } from './rewrite-command';

/** After these, it matters which replica got them. */
const CHANGES_SERVER = /^(?:(?:replica|slave)of|shutdown|debug|config (?!get)|acl|client|cluster|flush)/i;

/** Follows the roles from those that the nodes have now through the ticked commands, in the order of the text. */
export class PlannedLinks {
  /** By replica. */
  readonly #masters = new Map<NodeSnapshot | undefined, NodeSnapshot | undefined>();
  readonly #writable = new Set<NodeSnapshot | undefined>();
  /** The nodes that are or were connected. The others are only spare. */
  readonly #involved: Set<NodeSnapshot | undefined>;
  /** All commands of a visit stay on its nodes, even if one of them changes the role. */
  readonly #visits = new Map<PastedCommand['server'], readonly NodeSnapshot[]>();

  /** @param named the nodes that the text names as masters */
  constructor(
    readonly topology: TopologySnapshot,
    private readonly named: readonly NodeSnapshot[],
  ) {
    for (const node of topology.nodes)
      if (observedRole(node) === 'replica') this.#masters.set(node, masterOf(node, topology));
    this.#involved = new Set([...named, ...[...this.#masters].flat(), sentinelsMaster(topology)]);
  }

  noteTicked({ words, line }: PastedCommand, node?: NodeSnapshot, target?: NodeSnapshot): void {
    if (/^config set \w+-read-only no/i.test(line)) this.#writable.add(node);
    if (!isCommand(words, 'REPLICAOF', 'SLAVEOF')) return;
    this.#involved.add(node);
    if (target) this.#masters.set(node, target);
    else this.#masters.delete(node);
  }

  /** Undefined for a sentinel, and for a node that does not answer. */
  roleOf(node: NodeSnapshot): Role | undefined {
    if (node.answer.kind !== 'data') return undefined;
    return this.#masters.has(node) ? 'replica' : 'master';
  }

  masterOf(node: NodeSnapshot): NodeSnapshot | undefined {
    return this.#masters.get(node);
  }

  /** A node that was never connected, if a master has fewer replicas than that. */
  spareFor(master: NodeSnapshot, count: number): NodeSnapshot | undefined {
    const replicas = [...this.#masters.values()].filter((one) => one === master);
    if (replicas.length >= count || this.topology.shape === 'cluster') return undefined;
    return this.topology.nodes.find((one) => one !== master && !this.#involved.has(one) && this.roleOf(one));
  }

  /** @param started a node that is about to start. A former master stays one, unless sentinels demote it. */
  masters(started?: NodeSnapshot): NodeSnapshot[] {
    if (this.topology.shape === 'cluster') return [];
    const returns = (node: NodeSnapshot): boolean =>
      node === started && !this.roleOf(node) && this.named.includes(node) && !sentinelsMaster(this.topology);
    return dataNodes(this.topology).filter(
      (node) => returns(node) || (this.#involved.has(node) && this.roleOf(node) === 'master'),
    );
  }

  /**
   * The nodes for a command of whose server only the role is known; none if the user has to choose.
   * @param started the name of the node that the text has just started
   */
  nodesByRole(
    { role, server }: PastedCommand,
    all: readonly PastedCommand[],
    started: string | undefined,
  ): readonly NodeSnapshot[] {
    if (!role || this.topology.shape === 'cluster') return [];
    return getOrCreate(this.#visits, server, () => {
      const nodes = dataNodes(this.topology).filter((node) => this.roleOf(node) === role);
      if (role === 'master') {
        const masters = this.masters();
        if (masters.length > 1) return [];
        return masters.length === 0 && (nodes.length === 1 || this.#masters.size === 0)
          ? nodes.slice(0, 1)
          : masters;
      }
      if (nodes.length > 1 && all.some((one) => one.server === server && CHANGES_SERVER.test(one.line)))
        return [];
      const back = nodes.filter(({ name }) => name === started);
      return back.length > 0 ? back : nodes;
    });
  }

  /** In a cluster, a replica redirects a write instead. */
  rejects({ words: [name = ''] }: PastedCommand, node: NodeSnapshot | undefined): boolean {
    return (
      WRITE.test(name) &&
      this.#masters.has(node) &&
      !this.#writable.has(node) &&
      this.topology.shape !== 'cluster'
    );
  }

  /** Why a command does not suit the roles here. */
  cautionAbout(command: PastedCommand, node?: NodeSnapshot, target?: NodeSnapshot): Text | undefined {
    const { words, form, shownRole, expectsError } = command;
    if (!node) return undefined;
    if (target && isCommand(words, 'REPLICAOF', 'SLAVEOF') && this.#masters.get(target) === node)
      return text('{0} is still a replica here', target.name);
    const isMaster = this.roleOf(node) === 'master';
    if (
      isMaster &&
      [...this.#masters.values()].includes(node) &&
      isCommand(words, 'REPLICAOF NO', 'SLAVEOF NO')
    )
      return text('{0} is already a master', node.name);
    if (shownRole === 'replica' && isMaster && WRITE.test(words[0] ?? ''))
      return text('the text expects a replica, but {0} may accept this write', node.name);
    // Tutorials also write to a replica on purpose, to show that it fails.
    const isAimed = form !== 'bare' || command.role !== undefined || command.visit?.isOpened;
    return this.rejects(command, node) && !expectsError && (shownRole === 'master' || !isAimed)
      ? text('{0} is still a replica here', node.name)
      : undefined;
  }
}

/** Where a command would run. */
export interface Place {
  readonly node: NodeSnapshot | undefined;
  readonly caution?: Text;
  readonly remark?: Text;
}

interface ConfiguredReplicas {
  /** The nodes whose servers a reply shows to be replicas. */
  readonly shown: readonly NodeSnapshot[];
  /** Other commands have no entry. */
  readonly places: ReadonlyMap<PastedCommand, readonly Place[]>;
}

/** Finds the nodes for the `replicaof` lines of configuration files. Tutorials often show one file for all their replicas. */
export function configuredReplicas(paste: MatchedPaste): ConfiguredReplicas {
  const { commands, facts, replicaCount, servers, topology, current, nodeOf } = paste;
  const masterIn = (words: readonly string[]) => nodeOf(argumentIn(words)?.alias);
  const ownerOf = ({ server }: PastedCommand) => nodeOf(server);
  const places = new Map<PastedCommand, readonly Place[]>();
  const lines = commands.filter(
    ({ words, doubt }) => isCommand(words, 'REPLICAOF', 'SLAVEOF') && doubt !== 'sample' && masterIn(words),
  );
  // No server is its own replica, so such a line belongs to the next file, or does not mean the console's node.
  const anonymous = lines.filter((line) => {
    const isOwnMaster = (line.server ? ownerOf(line) : current) === masterIn(line.words);
    return line.form === 'config'
      ? !line.server || isOwnMaster
      : line.form === 'bare' && commands.length > 1 && isOwnMaster;
  });
  const owned = lines.filter((line) => !anonymous.includes(line));
  const [master] = lines.map(({ words }) => masterIn(words));
  const unwired = dataNodes(topology).filter((node) => node !== master && !owned.map(ownerOf).includes(node));
  const mentioned = unwired.filter((node) => servers.some((server) => server.node === node));
  const candidates = [...new Set([...mentioned, ...unwired])];
  const remark = text('a line of a replica’s configuration');
  const maybe = (node: NodeSnapshot): Place => ({
    node,
    caution: text('the text does not say whether this node gets the line too'),
  });
  // Next to a typed command, a file may only show another way to connect the same replica.
  const isTyped = owned.some(({ form }) => form !== 'config');
  for (const [i, line] of anonymous.entries()) {
    const isLast = i === anonymous.length - 1;
    const end = isLast ? Math.max(mentioned.length, i + 1, replicaCount - owned.length) : i + 1;
    const limit = isTyped && line.form === 'config' ? Math.min(end, mentioned.length) : end;
    const nodes = candidates.slice(i, limit);
    const others = isLast ? candidates.slice(i + nodes.length) : [];
    const own = [...nodes.map((node) => ({ node, remark })), ...others.map(maybe)];
    const taken = dataNodes(topology).find((node) => node !== masterIn(line.words));
    places.set(line, own.length > 0 ? own : [maybe(taken ?? current)]);
  }
  const model = owned.findLast((line) => line.form === 'config' && masterIn(line.words) === master);
  const listed = facts.flatMap(({ subject, isReplica }) => (isReplica ? nodeOf(subject) : []));
  const others = (model?.quotedIn && ownerOf(model) ? unwired : mentioned).map((node) =>
    listed.includes(node) ? { node, remark } : maybe(node),
  );
  if (model && anonymous.length === 0) places.set(model, [{ node: ownerOf(model) }, ...others]);
  const answering = commands.filter(({ shownRole }) => shownRole === 'replica').map(ownerOf);
  const shown = dataNodes(topology).filter((node) => listed.includes(node) || answering.includes(node));
  // A text may type the command once, and leave the other replicas to the reader.
  const typed = owned.findLast((line) => ownerOf(line) && masterIn(line.words) === master);
  const intro = owned.length === 1 && typed?.server === 'replica1' && typed.visit?.intro;
  const isUnnamed = intro && headingAlias(intro) !== 'replica1';
  const left = unwired.filter(
    (node) => (isUnnamed || shown.includes(node)) && observedRole(node) !== 'replica',
  );
  if (typed && places.size === 0) places.set(typed, [{ node: ownerOf(typed) }, ...left.map(maybe)]);
  return { shown, places };
}
