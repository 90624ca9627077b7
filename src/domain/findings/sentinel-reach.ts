import { isAddress } from '../addresses';
import { loginFault } from '../evidence';
import { isDown } from '../hearsay';
import { UNRESOLVED_NAME } from '../logs/known-messages';
import { unresolvedNames } from '../logs/log-causes';
import { advise, type Remedy, repairWith } from '../repair/repair';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { hostOf, isAt, masterOf, nodeAt, observedRole } from '../topology';
import { areApart, commonNetwork } from './containers';
import { onlyMaster } from './replication-links';
import {
  evidenceLine,
  groupBy,
  idsOf,
  type Match,
  type Rule,
  replicasIn,
  someNames,
  wakeNodes,
} from './rule';
import { idsOfSentinels, opinionsIn } from './sentinel-views';
import { MISSING_SENTINELS, SENTINELS_WITHOUT_MASTER } from './symptoms';

// A failover needs the sentinels to reach the master, each other and a replica (sentinelSelectSlave in sentinel.c).

/** A log keeps its old entries, so a failed lookup counts only while the node still misses someone. */
export function missesPeer({ answer }: NodeSnapshot): boolean {
  if (answer.kind === 'unreachable') return answer.reason === 'timeout';
  return (
    answer.kind === 'sentinel' &&
    answer.views.some((view) =>
      [view, ...view.replicas, ...view.otherSentinels].some(({ flags }) => isDown(flags)),
    )
  );
}

const hasName = (node: NodeSnapshot, name: string): boolean =>
  isAt(node, name, node.port) || node.evidence?.container?.names?.includes(name) === true;

export const unresolvedName: Rule = {
  id: 'unresolved-name',
  needs: ['log'],
  uses: ['container'],
  summary: 'Nodes cannot resolve the host name of another node',
  severities: ['error', 'warning'],
  repairs: ['startNodes', 'unpauseNodes', 'joinNetwork'],
  afterMs: 5000,
  find: (snapshot) => {
    const failures = snapshot.nodes
      .filter(missesPeer)
      .flatMap((node) =>
        [...unresolvedNames(node.evidence?.log ?? [])].map(([name, line]) => ({ node, name, line })),
      );
    return groupBy(failures, ({ name }) => name).flatMap((same) => {
      const [{ name }] = same;
      const nodes = same.map(({ node }) => node);
      const named = snapshot.nodes.filter((node) => hasName(node, name));
      const isBack = named.some(
        (node) => 'server' in node.answer && nodes.every((by) => !areApart(by, node)),
      );
      if (isBack) return [];
      const isStuck = nodes.some(({ answer }) => answer.kind !== 'sentinel' || answer.tilt);
      return {
        about: name,
        severity: isStuck ? 'error' : 'warning',
        what: text('{0} cannot resolve the host name “{1}”', someNames(nodes), name),
        why: text(
          'Docker removes a name when its container stops. Each failed lookup blocks the server, which can keep sentinels in TILT mode, where they never fail over. Fixed IP addresses avoid this.',
        ),
        nodes: idsOf(nodes),
        evidence: same.slice(0, 6).map(({ node, line }) => evidenceLine(node, line)),
        remedy: wakeNodes(named) ?? advise(UNRESOLVED_NAME.advice),
        explains: [
          { rules: ['tilt'], on: idsOf(nodes) },
          ...(isStuck ? [{ rules: ['no-master'] as const }, SENTINELS_WITHOUT_MASTER] : []),
        ],
      };
    });
  },
};

