import { isIpAddress } from '../../../core/model/addresses/addresses';
import { joinNames } from '../../../core/model/node-names';
import type { MonitoredMasterEvidence } from '../../../core/model/observed/evidence/sentinel';
import {
  type EvidenceLine,
  formatMasterLinkFields,
  inferredEvidenceLine,
  quotedEvidenceLine,
} from '../../../core/model/rules/rule';
import { SYMPTOMS_OF_MISSING_SENTINELS, symptomsOfExit } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { findNodeAt, hostOf, observedRole, onlyMaster } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { isFailoverBeforePromotion, sentinelResetCommand } from '../../../topologies/failover/sentinel-reset';
import { findLinkMismatch } from '../../links/check-link';
import { LINK_CHECK_INPUTS, type NodeLink } from '../../links/link-ends';
import { mastersIn, replicasIn, type SentinelNode, sentinelsIn } from '../../roles';
import { defineRule, matchEachNode, matchEachNodeOf, type RuleMatchDraft } from '../define-rule';
import { adviseOnUnexplainedLink } from '../next-step';

/** A responding sentinel that monitors a master. */
export interface MonitoringSentinel extends SentinelNode {
  readonly view: SentinelView;
  /** The node at the address that it has for the master. */
  readonly monitoredNode: NodeSnapshot | undefined;
}

export const monitoringSentinelsIn = (snapshot: TopologySnapshot): MonitoringSentinel[] =>
  sentinelsIn(snapshot).flatMap(({ node, pollResult, view }) =>
    view
      ? { node, pollResult, view, monitoredNode: findNodeAt(snapshot, view.masterIp, view.masterPort) }
      : [],
  );

export const masterAddressOf = ({ masterIp, masterPort }: SentinelView): string =>
  `${masterIp}:${masterPort}`;

/** What a sentinel's configuration says about this topology's master. It may monitor others as well. */
export const monitoredMasterConfigsOf = ({
  evidence,
  monitoredMasterNames: monitors,
}: NodeSnapshot): readonly MonitoredMasterEvidence[] | undefined =>
  evidence?.monitoredMasters?.filter(({ name }) => monitors?.includes(name) ?? true);

export const idsOfSentinels = (sentinels: readonly SentinelNode[]): readonly string[] =>
  sentinels.map((s) => s.node.id);

/** Which master a sentinel names, as evidence. */
export const monitoredMasterEvidenceLine = ({
  node,
  view,
}: Pick<MonitoringSentinel, 'node' | 'view'>): EvidenceLine =>
  quotedEvidenceLine(node, `${view.masterName} ${masterAddressOf(view)}`);

/** Like {@link monitoredMasterEvidenceLine}, with the flags that the sentinel has for that master. */
export const masterFlagsEvidenceLine = ({ node, view }: MonitoringSentinel): EvidenceLine =>
  quotedEvidenceLine(node, `${view.masterName} ${masterAddressOf(view)} ${view.flags.join(',')}`);

export const sentinelLinkToMaster = ({ node, view }: MonitoringSentinel, to: NodeSnapshot): NodeLink => ({
  kind: 'monitoring',
  from: node,
  to,
  dialedAddress: { host: view.masterIp, port: view.masterPort },
});

/** Number of sentinels that this one knows, itself included. */
export const listedSentinelCount = (view: SentinelView): number => 1 + view.otherSentinels.length;

/** Once a replica may have been promoted, a reset would leave two masters. */
const adviseOnSuspendedFailover = ({ node, view }: MonitoringSentinel): Text =>
  isFailoverBeforePromotion(view.failoverState)
    ? text(
        '{0} goes on with its failover when TILT mode ends. To cancel it, send it “{1}” before then.',
        node.name,
        sentinelResetCommand(view.masterName).join(' '),
      )
    : text(
        '{0} goes on with its failover when TILT mode ends. It is too late to cancel it safely, so keep your programs from writing until it has ended and there is only one master.',
        node.name,
      );

