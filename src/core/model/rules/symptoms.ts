import { shortNameList } from '../node-names';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { type Text, type TextArg, text } from '../text';
import { masterOf, observedRole } from '../topology';
import { groupBy } from '../util/collections';
import { type Finding, nodeIdsOf, type SymptomRules } from './rule';

// The findings that follow from kinds of problems which several rules detect.

/** Sentinels find each other and the replicas through the master. */
export const SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER: SymptomRules = {
  rules: [
    'ghost-failover',
    'sentinel-cannot-reach',
    'unreachable-replica',
    'sentinels-apart',
    'quorum-too-large',
    'no-quorum',
  ],
};

export const SYMPTOMS_OF_MISSING_SENTINELS: SymptomRules = {
  rules: ['no-quorum', 'quorum-too-large', 'sentinels-apart'],
};

/** The symptoms of a replica that does not keep up with its master. */
export function symptomsOfLostReplica(replica: NodeSnapshot, snapshot: TopologySnapshot): SymptomRules[] {
  const master = masterOf(replica, snapshot);
  return [
    { rules: ['too-few-good-replicas'], ...(master && { onlyOnNodeIds: [master.id] }) },
    { rules: ['unreachable-replica'], onlyOnNodeIds: [replica.id] },
  ];
}

export const replicasOfMasters = (
  masters: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): NodeSnapshot[] =>
  snapshot.nodes.filter((node) => masters.some((master) => masterOf(node, snapshot) === master));

/** The symptoms of nodes that do not respond. */
export function symptomsOfUnresponsiveNodes(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): SymptomRules[] {
  const replicas = replicasOfMasters(nodes, snapshot);
  const hasReplicas = snapshot.shape !== 'cluster' && nodes.some((node) => node.intendedRole !== 'sentinel');
  return [
    { rules: ['no-master', 'owner-away', 'lost-majority'], onlyOnNodeIds: nodeIdsOf(nodes) },
    ...(replicas.length > 0 ? [{ rules: ['no-master', 'unresolved-name'] as const }] : []),
    ...(hasReplicas ? [{ rules: ['too-few-good-replicas'] as const }] : []),
    ...(nodes.some((node) => node.intendedRole === 'sentinel') ? [SYMPTOMS_OF_MISSING_SENTINELS] : []),
  ];
}

/** The symptoms of nodes that refuse the other nodes. */
export function symptomsOfRefusingNodes(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): SymptomRules[] {
  const replicas = replicasOfMasters(nodes, snapshot);
  const hasMaster = replicas.length > 0 || nodes.some((node) => observedRole(node) === 'master');
  return [
    { rules: ['link-unexplained', 'link-protected-mode'], onlyOnNodeIds: nodeIdsOf(replicas) },
    { rules: ['unreachable-replica', 'sentinel-cannot-reach'], onlyOnNodeIds: nodeIdsOf(nodes) },
    ...(hasMaster ? [SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER] : []),
  ];
}

/** For a problem that makes these nodes exit. */
export const symptomsOfExit = (nodes: readonly NodeSnapshot[]): SymptomRules[] => [
  { rules: ['exited', 'restarting'], onlyOnNodeIds: nodeIdsOf(nodes) },
];

/** The symptoms of cluster nodes that respond, but cannot reach each other. */
export const SYMPTOMS_OF_DISCONNECTED_CLUSTER: readonly SymptomRules[] = [
  {
    rules: [
      'link-refused',
      'link-unexplained',
      'link-wrong-port',
      'link-to-itself',
      'link-ring',
      'refuses-all',
      'bare-master',
      'views-differ',
    ],
  },
];

/** The symptoms of a setting that keeps cluster nodes apart. */
export const SYMPTOMS_OF_UNJOINED_CLUSTER: SymptomRules = {
  rules: [
    'not-in-cluster',
    'cluster-never-created',
    'cut-peers',
    'unassigned-slots',
    'owner-away',
    'lost-majority',
    'two-owners',
    'leftovers',
    'too-few-masters',
  ],
};

const ADDRESS = /^\S+:\d+$/;

const AMOUNT = /^[\d.]+ \w+$/;

/** A text without what differs from node to node: their names, addresses and figures. */
function groupingKeyOf(arg: TextArg, names: ReadonlySet<string>): unknown {
  if (typeof arg === 'object') return [arg.key, ...arg.args.map((inner) => groupingKeyOf(inner, names))];
  const value = String(arg);
  const varies = typeof arg === 'number' || ADDRESS.test(value) || AMOUNT.test(value);
  return varies || value.split(', ').every((name) => names.has(name) || name === '…') ? '' : value;
}

/** Groups the findings that say the same about different nodes. Each keeps its own id and repair. */
export function groupSimilarFindings(
  findings: readonly Finding[],
  nodes: readonly NodeSnapshot[],
): [Finding, ...Finding[]][] {
  const names = new Set(nodes.map(({ name }) => name));
  return groupBy(findings, ({ id, rule, severity, what, nodes: nodeIds, remedy }) =>
    // Only findings about one node as a whole are grouped. One about a setting or a slot range, say, stays separate.
    nodeIds.length === 1 && id === `${rule}/${nodeIds[0]}`
      ? JSON.stringify([rule, severity, remedy.kind, groupingKeyOf(what, names)])
      : id,
  );
}

/** The sentence for a group of {@link groupSimilarFindings}. */
export function describeFindingGroup(
  [first, ...more]: readonly [Finding, ...Finding[]],
  nodes: readonly NodeSnapshot[],
): Text {
  const others = nodes.filter(({ id }) => more.some((finding) => finding.nodes.includes(id)));
  return others.length === 0 ? first.what : text('{0} (likewise {1})', first.what, shortNameList(others));
}

/** Leaves out the findings whose cause is among them. */
export const withoutSymptoms = (findings: readonly Finding[]): Finding[] =>
  findings.filter(({ causedBy }) => !findings.some(({ id }) => id === causedBy));

/** Each group of causes, with the groups of their symptoms. */
export const groupWithSymptoms = (findings: readonly Finding[], nodes: readonly NodeSnapshot[]) =>
  groupSimilarFindings(withoutSymptoms(findings), nodes).map((causes) => {
    const symptoms = findings.filter(({ causedBy }) => causes.some(({ id }) => id === causedBy));
    return { causes, symptoms: groupSimilarFindings(symptoms, nodes) };
  });
