import { formatBytes } from '../../../core/model/format';
import { joinFirstThreeNames, joinNames } from '../../../core/model/node-names';
import { isPaused } from '../../../core/model/node-presence';
import type { DuplicateModulesEvidence } from '../../../core/model/observed/evidence/engine';
import {
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
  reconnectRemedy,
} from '../../../core/model/rules/rule';
import { symptomsOfExit, symptomsOfUnresponsiveNodes } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerStatusOf, processFactsOf } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { requireContainer } from '../../../core/model/topology';
import { isWithinPath } from '../../../core/model/util/is-within-path';
import { CERTIFICATE_EXPIRY_THRESHOLD_MS } from '../../../topologies/server-config/tls';
import { HOST_NETWORK, networksOf } from '../../networks';
import { withRecreationWarning } from '../../restart-advice';
import {
  combineIntoOneMatch,
  defineRule,
  evidenceOfFirstFew,
  matchEachNode,
  matchNodesWhere,
  type RuleMatchDraft,
} from '../define-rule';

export const cutOffFromNetworkRule = defineRule({
  id: 'cut-off',
  requiredInputs: ['container'],
  summary: 'A running node is connected to no network',
  severities: ['error'],
  repairKinds: ['joinNetwork'],
  find: (snapshot) =>
    [...new Set(snapshot.nodes.flatMap(({ container }) => container?.disconnectedFromNetwork ?? []))].map(
      (network) => {
        const cutOffNodes = snapshot.nodes.filter(
          ({ container }) => container?.disconnectedFromNetwork === network,
        );
        return {
          what:
            cutOffNodes.length === 1
              ? text('{0} is cut off from its network', joinNames(cutOffNodes))
              : text(
                  '{0} nodes are cut off from their network: {1}',
                  cutOffNodes.length,
                  joinFirstThreeNames(cutOffNodes),
                ),
          why: text(
            'A node that is cut off keeps running, but neither clients nor other nodes can reach it.',
          ),
          nodes: nodeIdsOf(cutOffNodes),
          evidence: evidenceOfFirstFew(cutOffNodes, (node) =>
            inferredEvidenceLine(node, `${requireContainer(node).status}; networks: -`),
          ),
          remedy: reconnectRemedy(cutOffNodes, network),
          symptoms: symptomsOfUnresponsiveNodes(cutOffNodes, snapshot),
        };
      },
    ),
});

/** Certificates that have expired or soon will. The repair renews all of them, because they were issued together. */
export const expiringCertificateRule = defineRule({
  id: 'ending-certificate',
  requiredInputs: ['container'],
  summary: 'TLS certificates have expired, or will within a month',
  severities: ['error', 'info'],
  repairKinds: ['renewCertificates'],
  find: ({ nodes }) => {
    const nodesWithCertificate = nodes.filter((node) => node.evidence?.certificate);
    const expiringNodes = nodesWithCertificate.filter(
      (node) => remainingValidityMs(node) < CERTIFICATE_EXPIRY_THRESHOLD_MS,
    );
    if (expiringNodes.length === 0) return [];
    const expiredNodes = expiringNodes.filter((node) => remainingValidityMs(node) <= 0);
    const names = joinNames(expiredNodes.length > 0 ? expiredNodes : expiringNodes);
    return {
      subjectKey: 'certificates',
      severity: expiredNodes.length > 0 ? 'error' : 'info',
      what:
        expiredNodes.length > 0
          ? text('The certificates of these nodes have expired: {0}', names)
          : text('The certificates of these nodes expire within a month: {0}', names),
      why: text(
        'Clients, replicas and other nodes refuse to connect to a node whose certificate has expired.',
      ),
      nodes: nodeIdsOf(expiringNodes),
      evidence: expiringNodes.map((node) =>
        inferredEvidenceLine(node, `notAfter=${new Date(certificateExpiryOf(node)).toISOString()}`),
      ),
      remedy: { kind: 'renewCertificates', nodes: nodeIdsOf(nodesWithCertificate) },
    };
  },
});

/** Expiry, in ms since 1970. A certificate is worthless once its authority's has expired. */
function certificateExpiryOf({ evidence }: NodeSnapshot): number {
  const { expiresAt: until, caExpiresAt: authorityUntil } = evidence?.certificate ?? {};
  return Math.min(until ?? Number.POSITIVE_INFINITY, authorityUntil ?? Number.POSITIVE_INFINITY);
}

