import { formatBytes } from '../../../core/model/format';
import { joinFirstNames, joinNames } from '../../../core/model/node-names';
import { isPaused } from '../../../core/model/node-presence';
import type { ModulesEvidence } from '../../../core/model/observed/evidence/engine';
import { evidenceLine, idsOf, observationLine, reconnectRemedy } from '../../../core/model/rules/rule';
import { symptomsOfAbsence, symptomsOfExit } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerStatusOf, processFactsOf } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { requireContainer } from '../../../core/model/topology';
import { isWithinPath } from '../../../core/model/util/is-within-path';
import { CERTIFICATE_EXPIRY_THRESHOLD_MS } from '../../../topologies/server-config/tls';
import { HOST_NETWORK, networksOf } from '../../networks';
import { withRecreationWarning } from '../../restart-advice';
import {
  combineMatches,
  defineRule,
  type MatchDraft,
  onEachNode,
  onNodesWhere,
  quoteFirstFew,
} from '../define-rule';

export const cutOffFromNetwork = defineRule({
  id: 'cut-off',
  needs: ['container'],
  summary: 'A running node is connected to no network',
  severities: ['error'],
  repairs: ['joinNetwork'],
  find: (snapshot) =>
    [...new Set(snapshot.nodes.flatMap(({ container }) => container?.cutOffFrom ?? []))].map((network) => {
      const cutOffNodes = snapshot.nodes.filter(({ container }) => container?.cutOffFrom === network);
      return {
        what:
          cutOffNodes.length === 1
            ? text('{0} is cut off from its network', joinNames(cutOffNodes))
            : text(
                '{0} nodes are cut off from their network: {1}',
                cutOffNodes.length,
                joinFirstNames(cutOffNodes),
              ),
        why: text('A node that is cut off keeps running, but neither clients nor other nodes can reach it.'),
        nodes: idsOf(cutOffNodes),
        evidence: quoteFirstFew(cutOffNodes, (node) =>
          observationLine(node, `${requireContainer(node).status}; networks: -`),
        ),
        remedy: reconnectRemedy(cutOffNodes, network),
        explains: symptomsOfAbsence(cutOffNodes, snapshot),
      };
    }),
});

/** Certificates that have expired or soon will. The repair renews all of them, because they were issued together. */
export const expiringCertificate = defineRule({
  id: 'ending-certificate',
  needs: ['container'],
  summary: 'TLS certificates have expired, or will within a month',
  severities: ['error', 'info'],
  repairs: ['renewCertificates'],
  find: ({ nodes }) => {
    const nodesWithCertificate = nodes.filter((node) => node.evidence?.certificate);
    const expiring = nodesWithCertificate.filter(
      (node) => remainingValidityMs(node) < CERTIFICATE_EXPIRY_THRESHOLD_MS,
    );
    if (expiring.length === 0) return [];
    const expired = expiring.filter((node) => remainingValidityMs(node) <= 0);
    const names = joinNames(expired.length > 0 ? expired : expiring);
    return {
      about: 'certificates',
      severity: expired.length > 0 ? 'error' : 'info',
      what:
        expired.length > 0
          ? text('The certificates of these nodes have expired: {0}', names)
          : text('The certificates of these nodes expire within a month: {0}', names),
      why: text(
        'Clients, replicas and other nodes refuse to connect to a node whose certificate has expired.',
      ),
      nodes: idsOf(expiring),
      evidence: expiring.map((node) =>
        observationLine(node, `notAfter=${new Date(certificateExpiryOf(node)).toISOString()}`),
      ),
      remedy: { kind: 'renewCertificates', nodes: idsOf(nodesWithCertificate) },
    };
  },
});

/** Expiry, in ms since 1970. A certificate is worthless once its authority's has expired. */
function certificateExpiryOf({ evidence }: NodeSnapshot): number {
  const { until, authorityUntil } = evidence?.certificate ?? {};
  return Math.min(until ?? Number.POSITIVE_INFINITY, authorityUntil ?? Number.POSITIVE_INFINITY);
}

const remainingValidityMs = (node: NodeSnapshot): number =>
  certificateExpiryOf(node) - (node.evidence?.at ?? 0);

/**
 * A node whose certificate does not cover all its current addresses, because it was moved or joined another network.
 * Only the address on the topology's network is a warning, because servers and applications use that one.
 */
export const certificateMissesAddress = defineRule({
  id: 'foreign-certificate',
  needs: ['container'],
  summary: 'A TLS certificate does not cover the current address of its node',
  severities: ['warning', 'info'],
  repairs: ['renewCertificates'],
  find: onEachNode((node) => {
    const { certificate, container } = node.evidence ?? {};
    const { ip } = node.container ?? {};
    const currentAddresses = new Set([ip, ...(container?.networks ?? []).map(({ address }) => address)]);
    const missing = [...currentAddresses].filter((one) => one && !certificate?.addresses.includes(one));
    if (!certificate || missing.length === 0) return undefined;
    return {
      severity: missing.includes(ip) ? 'warning' : 'info',
      what: text('The certificate of {0} does not cover its current address', node.name),
      why: text('Clients that verify certificates refuse to connect to it at {0}.', missing.join(', ')),
      evidence: [observationLine(node, `subjectAltName ${certificate.addresses.join(', ')}`)],
      remedy: { kind: 'renewCertificates', nodes: [node.id] },
    };
  }),
});

