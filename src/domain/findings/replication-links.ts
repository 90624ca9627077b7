import { isAddress } from '../addresses';
import { entranceWords, loginFault } from '../evidence';
import { type KnownMessage, meaningOf, SYNC_MESSAGES } from '../logs/known-messages';
import { latestEntries, unresolvedNames } from '../logs/log-causes';
import { advise, type Remedy, repairWith } from '../repair/repair';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { isAt, isMasterElsewhere, masterOf, nodeAt, observedRole } from '../topology';
import { areApart, commonNetwork, networksOf } from './containers';
import {
  type EvidenceLine,
  evidenceLine,
  linkFields,
  observation,
  type ReplicaNode,
  type Rule,
  replicasIn,
} from './rule';
import { symptomsOfLostReplica } from './symptoms';

type LinkCause =
  | 'itself'
  | 'ring'
  | 'otherNetwork'
  | 'noPassword'
  | 'wrongPassword'
  | 'protectedMode'
  | 'wrongPort'
  | 'masterAway'
  | 'syncFails'
  | 'refused'
  | 'unexplained';

/** A replica without a link to its master, and the likely cause. */
interface BrokenLink extends ReplicaNode {
  readonly address: string;
  /** The node at that address; undefined if it is none of this topology's nodes. */
  readonly master: NodeSnapshot | undefined;
  readonly cause: LinkCause;
}

/**
 * All links that are down. Leaves out replicas in a full sync that may succeed, and those whose master announces a
 * wrong address, which is a finding about the master.
 */
export function brokenLinks(snapshot: TopologySnapshot): BrokenLink[] {
  return replicasIn(snapshot)
    .filter(({ facts }) => facts.link === 'down')
    .filter(({ node, facts }) => !facts.syncInProgress || meaningOf(node.evidence?.linkError, SYNC_MESSAGES))
    .filter(({ node }) => !masterOf(node, snapshot)?.evidence?.misannounced)
    .map((replica) => {
      const { masterHost, masterPort } = replica.facts;
      const master = nodeAt(snapshot, masterHost, masterPort);
      const cause = causeOf(replica, master, snapshot);
      return { ...replica, master, cause, address: `${masterHost}:${masterPort}` };
    });
}

function causeOf(
  { node, facts }: ReplicaNode,
  master: NodeSnapshot | undefined,
  snapshot: TopologySnapshot,
): LinkCause {
  if (master === node || isLoopback(facts.masterHost, facts.masterPort, node)) return 'itself';
  if (master && isInRing(node, snapshot)) return 'ring';
  if (master && areApart(node, master)) return 'otherNetwork';
  const { linkError = '' } = node.evidence ?? {};
  if (master?.answer.kind === 'data') {
    if (/WRONGPASS|invalid password|invalid username-password/i.test(linkError)) return 'wrongPassword';
    const fault = faultOfLogin(node, master);
    if (fault) return fault === 'noPassword' ? 'noPassword' : 'wrongPassword';
    if (/NOAUTH/.test(linkError)) return 'noPassword';
    if (/-DENIED|protected mode/.test(linkError)) return 'protectedMode';
  }
  if (master?.answer.kind === 'sentinel') return 'wrongPort';
  if (master && master.answer.kind !== 'data') return 'masterAway';
  const host = snapshot.nodes.find((n) => n.container !== undefined && isAt(n, facts.masterHost, n.port));
  if (!master && host) return 'wrongPort';
  if (/WRONGPASS|invalid password/i.test(linkError)) return 'wrongPassword';
  if (/NOAUTH/.test(linkError)) return 'noPassword';
  if (/-DENIED|protected mode/.test(linkError)) return 'protectedMode';
  if (syncObstacle({ node, facts }, master)) return 'syncFails';
  return master ? 'unexplained' : 'refused';
}

