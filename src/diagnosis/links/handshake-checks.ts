// Checks of whether the target of a connection accepts it.

import { mountBlockingRewrite } from '../../core/model/config/data-files';
import { serverSupports } from '../../core/model/images/server-capabilities';
import { serverVersionOf } from '../../core/model/images/server-version';
import {
  describeAuthRules,
  findLoginProblem,
  type MaskedLogin,
  type ServerAuthRules,
} from '../../core/model/observed/evidence/auth-rules';
import { hasDownFlag } from '../../core/model/poll-results/peer-reports';
import { inferredEvidenceLine } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { sentinelViewsOf } from '../../core/model/topology';
import { DISABLE_BUS_PROTECTION_LINE } from '../../topologies/server-config/cluster-bus';
import { latestLogEntries } from '../logs/log-causes';
import { aclRefusalEvidenceLine, recentAclRefusals } from '../recent-refusals';
import { withRestartAdvice } from '../restart-advice';
import {
  haveSeparateLoopbacks,
  isHostOfNode,
  type LinkMismatch,
  linkTargetListenersOf,
  type NodeLink,
  settingEvidenceLine,
  settingValueOf,
  tlsDirectiveOf,
  usesTlsForLink,
} from './link-ends';

export function findClusterModeMismatch({ kind, to }: NodeLink): LinkMismatch | undefined {
  if (kind !== 'bus' || settingValueOf(to, 'cluster-enabled') !== 'no') return undefined;
  const serverVersion = 'server' in to.pollResult ? serverVersionOf(to.pollResult.server) : undefined;
  const isBusProtected =
    serverVersion &&
    serverSupports(serverVersion, 'clusterBusProtectedMode') &&
    settingValueOf(to, 'tls-cluster') !== 'yes';
  return {
    aspect: 'mode',
    cause: text('the target node is not in cluster mode (cluster-enabled no)'),
    evidence: [settingEvidenceLine(to, 'cluster-enabled')],
    remedy: withRestartAdvice(
      isBusProtected
        ? text('Set “{0}” and “{1}” on {2}.', 'cluster-enabled yes', DISABLE_BUS_PROTECTION_LINE, to.name)
        : text('Set “{0}” on {1}.', 'cluster-enabled yes', to.name),
      [to],
    ),
  };
}

export function findTlsMismatch(link: NodeLink): LinkMismatch | undefined {
  const { kind, from, to, dialedAddress: dialed } = link;
  const isTls = usesTlsForLink(from, link);
  const listeners = linkTargetListenersOf(link);
  const listener =
    listeners.find(({ port }) => port === dialed?.port) ??
    listeners.find((one) => one.isTls === isTls) ??
    listeners[0];
  if (isTls === undefined || !listener) return undefined;
  if (listener.isTls === isTls) return isTls ? findTlsProtocolMismatch(link) : undefined;
  const directive = tlsDirectiveOf(link);
  const evidence = [
    settingEvidenceLine(from, directive),
    settingEvidenceLine(to, kind === 'bus' ? directive : 'tls-port'),
  ];
  if (kind === 'bus' || !isTls) {
    const [plainNode, tlsNode] = isTls ? [to, from] : [from, to];
    return {
      aspect: 'tls',
      cause: text('{0} uses TLS, but {1} lacks “{2} yes”', tlsNode.name, plainNode.name, directive),
      evidence,
      remedy: withRestartAdvice(text('Set “{0}” on {1}.', `${directive} yes`, plainNode.name), [plainNode]),
    };
  }
  return {
    aspect: 'tls',
    cause: text(
      'the connection uses TLS (tls-replication yes), but port {0} is not a tls-port',
      listener.port,
    ),
    evidence,
    remedy:
      listeners.length > 1
        ? text('Use the tls-port of {0}, or set “tls-replication no”.', to.name)
        : withRestartAdvice(
            text('Give {0} a TLS port: set “tls-port {1}” and “port 0”.', to.name, listener.port),
            [to],
          ),
  };
}

/** The servers' default. OpenSSL 3 refuses older versions, even if both ends allow them. */
const TLS_PROTOCOLS = ['tlsv1.2', 'tlsv1.3'];

function findTlsProtocolMismatch({ from, to }: NodeLink): LinkMismatch | undefined {
  const allows = (node: NodeSnapshot, protocol: string): boolean =>
    settingValueOf(node, 'tls-protocols')?.toLowerCase().includes(protocol) ?? true;
  if (TLS_PROTOCOLS.some((protocol) => allows(from, protocol) && allows(to, protocol))) return undefined;
  return {
    aspect: 'tls',
    cause: text('the nodes have no supported TLS version in common (tls-protocols)'),
    evidence: [from, to].map((node) => settingEvidenceLine(node, 'tls-protocols')),
    remedy: text('Remove tls-protocols, or allow TLSv1.2 and TLSv1.3 on every node.'),
  };
}