const remainingValidityMs = (node: NodeSnapshot): number =>
  certificateExpiryOf(node) - (node.evidence?.at ?? 0);

/**
 * A node whose certificate does not cover all its current addresses, because it was moved or joined another network.
 * Only the address on the topology's network is a warning, because servers and applications use that one.
 */
export const certificateMissesAddressRule = defineRule({
  id: 'foreign-certificate',
  requiredInputs: ['container'],
  summary: 'A TLS certificate does not cover the current address of its node',
  severities: ['warning', 'info'],
  repairKinds: ['renewCertificates'],
  find: matchEachNode((node) => {
    const { certificate, container } = node.evidence ?? {};
    const { ip } = node.container ?? {};
    const currentAddresses = new Set([ip, ...(container?.networks ?? []).map(({ address }) => address)]);
    const uncoveredAddresses = [...currentAddresses].filter(
      (one) => one && !certificate?.addresses.includes(one),
    );
    if (!certificate || uncoveredAddresses.length === 0) return undefined;
    return {
      severity: uncoveredAddresses.includes(ip) ? 'warning' : 'info',
      what: text('The certificate of {0} does not cover its current address', node.name),
      why: text(
        'Clients that verify certificates refuse to connect to it at {0}.',
        uncoveredAddresses.join(', '),
      ),
      evidence: [inferredEvidenceLine(node, `subjectAltName ${certificate.addresses.join(', ')}`)],
      remedy: { kind: 'renewCertificates', nodes: [node.id] },
    };
  }),
});

/** Share of a core that rules out waiting for disk or memory, even if others compete for the processor. */
const MIN_BUSY_CORE_SHARE = 0.2;

export const serverHangsRule = defineRule({
  id: 'hanging',
  requiredInputs: ['container'],
  summary: 'A server is busy and does not respond',
  severities: ['error'],
  reportAfterMs: 5000,
  find: matchEachNode((node, snapshot) => {
    if (!isBusy(node)) return undefined;
    return {
      what: text('{0} hangs: it is busy and does not respond', node.name),
      why: text(
        'Its server is executing a long command or script. In a cluster, Redis 7.2 to 8.0 can also get stuck in an endless loop when failover messages arrive out of order and nodes are listed as replicas of each other.',
      ),
      evidence: [
        quotedEvidenceLine(node, node.pollResult.kind === 'unreachable' ? node.pollResult.cause : ''),
        inferredEvidenceLine(
          node,
          `CPU: ${Math.round((node.evidence?.cpuCoresUsed ?? 0) * 100)} % of a core`,
        ),
      ],
      remedy: node.evidence?.isStartedByHand
        ? text(
            'If you know what the server is working on, wait. Otherwise kill its process and start it again by hand, which loses what it has not saved.',
          )
        : text(
            'If you know what the server is working on, wait. Otherwise restart the node, which loses what it has not saved: it does not respond even to SHUTDOWN or SCRIPT KILL.',
          ),
      symptoms: symptomsOfUnresponsiveNodes([node], snapshot),
    };
  }),
});

export const isRunningButTimingOut = ({ container, pollResult }: NodeSnapshot): boolean =>
  container?.state === 'running' && pollResult.kind === 'unreachable' && pollResult.reason === 'timeout';

const isBusy = (node: NodeSnapshot): boolean =>
  isRunningButTimingOut(node) && (node.evidence?.cpuCoresUsed ?? 0) >= MIN_BUSY_CORE_SHARE;

interface NodeWithDuplicateModules {
  readonly node: NodeSnapshot;
  readonly modules: DuplicateModulesEvidence;
}

/**
 * Servers whose image loads modules that their configuration file also loads (redis/redis#14178): those that have
 * exited because of it, and those that will when anything but this extension restarts them.
 */
