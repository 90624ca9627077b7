import { isUnchecked } from '../../core/model/answers/peer-reports';
import { whyNotAsked } from '../../core/model/health/node-health';
import { someNames } from '../../core/model/node-names';
import type { Gap, Input, Rule } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Ability, isListed, sourceCan } from '../../core/model/sources';
import { joinTexts, type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { serviceMissesMaster, servicesOfUnknownUse } from './pods/services';

interface Source {
  /** Whether a node has provided the input; undefined if it is not expected to. */
  readonly has: (node: NodeSnapshot) => boolean | undefined;
  /** What was not checked on these nodes, and why. */
  readonly gap: (names: string, nodes: readonly NodeSnapshot[]) => Text;
}

/** A node that does not respond is reported as such, and lacks nothing else. */
const from =
  (kind: 'data' | 'sentinel', read: (node: NodeSnapshot) => unknown): Source['has'] =>
  (node) =>
    node.answer.kind === kind && node.evidence ? read(node) !== undefined : undefined;

const answered =
  (command: string): Source['has'] =>
  ({ answer }) =>
    'server' in answer ? answer.refused !== command : undefined;

const ofSource = (has: (node: NodeSnapshot) => boolean): Source => ({
  has: (node) => (node.answer.kind === 'notAsked' ? undefined : has(node)),
  gap: (_, nodes) =>
    nodes.some(({ pod }) => pod)
      ? text('configuration files, and what only Docker shows (no command is run in pods)')
      : text('containers, files and logs (the servers are watched only by address)'),
});

/** The inputs that only some sources have. */
const ABILITIES: Partial<Record<Input, Ability>> = {
  container: 'containers',
  members: 'members',
  process: 'processes',
  log: 'logs',
  file: 'containers',
};

function sourceLacks(input: Input, snapshot: TopologySnapshot): boolean {
  const ability = ABILITIES[input];
  return ability !== undefined && !sourceCan(snapshot, ability);
}

const SOURCES: Readonly<Record<Exclude<Input, 'everyNode'>, Source>> = {
  container: ofSource(({ container }) => container !== undefined),
  members: ofSource(isListed),
  process: ofSource(isListed),
  log: {
    // It is read only if something is wrong.
    has: (node) =>
      node.answer.kind === 'notAsked' ? undefined : isListed(node) && !node.evidence?.isLogUnreadable,
    gap: (names) => text('the log of {0} (not readable)', names),
  },
  file: {
    has: from('sentinel', ({ evidence }) => evidence?.file),
    gap: (names) => text('the configuration file of {0} (not readable)', names),
  },
  config: {
    has: from('data', ({ evidence }) => evidence?.config),
    gap: (names) => text('the settings of {0} ({1} is not available)', names, 'CONFIG GET'),
  },
  acl: {
    has: from('data', ({ evidence }) => evidence?.deniedCommands),
    gap: (names) => text('the permissions on {0} ({1} is not available)', names, 'ACL'),
  },
  pause: {
    has: ({ evidence }) => (evidence?.writesPaused === 'unknown' ? false : undefined),
    gap: (names) => text('whether writes are paused on {0} ({1} is not available)', names, 'PFCOUNT'),
  },
  cluster: {
    has: answered('CLUSTER'),
    gap: (names) =>
      text('the cluster state of {0} ({1} is not available)', names, 'CLUSTER NODES, CLUSTER INFO'),
  },
  keys: {
    has: ({ evidence }) => evidence?.strandedKeys && ['none', 'found'].includes(evidence.strandedKeys.kind),
    gap: (names, nodes) =>
      nodes.every(({ evidence }) => evidence?.strandedKeys?.kind === 'moving')
        ? text('keys of other masters on {0} (slots are being moved)', names)
        : text('keys of other masters on {0} (the keys could not be counted by slot)', names),
  },
  quorum: {
    has: answered('SENTINEL CKQUORUM'),
    gap: (names) => text('the quorum of {0} ({1} is not available)', names, 'SENTINEL CKQUORUM'),
  },
};

const lacking = (input: Input, snapshot: TopologySnapshot): NodeSnapshot[] =>
  snapshot.nodes.filter((node) =>
    input === 'everyNode' ? isUnchecked(node, snapshot) : SOURCES[input].has(node) === false,
  );

/**
 * The rules that can run. With other inputs missing, a rule still judges the nodes that have them. Without the source's
 * own knowledge, or with nodes that were not asked, it would take what it cannot see for absent.
 */
export function runnableRules(rules: readonly Rule[], snapshot: TopologySnapshot): readonly Rule[] {
  const missing = (['container', 'members', 'process'] as Input[]).filter((one) =>
    sourceLacks(one, snapshot),
  );
  if (lacking('everyNode', snapshot).length > 0) missing.push('everyNode');
  return rules.filter(({ needs }) => !needs.some((input) => missing.includes(input)));
}

/** What the rules could not check in a snapshot with evidence. */
export function gapsIn(snapshot: TopologySnapshot, rules: readonly Rule[]): Gap[] {
  const gap = (input: Input, nodes: readonly NodeSnapshot[], reason: Text): Gap => ({
    input,
    reason,
    nodes: nodes.map(({ id }) => id),
    rules: rules.filter(({ needs }) => needs.includes(input)).map(({ id }) => id),
  });
  const gaps = groupBy(lacking('everyNode', snapshot), (node) => whyNotAsked(node)?.key).map((nodes) =>
    gap('everyNode', nodes, text('{0} ({1})', someNames(nodes), whyNotAsked(nodes[0]) ?? '')),
  );
  for (const address of snapshot.silentAddresses ?? [])
    gaps.push(gap('everyNode', [], text('{0} (nothing answers there)', address)));
  if (snapshot.maybeSentinels) {
    const reason = text(
      'sentinels (no message from a sentinel was received on the channel {0})',
      '__sentinel__:hello',
    );
    gaps.push(gap('everyNode', [], reason));
  }
  const unknown = servicesOfUnknownUse(snapshot).map((name) => ({ name }));
  if (unknown.length > 0) {
    const reason = text(
      'whether clients write through the Service {0} (it leads to a replica)',
      someNames(unknown),
    );
    gaps.push({ input: 'members', reason, nodes: [], rules: [serviceMissesMaster.id] });
  }
  for (const input of Object.keys(SOURCES) as (keyof typeof SOURCES)[]) {
    const nodes = lacking(input, snapshot);
    if (nodes.length === 0) continue;
    const reason =
      (input === 'pause' || input === 'keys') && !sourceCan(snapshot, 'probe')
        ? text('paused writes and keys in the wrong slots (that would put load on the servers)')
        : SOURCES[sourceLacks(input, snapshot) ? 'container' : input].gap(someNames(nodes), nodes);
    gaps.push(gap(input, nodes, reason));
  }
  return gaps;
}

/** The gaps in one line; undefined if there are none. */
export function describeGaps(gaps: readonly Gap[]): Text | undefined {
  const reasons = groupBy(gaps, ({ reason }) => JSON.stringify(reason)).map(([{ reason }]) => reason);
  const joined = joinTexts(reasons, '; ');
  return joined && text('Not checked: {0}', joined);
}
