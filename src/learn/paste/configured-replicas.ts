import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, observedRole } from '../../core/model/topology';
import { headingAlias } from './headings';
import type { MatchedPaste } from './paste-setting';
import type { PastedCommand } from './pasted-command';
import { argumentIn } from './rewrite-command';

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
