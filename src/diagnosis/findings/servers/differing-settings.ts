import { someNames } from '../../../core/model/node-names';
import type { SettingName } from '../../../core/model/observed/evidence';
import { evidenceLine, idsOf } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { viewsOf } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { defineRule, type Found, quoteSome } from '../define-rule';
import { shardsIn } from '../roles';
import { monitoredIn } from '../sentinel/sentinel-views';

/** A setting that should be the same on several nodes. */
interface SharedSetting {
  readonly name: string;
  /** Undefined if it is unknown or has no effect on that node. */
  readonly read: (node: NodeSnapshot) => string | number | undefined;
  /** Shards may differ from each other on purpose, for example in size. */
  readonly among: 'shard' | 'all';
  /** Whether a difference can make a failover fail, or lock clients out afterwards. */
  readonly isVital?: true;
  readonly why: Text;
}

const inShard = (
  name: SettingName,
  applies: (node: NodeSnapshot) => boolean = () => true,
): SharedSetting => ({
  name,
  read: (node) => (node.evidence?.config && applies(node) ? node.evidence.settings?.[name] : undefined),
  among: 'shard',
  why: text('Settings are not replicated: after a failover, the new master behaves differently.'),
});

const inCluster = (name: SettingName): SharedSetting => ({
  ...inShard(name, ({ answer }) => answer.kind === 'data' && answer.cluster !== undefined),
  among: 'all',
  why: text('Each node uses its own value, so the nodes react differently to the same failure.'),
});

const onSentinels = (name: string, read: SharedSetting['read']): SharedSetting => ({
  name,
  read,
  among: 'all',
  why: text('Each node uses its own value, so the nodes react differently to the same failure.'),
});

const SHARED_SETTINGS: readonly SharedSetting[] = [
  {
    ...inShard('maxmemory'),
    read: ({ answer }) => (answer.kind === 'data' ? answer.server.maxMemory : undefined),
  },
  inShard('maxmemory-policy', ({ evidence }) => evidence?.settings?.maxmemory !== '0'),
  { ...inShard('databases'), isVital: true },
  { ...inShard('tls-replication'), isVital: true },
  inShard('appendonly'),
  inShard('min-replicas-to-write'),
  inShard('notify-keyspace-events'),
  {
    name: 'loadmodule',
    isVital: true,
    read: ({ evidence }) => evidence?.loadedModules?.join(' '),
    among: 'all',
    why: text('A node that lacks a module can neither run that module’s commands nor load its data.'),
  },
  {
    name: 'ACL USERS',
    isVital: true,
    read: ({ evidence }) => evidence?.config?.access.users?.join(' '),
    among: 'all',
    why: text('Users are not replicated: after a failover, clients may be unable to log in.'),
  },
  inCluster('cluster-node-timeout'),
  inCluster('cluster-require-full-coverage'),
  { ...inCluster('cluster-databases'), isVital: true },
  { ...inCluster('tls-cluster'), isVital: true },
  onSentinels('down-after-milliseconds', (node) => viewsOf(node)[0]?.downAfterMs),
  onSentinels('quorum', (node) => viewsOf(node)[0]?.quorum),
  onSentinels('failover-timeout', (node) => monitoredIn(node)?.[0]?.failoverTimeoutMs),
];

export const settingsDiffer = defineRule({
  id: 'settings-differ',
  needs: ['config'],
  summary: 'Nodes differ in a setting that matters in a failover',
  severities: ['warning', 'info'],
  afterMs: 10_000,
  find: (snapshot) => SHARED_SETTINGS.flatMap((setting) => difference(setting, snapshot)),
});

function difference(setting: SharedSetting, snapshot: TopologySnapshot): Found | [] {
  const { name, read, among, isVital, why } = setting;
  const groups = among === 'all' ? [snapshot.nodes] : shardsIn(snapshot).map(({ nodes }) => nodes);
  const differing = groups
    .map((nodes) =>
      groupBy(
        nodes.filter((node) => read(node) !== undefined),
        read,
      ).sort((a, b) => b.length - a.length),
    )
    .filter((byValue) => byValue.length > 1);
  const outliers = differing.flatMap(([, ...rare]) => rare.flat());
  if (outliers.length === 0) return [];
  return {
    about: name.toLowerCase().replace(' ', '-'),
    // Nothing fails over by itself in plain replication, where replicas often have a purpose of their own.
    severity: isVital && snapshot.shape !== 'replication' ? 'warning' : 'info',
    what: text('{0} has a different value on {1} than on other nodes', name, someNames(outliers)),
    why,
    nodes: idsOf(outliers),
    evidence: quoteSome(differing.flat(), ([node]) =>
      evidenceLine(node, `${name} ${String(read(node)) || '""'}`),
    ),
    remedy: text('Use the same value on these nodes, and save it in their configuration.'),
  };
}
