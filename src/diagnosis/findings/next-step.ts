import { shellLine } from '../../core/model/quoting';
import { networksOf } from '../../core/model/rules/networks';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { isListed } from '../../core/model/sources';
import { joinTexts, type Text, text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import { logLine, podClientLine } from '../kubernetes/kubectl-lines';
import { isOwnHost, type Link, type Listener, listenersOf, setting, usesTls } from '../links/ends';
import { isLoginAccepted } from '../links/handshake';
import { clientProgram } from '../repair/plans/by-hand';
import { type Conditional, thatApply } from './define-rule';

// For problems whose cause no rule knows: what was ruled out, and a command that shows more.

/** The `docker` command for a node's engine. */
const dockerFor = ({ evidence }: NodeSnapshot): readonly string[] => evidence?.client?.docker ?? ['docker'];

/** redis-cli where a node runs, or else on this machine. */
function clientOn(node: NodeSnapshot, ...execOptions: string[]): string[] {
  const { container, pod } = node;
  if (container) return [...dockerFor(node), 'exec', ...execOptions, container.name, clientProgram(node)];
  if (!pod) return ['redis-cli'];
  return [...pod.kubectl, 'exec', ...execOptions, pod.name, '-c', pod.container, '--', clientProgram(node)];
}

const tlsOptions = ({ tls, evidence }: NodeSnapshot): string[] =>
  tls || evidence?.settings?.port === '0' ? ['--tls', '--insecure'] : [];

/** Sends a command to a node in the way that we reach it, and asks for the password if it needs one. */
export function commandOn(node: NodeSnapshot, ...command: string[]): string {
  const { client, access } = node.evidence ?? {};
  const asks = client?.needsPassword === true || (access?.unnamed ?? 'open') !== 'open';
  if (node.pod && client?.passwordInPod)
    return `${podClientLine(node.pod, node, [clientProgram(node)])} ${shellLine(...command)}`;
  const host = isListed(node) ? [] : ['-h', hostOf(node) ?? node.name];
  return shellLine(
    ...clientOn(node, ...(asks ? ['-it'] : [])),
    ...(client?.options ?? [...host, '-p', String(node.port), ...tlsOptions(node)]),
    ...(asks ? ['--askpass'] : []),
    ...command,
  );
}

/** Shows the end of a node's log or, without a container, where that is. */
export const logCommand = (node: NodeSnapshot): string =>
  node.container
    ? shellLine(...dockerFor(node), 'logs', '--tail', '50', node.container.name)
    : node.pod
      ? logLine(node.pod, ...(node.pod.state === 'restarting' ? ['--previous'] : []))
      : commandOn(node, 'CONFIG', 'GET', 'logfile');

/** @param ruledOut only what was really checked */
export function nextStep(ruledOut: Conditional<Text>, next: Text): Text {
  const list = joinTexts(thatApply(ruledOut), ', ');
  return list ? text('Ruled out: {0}. {1}', list, next) : next;
}

export const tryCommand = (command: string): Text => text('Next, run: {0}', command);

/** The options with which redis-cli makes the same handshake as a node does; undefined if it is not known to use TLS. */
function handshakeOptions(link: Link): string[] | undefined {
  const { from } = link;
  if (!usesTls(from, link)) return undefined;
  const as = setting(from, 'tls-client-cert-file') ? 'tls-client' : 'tls';
  const files = [
    ['--cacert', 'tls-ca-cert-file'],
    ['--cacertdir', 'tls-ca-cert-dir'],
    ['--cert', `${as}-cert-file`],
    ['--key', `${as}-key-file`],
  ] as const;
  const dir = setting(from, 'dir');
  return [
    '--tls',
    ...files.flatMap(([option, name]) => {
      const path = setting(from, name);
      return path ? [option, dir && !path.startsWith('/') ? `${dir}/${path}` : path] : [];
    }),
  ];
}

/** For a link that is down although `checkLink` finds no mismatch. */
export function unexplainedLink(link: Link): Text {
  const { from, to, dialed } = link;
  const { host, port } = dialed ?? { host: hostOf(to) ?? to.name, port: to.port };
  const tls = handshakeOptions(link) ?? tlsOptions(to);
  const ping = shellLine(...clientOn(from), '-h', host, '-p', String(port), ...tls, 'PING');
  const next = isListed(from)
    ? tryCommand(ping)
    : text('Next, run this on the machine of {0}: {1}', from.name, ping);
  return nextStep(
    ruledOutFor(link),
    tls.length > 0
      ? text('Whether the nodes accept each other’s certificates was not checked. {0}', next)
      : next,
  );
}

/** The files that a configuration includes are not read. */
const hasAllSettings = (node: NodeSnapshot): boolean =>
  node.evidence?.settings !== undefined && (node.evidence.config !== undefined || !setting(node, 'include'));

/** What listens where `from` has tried. Any other host may map its ports, or be another server. */
function dialedListener(link: Link): Listener | undefined {
  const { to, dialed } = link;
  return dialed && isOwnHost(to, dialed.host) && hasAllSettings(to)
    ? listenersOf(link).find(({ port }) => port === dialed.port)
    : undefined;
}

/** Only a replica's log is searched for errors of its link. Lines without a time are not the server's. */
const hasCleanLog = ({ kind, from: { evidence } }: Link): boolean =>
  kind === 'replication' &&
  evidence?.log?.some(({ at }) => at !== undefined) === true &&
  evidence.linkError === undefined;

/** The settings may be right, while a connection from before their change is still not logged in. */
const refusesLogins = ({ evidence }: NodeSnapshot): boolean =>
  Object.keys(evidence?.newErrors ?? {}).some((name) => /NOAUTH|WRONGPASS/.test(name));

/** What cannot be why a link is down. That `checkLink` finds no mismatch is not enough: it finds none in what it cannot see. */
function ruledOutFor(link: Link): Conditional<Text> {
  const { from, to } = link;
  const listener = dialedListener(link);
  return [
    networksOf(from)?.some((name) => networksOf(to)?.includes(name)) && text('separate networks'),
    listener && text('a wrong port'),
    listener &&
      hasAllSettings(from) &&
      listener.isTls === usesTls(from, link) &&
      text('TLS on only one side'),
    hasAllSettings(from) && isLoginAccepted(link) && !refusesLogins(to) && text('the login'),
    hasCleanLog(link) && text('known errors in the log'),
  ];
}
