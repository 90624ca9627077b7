import { formatBytes } from '../../../core/model/format';
import { joinFirstThreeNames, joinNames } from '../../../core/model/node-names';
import { isConfiguredAtStart } from '../../../core/model/rules/owners-choice';
import {
  formatMasterLinkFields,
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
} from '../../../core/model/rules/rule';
import type { NodeSnapshot, ServerFacts } from '../../../core/model/snapshot';
import { processFactsOf } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { masterOf, observedRole } from '../../../core/model/topology';
import { replicationBytesPerSecond } from '../../../core/monitor/history/replication-history';
import { LINK_CHECK_INPUTS } from '../../links/link-ends';
import { withRecreationWarning } from '../../restart-advice';
import { mastersIn, type ReplicaNode, replicasIn, soleMasterOf } from '../../roles';
import {
  combineIntoOneMatch,
  defineRule,
  evidenceOfFirstFew,
  matchDeliberateSeparately,
  matchEachNodeOf,
  type RuleMatchDraft,
} from '../define-rule';
import { brokenReplicationLinksIn } from './replication-links';

export const chainedReplicaRule = defineRule({
  id: 'chained-replica',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'A replica replicates another replica',
  severities: ['info'],
  repairKinds: ['repoint'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const nodesWithBrokenLink = new Set(brokenReplicationLinksIn(snapshot).map((b) => b.node));
    const soleMaster = soleMasterOf(snapshot);
    const chainedReplicas = replicasIn(snapshot).flatMap(({ node, replication }) => {
      const upstream = masterOf(node, snapshot);
      return upstream && observedRole(upstream) === 'replica' && !nodesWithBrokenLink.has(node)
        ? { node, replication, above: upstream }
        : [];
    });
    // Sentinels change roles without asking the owner, and lose sight of such a replica.
    const isDeliberate = ({ node, replication }: ReplicaNode): boolean =>
      snapshot.shape === 'replication' &&
      isConfiguredAtStart(node, snapshot, 'replicaof', `${replication.masterHost} ${replication.masterPort}`);
    return matchDeliberateSeparately(chainedReplicas, isDeliberate, (group) =>
      combineIntoOneMatch(group, (items) => {
        const nodes = items.map(({ node }) => node);
        return {
          what:
            items.length === 1
              ? text('{0} replicates {1}, which is itself a replica', joinNames(nodes), items[0].above.name)
              : text('{0} replicate other replicas', joinFirstThreeNames(nodes)),
          why: text(
            'A replica of a replica lags further behind, stops receiving updates when the replica in between fails, and is unknown to the sentinels.',
          ),
          nodes: nodeIdsOf(nodes),
          evidence: items
            .slice(0, 3)
            .flatMap(({ node, replication, above: upstream }) => [
              quotedEvidenceLine(node, formatMasterLinkFields(replication)),
              quotedEvidenceLine(upstream, 'role:slave'),
            ]),
          remedy: soleMaster
            ? { kind: 'repoint', replicas: nodeIdsOf(nodes), master: soleMaster.id }
            : text('First decide which node should be the master.'),
        };
      }),
    );
  },
});

/** Containers with the same image name that was pulled at different times, so that for example `latest` differs. */
export const differingImagesRule = defineRule({
  id: 'differing-images',
  requiredInputs: ['container'],
  summary: 'Nodes run different images under the same tag',
  severities: ['info'],
  find: ({ nodes }) => {
    const nodesByImageName = Map.groupBy(nodes, (n) => n.evidence?.container?.image);
    return [...nodesByImageName].flatMap(([image, nodesWithImage]) => {
      const imageIds = new Set(nodesWithImage.map((n) => n.evidence?.container?.imageId));
      if (image === undefined || imageIds.size < 2) return [];
      return {
        subjectKey: image,
        what: text('Containers with the image name {0} were created from different images', image),
        why: text('The image name now refers to a different image, so the nodes run different versions.'),
        nodes: nodesWithImage.map((n) => n.id),
        evidence: nodesWithImage.map((n) =>
          inferredEvidenceLine(n, `image ${n.evidence?.container?.imageId.slice(0, 19) ?? '?'}`),
        ),
        remedy: withRecreationWarning(
          text('Use a tag with a specific version, and recreate the older containers.'),
          nodesWithImage,
        ),
      };
    });
  },
});