export const failoverOfLiveMasterRule = defineRule({
  id: 'ghost-failover',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'Sentinels keep trying to replace a master that is responding',
  severities: ['error'],
  reportAfterMs: 20_000,
  find: (snapshot) => {
    const failingOverSentinels = monitoringSentinelsIn(snapshot).filter(
      ({ view, monitoredNode: monitored }) => {
        const wantsFailover = view.flags.includes('failover_in_progress') || view.flags.includes('o_down');
        // By then, a replica has been promoted, and the failover ends by itself.
        const isPromoted = view.failoverState === 'reconf_slaves';
        return (
          wantsFailover && !isPromoted && monitored !== undefined && observedRole(monitored) === 'master'
        );
      },
    );
    const [first] = failingOverSentinels;
    const master = first?.monitoredNode;
    if (!first || !master) return [];
    const link = sentinelLinkToMaster(first, master);
    const mismatch = findLinkMismatch(link, snapshot);
    const suspendedSentinel = failingOverSentinels.find(
      ({ pollResult, view }) =>
        pollResult.isInTilt &&
        view.failoverState !== undefined &&
        master.pollResult.kind === 'data' &&
        view.masterRunId === master.pollResult.server.runId,
    );
    return {
      subjectKey: masterAddressOf(first.view),
      what: text(
        'Sentinels keep trying to replace a master that is responding: {0}',
        masterAddressOf(first.view),
      ),
      why: text(
        'If this failover succeeds, the writes that the master accepts after the promotion are lost. No other failover can start in the meantime.',
      ),
      nodes: idsOfSentinels(failingOverSentinels),
      evidence: failingOverSentinels.map(({ node, view }) =>
        quotedEvidenceLine(node, `${view.flags.join(',')} ${view.failoverState ?? ''}`.trim()),
      ),
      remedy: mismatch
        ? text('The sentinels cannot reach {0}: {1}.', master.name, mismatch.cause)
        : suspendedSentinel
          ? adviseOnSuspendedFailover(suspendedSentinel)
          : adviseOnUnexplainedLink(link),
      symptoms: ['sentinel-cannot-reach', 'unreachable-replica'],
    };
  },
});

/** A sentinel that monitors nothing, for example after SENTINEL REMOVE. */
export const idleSentinelRule = defineRule({
  id: 'idle-sentinel',
  summary: 'A sentinel does not monitor any master',
  severities: ['error'],
  repairKinds: ['monitorMaster'],
  reportAfterMs: 10_000,
  find: matchEachNodeOf(sentinelsIn, ({ node, pollResult }, snapshot) => {
    if ((node.evidence?.monitoredMasters ?? pollResult.masterViews).length > 0) return undefined;
    const [referenceSentinel] = monitoringSentinelsIn(snapshot);
    return {
      what: text('{0} does not monitor any master', node.name),
      why: text('It does not vote. If one more sentinel fails, there may be no majority for a failover.'),
      evidence: [inferredEvidenceLine(node, 'lists no master')],
      remedy: referenceSentinel
        ? { kind: 'monitorMaster', sentinels: [node.id], masterName: referenceSentinel.view.masterName }
        : text('First decide which node should be master, and which master name the sentinels should use.'),
    };
  }),
});

export const sentinelsDisagreeOnMasterRule = defineRule({
  id: 'masters-differ',
  summary: 'Sentinels disagree about the master',
  severities: ['error'],
  repairKinds: ['monitorMaster'],
  // Sentinels learn of a failover from each other's hello messages, sent every two seconds, and stick to an old master
  // for ten.
  reportAfterMs: 15_000,
  waitToClearMs: 3000,
  find: (snapshot) => {
    // The leader of a failover lists the old master until all replicas follow, but gives clients the new one.
    const monitoringSentinels = monitoringSentinelsIn(snapshot).filter(
      ({ view }) => view.failoverState !== 'reconf_slaves',
    );
    // One sentinel may know a master by its name, and another by its address.
    const groupsByMaster = groupBy(
      monitoringSentinels,
      ({ view, monitoredNode: monitored }) => monitored ?? masterAddressOf(view),
    );
    const groups = new Map(groupsByMaster.map((group) => [masterAddressOf(group[0].view), group]));
    if (groups.size < 2) return [];
    const dissentingSentinels = findDissentingSentinels(snapshot, [...groups.values()]);
    const nodes = dissentingSentinels.map((o) => o.node);
    const masterName = monitoringSentinels[0]?.view.masterName ?? '';
    return {
      subjectKey: [...groups.keys()].sort().join(' '),
      what: text('Sentinels disagree about the master: {0}', [...groups.keys()].join(', ')),
      why: text(
        'Clients are sent to different masters, and each group of sentinels may fail over independently.',
      ),
      nodes: idsOfSentinels(dissentingSentinels),
      evidence: monitoringSentinels.map(monitoredMasterEvidenceLine),
      remedy:
        mastersIn(snapshot).length === 1 && nodes.length > 0
          ? { kind: 'monitorMaster', sentinels: idsOfSentinels(dissentingSentinels), masterName }
          : text('First decide which node should be master. Sentinels that disagree: {0}', joinNames(nodes)),
      symptoms: [
        SYMPTOMS_OF_MISSING_SENTINELS,
        { rules: ['settings-differ'], onlyOnNodeIds: idsOfSentinels(dissentingSentinels) },
      ],
    };
  },
});

