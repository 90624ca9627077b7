import { describeWhyNotPolled } from '../../core/model/health/node-health';
import { joinFirstThreeNames } from '../../core/model/node-names';
import { isUnpolledAndNotReportedDown } from '../../core/model/poll-results/peer-reports';
import type { UncheckedInput } from '../../core/model/rules/examination';
import type { FindingRule, RuleInput } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { hasContainerOrPod, type ServerSourceAbility, sourceHasAbility } from '../../core/model/sources';
import { joinTexts, type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { ambiguousServicesLeadingToReplica, serviceMissesMasterRule } from './pods/services';

interface RuleInputCheck {
  /** Whether a node has provided the input; undefined if it is not expected to. */
  readonly isProvidedBy: (node: NodeSnapshot) => boolean | undefined;
  /** Describes what was not checked on these nodes, and why. */
  readonly describeGap: (names: string, nodes: readonly NodeSnapshot[]) => Text;
}

/** A node that does not respond is reported as such, and lacks nothing else. */
const providedByKind =
  (kind: 'data' | 'sentinel', read: (node: NodeSnapshot) => unknown): RuleInputCheck['isProvidedBy'] =>
  (node) =>
    node.pollResult.kind === kind && node.evidence ? read(node) !== undefined : undefined;

const providedUnlessRefused =
  (command: string): RuleInputCheck['isProvidedBy'] =>
  ({ pollResult }) =>
    'server' in pollResult ? pollResult.refusedCommand !== command : undefined;

const sourceInputCheck = (isProvidedBy: (node: NodeSnapshot) => boolean): RuleInputCheck => ({
  isProvidedBy: (node) => (node.pollResult.kind === 'notAsked' ? undefined : isProvidedBy(node)),
  describeGap: (_, nodes) =>
    nodes.some(({ pod }) => pod)
      ? text('configuration files, and what only Docker shows (no command is run in pods)')
      : text('containers, files and logs (the servers are watched only by address)'),
});

/** The inputs that only some sources have. */
const SOURCE_ABILITY_BY_INPUT: Partial<Record<RuleInput, ServerSourceAbility>> = {
  container: 'containers',
  members: 'members',
  process: 'processes',
  log: 'logs',
  file: 'containers',
};

function sourceLacksInput(input: RuleInput, snapshot: TopologySnapshot): boolean {
  const ability = SOURCE_ABILITY_BY_INPUT[input];
  return ability !== undefined && !sourceHasAbility(snapshot, ability);
}

const INPUT_CHECKS: Readonly<Record<Exclude<RuleInput, 'everyNode'>, RuleInputCheck>> = {
  container: sourceInputCheck(({ container }) => container !== undefined),
  members: sourceInputCheck(hasContainerOrPod),
  process: sourceInputCheck(hasContainerOrPod),
  log: {
    // The log is read only if something is wrong.
    isProvidedBy: (node) =>
      node.pollResult.kind === 'notAsked'
        ? undefined
        : hasContainerOrPod(node) && !node.evidence?.isLogUnreadable,
    describeGap: (names) => text('the log of {0} (not readable)', names),
  },
  file: {
    isProvidedBy: providedByKind('sentinel', ({ evidence }) => evidence?.sentinelConfigFile),
    describeGap: (names) => text('the configuration file of {0} (not readable)', names),
  },
  config: {
    isProvidedBy: providedByKind('data', ({ evidence }) => evidence?.config),
    describeGap: (names) => text('the settings of {0} ({1} is not available)', names, 'CONFIG GET'),
  },
  acl: {
    isProvidedBy: providedByKind('data', ({ evidence }) => evidence?.deniedCommands),
    describeGap: (names) => text('the permissions on {0} ({1} is not available)', names, 'ACL'),
  },
  pause: {
    isProvidedBy: ({ evidence }) => (evidence?.writesPaused === 'unknown' ? false : undefined),
    describeGap: (names) => text('whether writes are paused on {0} ({1} is not available)', names, 'PFCOUNT'),
  },
  cluster: {
    isProvidedBy: providedUnlessRefused('CLUSTER'),
    describeGap: (names) =>
      text('the cluster state of {0} ({1} is not available)', names, 'CLUSTER NODES, CLUSTER INFO'),
  },
  keys: {
    isProvidedBy: ({ evidence }) =>
      evidence?.keysOutsideOwnSlots && ['none', 'found'].includes(evidence.keysOutsideOwnSlots.kind),
    describeGap: (names, nodes) =>
      nodes.every(({ evidence }) => evidence?.keysOutsideOwnSlots?.kind === 'moving')
        ? text('keys of other masters on {0} (slots are being moved)', names)
        : text('keys of other masters on {0} (the keys could not be counted by slot)', names),
  },
  quorum: {
    isProvidedBy: providedUnlessRefused('SENTINEL CKQUORUM'),
    describeGap: (names) => text('the quorum of {0} ({1} is not available)', names, 'SENTINEL CKQUORUM'),
  },
};

const nodesLackingInput = (input: RuleInput, snapshot: TopologySnapshot): NodeSnapshot[] =>
  snapshot.nodes.filter((node) =>
    input === 'everyNode'
      ? isUnpolledAndNotReportedDown(node, snapshot)
      : INPUT_CHECKS[input].isProvidedBy(node) === false,
  );

/**
 * The rules that can run. With other inputs missing, a rule still judges the nodes that have them. Without the source's
 * own knowledge, or with nodes that were not asked, it would take what it cannot see for absent.
 */
export function runnableRules(
  rules: readonly FindingRule[],
  snapshot: TopologySnapshot,
): readonly FindingRule[] {
  const missingInputs = (['container', 'members', 'process'] as RuleInput[]).filter((one) =>
    sourceLacksInput(one, snapshot),
  );
  if (nodesLackingInput('everyNode', snapshot).length > 0) missingInputs.push('everyNode');
  return rules.filter(({ requiredInputs }) => !requiredInputs.some((input) => missingInputs.includes(input)));
}

/** Lists what the rules could not check in a snapshot with evidence. */
export function findUncheckedInputs(
  snapshot: TopologySnapshot,
  rules: readonly FindingRule[],
): UncheckedInput[] {
  const toGap = (input: RuleInput, nodes: readonly NodeSnapshot[], reason: Text): UncheckedInput => ({
    input,
    reason,
    nodeIds: nodes.map(({ id }) => id),
    rules: rules.filter(({ requiredInputs }) => requiredInputs.includes(input)).map(({ id }) => id),
  });
  const gaps = groupBy(
    nodesLackingInput('everyNode', snapshot),
    (node) => describeWhyNotPolled(node)?.key,
  ).map((nodes) =>
    toGap(
      'everyNode',
      nodes,
      text('{0} ({1})', joinFirstThreeNames(nodes), describeWhyNotPolled(nodes[0]) ?? ''),
    ),
  );
  for (const address of snapshot.unresponsiveAddresses ?? [])
    gaps.push(toGap('everyNode', [], text('{0} (nothing answers there)', address)));
  if (snapshot.mayHaveSentinels) {
    const reason = text(
      'sentinels (no message from a sentinel was received on the channel {0})',
      '__sentinel__:hello',
    );
    gaps.push(toGap('everyNode', [], reason));
  }
  const servicesWithUnknownUse = ambiguousServicesLeadingToReplica(snapshot).map((name) => ({ name }));
  if (servicesWithUnknownUse.length > 0) {
    const reason = text(
      'whether clients write through the Service {0} (it leads to a replica)',
      joinFirstThreeNames(servicesWithUnknownUse),
    );
    gaps.push({ input: 'members', reason, nodeIds: [], rules: [serviceMissesMasterRule.id] });
  }
  for (const input of Object.keys(INPUT_CHECKS) as (keyof typeof INPUT_CHECKS)[]) {
    const nodes = nodesLackingInput(input, snapshot);
    if (nodes.length === 0) continue;
    const reason =
      (input === 'pause' || input === 'keys') && !sourceHasAbility(snapshot, 'probe')
        ? text('paused writes and keys in the wrong slots (that would put load on the servers)')
        : INPUT_CHECKS[sourceLacksInput(input, snapshot) ? 'container' : input].describeGap(
            joinFirstThreeNames(nodes),
            nodes,
          );
    gaps.push(toGap(input, nodes, reason));
  }
  return gaps;
}

/** The gaps in one line; undefined if there are none. */
export function describeUncheckedInputs(gaps: readonly UncheckedInput[]): Text | undefined {
  const reasons = groupBy(gaps, ({ reason }) => JSON.stringify(reason)).map(([{ reason }]) => reason);
  const joined = joinTexts(reasons, '; ');
  return joined && text('Not checked: {0}', joined);
}
