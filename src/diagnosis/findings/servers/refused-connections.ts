import { isBoundLocally, isLoopback } from '../../../core/model/addresses/addresses';
import { clientRefusalReason } from '../../../core/model/answers/refusals';
import { joinFirstNames } from '../../../core/model/node-names';
import { type EvidenceLine, evidenceLine, idsOf, observationLine } from '../../../core/model/rules/rule';
import { replicasOfMasters, symptomsOfAbsence, symptomsOfRefusal } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { refusesOurPassword } from '../../../core/model/topology';
import { isInProtectedMode } from '../../links/handshake';
import { settingLine, settingValueOf } from '../../links/link-ends';
import { networksOf } from '../../networks';
import { adviseRestart } from '../../restart-advice';
import { combineMatches, defineRule, onEachNode, onNodesWhere, quoteFirstFew } from '../define-rule';

// Why a server turns clients away, whatever their commands: acceptCommonHandler and clientAcceptHandler in
// networking.c, and processCommand in server.c.

const errorReplyLines = (node: NodeSnapshot): EvidenceLine[] =>
  node.answer.kind === 'unreachable' ? [evidenceLine(node, node.answer.cause)] : [];

const CLIENTS_WARNING_SHARE = 0.9;

/** With TLS, a full server cannot send its error: it hangs up before the handshake. */
const seemsFull = (node: NodeSnapshot): boolean =>
  node.answer.kind === 'unreachable' &&
  node.answer.cause.includes('disconnected before secure TLS connection') &&
  settingValueOf(node, 'maxclients') !== undefined &&
  node.evidence?.fatalLine === undefined;

export const tooManyClients = defineRule({
  id: 'too-many-clients',
  uses: ['config', 'log'],
  summary: 'A server has reached maxclients, or is close to it',
  severities: ['error', 'warning'],
  find: onEachNode((node, snapshot) => {
    const { used = 0, limit = Number.POSITIVE_INFINITY } =
      ('server' in node.answer && node.answer.server.connections) || {};
    const isRefused = clientRefusalReason(node) === 'maxclients' || seemsFull(node);
    const isFull = isRefused || used >= limit;
    if (!isFull && used < limit * CLIENTS_WARNING_SHARE) return undefined;
    return {
      severity: isFull ? 'error' : 'warning',
      what: seemsFull(node)
        ? text('{0} closes new connections at once: it has probably reached maxclients', node.name)
        : isFull
          ? text('{0} rejects new connections: it has reached maxclients', node.name)
          : text('{0} is close to maxclients', node.name),
      why: text(
        'At the limit, the node keeps serving connected clients, but accepts no new connections from clients, replicas or sentinels.',
      ),
      evidence: isRefused
        ? errorReplyLines(node)
        : [observationLine(node, `${used} connections, maxclients ${limit}`)],
      remedy: text(
        'Stop the program that leaves connections open, raise maxclients, or set “timeout” to close idle connections.',
      ),
      explains: [
        isRefused && symptomsOfAbsence([node], snapshot),
        isFull && symptomsOfRefusal([node], snapshot),
      ],
    };
  }),
});

export const busyScript = defineRule({
  id: 'busy-script',
  summary: 'A server rejects all commands while it runs a script',
  severities: ['error'],
  find: onEachNode((node, snapshot) => {
    if (clientRefusalReason(node) !== 'busy') return undefined;
    return {
      what: text('{0} rejects all commands: it is busy with a script or module command', node.name),
      why: text('Clients get BUSY errors until the script or command ends.'),
      evidence: errorReplyLines(node),
      remedy: text(
        'Wait, or send SCRIPT KILL or FUNCTION KILL. A script that has already written data can be stopped only with SHUTDOWN NOSAVE, which loses unsaved data.',
      ),
      explains: symptomsOfAbsence([node], snapshot),
    };
  }),
});

export const serverLoading = defineRule({
  id: 'loading',
  summary: 'A server is still loading its data',
  severities: ['warning'],
  afterMs: 10_000,
  settleMs: 2000,
  find: onEachNode((node, snapshot) => {
    if (node.answer.kind !== 'unreachable' || node.answer.reason !== 'loading') return undefined;
    return {
      what: text('{0} is still loading its data', node.name),
      why: text('Clients get LOADING errors until it is done.'),
      evidence: errorReplyLines(node),
      remedy: text('Wait. If you restart the node, it has to load its data again from the beginning.'),
      explains: symptomsOfAbsence([node], snapshot),
    };
  }),
});

/** Whether others have to reach a running node at its container's address, rather than over a shared loopback. */
function isReachedFromOutside(node: NodeSnapshot): boolean {
  const { container, answer, evidence } = node;
  if (node.pod) return 'server' in answer;
  if (!('server' in answer) || !container?.ip || isLoopback(container?.ip)) return false;
  const networks = networksOf(node) ?? [];
  if (networks.length === 0 || networks.includes('host')) return false;
  const replicas =
    answer.kind === 'data' && answer.replication.role === 'master' ? answer.replication.replicas : [];
  const sharesLoopback =
    (evidence?.sharesContainerWith ?? []).length > 0 || replicas.some(({ ip }) => isLoopback(ip));
  return !sharesLoopback || container?.publishedPort !== undefined;
}