/** The sentinels that do not report the only responding master. Without one, those outside the largest group. */
function findDissentingSentinels(
  snapshot: TopologySnapshot,
  groups: readonly MonitoringSentinel[][],
): MonitoringSentinel[] {
  const master = onlyMaster(snapshot);
  if (master) return groups.flat().filter(({ monitoredNode: monitored }) => monitored !== master);
  const [, ...minorities] = groups.toSorted((a, b) => b.length - a.length);
  return minorities.flat();
}

/** Sentinels that monitor under different names never vote together. */
export const masterNamesDifferRule = defineRule({
  id: 'names-differ',
  summary: 'Sentinels monitor the master under different names',
  severities: ['error'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const namesBySentinel = sentinelsIn(snapshot).map(({ node, pollResult }) => ({
      node,
      names: (
        monitoredMasterConfigsOf(node)?.map((m) => m.name) ?? pollResult.masterViews.map((v) => v.masterName)
      ).sort(),
    }));
    const { manualMode: manual } = snapshot;
    if (manual)
      return namesBySentinel.flatMap(({ node, names }) => matchMistypedNames(node, names, manual.masterName));
    const nameLists = new Set(
      namesBySentinel.filter((s) => s.names.length > 0).map((s) => s.names.join(', ')),
    );
    if (nameLists.size < 2) return [];
    return {
      subjectKey: [...nameLists].sort().join(' | '),
      what: text('Sentinels use different master names: {0}', [...nameLists].join(' | ')),
      why: text(
        'Only sentinels that use the same name count each other’s votes, and clients look up the master by that name.',
      ),
      nodes: namesBySentinel.map((s) => s.node.id),
      evidence: namesBySentinel.map(({ node, names }) =>
        inferredEvidenceLine(node, `monitors ${names.join(', ') || '-'}`),
      ),
      remedy: text('Choose one name, and use it on every sentinel.'),
      symptoms: [SYMPTOMS_OF_MISSING_SENTINELS],
    };
  },
});

/** In manual mode the right name is known, so even the first sentinel can be wrong. */
const matchMistypedNames = (
  node: NodeSnapshot,
  names: readonly string[],
  rightName: string,
): RuleMatchDraft[] =>
  names
    .filter((name) => name !== rightName)
    .map((name) => ({
      subjectKey: `${node.id}/${name}`,
      what: text('{0} monitors the master under the name “{1}” instead of “{2}”', node.name, name, rightName),
      why: text(
        'Only sentinels that use the same name count each other’s votes, and clients look up the master by that name.',
      ),
      nodes: [node.id],
      evidence: [inferredEvidenceLine(node, `monitors ${names.join(', ')}`)],
      remedy: text(
        'Run “SENTINEL REMOVE {0}” on this sentinel, then make it monitor the master under the name “{1}”.',
        name,
        rightName,
      ),
      symptoms: [SYMPTOMS_OF_MISSING_SENTINELS],
    }));

/**
 * Sentinels that know the master by another address than its replicas do, for example the host's instead of the
 * bridge's.
 */