/** A master without persistence that the engine restarts automatically: it comes back empty. */
export const masterWithoutPersistenceRule = defineRule({
  id: 'no-persistence',
  requiredInputs: ['process', 'config'],
  optionalInputs: ['container'],
  summary: 'A master does not persist its data but restarts automatically',
  severities: ['error'],
  repairKinds: ['enablePersistence'],
  find: matchEachNodeOf(mastersIn, ({ node, replication }) => {
    const config = node.evidence?.config;
    const process = processFactsOf(node);
    if (!config || config.hasPersistence || !process || process.restartPolicy === 'no') return undefined;
    // A master that starts with `appendonly yes` loads its old append-only file, so it comes back outdated, not empty.
    if (replication.replicas.length === 0 || node.evidence?.persistenceAtStart === 'aof') return undefined;
    return {
      what: text('{0} does not persist its data and restarts automatically', node.name),
      why: text(
        'The master restarts within a second without any data. Its replicas then replicate the empty dataset, so all data is lost.',
      ),
      evidence: [
        quotedEvidenceLine(node, 'save "", appendonly no'),
        inferredEvidenceLine(node, `restart policy: ${process.restartPolicy}`),
      ],
      remedy: { kind: 'enablePersistence', nodes: [node.id] },
    };
  }),
});

/** A master whose append-only file was turned on or off with CONFIG SET only. */
export const loadsOutdatedDataAtRestartRule = defineRule({
  id: 'outdated-at-start',
  requiredInputs: ['container'],
  summary: 'A master will load outdated data when it restarts',
  severities: ['error', 'warning'],
  repairKinds: ['enablePersistence'],
  find: matchEachNodeOf(mastersIn, ({ node }) => {
    const persistenceAtStart = node.evidence?.persistenceAtStart;
    const isAofEnabled = node.pollResult.kind === 'data' && node.pollResult.server.isAofEnabled;
    if (persistenceAtStart === undefined || isAofEnabled === (persistenceAtStart === 'aof')) return undefined;
    return {
      severity: isAofEnabled ? 'warning' : 'error',
      what: text('{0} will load outdated data when it restarts', node.name),
      why: isAofEnabled
        ? text(
            'Its append-only file is on now, but not in its command or configuration file, so the node will not load that file after a restart.',
          )
        : text(
            'Its append-only file is off now, but on in its command or configuration file, so the node will load the old file after a restart, and its replicas will replicate the old data.',
          ),
      evidence: [
        quotedEvidenceLine(node, `aof_enabled:${isAofEnabled ? 1 : 0}`),
        inferredEvidenceLine(node, `starts with appendonly ${isAofEnabled ? 'no' : 'yes'}`),
      ],
      remedy: isAofEnabled
        ? text('Save the setting in the node’s configuration file with CONFIG REWRITE.')
        : { kind: 'enablePersistence', nodes: [node.id] },
    };
  }),
});

export const mixedVersionsRule = defineRule({
  id: 'mixed-versions',
  summary: 'Nodes run different versions',
  severities: ['info'],
  find: ({ nodes }) => {
    const nodeVersions = nodes.flatMap((node) =>
      node.pollResult.kind === 'data' ? [{ node, version: versionOf(node.pollResult.server) }] : [],
    );
    const versions = [...new Set(nodeVersions.map((v) => v.version))].sort();
    if (versions.length < 2) return [];
    return {
      subjectKey: versions.join(' '),
      what: text('Nodes run different versions: {0}', versions.join(', ')),
      why: text('A replica that is older than its master may not understand the replication stream.'),
      nodes: nodeVersions.map((v) => v.node.id),
      evidence: nodeVersions.map(({ node, version }) => inferredEvidenceLine(node, version)),
      remedy: text('Upgrade all nodes to the same version, replicas first.'),
    };
  },
});

