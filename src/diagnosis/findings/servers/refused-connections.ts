import { isBoundToLoopbackOnly, isLoopback } from '../../../core/model/addresses/addresses';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { whyServerRejectsClients } from '../../../core/model/poll-results/refusals';
import {
  type EvidenceLine,
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
} from '../../../core/model/rules/rule';
import {
  replicasOfMasters,
  symptomsOfRefusingNodes,
  symptomsOfUnresponsiveNodes,
} from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { refusesOurPassword } from '../../../core/model/topology';
import { isInProtectedMode } from '../../links/handshake-checks';
import { settingEvidenceLine, settingValueOf } from '../../links/link-ends';
import { networksOf } from '../../networks';
import { withRestartAdvice } from '../../restart-advice';
import {
  combineIntoOneMatch,
  defineRule,
  evidenceOfFirstFew,
  matchEachNode,
  matchNodesWhere,
} from '../define-rule';

// Why a server turns clients away, whatever their commands: acceptCommonHandler and clientAcceptHandler in
// networking.c, and processCommand in server.c.

const errorReplyLines = (node: NodeSnapshot): EvidenceLine[] =>
  node.pollResult.kind === 'unreachable' ? [quotedEvidenceLine(node, node.pollResult.cause)] : [];

const CLIENTS_WARNING_SHARE = 0.9;

/** With TLS, a full server cannot send its error: it hangs up before the handshake. */
const seemsAtMaxClientsOverTls = (node: NodeSnapshot): boolean =>
  node.pollResult.kind === 'unreachable' &&
  node.pollResult.cause.includes('disconnected before secure TLS connection') &&
  settingValueOf(node, 'maxclients') !== undefined &&
  node.evidence?.fatalLine === undefined;

export const tooManyClientsRule = defineRule({
  id: 'too-many-clients',
  optionalInputs: ['config', 'log'],
  summary: 'A server has reached maxclients, or is close to it',
  severities: ['error', 'warning'],
  find: matchEachNode((node, snapshot) => {
    const { used = 0, limit = Number.POSITIVE_INFINITY } =
      ('server' in node.pollResult && node.pollResult.server.connections) || {};
    const isRefused = whyServerRejectsClients(node) === 'maxclients' || seemsAtMaxClientsOverTls(node);
    const isAtMaxClients = isRefused || used >= limit;
    if (!isAtMaxClients && used < limit * CLIENTS_WARNING_SHARE) return undefined;
    return {
      severity: isAtMaxClients ? 'error' : 'warning',
      what: seemsAtMaxClientsOverTls(node)
        ? text('{0} closes new connections at once: it has probably reached maxclients', node.name)
        : isAtMaxClients
          ? text('{0} rejects new connections: it has reached maxclients', node.name)
          : text('{0} is close to maxclients', node.name),
      why: text(
        'At the limit, the node keeps serving connected clients, but accepts no new connections from clients, replicas or sentinels.',
      ),
      evidence: isRefused
        ? errorReplyLines(node)
        : [inferredEvidenceLine(node, `${used} connections, maxclients ${limit}`)],
      remedy: text(
        'Stop the program that leaves connections open, raise maxclients, or set “timeout” to close idle connections.',
      ),
      symptoms: [
        isRefused && symptomsOfUnresponsiveNodes([node], snapshot),
        isAtMaxClients && symptomsOfRefusingNodes([node], snapshot),
      ],
    };
  }),
});

export const busyScriptRule = defineRule({
  id: 'busy-script',
  summary: 'A server rejects all commands while it runs a script',
  severities: ['error'],
  find: matchEachNode((node, snapshot) => {
    if (whyServerRejectsClients(node) !== 'busy') return undefined;
    return {
      what: text('{0} rejects all commands: it is busy with a script or module command', node.name),
      why: text('Clients get BUSY errors until the script or command ends.'),
      evidence: errorReplyLines(node),
      remedy: text(
        'Wait, or send SCRIPT KILL or FUNCTION KILL. A script that has already written data can be stopped only with SHUTDOWN NOSAVE, which loses unsaved data.',
      ),
      symptoms: symptomsOfUnresponsiveNodes([node], snapshot),
    };
  }),
});

export const serverLoadingRule = defineRule({
  id: 'loading',
  summary: 'A server is still loading its data',
  severities: ['warning'],
  reportAfterMs: 10_000,
  waitToClearMs: 2000,
  find: matchEachNode((node, snapshot) => {
    if (node.pollResult.kind !== 'unreachable' || node.pollResult.reason !== 'loading') return undefined;
    return {
      what: text('{0} is still loading its data', node.name),
      why: text('Clients get LOADING errors until it is done.'),
      evidence: errorReplyLines(node),
      remedy: text('Wait. If you restart the node, it has to load its data again from the beginning.'),
      symptoms: symptomsOfUnresponsiveNodes([node], snapshot),
    };
  }),
});

/** Whether others have to reach a running node at its container's address, rather than over a shared loopback. */
function mustBeReachedAtContainerAddress(node: NodeSnapshot): boolean {
  const { container, pollResult, evidence } = node;
  if (node.pod) return 'server' in pollResult;
  if (!('server' in pollResult) || !container?.ip || isLoopback(container?.ip)) return false;
  const networks = networksOf(node) ?? [];
  if (networks.length === 0 || networks.includes('host')) return false;
  const replicas =
    pollResult.kind === 'data' && pollResult.replication.role === 'master'
      ? pollResult.replication.replicas
      : [];
  const sharesLoopback =
    (evidence?.sharesContainerWith ?? []).length > 0 || replicas.some(({ ip }) => isLoopback(ip));
  return !sharesLoopback || container?.publishedPort !== undefined;
}