export const modulesLoadedTwiceRule = defineRule({
  id: 'modules-twice',
  requiredInputs: ['container'],
  summary: 'A module is configured twice, so the server exits at startup',
  severities: ['error', 'warning'],
  repairKinds: ['startNodes', 'loadModulesOnce'],
  find: ({ nodes }) => {
    const affectedNodes = nodes.flatMap((node): NodeWithDuplicateModules[] =>
      node.evidence?.duplicateModules ? [{ node, modules: node.evidence.duplicateModules }] : [],
    );
    const runningNodes = affectedNodes.filter(({ node }) => node.pollResult.kind === 'data');
    const exitedNodes = affectedNodes.filter(({ modules }) => modules.exitMessage !== undefined);
    return [
      ...exitedNodes.map((one) => matchExitedNode(one, exitedNodes)),
      ...(runningNodes.length > 0 ? [matchNodesThatWillExit(runningNodes)] : []),
    ];
  },
});

const MODULES_LOADED_TWICE_EXPLANATION = text(
  'The image’s entry point loads its modules at every start, and CONFIG REWRITE, which is part of every failover, also adds them to the configuration file. A server exits if it has to load a module twice. Starting or restarting a node from here removes the duplicates first; Docker does not.',
);

function matchExitedNode(
  { node, modules }: NodeWithDuplicateModules,
  allExited: readonly NodeWithDuplicateModules[],
): RuleMatchDraft {
  // A container that the engine keeps restarting cannot be started, only re-created.
  const isStopped = node.container?.state === 'exited';
  return {
    severity: 'error',
    what: text('{0} exited because it had to load a module twice', node.name),
    why: MODULES_LOADED_TWICE_EXPLANATION,
    nodes: [node.id],
    evidence: [quotedEvidenceLine(node, modules.exitMessage ?? ''), ...moduleLines({ node, modules })],
    remedy: { kind: isStopped ? 'startNodes' : 'loadModulesOnce', nodes: [node.id] },
    symptoms: symptomsOfExit(allExited.map((one) => one.node)),
  };
}

function matchNodesThatWillExit(affectedNodes: readonly NodeWithDuplicateModules[]): RuleMatchDraft {
  const nodes = affectedNodes.map(({ node }) => node);
  return {
    severity: 'warning',
    what: text('These nodes will not start again when Docker restarts them: {0}', joinNames(nodes)),
    why: MODULES_LOADED_TWICE_EXPLANATION,
    nodes: nodeIdsOf(nodes),
    evidence: affectedNodes.flatMap(moduleLines),
    remedy: { kind: 'loadModulesOnce', nodes: nodeIdsOf(nodes) },
  };
}

const moduleLines = ({ node, modules }: NodeWithDuplicateModules) =>
  modules.lines.map((line) => quotedEvidenceLine(node, `${modules.configFile}: ${line}`));

/** A data node that stores its data in the container itself, where it is lost with the container. */
export const noVolumeRule = defineRule({
  id: 'no-volume',
  requiredInputs: ['container', 'config'],
  summary: 'A node stores its data in its container, not on a volume',
  severities: ['info'],
  repairKinds: ['recreateWithVolume'],
  find: (snapshot) => {
    const nodesWithoutVolume = snapshot.nodes.flatMap((node) => {
      const { config, container } = node.evidence ?? {};
      if (!config?.hasPersistence || !container) return [];
      const mounts = container.mounts.map(({ destination }) => destination);
      return mounts.some((mount) => isWithinPath(config.dir, mount)) ? [] : { node, dir: config.dir, mounts };
    });
    return combineIntoOneMatch(nodesWithoutVolume, (items) => {
      const nodes = items.map(({ node }) => node);
      return {
        what:
          items.length === 1
            ? text('{0} stores its data in {1}, which is not on a volume', joinNames(nodes), items[0].dir)
            : text('The data of {0} is not on a volume', joinFirstThreeNames(nodes)),
        why: text('When the container is removed or recreated, its data is lost.'),
        nodes: nodeIdsOf(nodes),
        evidence: items
          .slice(0, 3)
          .flatMap(({ node, dir, mounts }) => [
            quotedEvidenceLine(node, `dir ${dir}`),
            inferredEvidenceLine(node, `mounts: ${mounts.join(', ') || '-'}`),
          ]),
        remedy: { kind: 'recreateWithVolume', nodes: nodeIdsOf(nodes) },
      };
    });
  },
});

/**
 * Engines keep reporting an OOM kill after a manual restart, when it no longer matters. It does if the engine did the
 * restart.
 */