/** Why sentinels cannot use a node that responds to us, if the configurations show it. */
function obstacle(
  sentinels: readonly NodeSnapshot[],
  target: NodeSnapshot,
): { cause: Text; remedy: Remedy } | undefined {
  const { settings = {}, access } = target.evidence ?? {};
  const apart = sentinels.filter((sentinel) => areApart(sentinel, target));
  const network = commonNetwork([target]);
  const prefix = target.intended === 'sentinel' ? 'sentinel announce' : 'replica-announce';
  const host = settings[`${prefix}-ip`] || hostOf(target);
  const port = Number(settings[`${prefix}-port`]) || target.port;
  const isOwnAddress =
    port === target.port &&
    (host === hostOf(target) || (!isAddress(host ?? '') && hasName(target, host ?? '')));
  if (observedRole(target) !== 'master' && host !== undefined) {
    if (
      !isAddress(host) &&
      sentinels.some(
        ({ evidence }) => evidence?.settings && evidence.settings['sentinel resolve-hostnames'] !== 'yes',
      )
    )
      return {
        cause: text('sentinels do not resolve host names unless they are told to'),
        remedy: advise(
          text(
            'Add “sentinel resolve-hostnames yes” to the configuration file (Redis 6.2 or later), or use an IP address.',
          ),
        ),
      };
    if (!isOwnAddress)
      return {
        cause: text('it announces the address {0}', `${host}:${port}`),
        remedy: advise(
          text(
            'Remove “{0}” and “{1}”, or set them to an address at which the sentinels can reach it.',
            `${prefix}-ip`,
            `${prefix}-port`,
          ),
        ),
      };
  }
  if (apart.length > 0 && network !== undefined)
    return {
      cause: text('they share no network'),
      remedy: repairWith({ kind: 'joinNetwork', nodes: idsOf(apart), network }),
    };
  if (
    settings.port === '0' &&
    sentinels.some(({ evidence }) => evidence?.settings && evidence.settings['tls-replication'] !== 'yes')
  )
    return {
      cause: text('it accepts only TLS connections'),
      remedy: advise(text('Set “tls-replication yes” on every node, including sentinels.')),
    };
  if (
    target.intended === 'sentinel' &&
    access &&
    sentinels.some(({ evidence }) => evidence?.file && loginFault(access, evidence.file.peerLogin))
  )
    return {
      cause: text('it requires a password that they do not have'),
      remedy: advise(
        text('Use the same requirepass on all sentinels, or set sentinel-user and sentinel-pass on each.'),
      ),
    };
  return undefined;
}

/** One sentinel's reason not to count on a node. */
interface Complaint {
  readonly sentinel: NodeSnapshot;
  readonly target: NodeSnapshot;
  readonly words: string;
}

function matchesOf(
  complaints: readonly Complaint[],
  rest: (target: NodeSnapshot, isExplained: boolean) => Pick<Match, 'why' | 'explains'>,
): Match[] {
  return groupBy(complaints, ({ target }) => target).map((same) => {
    const [{ target }] = same;
    const sentinels = same.map(({ sentinel }) => sentinel);
    const found = obstacle(sentinels, target);
    const what = text('{0} cannot reach {1}', someNames(sentinels), target.name);
    return {
      about: target.id,
      what: found ? text('{0}: {1}', what, found.cause) : what,
      nodes: [target.id],
      evidence: same.slice(0, 6).map(({ sentinel, words }) => evidenceLine(sentinel, words)),
      remedy:
        found?.remedy ??
        advise(
          text(
            'Networks, announced addresses and logins show no cause. Try to connect to it from a sentinel’s container.',
          ),
        ),
      ...rest(target, found !== undefined),
    };
  });
}

export const sentinelCannotReach: Rule = {
  id: 'sentinel-cannot-reach',
  needs: [],
  uses: ['container', 'config', 'acl', 'file'],
  summary: 'Sentinels cannot reach a master or another sentinel that is responding',
  severities: ['warning'],
  repairs: ['joinNetwork'],
  afterMs: 15_000,
  settleMs: 3000,
  find: (snapshot) => {
    const opinions = opinionsIn(snapshot);
    const complaints = opinions.flatMap(({ node: sentinel, view, answer }) => {
      const master = nodeAt(snapshot, view.masterIp, view.masterPort);
      const peers = [
        {
          ip: view.masterIp,
          port: view.masterPort,
          flags: view.flags,
          target: master && observedRole(master) === 'master' ? master : undefined,
        },
        ...view.otherSentinels.map((peer) => ({
          ...peer,
          target: opinions.find((o) => o.answer.myId === peer.runId)?.node,
        })),
      ];
      // In TILT mode, a sentinel does not update its flags.
      return peers.flatMap(({ ip, port, flags, target }) =>
        target && isDown(flags) && !answer.tilt
          ? { sentinel, target, words: `${ip}:${port} ${flags.join(',')}` }
          : [],
      );
    });
    return matchesOf(complaints, (target, isExplained) => ({
      why: text('The node is responding, but these sentinels consider it down, so a failover may not work.'),
      explains:
        target.intended === 'sentinel'
          ? [MISSING_SENTINELS]
          : [isExplained ? SENTINELS_WITHOUT_MASTER : MISSING_SENTINELS],
    }));
  },
};