/** A node that connects to another presents its server certificate, unless it has a second one for that. */
export function findCertificatePurposeMismatch(link: NodeLink): LinkMismatch | undefined {
  const { kind, from, to } = link;
  if (kind === 'redirection' || !usesTlsForLink(from, link) || !from.evidence?.isCertificateForServersOnly)
    return undefined;
  if (
    settingValueOf(from, 'tls-client-cert-file') ||
    settingValueOf(from, 'include') ||
    !to.evidence?.settings
  )
    return undefined;
  // The cluster bus always verifies certificates, and “optional” verifies those that it is shown.
  if (kind !== 'bus' && settingValueOf(to, 'tls-auth-clients') === 'no') return undefined;
  return {
    aspect: 'tls',
    cause: text(
      'the certificate of {0} is for servers only, so it is rejected when that node connects as a client',
      from.name,
    ),
    evidence: [
      inferredEvidenceLine(from, 'the extendedKeyUsage of its tls-cert-file lacks clientAuth'),
      settingEvidenceLine(from, 'tls-client-cert-file'),
      ...(kind === 'bus' ? [] : [settingEvidenceLine(to, 'tls-auth-clients')]),
    ],
    remedy: text(
      'On every node, use a certificate for both serverAuth and clientAuth, or set tls-client-cert-file and tls-client-key-file to one for clients.',
    ),
  };
}

const CERTIFICATE_ERROR_PATTERN =
  /certificate verify failed|unknown ca|bad certificate|unsupported certificate|certificate expired/i;

const showsCertificateError = ({ pollResult, evidence }: NodeSnapshot): boolean =>
  (pollResult.kind === 'unreachable' && pollResult.reason === 'trust') ||
  latestLogEntries(evidence?.log ?? [], 5000).some(({ message }) => CERTIFICATE_ERROR_PATTERN.test(message));

/** Equal paths may hold different certificates, so only a failed handshake shows this. */
export function findCertificateTrustMismatch(link: NodeLink): LinkMismatch | undefined {
  const ends = [link.from, link.to];
  if (!usesTlsForLink(link.from, link) || !ends.some(showsCertificateError)) return undefined;
  return {
    aspect: 'tls',
    cause: text('a certificate is rejected in the TLS handshake'),
    evidence: (['tls-ca-cert-file', 'tls-cert-file'] as const).flatMap((name) =>
      ends.map((node) => settingEvidenceLine(node, name)),
    ),
    remedy: text(
      'Check that each node’s certificate is valid, also for clients (clientAuth), and is signed by a CA in the other node’s tls-ca-cert-file.',
    ),
  };
}

/** A server that does not let us in cannot list its users, but its file may show that `default` is off. */
const authRulesOf = (node: NodeSnapshot): ServerAuthRules | undefined =>
  node.evidence?.config?.authRules ??
  node.evidence?.authRules ??
  (settingValueOf(node, 'user default') === 'off'
    ? { defaultUserAccess: 'closed', users: undefined }
    : undefined);

export function isInProtectedMode(node: NodeSnapshot): boolean {
  const { pollResult } = node;
  if (
    !('server' in pollResult) ||
    settingValueOf(node, 'protected-mode') !== 'yes' ||
    authRulesOf(node)?.defaultUserAccess !== 'open'
  )
    return false;
  return serverSupports(pollResult.server, 'protectedModeDespiteBind') || !settingValueOf(node, 'bind');
}

export function findProtectedModeMismatch({ kind, from, to }: NodeLink): LinkMismatch | undefined {
  if (kind === 'bus' || !isInProtectedMode(to) || !haveSeparateLoopbacks(from, to)) return undefined;
  return {
    aspect: 'protectedMode',
    cause: text('the target node has “protected-mode yes” and no password'),
    evidence: [settingEvidenceLine(to, 'protected-mode')],
    remedy: text('Set a password on all nodes, or set “protected-mode no”.'),
  };
}

interface LinkCredentials {
  readonly login: MaskedLogin | undefined;
  readonly user: string;
  readonly password: string;
}

/** Undefined if they are unknown, or the link needs none. */
function credentialsOf({ kind, from }: NodeLink): LinkCredentials | undefined {
  if (kind === 'bus' || kind === 'redirection') return undefined;
  if (kind === 'replication') {
    const config = from.evidence?.config;
    return config && { login: config.masterLogin, user: 'masteruser', password: 'masterauth' };
  }
  const file = from.evidence?.sentinelConfigFile;
  if (!file) return undefined;
  if (kind === 'voting')
    return { login: file.peerLogin, user: 'sentinel-user', password: 'sentinel-pass or requirepass' };
  const [view] = sentinelViewsOf(from);
  // What SENTINEL SET changes never reaches such a file, so the master's answers count for more.
  if (mountBlockingRewrite(from, file.path) && view?.masterRunId && !hasDownFlag(view.flags))
    return undefined;
  return {
    login: file.logins.find(({ name }) => name === (view?.masterName ?? '')),
    user: 'auth-user',
    password: 'auth-pass',
  };
}

export const SAME_PASSWORD_ADVICE = text(
  'Set the same requirepass and masterauth on every node, or remove both settings from every node.',
);

