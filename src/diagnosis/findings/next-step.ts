import { shellCommandLine } from '../../core/model/quoting';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { hasContainerOrPod } from '../../core/model/sources';
import { joinTexts, type Text, text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import { kubectlLogsLine, redisCliInPodLine } from '../kubernetes/kubectl-lines';
import { isLoginAccepted } from '../links/handshake-checks';
import {
  isHostOfNode,
  type LinkListener,
  linkTargetListenersOf,
  type NodeLink,
  settingValueOf,
  usesTlsForLink,
} from '../links/link-ends';
import { networksOf } from '../networks';
import { redisCliNameOf } from '../repair-plans/manual-steps';
import { type ConditionalList, flattenConditionalList } from './define-rule';

// Advice for problems whose cause no rule knows: what was ruled out, and a command that shows more.

/** The `docker` command for a node's engine. */
const dockerCommandFor = ({ evidence }: NodeSnapshot): readonly string[] =>
  evidence?.cliAccess?.docker ?? ['docker'];

/** The command that starts redis-cli where a node runs, or else on this machine. */
function cliCommandFor(node: NodeSnapshot, ...execOptions: string[]): string[] {
  const { container, pod } = node;
  if (container)
    return [...dockerCommandFor(node), 'exec', ...execOptions, container.name, redisCliNameOf(node)];
  if (!pod) return ['redis-cli'];
  return [...pod.kubectl, 'exec', ...execOptions, pod.name, '-c', pod.container, '--', redisCliNameOf(node)];
}

const tlsOptions = ({ tls, evidence }: NodeSnapshot): string[] =>
  tls || evidence?.settings?.port === '0' ? ['--tls', '--insecure'] : [];

/**
 * A shell line that sends a command to a node in the way that we reach it, and asks for the password if one is needed.
 */
export function redisCliLineFor(node: NodeSnapshot, ...command: string[]): string {
  const { cliAccess: client, authRules: access } = node.evidence ?? {};
  const asksForPassword = client?.needsPassword === true || (access?.defaultUserAccess ?? 'open') !== 'open';
  if (node.pod && client?.passwordInPod)
    return `${redisCliInPodLine(node.pod, node, [redisCliNameOf(node)])} ${shellCommandLine(...command)}`;
  const hostArgs = hasContainerOrPod(node) ? [] : ['-h', hostOf(node) ?? node.name];
  return shellCommandLine(
    ...cliCommandFor(node, ...(asksForPassword ? ['-it'] : [])),
    ...(client?.redisCliOptions ?? [...hostArgs, '-p', String(node.port), ...tlsOptions(node)]),
    ...(asksForPassword ? ['--askpass'] : []),
    ...command,
  );
}

/** Shows the end of a node's log or, without a container, where that is. */
export const showLogCommandLine = (node: NodeSnapshot): string =>
  node.container
    ? shellCommandLine(...dockerCommandFor(node), 'logs', '--tail', '50', node.container.name)
    : node.pod
      ? kubectlLogsLine(node.pod, ...(node.pod.state === 'restarting' ? ['--previous'] : []))
      : redisCliLineFor(node, 'CONFIG', 'GET', 'logfile');

/** @param ruledOut only what was really checked */
export function adviseNextStep(ruledOut: ConditionalList<Text>, next: Text): Text {
  const list = joinTexts(flattenConditionalList(ruledOut), ', ');
  return list ? text('Ruled out: {0}. {1}', list, next) : next;
}

export const adviseRunningCommand = (command: string): Text => text('Next, run: {0}', command);

/** The options with which redis-cli makes the same handshake as a node does; undefined if it is not known to use TLS. */
function handshakeOptions(link: NodeLink): string[] | undefined {
  const { from } = link;
  if (!usesTlsForLink(from, link)) return undefined;
  const settingPrefix = settingValueOf(from, 'tls-client-cert-file') ? 'tls-client' : 'tls';
  const files = [
    ['--cacert', 'tls-ca-cert-file'],
    ['--cacertdir', 'tls-ca-cert-dir'],
    ['--cert', `${settingPrefix}-cert-file`],
    ['--key', `${settingPrefix}-key-file`],
  ] as const;
  const dir = settingValueOf(from, 'dir');
  return [
    '--tls',
    ...files.flatMap(([option, name]) => {
      const path = settingValueOf(from, name);
      return path ? [option, dir && !path.startsWith('/') ? `${dir}/${path}` : path] : [];
    }),
  ];
}

/** Advice for a link that is down although `findLinkMismatch` finds no mismatch. */
export function adviseOnUnexplainedLink(link: NodeLink): Text {
  const { from, to, dialedAddress: dialed } = link;
  const { host, port } = dialed ?? { host: hostOf(to) ?? to.name, port: to.port };
  const tls = handshakeOptions(link) ?? tlsOptions(to);
  const pingCommandLine = shellCommandLine(
    ...cliCommandFor(from),
    '-h',
    host,
    '-p',
    String(port),
    ...tls,
    'PING',
  );
  const next = hasContainerOrPod(from)
    ? adviseRunningCommand(pingCommandLine)
    : text('Next, run this on the machine of {0}: {1}', from.name, pingCommandLine);
  return adviseNextStep(
    ruledOutCausesOf(link),
    tls.length > 0
      ? text('Whether the nodes accept each other’s certificates was not checked. {0}', next)
      : next,
  );
}

/** The files that a configuration includes are not read. */
const wereAllSettingsRead = (node: NodeSnapshot): boolean =>
  node.evidence?.settings !== undefined &&
  (node.evidence.config !== undefined || !settingValueOf(node, 'include'));

/**
 * The listener at the address that `from` has dialed. A host other than the target's own may map its ports, or be
 * another server.
 */
function dialedListener(link: NodeLink): LinkListener | undefined {
  const { to, dialedAddress: dialed } = link;
  return dialed && isHostOfNode(to, dialed.host) && wereAllSettingsRead(to)
    ? linkTargetListenersOf(link).find(({ port }) => port === dialed.port)
    : undefined;
}

/** Only a replica's log is searched for errors of its link. Lines without a time are not the server's. */
const hasCleanLog = ({ kind, from: { evidence } }: NodeLink): boolean =>
  kind === 'replication' &&
  evidence?.log?.some(({ at }) => at !== undefined) === true &&
  evidence.linkError === undefined;

/** The settings may be right, while a connection from before their change is still not logged in. */
const hasRecentLoginErrors = ({ evidence }: NodeSnapshot): boolean =>
  Object.keys(evidence?.newErrorCounts ?? {}).some((name) => /NOAUTH|WRONGPASS/.test(name));

/**
 * The causes that cannot explain why a link is down. It is not enough that `findLinkMismatch` finds no mismatch,
 * because it also finds none in settings that it cannot see.
 */
function ruledOutCausesOf(link: NodeLink): ConditionalList<Text> {
  const { from, to } = link;
  const listener = dialedListener(link);
  return [
    networksOf(from)?.some((name) => networksOf(to)?.includes(name)) && text('separate networks'),
    listener && text('a wrong port'),
    listener &&
      wereAllSettingsRead(from) &&
      listener.isTls === usesTlsForLink(from, link) &&
      text('TLS on only one side'),
    wereAllSettingsRead(from) && isLoginAccepted(link) && !hasRecentLoginErrors(to) && text('the login'),
    hasCleanLog(link) && text('known errors in the log'),
  ];
}