export const unreachableReplica: Rule = {
  id: 'unreachable-replica',
  needs: [],
  uses: ['container', 'config', 'acl', 'file'],
  summary: 'Sentinels do not know a replica, or cannot reach it',
  severities: ['warning'],
  repairs: ['joinNetwork'],
  // Sentinels ask the master for its replicas every ten seconds.
  afterMs: 20_000,
  settleMs: 12_000,
  find: (snapshot) =>
    matchesOf(unusableReplicas(snapshot), (_, isExplained) => ({
      why: text('Sentinels promote only a replica that they are connected to.'),
      explains: isExplained ? [{ rules: ['stale-replicas', 'unresolved-name'] }] : [],
    })),
};

function unusableReplicas(snapshot: TopologySnapshot): Complaint[] {
  return opinionsIn(snapshot).flatMap(({ node: sentinel, view, answer }) =>
    replicasIn(snapshot).flatMap(({ node: target, facts }) => {
      const isCandidate =
        facts.link === 'up' &&
        facts.priority !== 0 &&
        target.evidence?.settings?.['replica-announced'] !== 'no';
      const knowsMaster = view.masterRunId && runIdOf(masterOf(target, snapshot)) === view.masterRunId;
      if (!isCandidate || !knowsMaster || answer.tilt) return [];
      if (view.replicas.some(({ runId, flags }) => runId === runIdOf(target) && !isDown(flags))) return [];
      const listed = view.replicas.map(({ ip, port, flags }) => `${ip}:${port} ${flags.join(',')}`);
      return { sentinel, target, words: listed.join('; ') || '(lists no replica)' };
    }),
  );
}

const runIdOf = (node: NodeSnapshot | undefined): string | undefined =>
  node?.answer.kind === 'data' ? node.answer.server.runId : undefined;

export const monitorsReplica: Rule = {
  id: 'monitors-replica',
  needs: [],
  summary: 'All sentinels take a replica for the master',
  severities: ['error'],
  repairs: ['monitorMaster'],
  afterMs: 15_000,
  settleMs: 3000,
  find: (snapshot) => {
    const opinions = opinionsIn(snapshot);
    const [named, ...others] = new Set(
      opinions.map(({ view }) => nodeAt(snapshot, view.masterIp, view.masterPort)),
    );
    const master = onlyMaster(snapshot);
    if (!master || !named || others.length > 0 || observedRole(named) !== 'replica') return [];
    return [
      {
        about: named.id,
        what: text(
          'The sentinels send clients to the replica {0}, but the master is {1}',
          named.name,
          master.name,
        ),
        why: text('Writes fail with READONLY, and nothing monitors the real master.'),
        nodes: idsOfSentinels(opinions),
        evidence: [
          evidenceLine(named, 'role:slave'),
          ...opinions.map(({ node, view }) =>
            evidenceLine(node, `${view.masterName} ${view.masterIp}:${view.masterPort}`),
          ),
        ],
        remedy: repairWith({
          kind: 'monitorMaster',
          sentinels: idsOfSentinels(opinions),
          masterName: opinions[0]?.view.masterName ?? '',
        }),
        explains: [SENTINELS_WITHOUT_MASTER, { rules: ['two-addresses'] }],
      },
    ];
  },
};