/** Share of a core that rules out waiting for disk or memory, even if others compete for the processor. */
const MIN_BUSY_CORE_SHARE = 0.2;

export const serverHangs = defineRule({
  id: 'hanging',
  needs: ['container'],
  summary: 'A server is busy and does not respond',
  severities: ['error'],
  afterMs: 5000,
  find: onEachNode((node, snapshot) => {
    if (!isBusy(node)) return undefined;
    return {
      what: text('{0} hangs: it is busy and does not respond', node.name),
      why: text(
        'Its server is executing a long command or script. In a cluster, Redis 7.2 to 8.0 can also get stuck in an endless loop when failover messages arrive out of order and nodes are listed as replicas of each other.',
      ),
      evidence: [
        evidenceLine(node, node.answer.kind === 'unreachable' ? node.answer.cause : ''),
        observationLine(node, `CPU: ${Math.round((node.evidence?.coreShare ?? 0) * 100)} % of a core`),
      ],
      remedy: node.evidence?.isStartedByHand
        ? text(
            'If you know what the server is working on, wait. Otherwise kill its process and start it again by hand, which loses what it has not saved.',
          )
        : text(
            'If you know what the server is working on, wait. Otherwise restart the node, which loses what it has not saved: it does not respond even to SHUTDOWN or SCRIPT KILL.',
          ),
      explains: symptomsOfAbsence([node], snapshot),
    };
  }),
});

export const isTimingOut = ({ container, answer }: NodeSnapshot): boolean =>
  container?.state === 'running' && answer.kind === 'unreachable' && answer.reason === 'timeout';

const isBusy = (node: NodeSnapshot): boolean =>
  isTimingOut(node) && (node.evidence?.coreShare ?? 0) >= MIN_BUSY_CORE_SHARE;

interface NodeWithDuplicateModules {
  readonly node: NodeSnapshot;
  readonly modules: ModulesEvidence;
}

/**
 * Servers whose image loads modules that their configuration file also loads (redis/redis#14178): those that have
 * exited because of it, and those that will when anything but this extension restarts them.
 */
export const modulesTwice = defineRule({
  id: 'modules-twice',
  needs: ['container'],
  summary: 'A module is configured twice, so the server exits at startup',
  severities: ['error', 'warning'],
  repairs: ['startNodes', 'loadModulesOnce'],
  find: ({ nodes }) => {
    const affected = nodes.flatMap((node): NodeWithDuplicateModules[] =>
      node.evidence?.modules ? [{ node, modules: node.evidence.modules }] : [],
    );
    const running = affected.filter(({ node }) => node.answer.kind === 'data');
    const exited = affected.filter(({ modules }) => modules.ended !== undefined);
    return [
      ...exited.map((one) => matchExitedNode(one, exited)),
      ...(running.length > 0 ? [matchNodesThatWillExit(running)] : []),
    ];
  },
});

const WHY_LOADED_TWICE = text(
  'The image’s entry point loads its modules at every start, and CONFIG REWRITE, which is part of every failover, also adds them to the configuration file. A server exits if it has to load a module twice. Starting or restarting a node from here removes the duplicates first; Docker does not.',
);

function matchExitedNode(
  { node, modules }: NodeWithDuplicateModules,
  allExited: readonly NodeWithDuplicateModules[],
): MatchDraft {
  // A container that the engine keeps restarting cannot be started, only re-created.
  const isStopped = node.container?.state === 'exited';
  return {
    severity: 'error',
    what: text('{0} exited because it had to load a module twice', node.name),
    why: WHY_LOADED_TWICE,
    nodes: [node.id],
    evidence: [evidenceLine(node, modules.ended ?? ''), ...moduleLines({ node, modules })],
    remedy: { kind: isStopped ? 'startNodes' : 'loadModulesOnce', nodes: [node.id] },
    explains: symptomsOfExit(allExited.map((one) => one.node)),
  };
}

function matchNodesThatWillExit(affected: readonly NodeWithDuplicateModules[]): MatchDraft {
  const nodes = affected.map(({ node }) => node);
  return {
    severity: 'warning',
    what: text('These nodes will not start again when Docker restarts them: {0}', joinNames(nodes)),
    why: WHY_LOADED_TWICE,
    nodes: idsOf(nodes),
    evidence: affected.flatMap(moduleLines),
    remedy: { kind: 'loadModulesOnce', nodes: idsOf(nodes) },
  };
}