const isBoundOnlyToLoopback = (node: NodeSnapshot): boolean =>
  isBoundToLoopbackOnly((node.evidence?.settings?.bind ?? '').split(' ')) &&
  mustBeReachedAtContainerAddress(node);

export const loopbackOnlyRule = defineRule({
  id: 'loopback-only',
  requiredInputs: ['members', 'config'],
  optionalInputs: ['container'],
  summary: 'A server listens only on the loopback address of its container',
  severities: ['error'],
  find: matchNodesWhere(isBoundOnlyToLoopback, (nodes, snapshot) => ({
    what: text('The bind setting of {0} allows only loopback connections', joinFirstThreeNames(nodes)),
    why: text('Nothing outside the container can connect, not even through a published port.'),
    evidence: evidenceOfFirstFew(nodes, (node) =>
      quotedEvidenceLine(node, `bind ${node.evidence?.settings?.bind}`),
    ),
    remedy: withRestartAdvice(text('Change the line to “bind 0.0.0.0”, and set a password.'), nodes),
    symptoms: [
      ...symptomsOfRefusingNodes(nodes, snapshot),
      { rules: ['bus-unreachable', 'not-in-cluster', 'misannounced'], onlyOnNodeIds: nodeIdsOf(nodes) },
      { rules: ['sync-fails'], onlyOnNodeIds: nodeIdsOf(replicasOfMasters(nodes, snapshot)) },
      'cut-peers',
      'cluster-never-created',
      'unreachable-redirection',
    ],
  })),
});

const doesProtectedModeBlockPeers = (node: NodeSnapshot): boolean =>
  isInProtectedMode(node) && mustBeReachedAtContainerAddress(node);

export const protectedModeRule = defineRule({
  id: 'protected-mode',
  requiredInputs: ['members', 'config'],
  optionalInputs: ['container', 'acl'],
  summary: 'A server in protected mode rejects everything outside its container',
  severities: ['error'],
  find: matchNodesWhere(doesProtectedModeBlockPeers, (nodes, snapshot) => ({
    what: text('Protected mode rejects connections to {0}', joinFirstThreeNames(nodes)),
    why: text('Without a password, protected mode accepts only clients from the same container.'),
    evidence: evidenceOfFirstFew(nodes, (node) => [
      quotedEvidenceLine(node, 'protected-mode yes'),
      inferredEvidenceLine(node, 'requirepass is not set'),
    ]),
    remedy: text('Set a password on all nodes, or set “protected-mode no”.'),
    symptoms: symptomsOfRefusingNodes(nodes, snapshot),
  })),
});

const hasNoEnabledUser = (node: NodeSnapshot): boolean =>
  refusesOurPassword(node) &&
  settingValueOf(node, 'user default') === 'off' &&
  !(['user', 'aclfile', 'include'] as const).some((name) => settingValueOf(node, name));

export const noEnabledUserRule = defineRule({
  id: 'no-user',
  requiredInputs: ['container'],
  optionalInputs: ['config'],
  summary: 'A server’s configuration lets nobody log in',
  severities: ['error'],
  find: (snapshot) =>
    combineIntoOneMatch(snapshot.nodes.filter(hasNoEnabledUser), (nodes) => ({
      what: text(
        'The configuration of {0} has “user default off” and no other user',
        joinFirstThreeNames(nodes),
      ),
      why: text('No client, replica or sentinel can log in.'),
      nodes: nodeIdsOf(nodes),
      evidence: nodes
        .slice(0, 3)
        .flatMap((node) => [settingEvidenceLine(node, 'user default'), ...errorReplyLines(node)]),
      remedy: text('Add a user or remove that line, and restart the container.'),
      symptoms: [
        ...symptomsOfUnresponsiveNodes(nodes, snapshot),
        ...symptomsOfRefusingNodes(nodes, snapshot),
      ],
    })),
});

export const noAnnouncedHostnameRule = defineRule({
  id: 'no-hostname',
  requiredInputs: ['cluster', 'config'],
  summary: 'A cluster redirects clients by host name, but a node announces none',
  severities: ['error'],
  reportAfterMs: 10_000,
  find: ({ shape, nodes }) => {
    const redirectingNode = nodes.find(
      ({ evidence }) => evidence?.settings?.['cluster-preferred-endpoint-type'] === 'hostname',
    );
    const withoutHostname = nodes.filter(({ evidence }) => evidence?.config?.announceHostname === '');
    if (shape !== 'cluster' || !redirectingNode || withoutHostname.length === 0) return [];
    return {
      subjectKey: 'cluster',
      what: text(
        'Clients are redirected by host name, but no host name is set for {0}',
        joinFirstThreeNames(withoutHostname),
      ),
      why: text('Redirections to these nodes name the host “?”, which clients cannot connect to.'),
      nodes: nodeIdsOf(withoutHostname),
      evidence: [
        quotedEvidenceLine(redirectingNode, 'cluster-preferred-endpoint-type hostname'),
        ...withoutHostname
          .slice(0, 5)
          .map((node) => quotedEvidenceLine(node, 'cluster-announce-hostname ""')),
      ],
      remedy: text(
        'Set cluster-announce-hostname on every node, or set “cluster-preferred-endpoint-type ip”.',
      ),
    };
  },
});
