import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, observedRole } from '../../core/model/topology';
import { headingAlias } from './headings';
import type { TutorialServer } from './match-servers';
import type { Paste } from './paste';
import type { PastedCommand } from './pasted-command';

/** Where a command would run. */
export interface Place {
  readonly node: NodeSnapshot | undefined;
  readonly caution?: Text;
  readonly remark?: Text;
}

/** Finds the nodes for the `replicaof` lines of configuration files. Tutorials often show one file for all their replicas. */
export class ConfiguredReplicas {
  /** The nodes whose servers a reply shows to be replicas. */
  readonly shown: readonly NodeSnapshot[];
  readonly #places = new Map<PastedCommand, readonly Place[]>();

  /** @param masterIn the node that a command names as master */
  constructor(
    { commands, facts, replicaCount }: Paste,
    servers: readonly TutorialServer[],
    { topology, current }: { readonly topology: TopologySnapshot; readonly current: NodeSnapshot },
    masterIn: (words: readonly string[]) => NodeSnapshot | undefined,
  ) {
    const lines = commands.filter(
      ({ words, doubt }) => isCommand(words, 'REPLICAOF', 'SLAVEOF') && doubt !== 'sample' && masterIn(words),
    );
    const ownerOf = ({ server = '' }: Pick<PastedCommand, 'server'>) =>
      servers.find(({ aliases }) => aliases.includes(server))?.node;
    // No server is its own replica, so such a line belongs to the next file, or does not mean the console's node.
    const anonymous = lines.filter((line) => {
      const isOwnMaster = (line.server ? ownerOf(line) : current) === masterIn(line.words);
      return line.form === 'config'
        ? !line.server || isOwnMaster
        : line.form === 'bare' && commands.length > 1 && isOwnMaster;
    });
    const owned = lines.filter((line) => !anonymous.includes(line));
    const [master] = lines.map(({ words }) => masterIn(words));
    const unwired = dataNodes(topology).filter(
      (node) => node !== master && !owned.map(ownerOf).includes(node),
    );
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
      const places = [...nodes.map((node) => ({ node, remark })), ...others.map(maybe)];
      const taken = dataNodes(topology).find((node) => node !== masterIn(line.words));
      this.#places.set(line, places.length > 0 ? places : [maybe(taken ?? current)]);
    }
    const model = owned.findLast((line) => line.form === 'config' && masterIn(line.words) === master);
    const listed = facts.flatMap(({ subject, isReplica }) => (isReplica ? ownerOf({ server: subject }) : []));
    const others = (model?.quotedIn && ownerOf(model) ? unwired : mentioned).map((node) =>
      listed.includes(node) ? { node, remark } : maybe(node),
    );
    if (model && anonymous.length === 0) this.#places.set(model, [{ node: ownerOf(model) }, ...others]);
    const answering = commands.filter(({ shownRole }) => shownRole === 'replica').map(ownerOf);
    this.shown = dataNodes(topology).filter((node) => listed.includes(node) || answering.includes(node));
    // A text may type the command once, and leave the other replicas to the reader.
    const typed = owned.findLast((line) => ownerOf(line) && masterIn(line.words) === master);
    const intro = owned.length === 1 && typed?.server === 'replica1' && typed.visit?.intro;
    const isUnnamed = intro && headingAlias(intro) !== 'replica1';
    const left = unwired.filter(
      (node) => (isUnnamed || this.shown.includes(node)) && observedRole(node) !== 'replica',
    );
    if (typed && this.#places.size === 0)
      this.#places.set(typed, [{ node: ownerOf(typed) }, ...left.map(maybe)]);
  }

  /** Undefined for all other commands. */
  placesOf(command: PastedCommand): readonly Place[] | undefined {
    return this.#places.get(command);
  }
}
