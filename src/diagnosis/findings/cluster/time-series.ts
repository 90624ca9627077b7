import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { inferredEvidenceLine, nodeIdsOf } from '../../../core/model/rules/rule';
import { text } from '../../../core/model/text';
import { defineRule } from '../define-rule';

export const timeSeriesSeesOneShardRule = defineRule({
  id: 'time-series-one-shard',
  requiredInputs: ['cluster'],
  summary: 'Time series are in use, and a master has no record of TIMESERIES.REFRESHCLUSTER',
  severities: ['warning', 'info'],
  find: ({ nodes }) => {
    const masters = nodes.filter((node) => claimedSlotsOf(node).length > 0);
    const unrefreshedMasters = masters.filter(({ evidence }) => evidence?.timeSeries?.wasRefreshed === false);
    const usages = nodes.flatMap(({ evidence }) => evidence?.timeSeries ?? []);
    if (masters.length < 2 || unrefreshedMasters.length === 0 || !usages.some(({ isUsed }) => isUsed))
      return [];
    return {
      subjectKey: 'cluster',
      // Commands that name their key are not affected.
      severity: usages.some(({ isQueriedByLabel }) => isQueriedByLabel) ? 'warning' : 'info',
      what: text(
        'Time series queries by label may see only one shard on {0}',
        joinFirstThreeNames(unrefreshedMasters),
      ),
      messageWithoutNodes: text('Label queries incomplete'),
      why: text(
        'Before Redis 8.10, the time series module forgets the other masters when its server restarts. TS.MRANGE and TS.MGET then leave out their series, without an error.',
      ),
      nodes: nodeIdsOf(unrefreshedMasters),
      evidence: unrefreshedMasters
        .slice(0, 5)
        .map((node) => inferredEvidenceLine(node, 'INFO commandstats: no timeseries.REFRESHCLUSTER')),
      remedy: text('Send TIMESERIES.REFRESHCLUSTER to every node, and again after each restart or failover.'),
    };
  },
});
