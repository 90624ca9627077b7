import { formatBytes } from '../../../core/model/format';
import { namesOf, someNames } from '../../../core/model/node-names';
import { isPaused } from '../../../core/model/node-presence';
import { isBelow, type ModulesEvidence } from '../../../core/model/observed/evidence';
import { HOST, networksOf } from '../../../core/model/rules/networks';
import { withRecreation } from '../../../core/model/rules/restart-advice';
import { evidenceLine, idsOf, observation, reconnect } from '../../../core/model/rules/rule';
import { exitsOf, symptomsOfAbsence } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { processOf, runnerOf } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import { SOON_MS } from '../../../topologies/create/tls';
import { defineRule, type Found, foundOnce, onEachNode, onNodesThat, quoteSome } from '../define-rule';

export const cutOff = defineRule({
  id: 'cut-off',
  needs: ['container'],
  summary: 'A running node is connected to no network',
  severities: ['error'],
  repairs: ['joinNetwork'],
  find: (snapshot) =>
    [...new Set(snapshot.nodes.flatMap(({ container }) => container?.cutOffFrom ?? []))].map((network) => {
      const lost = snapshot.nodes.filter(({ container }) => container?.cutOffFrom === network);
      return {
        what:
          lost.length === 1
            ? text('{0} is cut off from its network', namesOf(lost))
            : text('{0} nodes are cut off from their network: {1}', lost.length, someNames(lost)),
        why: text('A node that is cut off keeps running, but neither clients nor other nodes can reach it.'),
        nodes: idsOf(lost),
        evidence: quoteSome(lost, (node) => observation(node, `${containerOf(node).status}; networks: -`)),
        remedy: reconnect(lost, network),
        explains: symptomsOfAbsence(lost, snapshot),
      };
    }),
});

/** Certificates that have expired or soon will. The repair renews all of them, because they were issued together. */
export const endingCertificate = defineRule({
  id: 'ending-certificate',
  needs: ['container'],
  summary: 'TLS certificates have expired, or will within a month',
  severities: ['error', 'info'],
  repairs: ['renewCertificates'],
  find: ({ nodes }) => {
    const certified = nodes.filter((node) => node.evidence?.certificate);
    const ending = certified.filter((node) => leftMs(node) < SOON_MS);
    if (ending.length === 0) return [];
    const ended = ending.filter((node) => leftMs(node) <= 0);
    const names = namesOf(ended.length > 0 ? ended : ending);
    return {
      about: 'certificates',
      severity: ended.length > 0 ? 'error' : 'info',
      what:
        ended.length > 0
          ? text('The certificates of these nodes have expired: {0}', names)
          : text('The certificates of these nodes expire within a month: {0}', names),
      why: text(
        'Clients, replicas and other nodes refuse to connect to a node whose certificate has expired.',
      ),
      nodes: idsOf(ending),
      evidence: ending.map((node) => observation(node, `notAfter=${new Date(endOf(node)).toISOString()}`)),
      remedy: { kind: 'renewCertificates', nodes: idsOf(certified) },
    };
  },
});

/** Expiry, in ms since 1970. A certificate is worthless once its authority's has expired. */
function endOf({ evidence }: NodeSnapshot): number {
  const { until, authorityUntil } = evidence?.certificate ?? {};
  return Math.min(until ?? Number.POSITIVE_INFINITY, authorityUntil ?? Number.POSITIVE_INFINITY);
}

const leftMs = (node: NodeSnapshot): number => endOf(node) - (node.evidence?.at ?? 0);

/**
 * A node whose certificate does not cover all its current addresses, because it was moved or joined another network.
 * Only the address on the topology's network is a warning, because servers and applications use that one.
 */