/** Why a replica cannot synchronize, according to both configurations and its log. */
function syncObstacle(
  { node, facts }: ReplicaNode,
  master: NodeSnapshot | undefined,
): Omit<KnownMessage, 'pattern'> | undefined {
  const usesTls = node.evidence?.settings?.['tls-replication'];
  const ports = master?.evidence?.settings;
  if (usesTls === 'no' && ports?.['tls-port'] === String(facts.masterPort))
    return {
      cause: text('it connects without TLS to the master’s TLS port'),
      advice: text('Set “tls-replication yes” on every node, including sentinels.'),
    };
  if (usesTls === 'yes' && ports?.port === String(facts.masterPort))
    return {
      cause: text('it connects with TLS to a port without TLS'),
      advice: text('Use the master’s tls-port, or set “tls-replication no”.'),
    };
  const line = node.evidence?.linkError ?? '';
  if (master && line.includes('refused') && bindsElsewhere(master, node))
    return {
      cause: text('the master does not listen on their common network (bind {0})', ports?.bind ?? ''),
      advice: text('Change the line to “bind 0.0.0.0”, set a password, and restart the container.'),
    };
  // An error that the master sends about its own disk is a finding about the master.
  return line.includes('MISCONF') ? undefined : meaningOf(line, SYNC_MESSAGES);
}

/** Whether a server is bound to specific addresses, none of which is on a network of the client. */
function bindsElsewhere({ evidence }: NodeSnapshot, client: NodeSnapshot): boolean {
  const bound = (evidence?.settings?.bind ?? '').split(' ').map((address) => address.replace(/^-/, ''));
  const common = (evidence?.container?.networks ?? []).filter(({ name }) =>
    networksOf(client)?.includes(name),
  );
  const usable = ['0.0.0.0', ...common.map(({ address }) => address)];
  return bound.every((address) => isAddress(address) && !usable.includes(address));
}

/** Why the master rejects a replica's login, as far as their configurations show. */
function faultOfLogin(replica: NodeSnapshot, master: NodeSnapshot | undefined) {
  const { config } = replica.evidence ?? {};
  const { access } = master?.evidence?.config ?? {};
  return config && access && loginFault(access, config.masterLogin);
}

const isLoopback = (host: string, port: number, node: NodeSnapshot): boolean =>
  (host === 'localhost' || host.startsWith('127.')) && port === node.port;

/** Whether following the chain of masters from a replica leads back to it. */
function isInRing(start: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  let at: NodeSnapshot | undefined = start;
  for (let hops = 0; hops < snapshot.nodes.length && at; hops++) {
    if (at.answer.kind !== 'data' || at.answer.replication.role !== 'replica') return false;
    at = nodeAt(snapshot, at.answer.replication.masterHost, at.answer.replication.masterPort);
    if (at === start) return true;
  }
  return false;
}

/** What a replica reports about its broken link. */
function linkEvidence({ node, facts, master, cause }: BrokenLink): EvidenceLine[] {
  const seconds =
    facts.linkDownSeconds === undefined ? '' : `, master_link_down_since_seconds:${facts.linkDownSeconds}`;
  const state = evidenceLine(node, `${linkFields(facts)}${seconds}`);
  const log = node.evidence?.linkError;
  const login = cause === 'noPassword' || cause === 'wrongPassword' ? loginEvidence(node, master) : [];
  const rejectsReads = node.evidence?.settings?.['replica-serve-stale-data'] === 'no';
  const peerLog = cause === 'unexplained' ? latestEntries(master?.evidence?.log ?? [], 10_000) : [];
  const peerError = peerLog.findLast(
    ({ level, message }) =>
      level === 'warning' && /error|fail[e ]|timedout/i.test(message) && !message.startsWith('WARNING'),
  );
  return [
    state,
    ...(log === undefined ? [] : [evidenceLine(node, log)]),
    ...login,
    ...(master && peerError ? [evidenceLine(master, peerError.message)] : []),
    ...(rejectsReads
      ? [evidenceLine(node, 'replica-serve-stale-data no'), observation(node, 'reads fail with MASTERDOWN')]
      : []),
  ];
}