const moduleLines = ({ node, modules }: NodeWithDuplicateModules) =>
  modules.lines.map((line) => evidenceLine(node, `${modules.configFile}: ${line}`));

/** A data node that stores its data in the container itself, where it is lost with the container. */
export const noVolume = defineRule({
  id: 'no-volume',
  needs: ['container', 'config'],
  summary: 'A node stores its data in its container, not on a volume',
  severities: ['info'],
  repairs: ['recreateWithVolume'],
  find: (snapshot) => {
    const nodesWithoutVolume = snapshot.nodes.flatMap((node) => {
      const { config, container } = node.evidence ?? {};
      if (!config?.persistent || !container) return [];
      const mounts = container.mounts.map(({ destination }) => destination);
      return mounts.some((mount) => isWithinPath(config.dir, mount)) ? [] : { node, dir: config.dir, mounts };
    });
    return combineMatches(nodesWithoutVolume, (items) => {
      const nodes = items.map(({ node }) => node);
      return {
        what:
          items.length === 1
            ? text('{0} stores its data in {1}, which is not on a volume', joinNames(nodes), items[0].dir)
            : text('The data of {0} is not on a volume', joinFirstNames(nodes)),
        why: text('When the container is removed or recreated, its data is lost.'),
        nodes: idsOf(nodes),
        evidence: items
          .slice(0, 3)
          .flatMap(({ node, dir, mounts }) => [
            evidenceLine(node, `dir ${dir}`),
            observationLine(node, `mounts: ${mounts.join(', ') || '-'}`),
          ]),
        remedy: { kind: 'recreateWithVolume', nodes: idsOf(nodes) },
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
  const isLongAgo = node.pod && 'server' in node.answer && (node.answer.server.uptimeSeconds ?? 0) > 3600;
  return (
    oomKilled === true && !isLongAgo && (containerStatusOf(node)?.state !== 'running' || restartCount > 0)
  );
}

export const outOfMemory = defineRule({
  id: 'out-of-memory',
  needs: ['process'],
  uses: ['container'],
  summary: 'A server was killed because it ran out of memory',
  severities: ['error'],
  find: onEachNode((node) => {
    if (!wasOomKilled(node)) return undefined;
    return {
      what: text('{0} was killed because it ran out of memory', node.name),
      why: text(
        'Any data that the node had not written to disk is lost, and the node will run out of memory again.',
      ),
      evidence: [
        evidenceLine(node, `OOMKilled, ${containerStatusOf(node)?.status}`),
        observationLine(node, `memory limit ${formatBytes(processFactsOf(node)?.memoryLimit ?? 0)}`),
      ],
      remedy: text(
        'Give the container more memory, or set maxmemory well below the container’s memory limit.',
      ),
      explains: symptomsOfExit([node]),
    };
  }),
});

/** A frozen container: its clock stands still, and its connections stay open but silent. */
export const containerPaused = defineRule({
  id: 'paused',
  needs: ['container'],
  summary: 'A container is paused',
  severities: ['warning'],
  repairs: ['unpauseNodes'],
  find: onNodesWhere(isPaused, (pausedNodes, snapshot) => {
    const pausedByUs = pausedNodes.filter(({ evidence }) => evidence?.isPausedByUs);
    return {
      what:
        pausedNodes.length === 1
          ? text('{0} is paused', joinNames(pausedNodes))
          : text('{0} nodes are paused: {1}', pausedNodes.length, joinFirstNames(pausedNodes)),
      why:
        pausedByUs.length > 0
          ? text(
              'Topology Lab has paused {0} for the start of an old master, and has not finished. Do not unpause it with Docker: it could make the new master copy older data. The repair first makes the old master a replica.',
              joinFirstNames(pausedByUs),
            )
          : text(
              'Clients wait for a paused node instead of getting an error. When the node is unpaused, it is unaware that time has passed.',
            ),
      evidence: quoteFirstFew(pausedNodes, (node) => evidenceLine(node, requireContainer(node).status)),
      remedy: { kind: 'unpauseNodes', nodes: idsOf(pausedNodes) },
      explains: symptomsOfAbsence(pausedNodes, snapshot),
    };
  }),
});

/** A host port that two containers publish, so that only one of them can run. */
export const portTaken = defineRule({
  id: 'port-taken',
  needs: ['container'],
  summary: 'Two containers need the same port of the host',
  severities: ['warning'],
  find: onEachNode((node) => {
    const conflict = node.evidence?.container?.portTaken;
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
        observationLine(node, `${requireContainer(node).status}; ${conflict.by}: 0.0.0.0:${conflict.port}`),
      ],
      remedy: withRecreationWarning(
        isOnHostNetwork
          ? text('Give each server a port of its own, with “--port” or in its configuration file.')
          : text('Recreate one of the containers with a different port.'),
        [node],
      ),
      explains: symptomsOfExit([node]),
    };
  }),
});