export const twoMasterAddressesRule = defineRule({
  id: 'two-addresses',
  summary: 'Sentinels and replicas use different addresses for the master',
  severities: ['warning'],
  reportAfterMs: 15_000,
  find: (snapshot) => {
    const monitoringSentinels = monitoringSentinelsIn(snapshot);
    const sentinelAddresses = new Set(monitoringSentinels.map(({ view }) => masterAddressOf(view)));
    const [address] = sentinelAddresses;
    const linkedReplicas = replicasIn(snapshot).filter(({ replication }) => replication.linkStatus === 'up');
    // A name may well stand for the address that the others use.
    const hosts = [
      ...monitoringSentinels.map((o) => o.view.masterIp),
      ...linkedReplicas.map((r) => r.replication.masterHost),
    ];
    if (!hosts.every(isIpAddress)) return [];
    const [master, ...others] = mastersIn(snapshot);
    if (sentinelAddresses.size !== 1 || address === undefined || !master || others.length > 0) return [];
    // Only if the address belongs to no other node. Otherwise the sentinels mean another master, which is another
    // problem.
    const replicasUsingOtherAddress = linkedReplicas.filter(
      ({ replication }) => `${replication.masterHost}:${replication.masterPort}` !== address,
    );
    const isAddressOfOtherNode = snapshot.nodes.some(
      (n) => n !== master.node && hostOf(n) !== undefined && `${hostOf(n)}:${n.port}` === address,
    );
    const [first] = replicasUsingOtherAddress;
    if (!first || replicasUsingOtherAddress.length < linkedReplicas.length || isAddressOfOtherNode) return [];
    const addressOfReplicas = `${first.replication.masterHost}:${first.replication.masterPort}`;
    return {
      subjectKey: `${address} ${addressOfReplicas}`,
      what: text(
        'Sentinels reach the master at {0}, but the replicas reach it at {1}',
        address,
        addressOfReplicas,
      ),
      why: text(
        'After a failover, either the sentinels or the replicas get addresses that only the other group can reach.',
      ),
      nodes: [master.node.id, ...idsOfSentinels(monitoringSentinels)],
      evidence: [
        ...monitoringSentinels.map(monitoredMasterEvidenceLine),
        ...replicasUsingOtherAddress.map(({ node, replication }) =>
          quotedEvidenceLine(node, formatMasterLinkFields(replication)),
        ),
      ],
      remedy: text(
        'Put sentinels, master and replicas on one network, and use only addresses of that network.',
      ),
    };
  },
});

/**
 * A configuration file with settings for a master name that it does not monitor. The server refuses to start with it.
 */
export const settingForUnmonitoredMasterRule = defineRule({
  id: 'unmonitored-name',
  requiredInputs: ['file'],
  optionalInputs: ['log'],
  summary: 'A sentinel has settings for a master that it does not monitor',
  severities: ['error', 'warning'],
  repairKinds: ['moveSentinelFile'],
  find: matchEachNode((node, { nodes }) => {
    const file = node.evidence?.sentinelConfigFile;
    const straySettings = file?.settings.filter(({ name }) => !file.masterNames.includes(name)) ?? [];
    const [first] = straySettings;
    if (!file || !first) return undefined;
    return {
      severity: node.pollResult.kind === 'sentinel' ? 'warning' : 'error',
      what: text(
        '{0} has a setting for the master name “{1}”, but monitors {2}',
        node.name,
        first.name,
        file.masterNames.join(', ') || '–',
      ),
      why: text('The setting has no effect, and most versions refuse to start with such a file.'),
      evidence: straySettings.map(({ setting, name }) =>
        quotedEvidenceLine(node, `sentinel ${setting} ${name} …`),
      ),
      remedy:
        file.masterNames.length === 1
          ? { kind: 'moveSentinelFile', sentinels: [node.id], path: file.path }
          : text('Correct the master name in {0}, then start the sentinel again.', file.path),
      symptoms: /No such \w+ with specified name/.test(node.evidence?.fatalLine ?? '')
        ? symptomsOfExit(nodes.filter((n) => n.evidence?.fatalLine?.includes('with specified name')))
        : [],
    };
  }),
});