/** How the replica logs in, and whom the master lets in. */
function loginEvidence(node: NodeSnapshot, master: NodeSnapshot | undefined): EvidenceLine[] {
  const { config } = node.evidence ?? {};
  const { access } = master?.evidence?.config ?? {};
  const login = config?.masterLogin;
  const user = login?.user === undefined ? 'no masteruser' : `masteruser ${login.user}`;
  return [
    ...(config ? [observation(node, login ? `masterauth is set, ${user}` : 'masterauth is not set')] : []),
    ...(master && access ? [observation(master, entranceWords(access))] : []),
  ];
}

/** The only node that answers as master; undefined if there is none or several. */
export function onlyMaster(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const { nodes } = snapshot;
  if (nodes.some((node) => isMasterElsewhere(node, snapshot))) return undefined;
  const [master, ...more] = nodes.filter((n) => observedRole(n) === 'master');
  return more.length === 0 ? master : undefined;
}

interface LinkRule extends Pick<Rule, 'id' | 'needs' | 'uses' | 'summary' | 'repairs' | 'settleMs'> {
  readonly what: (link: BrokenLink) => Text;
  readonly why: Text;
  readonly remedy: (link: BrokenLink, master: NodeSnapshot | undefined) => Remedy;
}

/** Creates the rule for one cause of a broken link. */
function linkRule(cause: LinkCause, { what, why, remedy, ...rule }: LinkRule): Rule {
  return {
    ...rule,
    severities: ['error'],
    afterMs: 8000,
    find: (snapshot) =>
      brokenLinks(snapshot)
        .filter((link) => link.cause === cause)
        .map((link) => ({
          about: link.node.id,
          what: what(link),
          why,
          nodes: [link.node.id],
          evidence: linkEvidence(link),
          remedy: remedy(link, onlyMaster(snapshot)),
          explains: [
            ...symptomsOfLostReplica(link.node, snapshot),
            ...(link.facts.priority === 0 ? [] : [{ rules: ['no-candidate'] as const }]),
            ...(cause === 'syncFails' && link.master
              ? [{ rules: ['sync-loop'] as const, on: [link.master.id] }]
              : []),
          ],
        })),
  };
}

/** Points the replica to the only master. If there is none or several, that must be repaired first. */
const followMasterRemedy = ({ node }: BrokenLink, master: NodeSnapshot | undefined): Remedy =>
  master && master !== node
    ? repairWith({ kind: 'repoint', replicas: [node.id], master: master.id })
    : advise(text('First decide which node should be the master.'));

export const linkOtherNetwork = linkRule('otherNetwork', {
  id: 'link-other-network',
  needs: ['container'],
  uses: ['config', 'log'],
  summary: 'A replica shares no network with its master',
  repairs: ['joinNetwork'],
  what: ({ node, address }) => text('{0} shares no network with its master {1}', node.name, address),
  why: text('Containers can reach each other only on a shared network: this replica is becoming outdated.'),
  remedy: ({ node, master }) => {
    const network = master && commonNetwork([master]);
    return network === undefined
      ? advise(
          text('Connect the containers to a common network, or fix the connection between their networks.'),
        )
      : repairWith({ kind: 'joinNetwork', nodes: [node.id], network });
  },
});

export const linkProtectedMode = linkRule('protectedMode', {
  id: 'link-protected-mode',
  needs: ['log'],
  uses: ['container', 'config'],
  summary: 'A master in protected mode rejects its replica',
  repairs: [],
  what: ({ node, address }) =>
    text('The master {1} is in protected mode and rejects {0}', node.name, address),
  why: text('Without a password, protected mode accepts only clients from the same container.'),
  remedy: () => advise(text('Set a password on all nodes, or “protected-mode no” on the master.')),
});

export const linkRefused = linkRule('refused', {
  id: 'link-refused',
  needs: [],
  uses: ['container', 'config', 'log'],
  summary: 'A replica replicates a server that is not one of these nodes',
  repairs: ['repoint'],
  what: ({ node, address, facts: { masterHost } }) => {
    if (unresolvedNames(node.evidence?.log ?? []).has(masterHost))
      return text('{0} cannot resolve the host name “{1}”', node.name, masterHost);
    return text('{0} replicates {1}, which is not one of these nodes', node.name, address);
  },
  why: text('This copy is becoming outdated, and it is not a replica of this master.'),
  remedy: followMasterRemedy,
});