export const foreignCertificate = defineRule({
  id: 'foreign-certificate',
  needs: ['container'],
  summary: 'A TLS certificate does not cover the current address of its node',
  severities: ['warning', 'info'],
  repairs: ['renewCertificates'],
  find: onEachNode((node) => {
    const { certificate, container } = node.evidence ?? {};
    const { ip } = node.container ?? {};
    const has = new Set([ip, ...(container?.networks ?? []).map(({ address }) => address)]);
    const missing = [...has].filter((one) => one && !certificate?.addresses.includes(one));
    if (!certificate || missing.length === 0) return undefined;
    return {
      severity: missing.includes(ip) ? 'warning' : 'info',
      what: text('The certificate of {0} does not cover its current address', node.name),
      why: text('Clients that verify certificates refuse to connect to it at {0}.', missing.join(', ')),
      evidence: [observation(node, `subjectAltName ${certificate.addresses.join(', ')}`)],
      remedy: { kind: 'renewCertificates', nodes: [node.id] },
    };
  }),
});

/** Share of a core that rules out waiting for disk or memory, even if others compete for the processor. */
const BUSY = 0.2;

export const hanging = defineRule({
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
        observation(node, `CPU: ${Math.round((node.evidence?.coreShare ?? 0) * 100)} % of a core`),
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

export const timesOut = ({ container, answer }: NodeSnapshot): boolean =>
  container?.state === 'running' && answer.kind === 'unreachable' && answer.reason === 'timeout';

const isBusy = (node: NodeSnapshot): boolean => timesOut(node) && (node.evidence?.coreShare ?? 0) >= BUSY;

interface Affected {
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
    const affected = nodes.flatMap((node): Affected[] =>
      node.evidence?.modules ? [{ node, modules: node.evidence.modules }] : [],
    );
    const running = affected.filter(({ node }) => node.answer.kind === 'data');
    const ended = affected.filter(({ modules }) => modules.ended !== undefined);
    return [...ended.map((one) => hasEnded(one, ended)), ...(running.length > 0 ? [willEnd(running)] : [])];
  },
});

const WHY_TWICE = text(
  'The image’s entry point loads its modules at every start, and CONFIG REWRITE, which is part of every failover, also adds them to the configuration file. A server exits if it has to load a module twice. Starting or restarting a node from here removes the duplicates first; Docker does not.',
);

function hasEnded({ node, modules }: Affected, all: readonly Affected[]): Found {
  // A container that the engine keeps restarting cannot be started, only re-created.
  const stopped = node.container?.state === 'exited';
  return {
    severity: 'error',
    what: text('{0} exited because it had to load a module twice', node.name),
    why: WHY_TWICE,
    nodes: [node.id],
    evidence: [evidenceLine(node, modules.ended ?? ''), ...linesOf({ node, modules })],
    remedy: { kind: stopped ? 'startNodes' : 'loadModulesOnce', nodes: [node.id] },
    explains: exitsOf(all.map((one) => one.node)),
  };
}

function willEnd(affected: readonly Affected[]): Found {
  const nodes = affected.map(({ node }) => node);
  return {
    severity: 'warning',
    what: text('These nodes will not start again when Docker restarts them: {0}', namesOf(nodes)),
    why: WHY_TWICE,
    nodes: idsOf(nodes),
    evidence: affected.flatMap(linesOf),
    remedy: { kind: 'loadModulesOnce', nodes: idsOf(nodes) },
  };
}

const linesOf = ({ node, modules }: Affected) =>
  modules.lines.map((line) => evidenceLine(node, `${modules.configFile}: ${line}`));