/** Needs no attempt, so it also judges the links that a failover would create. */
export function findLoginMismatch(link: NodeLink): LinkMismatch | undefined {
  const { kind, from, to } = link;
  const credentials = credentialsOf(link);
  const access = credentials && authRulesOf(to);
  if (!credentials || !access) return undefined;
  const { login, user, password } = credentials;
  const isOpen = access.defaultUserAccess === 'open';
  // A sentinel ignores a rejected login, so it works anyway if the server lets everyone in. A replica gives up.
  if (isOpen && kind !== 'replication') return undefined;
  const aspect =
    isOpen && login && login.user === undefined ? 'unwantedPassword' : findLoginProblem(access, login);
  if (!aspect) return undefined;
  const description = {
    noPassword: `${password} is not set`,
    unwantedPassword: `${password} is set`,
    noName: `${password} is set, but ${user} is not`,
    unknownName: `${user} is ${login?.user}`,
    wrongPassword: `${password} is not the password of ${login?.user ?? 'default'} on ${to.name}`,
  }[aspect];
  const passwordOwner = access.passwordFingerprints?.find(
    ({ fingerprint }) => fingerprint === login?.passwordFingerprint,
  )?.user;
  const unnamedUser = login?.user === undefined && passwordOwner !== 'default' ? passwordOwner : undefined;
  const faultDescription = unnamedUser
    ? `${password} is the password of ${unnamedUser}, but ${user} is not set`
    : description;
  const evidence = [
    inferredEvidenceLine(from, faultDescription),
    inferredEvidenceLine(to, describeAuthRules(access)),
  ];
  const cause =
    aspect === 'unwantedPassword'
      ? text('the replica sends a password, but the master has none')
      : text('the credentials that the target node requires are missing or wrong');
  if (kind === 'replication') {
    const remedy = { kind: 'setMasterPassword', nodes: [from.id] } as const;
    return { aspect, cause, evidence, userMissingFromAuth: unnamedUser, remedy };
  }
  const remedy =
    kind === 'voting'
      ? text('Use the same requirepass on all sentinels, or set sentinel-user and sentinel-pass on each.')
      : SAME_PASSWORD_ADVICE;
  return { aspect, cause, evidence, remedy };
}

/** Whether the target is known to let the other end in. Passwords that could not be compared prove nothing. */
export function isLoginAccepted(link: NodeLink): boolean {
  const credentials = credentialsOf(link);
  const access = authRulesOf(link.to);
  if (!credentials || !access || findLoginMismatch(link)) return false;
  const { login } = credentials;
  if (access.defaultUserAccess === 'open' && (!login || link.kind !== 'replication')) return true;
  return (access.passwordFingerprints ?? []).some(
    ({ user, fingerprint }) =>
      user === (login?.user ?? 'default') && fingerprint === login?.passwordFingerprint,
  );
}

/**
 * Finds a failed login that the target of the link has recorded, for credentials that cannot be read, as when servers
 * are watched by address.
 */
export function findLoginFailureInAclLog(
  link: NodeLink,
  { nodes }: TopologySnapshot,
): LinkMismatch | undefined {
  const { kind, from, to, dialedAddress: dialed } = link;
  if (!dialed || kind === 'bus' || kind === 'redirection' || credentialsOf(link)) return undefined;
  // A sentinel ignores a rejected login if the server lets everyone in.
  if (kind !== 'replication' && authRulesOf(to)?.defaultUserAccess === 'open') return undefined;
  // Failed logins with the same user name share an entry, which has the address of the latest.
  const suspects =
    kind === 'replication' ? [from] : nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');
  const entry = recentAclRefusals(to).find(
    // A replica tries again every second.
    ({ reason, host, ageSeconds }) =>
      reason === 'auth' &&
      suspects.some((node) => isHostOfNode(node, host)) &&
      (kind !== 'replication' || ageSeconds < 2),
  );
  if (!entry) return undefined;
  // A sentinel has one login for a master and its replicas. Changing it would lock the sentinel out of the master.
  const view =
    kind === 'monitoring' && from.pollResult.kind === 'sentinel' ? from.pollResult.masterViews[0] : undefined;
  if (view && !hasDownFlag(view.flags))
    return {
      aspect: 'wrongPassword',
      cause: text('that node rejects the login that its master accepts'),
      evidence: [aclRefusalEvidenceLine(to, entry)],
      remedy: text('Give {0} the same requirepass and users as its master.', to.name),
    };
  const directives = {
    replication: 'masteruser, masterauth',
    monitoring: 'sentinel auth-user, sentinel auth-pass',
    voting: 'sentinel sentinel-user, sentinel sentinel-pass',
  }[kind];
  return {
    aspect: 'wrongPassword',
    cause: text('that node rejects the user name or password that it is sent'),
    evidence: [aclRefusalEvidenceLine(to, entry)],
    remedy: text('Correct the login settings on {0} ({1}).', from.name, directives),
  };
}