const versionOf = ({ product, version }: ServerFacts): string => `${product} ${version}`;

/** Seconds a link should be able to be down without causing a full sync. */
const MIN_BACKLOG_SECONDS = 10;

/** Minimum time between two samples, so that a short burst is not taken for the write rate. */
const MIN_SAMPLE_INTERVAL_MS = 10_000;

const MB = 1024 * 1024;

/** A backlog that fills within seconds at the write rate of the last minute. */
export const smallBacklogRule = defineRule({
  id: 'small-backlog',
  optionalInputs: ['container'],
  summary: 'The replication backlog holds only a few seconds of writes',
  severities: ['info'],
  repairKinds: ['enlargeBacklog'],
  reportAfterMs: MIN_SAMPLE_INTERVAL_MS,
  // A single diagnosis has only the server's own rate, which still shows a burst 1.6 s after its end. It asks again after 2 s.
  waitToClearMs: 3000,
  find: matchEachNodeOf(mastersIn, ({ node, replication }, snapshot) => {
    const rate = writeRateOf(node);
    if (
      replication.replicas.length === 0 ||
      replication.backlogSize <= 0 ||
      !(rate * MIN_BACKLOG_SECONDS > replication.backlogSize)
    )
      return undefined;
    const seconds = Math.max(1, Math.floor(replication.backlogSize / rate));
    return {
      what: text(
        'The backlog of {0} ({1}) holds {2} s of writes',
        node.name,
        formatBytes(replication.backlogSize),
        seconds,
      ),
      why: text(
        'The backlog keeps recent writes for replicas that lose their connection. A replica that is disconnected for longer than the backlog covers needs a full synchronization.',
      ),
      evidence: [
        quotedEvidenceLine(node, `repl_backlog_size:${replication.backlogSize}`),
        inferredEvidenceLine(node, `${Math.round(rate)} bytes of writes a second`),
      ],
      remedy: enlargeBacklogRemedy(node, rate),
      isDeliberateSetting: isConfiguredAtStart(node, snapshot, 'repl-backlog-size'),
    };
  }),
});

/**
 * The backlog is part of the memory that a server may use: a large one evicts keys, or stops all writes. This is how
 * much of that memory it may take.
 */
const MAX_BACKLOG_MEMORY_SHARE = 0.1;

/** A backlog for a minute of writes, or for less if memory is limited. @param rate bytes written per second */
function enlargeBacklogRemedy(
  { id, pollResult, evidence }: NodeSnapshot,
  rate: number,
): RuleMatchDraft['remedy'] {
  const limits = [
    pollResult.kind === 'data' ? pollResult.server.maxMemory : 0,
    evidence?.container?.memoryLimit ?? 0,
  ].filter((limit) => limit > 0);
  const maxMb = Math.floor((Math.min(...limits) * MAX_BACKLOG_MEMORY_SHARE) / MB);
  const bytes = Math.min(Math.ceil((rate * 60) / MB), maxMb) * MB;
  return bytes >= rate * MIN_BACKLOG_SECONDS
    ? { kind: 'enlargeBacklog', node: id, bytes }
    : text(
        'Give the server more memory first, because a backlog for {0} s of writes would take more than a tenth of its memory.',
        MIN_BACKLOG_SECONDS,
      );
}

/** Bytes per second over the last minute, or since the first sample, or else right now; NaN if unknown. */
function writeRateOf({ evidence }: NodeSnapshot): number {
  const { counters, earlierCounters: earlier } = evidence ?? {};
  return counters && earlier && counters.at - earlier.at >= MIN_SAMPLE_INTERVAL_MS
    ? replicationBytesPerSecond(earlier, counters)
    : (counters?.currentBytesPerSecond ?? Number.NaN);
}

