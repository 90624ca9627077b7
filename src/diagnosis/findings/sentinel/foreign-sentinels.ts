import { joinFirstThreeNames } from '../../../core/model/node-names';
import type { ForeignSentinel } from '../../../core/model/observed/evidence/sentinel';
import { hasDownFlag } from '../../../core/model/poll-results/peer-reports';
import { inferredEvidenceLine, quotedEvidenceLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { sentinelViewsOf } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { sentinelResetCommand } from '../../../topologies/failover/sentinel-reset';
import { mastersIn } from '../../roles';
import { defineRule } from '../define-rule';
import {
  idsOfSentinels,
  type MonitoringSentinel,
  masterAddressOf,
  monitoringSentinelsIn,
} from './sentinel-views';

const hasLiveMaster = ({ masterRunId, flags }: SentinelView): boolean =>
  Boolean(masterRunId) && !hasDownFlag(flags);

const liveReplicas = ({ replicas }: SentinelView) =>
  replicas.filter(({ runId, flags }) => runId !== '' && !hasDownFlag(flags));

/**
 * The sentinels among `otherNodes` that have another master than this one, but share its votes or one of its replicas.
 */
export function findForeignSentinels(
  node: NodeSnapshot,
  otherNodes: readonly NodeSnapshot[],
): ForeignSentinel[] {
  const [nodeView] = sentinelViewsOf(node);
  if (!nodeView || !hasLiveMaster(nodeView)) return [];
  return otherNodes.flatMap(({ name, pollResult: otherPollResult }) => {
    if (
      otherPollResult.kind !== 'sentinel' ||
      otherPollResult.masterViews.some(({ masterRunId }) => masterRunId === nodeView.masterRunId)
    )
      return [];
    const isPeer = nodeView.otherSentinels.some(
      ({ runId, flags }) => runId === otherPollResult.myId && !hasDownFlag(flags),
    );
    return otherPollResult.masterViews.filter(hasLiveMaster).flatMap((view): ForeignSentinel[] => {
      // Around a failover, each side lists the other's master as a replica.
      const isSameGroup = [nodeView, view].some(({ replicas }) =>
        replicas.some(({ runId }) => runId === nodeView.masterRunId || runId === view.masterRunId),
      );
      const commonReplica = liveReplicas(nodeView).find(({ runId }) =>
        liveReplicas(view).some((r) => r.runId === runId),
      );
      if (isSameGroup || !(commonReplica || (isPeer && view.masterName === nodeView.masterName))) return [];
      const sharedReplica = commonReplica && `${commonReplica.ip}:${commonReplica.port}`;
      return [{ name, master: masterAddressOf(view), sharedReplica }];
    });
  });
}

/**
 * Two groups may have been taken for one topology. A single sentinel with a different master is reported by
 * `masters-differ`.
 */
function foreignSentinelsInTopology(
  sentinel: MonitoringSentinel,
  snapshot: TopologySnapshot,
): ForeignSentinel[] {
  const groups = groupBy(monitoringSentinelsIn(snapshot), ({ view }) => view.masterRunId).filter(
    (g) => g.length > 1,
  );
  if (groups.length < 2) return [];
  const replicationIds = mastersIn(snapshot).flatMap(({ replication }) =>
    [replication.replicationId, replication.formerHistory?.id ?? []].flat(),
  );
  // Masters that share a history were one group until a failover.
  if (new Set(replicationIds).size < replicationIds.length) return [];
  return findForeignSentinels(
    sentinel.node,
    groups.flat().map(({ node }) => node),
  );
}

export const mixedSentinelGroupsRule = defineRule({
  id: 'mixed-groups',
  summary: 'Two separate Sentinel setups are connected by mistake',
  severities: ['error'],
  reportAfterMs: 10_000,
  waitToClearMs: 3000,
  find: (snapshot) => {
    const mixedSentinels = monitoringSentinelsIn(snapshot)
      .map((sentinel) => ({
        ...sentinel,
        foreign: [
          ...(sentinel.node.evidence?.foreignSentinels ?? []),
          ...foreignSentinelsInTopology(sentinel, snapshot),
        ],
      }))
      .filter(({ foreign }) => foreign.length > 0);
    const [first] = mixedSentinels;
    if (!first) return [];
    const { node, view, foreign } = first;
    const replica = foreign.find(({ sharedReplica }) => sharedReplica)?.sharedReplica;
    return {
      subjectKey: 'sentinels',
      what: text(
        'Two groups of sentinels are mixed: {0} monitor another master',
        joinFirstThreeNames(foreign),
      ),
      why: text(
        'Each group of sentinels treats the other group’s replicas as its own, which overwrites the data on those replicas. If both groups use the same master name, they also count each other’s votes, and one failover redirects both groups.',
      ),
      nodes: idsOfSentinels(mixedSentinels),
      evidence: [
        quotedEvidenceLine(
          node,
          `${view.masterName} ${masterAddressOf(view)}, num-other-sentinels ${view.otherSentinels.length}`,
        ),
        ...foreign
          .slice(0, 1)
          .map(({ name, master }) => inferredEvidenceLine(node, `${name} monitors ${master}`)),
        replica !== undefined && inferredEvidenceLine(node, `both groups list the replica ${replica}`),
      ],
      remedy: text(
        'Back up the master of each group. Move each master, with its replicas and sentinels, to a separate network. Make every replica replicate the master of its own group. Then send “{0}” to one sentinel at a time, waiting 30 s in between.',
        sentinelResetCommand(view.masterName).join(' '),
      ),
      // Their repairs would decide for one master, and overwrite the other's data.
      symptoms: [
        'masters-differ',
        'names-differ',
        'two-masters',
        'two-addresses',
        'no-quorum',
        'no-replica',
        'sentinels-apart',
        'stale-replicas',
        'stale-sentinels',
        'link-refused',
        'link-unexplained',
        'unreachable-replica',
        'sentinel-cannot-reach',
      ],
    };
  },
});