const isBoundOutOfReach = (node: NodeSnapshot): boolean =>
  isBoundLocally((node.evidence?.settings?.bind ?? '').split(' ')) && isReachedFromOutside(node);

export const loopbackOnly = defineRule({
  id: 'loopback-only',
  needs: ['members', 'config'],
  uses: ['container'],
  summary: 'A server listens only on the loopback address of its container',
  severities: ['error'],
  find: onNodesWhere(isBoundOutOfReach, (nodes, snapshot) => ({
    what: text('The bind setting of {0} allows only loopback connections', joinFirstNames(nodes)),
    why: text('Nothing outside the container can connect, not even through a published port.'),
    evidence: quoteFirstFew(nodes, (node) => evidenceLine(node, `bind ${node.evidence?.settings?.bind}`)),
    remedy: adviseRestart(text('Change the line to “bind 0.0.0.0”, and set a password.'), nodes),
    explains: [
      ...symptomsOfRefusal(nodes, snapshot),
      { rules: ['bus-unreachable', 'not-in-cluster', 'misannounced'], on: idsOf(nodes) },
      { rules: ['sync-fails'], on: idsOf(replicasOfMasters(nodes, snapshot)) },
      'cut-peers',
      'cluster-never-created',
      'unreachable-redirection',
    ],
  })),
});

const isProtectedFromOthers = (node: NodeSnapshot): boolean =>
  isInProtectedMode(node) && isReachedFromOutside(node);

export const protectedMode = defineRule({
  id: 'protected-mode',
  needs: ['members', 'config'],
  uses: ['container', 'acl'],
  summary: 'A server in protected mode rejects everything outside its container',
  severities: ['error'],
  find: onNodesWhere(isProtectedFromOthers, (nodes, snapshot) => ({
    what: text('Protected mode rejects connections to {0}', joinFirstNames(nodes)),
    why: text('Without a password, protected mode accepts only clients from the same container.'),
    evidence: quoteFirstFew(nodes, (node) => [
      evidenceLine(node, 'protected-mode yes'),
      observationLine(node, 'requirepass is not set'),
    ]),
    remedy: text('Set a password on all nodes, or set “protected-mode no”.'),
    explains: symptomsOfRefusal(nodes, snapshot),
  })),
});

const hasNoUser = (node: NodeSnapshot): boolean =>
  refusesOurPassword(node) &&
  settingValueOf(node, 'user default') === 'off' &&
  !(['user', 'aclfile', 'include'] as const).some((name) => settingValueOf(node, name));

export const noUser = defineRule({
  id: 'no-user',
  needs: ['container'],
  uses: ['config'],
  summary: 'A server’s configuration lets nobody log in',
  severities: ['error'],
  find: (snapshot) =>
    combineMatches(snapshot.nodes.filter(hasNoUser), (nodes) => ({
      what: text('The configuration of {0} has “user default off” and no other user', joinFirstNames(nodes)),
      why: text('No client, replica or sentinel can log in.'),
      nodes: idsOf(nodes),
      evidence: nodes
        .slice(0, 3)
        .flatMap((node) => [settingLine(node, 'user default'), ...errorReplyLines(node)]),
      remedy: text('Add a user or remove that line, and restart the container.'),
      explains: [...symptomsOfAbsence(nodes, snapshot), ...symptomsOfRefusal(nodes, snapshot)],
    })),
});

export const noHostname = defineRule({
  id: 'no-hostname',
  needs: ['cluster', 'config'],
  summary: 'A cluster redirects clients by host name, but a node announces none',
  severities: ['error'],
  afterMs: 10_000,
  find: ({ shape, nodes }) => {
    const redirectingNode = nodes.find(
      ({ evidence }) => evidence?.settings?.['cluster-preferred-endpoint-type'] === 'hostname',
    );
    const withoutHostname = nodes.filter(({ evidence }) => evidence?.config?.announceHostname === '');
    if (shape !== 'cluster' || !redirectingNode || withoutHostname.length === 0) return [];
    return {
      about: 'cluster',
      what: text(
        'Clients are redirected by host name, but no host name is set for {0}',
        joinFirstNames(withoutHostname),
      ),
      why: text('Redirections to these nodes name the host “?”, which clients cannot connect to.'),
      nodes: idsOf(withoutHostname),
      evidence: [
        evidenceLine(redirectingNode, 'cluster-preferred-endpoint-type hostname'),
        ...withoutHostname.slice(0, 5).map((node) => evidenceLine(node, 'cluster-announce-hostname ""')),
      ],
      remedy: text(
        'Set cluster-announce-hostname on every node, or set “cluster-preferred-endpoint-type ip”.',
      ),
    };
  },
});