/** A data node that stores its data in the container itself, where it is lost with the container. */
export const noVolume = defineRule({
  id: 'no-volume',
  needs: ['container', 'config'],
  summary: 'A node stores its data in its container, not on a volume',
  severities: ['info'],
  repairs: ['recreateWithVolume'],
  find: (snapshot) => {
    const exposed = snapshot.nodes.flatMap((node) => {
      const { config, container } = node.evidence ?? {};
      if (!config?.persistent || !container) return [];
      const mounts = container.mounts.map(({ destination }) => destination);
      return mounts.some((mount) => isBelow(config.dir, mount)) ? [] : { node, dir: config.dir, mounts };
    });
    return foundOnce(exposed, (all) => {
      const nodes = all.map(({ node }) => node);
      return {
        what:
          all.length === 1
            ? text('{0} stores its data in {1}, which is not on a volume', namesOf(nodes), all[0].dir)
            : text('The data of {0} is not on a volume', someNames(nodes)),
        why: text('When the container is removed or recreated, its data is lost.'),
        nodes: idsOf(nodes),
        evidence: all
          .slice(0, 3)
          .flatMap(({ node, dir, mounts }) => [
            evidenceLine(node, `dir ${dir}`),
            observation(node, `mounts: ${mounts.join(', ') || '-'}`),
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
function wasKilled(node: NodeSnapshot): boolean {
  const { oomKilled, restartCount = 0 } = processOf(node) ?? {};
  // A pod reports its last end for as long as it exists.
  const isLongAgo = node.pod && 'server' in node.answer && (node.answer.server.uptimeSeconds ?? 0) > 3600;
  return oomKilled === true && !isLongAgo && (runnerOf(node)?.state !== 'running' || restartCount > 0);
}

export const outOfMemory = defineRule({
  id: 'out-of-memory',
  needs: ['process'],
  uses: ['container'],
  summary: 'A server was killed because it ran out of memory',
  severities: ['error'],
  find: onEachNode((node) => {
    if (!wasKilled(node)) return undefined;
    return {
      what: text('{0} was killed because it ran out of memory', node.name),
      why: text(
        'Any data that the node had not written to disk is lost, and the node will run out of memory again.',
      ),
      evidence: [
        evidenceLine(node, `OOMKilled, ${runnerOf(node)?.status}`),
        observation(node, `memory limit ${formatBytes(processOf(node)?.memoryLimit ?? 0)}`),
      ],
      remedy: text(
        'Give the container more memory, or set maxmemory well below the container’s memory limit.',
      ),
      explains: exitsOf([node]),
    };
  }),
});

/** A frozen container: its clock stands still, and its connections stay open but silent. */
export const paused = defineRule({
  id: 'paused',
  needs: ['container'],
  summary: 'A container is paused',
  severities: ['warning'],
  repairs: ['unpauseNodes'],
  find: onNodesThat(isPaused, (found, snapshot) => {
    const ours = found.filter(({ evidence }) => evidence?.isPausedByUs);
    return {
      what:
        found.length === 1
          ? text('{0} is paused', namesOf(found))
          : text('{0} nodes are paused: {1}', found.length, someNames(found)),
      why:
        ours.length > 0
          ? text(
              'Topology Lab has paused {0} for the start of an old master, and has not finished. Do not unpause it with Docker: it could make the new master copy older data. The repair first makes the old master a replica.',
              someNames(ours),
            )
          : text(
              'Clients wait for a paused node instead of getting an error. When the node is unpaused, it is unaware that time has passed.',
            ),
      evidence: quoteSome(found, (node) => evidenceLine(node, containerOf(node).status)),
      remedy: { kind: 'unpauseNodes', nodes: idsOf(found) },
      explains: symptomsOfAbsence(found, snapshot),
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
    const taken = node.evidence?.container?.portTaken;
    if (!taken) return undefined;
    const isOnHost = networksOf(node)?.includes(HOST);
    return {
      what: isOnHost
        ? text(
            '{0} and {1} both need port {2} of the host’s network, where “-p” has no effect',
            node.name,
            taken.by,
            taken.port,
          )
        : text('{0} and {1} publish the same port, {2}', node.name, taken.by, taken.port),
      why: text('Only one of them can run at a time.'),
      evidence: [observation(node, `${containerOf(node).status}; ${taken.by}: 0.0.0.0:${taken.port}`)],
      remedy: withRecreation(
        isOnHost
          ? text('Give each server a port of its own, with “--port” or in its configuration file.')
          : text('Recreate one of the containers with a different port.'),
        [node],
      ),
      explains: exitsOf([node]),
    };
  }),
});