function wasOomKilled(node: NodeSnapshot): boolean {
  const { oomKilled, restartCount = 0 } = processFactsOf(node) ?? {};
  // A pod reports its last end for as long as it exists.
  const isLongAgo =
    node.pod && 'server' in node.pollResult && (node.pollResult.server.uptimeSeconds ?? 0) > 3600;
  return (
    oomKilled === true && !isLongAgo && (containerStatusOf(node)?.state !== 'running' || restartCount > 0)
  );
}

export const outOfMemoryRule = defineRule({
  id: 'out-of-memory',
  requiredInputs: ['process'],
  optionalInputs: ['container'],
  summary: 'A server was killed because it ran out of memory',
  severities: ['error'],
  find: matchEachNode((node) => {
    if (!wasOomKilled(node)) return undefined;
    return {
      what: text('{0} was killed because it ran out of memory', node.name),
      why: text(
        'Any data that the node had not written to disk is lost, and the node will run out of memory again.',
      ),
      evidence: [
        quotedEvidenceLine(node, `OOMKilled, ${containerStatusOf(node)?.status}`),
        inferredEvidenceLine(node, `memory limit ${formatBytes(processFactsOf(node)?.memoryLimit ?? 0)}`),
      ],
      remedy: text(
        'Give the container more memory, or set maxmemory well below the container’s memory limit.',
      ),
      symptoms: symptomsOfExit([node]),
    };
  }),
});

/** A frozen container: its clock stands still, and its connections stay open but silent. */
export const containerPausedRule = defineRule({
  id: 'paused',
  requiredInputs: ['container'],
  summary: 'A container is paused',
  severities: ['warning'],
  repairKinds: ['unpauseNodes'],
  find: matchNodesWhere(isPaused, (pausedNodes, snapshot) => {
    const pausedByUs = pausedNodes.filter(({ evidence }) => evidence?.isPausedByUs);
    return {
      what:
        pausedNodes.length === 1
          ? text('{0} is paused', joinNames(pausedNodes))
          : text('{0} nodes are paused: {1}', pausedNodes.length, joinFirstThreeNames(pausedNodes)),
      why:
        pausedByUs.length > 0
          ? text(
              'Topology Lab has paused {0} for the start of an old master, and has not finished. Do not unpause it with Docker: it could make the new master copy older data. The repair first makes the old master a replica.',
              joinFirstThreeNames(pausedByUs),
            )
          : text(
              'Clients wait for a paused node instead of getting an error. When the node is unpaused, it is unaware that time has passed.',
            ),
      evidence: evidenceOfFirstFew(pausedNodes, (node) =>
        quotedEvidenceLine(node, requireContainer(node).status),
      ),
      remedy: { kind: 'unpauseNodes', nodes: nodeIdsOf(pausedNodes) },
      symptoms: symptomsOfUnresponsiveNodes(pausedNodes, snapshot),
    };
  }),
});

/** A host port that two containers publish, so that only one of them can run. */
export const portTakenRule = defineRule({
  id: 'port-taken',
  requiredInputs: ['container'],
  summary: 'Two containers need the same port of the host',
  severities: ['warning'],
  find: matchEachNode((node) => {
    const conflict = node.evidence?.container?.portConflict;
    if (!conflict) return undefined;
    const isOnHostNetwork = networksOf(node)?.includes(HOST_NETWORK);
    return {
      what: isOnHostNetwork
        ? text(
            '{0} and {1} both need port {2} of the host’s network, where “-p” has no effect',
            node.name,
            conflict.by,
            conflict.port,
          )
        : text('{0} and {1} publish the same port, {2}', node.name, conflict.by, conflict.port),
      why: text('Only one of them can run at a time.'),
      evidence: [
        inferredEvidenceLine(
          node,
          `${requireContainer(node).status}; ${conflict.by}: 0.0.0.0:${conflict.port}`,
        ),
      ],
      remedy: withRecreationWarning(
        isOnHostNetwork
          ? text('Give each server a port of its own, with “--port” or in its configuration file.')
          : text('Recreate one of the containers with a different port.'),
        [node],
      ),
      symptoms: symptomsOfExit([node]),
    };
  }),
});