export const tooFewGoodReplicasRule = defineRule({
  id: 'too-few-good-replicas',
  requiredInputs: ['config'],
  summary: 'A master rejects writes because too few replicas are up to date',
  severities: ['error'],
  reportAfterMs: 5000,
  find: matchEachNodeOf(mastersIn, ({ node, replication }) => {
    const { minReplicasToWrite = 0, minReplicasMaxLag = 0 } = node.evidence?.config ?? {};
    if (minReplicasToWrite === 0 || minReplicasMaxLag === 0) return undefined;
    const goodReplicaCount = replication.replicas.filter(
      (r) => r.state === 'online' && r.lagSeconds <= minReplicasMaxLag,
    ).length;
    if (goodReplicaCount >= minReplicasToWrite) return undefined;
    return {
      what: text(
        '{0} rejects writes: {1} replicas are up to date, but {2} are required',
        node.name,
        goodReplicaCount,
        minReplicasToWrite,
      ),
      why: text('With min-replicas-to-write, a master rejects writes rather than risk losing them.'),
      evidence: [
        quotedEvidenceLine(
          node,
          `min-replicas-to-write ${minReplicasToWrite}, min-replicas-max-lag ${minReplicasMaxLag}`,
        ),
        inferredEvidenceLine(node, `replicas that are online and within the lag: ${goodReplicaCount}`),
      ],
      remedy: text('Restore the missing replicas, or lower min-replicas-to-write.'),
    };
  }),
});

/** Nodes without a memory limit matter from this share of the machine's memory on. */
const LARGE_MEMORY_SHARE = 0.1;

/** Nodes without a memory limit that together could exhaust the machine's memory. */
export const unlimitedMemoryRule = defineRule({
  id: 'unlimited-memory',
  requiredInputs: ['container'],
  summary: 'Large nodes share a host without a memory limit',
  severities: ['info'],
  find: ({ nodes }) => {
    const nodesWithoutLimit = nodes.flatMap((node) => {
      const { counters, container } = node.evidence ?? {};
      if (node.pollResult.kind !== 'data' || !counters || !container) return [];
      const { maxMemory, usedMemory } = node.pollResult.server;
      const hasLimit = maxMemory > 0 || container.memoryLimit > 0;
      if (hasLimit || usedMemory === undefined) return [];
      return usedMemory < counters.systemMemoryBytes * LARGE_MEMORY_SHARE || counters.systemMemoryBytes === 0
        ? []
        : [{ node, usedMemory, machine: counters.systemMemoryBytes }];
    });
    if (nodesWithoutLimit.length === 0) return [];
    const largeNodes = nodesWithoutLimit.map(({ node }) => node);
    return {
      subjectKey: 'memory',
      what: text('Large nodes have no memory limit and share a host: {0}', joinNames(largeNodes)),
      why: text(
        'If one grows too large, the host runs out of memory, and its kernel kills one of the processes.',
      ),
      nodes: nodeIdsOf(largeNodes),
      evidence: nodesWithoutLimit.map(({ node, usedMemory, machine }) =>
        inferredEvidenceLine(
          node,
          `maxmemory 0, used_memory ${formatBytes(usedMemory)} of ${formatBytes(machine)}`,
        ),
      ),
      remedy: text('Set maxmemory and an eviction policy.'),
    };
  },
});

export const writableReplicaRule = defineRule({
  id: 'writable-replica',
  optionalInputs: ['container'],
  summary: 'A replica accepts writes',
  severities: ['warning'],
  repairKinds: ['makeReadOnly'],
  find: (snapshot) =>
    matchDeliberateSeparately(
      replicasIn(snapshot).flatMap(({ node, replication }) => (replication.readOnly ? [] : node)),
      (node) => isConfiguredAtStart(node, snapshot, 'replica-read-only', 'no'),
      (group) =>
        combineIntoOneMatch(group, (nodes) => ({
          what:
            nodes.length === 1
              ? text('{0} is a replica but accepts writes', joinNames(nodes))
              : text('{0} are replicas but accept writes', joinFirstThreeNames(nodes)),
          why: text(
            'Data written to a replica exists on no other node and is lost at the next full synchronization.',
          ),
          nodes: nodeIdsOf(nodes),
          evidence: evidenceOfFirstFew(nodes, (node) => quotedEvidenceLine(node, 'slave_read_only:0')),
          remedy: { kind: 'makeReadOnly', nodes: nodeIdsOf(nodes) },
        })),
    ),
});
