import { isDown } from '../../../core/model/answers/peer-reports';
import { someNames } from '../../../core/model/node-names';
import type { ForeignSentinel } from '../../../core/model/observed/evidence';
import { evidenceLine, observation } from '../../../core/model/rules/rule';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { viewsOf } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { resetCommand } from '../../../topologies/failover/sentinel-reset';
import { defineRule } from '../define-rule';
import { mastersIn } from '../roles';
import { addressIn, idsOfSentinels, type MonitoringSentinel, opinionsIn } from './sentinel-views';

const hasLiveMaster = ({ masterRunId, flags }: SentinelView): boolean =>
  Boolean(masterRunId) && !isDown(flags);

const liveReplicas = ({ replicas }: SentinelView) =>
  replicas.filter(({ runId, flags }) => runId !== '' && !isDown(flags));

/** The sentinels among `others` that have another master than this one, but share its votes or one of its replicas. */
export function foreignSentinels(node: NodeSnapshot, others: readonly NodeSnapshot[]): ForeignSentinel[] {
  const [own] = viewsOf(node);
  if (!own || !hasLiveMaster(own)) return [];
  return others.flatMap(({ name, answer: theirs }) => {
    if (theirs.kind !== 'sentinel' || theirs.views.some(({ masterRunId }) => masterRunId === own.masterRunId))
      return [];
    const isPeer = own.otherSentinels.some(({ runId, flags }) => runId === theirs.myId && !isDown(flags));
    return theirs.views.filter(hasLiveMaster).flatMap((view): ForeignSentinel[] => {
      // Around a failover, each side lists the other's master as a replica.
      const isSameGroup = [own, view].some(({ replicas }) =>
        replicas.some(({ runId }) => runId === own.masterRunId || runId === view.masterRunId),
      );
      const shared = liveReplicas(own).find(({ runId }) => liveReplicas(view).some((r) => r.runId === runId));
      if (isSameGroup || !(shared || (isPeer && view.masterName === own.masterName))) return [];
      const sharedReplica = shared && `${shared.ip}:${shared.port}`;
      return [{ name, master: addressIn(view), sharedReplica }];
    });
  });
}

/** Two groups may have been taken for one topology. A single sentinel that has gone astray is `masters-differ`. */
function rivalsWithin(sentinel: MonitoringSentinel, snapshot: TopologySnapshot): ForeignSentinel[] {
  const groups = groupBy(opinionsIn(snapshot), ({ view }) => view.masterRunId).filter((g) => g.length > 1);
  if (groups.length < 2) return [];
  const histories = mastersIn(snapshot).flatMap(({ facts }) =>
    [facts.replicationId, facts.former?.id ?? []].flat(),
  );
  // Masters that share a history were one group until a failover.
  if (new Set(histories).size < histories.length) return [];
  return foreignSentinels(
    sentinel.node,
    groups.flat().map(({ node }) => node),
  );
}

export const mixedGroups = defineRule({
  id: 'mixed-groups',
  summary: 'Two separate Sentinel setups are connected by mistake',
  severities: ['error'],
  afterMs: 10_000,
  settleMs: 3000,
  find: (snapshot) => {
    const mixed = opinionsIn(snapshot)
      .map((one) => ({
        ...one,
        foreign: [...(one.node.evidence?.foreignSentinels ?? []), ...rivalsWithin(one, snapshot)],
      }))
      .filter(({ foreign }) => foreign.length > 0);
    const [first] = mixed;
    if (!first) return [];
    const { node, view, foreign } = first;
    const replica = foreign.find(({ sharedReplica }) => sharedReplica)?.sharedReplica;
    return {
      about: 'sentinels',
      what: text('Two groups of sentinels are mixed: {0} monitor another master', someNames(foreign)),
      why: text(
        'Each group of sentinels treats the other group’s replicas as its own, which overwrites the data on those replicas. If both groups use the same master name, they also count each other’s votes, and one failover redirects both groups.',
      ),
      nodes: idsOfSentinels(mixed),
      evidence: [
        evidenceLine(
          node,
          `${view.masterName} ${addressIn(view)}, num-other-sentinels ${view.otherSentinels.length}`,
        ),
        ...foreign.slice(0, 1).map(({ name, master }) => observation(node, `${name} monitors ${master}`)),
        replica !== undefined && observation(node, `both groups list the replica ${replica}`),
      ],
      remedy: text(
        'Back up the master of each group. Move each master, with its replicas and sentinels, to a separate network. Make every replica replicate the master of its own group. Then send “{0}” to one sentinel at a time, waiting 30 s in between.',
        resetCommand(view.masterName).join(' '),
      ),
      // Their repairs would decide for one master, and overwrite the other's data.
      explains: [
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