export const linkRing = linkRule('ring', {
  id: 'link-ring',
  needs: [],
  uses: ['container', 'config', 'log'],
  summary: 'Replicas replicate each other',
  repairs: ['repoint', 'takeOver'],
  what: ({ node, address }) => text('{0} replicates {1}, which in turn replicates it', node.name, address),
  why: text('In a circle of replicas, no node accepts writes.'),
  // Without a master, as after a failover that was interrupted halfway, promote the replica with the most data.
  remedy: (link, master) =>
    master ? followMasterRemedy(link, master) : repairWith({ kind: 'takeOver', replicas: [link.node.id] }),
});

export const linkToItself = linkRule('itself', {
  id: 'link-to-itself',
  needs: [],
  uses: ['container', 'config', 'log'],
  summary: 'A replica is configured to replicate itself',
  repairs: ['repoint'],
  what: ({ node, address }) => text('{0} is configured to replicate itself ({1})', node.name, address),
  why: text('It neither accepts writes nor receives any.'),
  remedy: followMasterRemedy,
});

export const linkUnexplained = linkRule('unexplained', {
  id: 'link-unexplained',
  needs: [],
  uses: ['container', 'config', 'log'],
  summary: 'A replica is not connected to its master, although the master responds',
  repairs: [],
  // By default, a master waits five seconds for more replicas before it sends its snapshot.
  settleMs: 7000,
  what: ({ node, address }) =>
    text('{0} is not connected to its master {1}, although the master responds', node.name, address),
  why: text('This replica is becoming outdated.'),
  remedy: ({ node }) =>
    advise(
      node.evidence?.log && node.evidence.config
        ? text(
            'Networks, passwords, TLS settings and its log show no known cause. Try to connect to the master from the replica’s container.',
          )
        : text('Its log or configuration could not be read. Check the logs of both nodes.'),
    ),
});

export const syncFails = linkRule('syncFails', {
  id: 'sync-fails',
  needs: ['config', 'log'],
  uses: ['container'],
  summary: 'A replica cannot synchronize, for a reason that its log or the settings show',
  repairs: [],
  what: (link) =>
    text(
      '{0} cannot synchronize with its master: {1}',
      link.node.name,
      syncObstacle(link, link.master)?.cause ?? '',
    ),
  why: text('This replica is becoming outdated.'),
  remedy: (link) => advise(text('{0}', syncObstacle(link, link.master)?.advice ?? '')),
});

export const linkWithoutPassword = linkRule('noPassword', {
  id: 'link-without-password',
  needs: ['config'],
  uses: ['container', 'log'],
  summary: 'A replica sends no password, but its master requires one',
  repairs: ['setMasterPassword'],
  what: ({ node, address }) =>
    text('{0} sends no password, but its master {1} requires one', node.name, address),
  why: text('The master refuses to replicate: this replica is becoming outdated.'),
  remedy: ({ node }) => repairWith({ kind: 'setMasterPassword', nodes: [node.id] }),
});

export const linkWrongPassword = linkRule('wrongPassword', {
  id: 'link-wrong-password',
  needs: ['config'],
  uses: ['container', 'log'],
  summary: 'A master rejects the user or password of its replica',
  repairs: ['setMasterPassword'],
  what: ({ node, address }) =>
    text('{0} logs in with a user or password that its master {1} rejects', node.name, address),
  why: text('The master refuses to replicate: this replica is becoming outdated.'),
  remedy: ({ node }) => repairWith({ kind: 'setMasterPassword', nodes: [node.id] }),
});

export const linkWrongPort = linkRule('wrongPort', {
  id: 'link-wrong-port',
  needs: [],
  uses: ['container', 'config', 'log'],
  summary: 'A replica looks for its master at the wrong port',
  repairs: ['repoint'],
  what: ({ node, address }) =>
    text('{0} replicates {1}: the host is right, but the port is wrong', node.name, address),
  why: text('The port a server listens on is not always the one it is published on.'),
  remedy: followMasterRemedy,
});
