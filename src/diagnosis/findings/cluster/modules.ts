import { ANNOUNCED_LOOPBACK } from '../../../core/model/addresses/addresses';
import { ownSlots, selfPeer } from '../../../core/model/cluster-facts';
import { joinFirstNames } from '../../../core/model/node-names';
import { idsOf, observationLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { SEARCH_ADVICE, SEARCH_HANGS } from '../../../topologies/create/announced-search';
import { defineRule, onNodesWhere } from '../define-rule';

export const timeSeriesOneShard = defineRule({
  id: 'time-series-one-shard',
  needs: ['cluster'],
  summary: 'Time series are in use, and a master has no record of TIMESERIES.REFRESHCLUSTER',
  severities: ['warning', 'info'],
  find: ({ nodes }) => {
    const masters = nodes.filter((node) => ownSlots(node).length > 0);
    const unrefreshedMasters = masters.filter(({ evidence }) => evidence?.timeSeries?.wasRefreshed === false);
    const usages = nodes.flatMap(({ evidence }) => evidence?.timeSeries ?? []);
    if (masters.length < 2 || unrefreshedMasters.length === 0 || !usages.some(({ isUsed }) => isUsed))
      return [];
    return {
      about: 'cluster',
      // Commands that name their key are not affected.
      severity: usages.some(({ isQueriedByLabel }) => isQueriedByLabel) ? 'warning' : 'info',
      what: text(
        'Time series queries by label may see only one shard on {0}',
        joinFirstNames(unrefreshedMasters),
      ),
      brief: text('Label queries incomplete'),
      why: text(
        'Before Redis 8.10, the time series module forgets the other masters when its server restarts. TS.MRANGE and TS.MGET then leave out their series, without an error.',
      ),
      nodes: idsOf(unrefreshedMasters),
      evidence: unrefreshedMasters
        .slice(0, 5)
        .map((node) => observationLine(node, 'INFO commandstats: no timeseries.REFRESHCLUSTER')),
      remedy: text('Send TIMESERIES.REFRESHCLUSTER to every node, and again after each restart or failover.'),
    };
  },
});

/** The evidence can be a minute older than a change of what the nodes announce. */
const cannotSearchOtherMasters = (node: NodeSnapshot) =>
  node.evidence?.searchMisses?.length && selfPeer(node)?.hostname === ANNOUNCED_LOOPBACK;

export const searchCutOff = defineRule({
  id: 'search-cut-off',
  needs: ['cluster', 'container'],
  summary: 'The search module cannot reach the other masters at 127.0.0.1',
  // Most clusters with the module never use it, and “status” must not fail for those.
  severities: ['info'],
  find: onNodesWhere(cannotSearchOtherMasters, (nodes) => ({
    about: 'cluster',
    what: text('Search commands hang on {0}', joinFirstNames(nodes)),
    brief: text('Search commands hang'),
    why: SEARCH_HANGS,
    evidence: nodes.slice(0, 5).map((node) => {
      const { searchVersion, searchMisses = [] } = node.evidence ?? {};
      const missed = searchMisses.map((port) => `${ANNOUNCED_LOOPBACK}:${port}`).join(', ');
      return observationLine(node, `module search ${searchVersion}; nothing listens at ${missed}`);
    }),
    remedy: SEARCH_ADVICE,
  })),
});
