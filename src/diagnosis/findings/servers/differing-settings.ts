import { joinFirstThreeNames } from '../../../core/model/node-names';
import type { SettingName } from '../../../core/model/observed/evidence/settings';
import { nodeIdsOf, quotedEvidenceLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { sentinelViewsOf } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { shardsIn } from '../../roles';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft } from '../define-rule';
import { monitoredMasterConfigsOf } from '../sentinel/sentinel-views';

/** A setting that should be the same on several nodes. */
interface SharedSetting {
  readonly name: string;
  /** Undefined if it is unknown or has no effect on that node. */
  readonly read: (node: NodeSnapshot) => string | number | undefined;
  /** Shards may differ from each other on purpose, for example in size. */
  readonly scope: 'shard' | 'all';
  /** Whether a difference can make a failover fail, or lock clients out afterwards. */
  readonly canBreakFailover?: true;
  readonly why: Text;
}

const shardSetting = (
  name: SettingName,
  applies: (node: NodeSnapshot) => boolean = () => true,
): SharedSetting => ({
  name,
  read: (node) => (node.evidence?.config && applies(node) ? node.evidence.settings?.[name] : undefined),
  scope: 'shard',
  why: text('Settings are not replicated: after a failover, the new master behaves differently.'),
});

const clusterSetting = (name: SettingName): SharedSetting => ({
  ...shardSetting(name, ({ pollResult }) => pollResult.kind === 'data' && pollResult.cluster !== undefined),
  scope: 'all',
  why: text('Each node uses its own value, so the nodes react differently to the same failure.'),
});

const sentinelSetting = (name: string, read: SharedSetting['read']): SharedSetting => ({
  name,
  read,
  scope: 'all',
  why: text('Each node uses its own value, so the nodes react differently to the same failure.'),
});

const SHARED_SETTINGS: readonly SharedSetting[] = [
  {
    ...shardSetting('maxmemory'),
    read: ({ pollResult }) => (pollResult.kind === 'data' ? pollResult.server.maxMemory : undefined),
  },
  shardSetting('maxmemory-policy', ({ evidence }) => evidence?.settings?.maxmemory !== '0'),
  { ...shardSetting('databases'), canBreakFailover: true },
  { ...shardSetting('tls-replication'), canBreakFailover: true },
  shardSetting('appendonly'),
  shardSetting('min-replicas-to-write'),
  shardSetting('notify-keyspace-events'),
  {
    name: 'loadmodule',
    canBreakFailover: true,
    read: ({ evidence }) => evidence?.loadedModules?.join(' '),
    scope: 'all',
    why: text('A node that lacks a module can neither run that module’s commands nor load its data.'),
  },
  {
    name: 'ACL USERS',
    canBreakFailover: true,
    read: ({ evidence }) => evidence?.config?.authRules.users?.join(' '),
    scope: 'all',
    why: text('Users are not replicated: after a failover, clients may be unable to log in.'),
  },
  clusterSetting('cluster-node-timeout'),
  clusterSetting('cluster-require-full-coverage'),
  { ...clusterSetting('cluster-databases'), canBreakFailover: true },
  { ...clusterSetting('tls-cluster'), canBreakFailover: true },
  sentinelSetting('down-after-milliseconds', (node) => sentinelViewsOf(node)[0]?.downAfterMs),
  sentinelSetting('quorum', (node) => sentinelViewsOf(node)[0]?.quorum),
  sentinelSetting('failover-timeout', (node) => monitoredMasterConfigsOf(node)?.[0]?.failoverTimeoutMs),
];

export const settingsDifferRule = defineRule({
  id: 'settings-differ',
  requiredInputs: ['config'],
  summary: 'Nodes differ in a setting that matters in a failover',
  severities: ['warning', 'info'],
  reportAfterMs: 10_000,
  find: (snapshot) => SHARED_SETTINGS.flatMap((setting) => matchDifferingSetting(setting, snapshot)),
});

function matchDifferingSetting(setting: SharedSetting, snapshot: TopologySnapshot): RuleMatchDraft | [] {
  const { name, read, scope, canBreakFailover, why } = setting;
  const groups = scope === 'all' ? [snapshot.nodes] : shardsIn(snapshot).map(({ nodes }) => nodes);
  const differingGroups = groups
    .map((nodes) =>
      groupBy(
        nodes.filter((node) => read(node) !== undefined),
        read,
      ).sort((a, b) => b.length - a.length),
    )
    .filter((byValue) => byValue.length > 1);
  const outliers = differingGroups.flatMap(([, ...minorities]) => minorities.flat());
  if (outliers.length === 0) return [];
  return {
    subjectKey: name.toLowerCase().replace(' ', '-'),
    // Nothing fails over by itself in plain replication, where replicas often have a purpose of their own.
    severity: canBreakFailover && snapshot.shape !== 'replication' ? 'warning' : 'info',
    what: text('{0} has a different value on {1} than on other nodes', name, joinFirstThreeNames(outliers)),
    why,
    nodes: nodeIdsOf(outliers),
    evidence: evidenceOfFirstFew(differingGroups.flat(), ([node]) =>
      quotedEvidenceLine(node, `${name} ${String(read(node)) || '""'}`),
    ),
    remedy: text('Use the same value on these nodes, and save it in their configuration.'),
  };
}
