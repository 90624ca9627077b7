import {
  CRASH,
  DAMAGED_AOF,
  FATAL_MESSAGES,
  type KnownMessage,
  meaningOf,
  UNRESOLVED_NAME,
} from '../../../core/logs/known-messages';
import { someNames } from '../../../core/model/node-names';
import { adviseRestart } from '../../../core/model/rules/restart-advice';
import { type EvidenceLine, evidenceLine, idsOf } from '../../../core/model/rules/rule';
import { symptomsOfAbsence, symptomsOfRefusal } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { processOf, runnerOf } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { groupBy } from '../../../core/model/util/collections';
import { boundAddresses, setting, settingLine } from '../../links/ends';
import { defineRule, type Found, type FoundOnNode, onEachNode, quoteSome } from '../define-rule';
import { logCommand, tryCommand } from '../next-step';
import { mendInPod } from '../servers/damaged-aof';

type Meaning = Omit<KnownMessage, 'pattern'>;

const DAEMONIZED: Meaning = {
  cause: text('“daemonize yes” ends the container as soon as the server starts'),
  advice: text('Set “daemonize no”.'),
};

const HOSTNAMES_OFF: Meaning = {
  cause: text('sentinels do not resolve host names by default'),
  advice: text(
    'Add “sentinel resolve-hostnames yes” to the configuration file (Redis 6.2 or later), or use an IP address.',
  ),
};

/** What the log and the configuration of a node say about its exit. */
function meaningOfExit({ evidence }: NodeSnapshot): Meaning | undefined {
  const { fatalLine = '', settings, container } = evidence ?? {};
  if (container?.exitCode === 0 && settings?.daemonize === 'yes') return DAEMONIZED;
  const known = meaningOf(fatalLine, FATAL_MESSAGES);
  const isOff = settings !== undefined && settings['sentinel resolve-hostnames'] !== 'yes';
  return known === UNRESOLVED_NAME && fatalLine.includes("'sentinel ") && isOff ? HOSTNAMES_OFF : known;
}

/** The fatal line, or else the end of the log. */
function logEvidence(node: NodeSnapshot): EvidenceLine[] {
  const { fatalLine, settings, log = [] } = node.evidence ?? {};
  const lines = fatalLine === undefined ? log.slice(-2).map(({ message }) => message) : [fatalLine];
  const set = (meaningOfExit(node)?.settings ?? []).flatMap((name) =>
    settings?.[name] ? `${name} ${settings[name]}` : [],
  );
  return [...lines, ...(set.length > 0 ? [set.join(' … ')] : [])].map((line) => evidenceLine(node, line));
}

const readLog = (node: NodeSnapshot): Text =>
  node.evidence?.log
    ? text('The end of its log shows no error with a known fix. Next, run: {0}', logCommand(node))
    : tryCommand(logCommand(node));

/** Success, and the codes for SIGINT, SIGKILL and SIGTERM. */
const STOPPED_CODES: readonly number[] = [0, 130, 137, 143];

function hasFailed(node: NodeSnapshot): boolean {
  const { state, machineIsAway } = node.container ?? {};
  if ((state !== 'exited' && state !== 'created') || machineIsAway) return false;
  return (
    !STOPPED_CODES.includes(node.evidence?.container?.exitCode ?? 0) || meaningOfExit(node) === DAEMONIZED
  );
}

export const exited = defineRule({
  id: 'exited',
  needs: ['container'],
  uses: ['log', 'config'],
  summary: 'A container exited by itself, or could not be started',
  severities: ['error'],
  repairs: ['startNodes'],
  find: (snapshot) =>
    groupBy(
      snapshot.nodes.filter(hasFailed),
      (node) => meaningOfExit(node) ?? node.evidence?.fatalLine ?? node.evidence?.container?.exitCode,
    ).map((nodes) => exitOf(nodes, snapshot)),
});

function exitOf(nodes: readonly [NodeSnapshot, ...NodeSnapshot[]], snapshot: TopologySnapshot): Found {
  const [first] = nodes;
  const { fatalLine, container, log } = first.evidence ?? {};
  const meaning = meaningOfExit(first);
  const cause = meaning?.cause ?? fatalLine;
  const start = { kind: 'startNodes', nodes: idsOf(nodes) } as const;
  const match = {
    nodes: idsOf(nodes),
    evidence: [...quoteSome(nodes, logEvidence), evidenceLine(first, `ExitCode ${container?.exitCode}`)],
  };
  if (cause === undefined)
    return {
      ...match,
      what: text('{0} exited with code {1}', someNames(nodes), container?.exitCode ?? '?'),
      why: log ? text('The end of the log names no cause.') : text('The log could not be read.'),
      remedy: start,
    };
  return {
    ...match,
    what: text('{0} exited: {1}', someNames(nodes), cause),
    brief: text('exited: {0}', cause),
    why:
      meaning === CRASH
        ? CRASH.advice
        : text('Until the cause is fixed, the server is likely to exit again each time it is started.'),
    remedy: meaning === CRASH ? start : (meaning?.advice ?? readLog(first)),
    explains: symptomsOfAbsence(nodes, snapshot),
  };
}

/** Waiting for the next attempt, or up for less than 30 s after several. */
export const isRestarting = (node: NodeSnapshot): boolean =>
  runnerOf(node)?.state === 'restarting' ||
  ((processOf(node)?.restartCount ?? 0) >= 3 &&
    ('server' in node.answer
      ? (node.answer.server.uptimeSeconds ?? Infinity) < 30
      : isNotListening(node.answer)));

const isNotListening = (answer: NodeSnapshot['answer']): boolean =>
  answer.kind === 'unreachable' && (answer.reason === 'refused' || answer.reason === 'route');

export const restarting = defineRule({
  id: 'restarting',
  needs: ['process'],
  uses: ['container', 'log', 'config'],
  summary: 'A container keeps restarting',
  severities: ['error'],
  find: onEachNode((node, snapshot) => {
    if (!isRestarting(node)) return undefined;
    const meaning = meaningOfExit(node);
    const cause = meaning?.cause ?? node.evidence?.fatalLine;
    return {
      what:
        cause === undefined
          ? text('The container of {0} keeps restarting', node.name)
          : text('The container of {0} keeps restarting: {1}', node.name, cause),
      ...(cause !== undefined && { brief: text('keeps restarting ({0})', cause) }),
      why: text(
        'Its server exits shortly after each start, so it cannot serve clients, and other nodes keep losing their connection to it.',
      ),
      evidence: [
        ...logEvidence(node),
        evidenceLine(node, runnerOf(node)?.status ?? ''),
        evidenceLine(node, `RestartCount ${processOf(node)?.restartCount ?? '?'}`),
      ],
      ...((meaning === DAMAGED_AOF && mendInPod(node, snapshot)) || {
        remedy: meaning?.advice ?? readLog(node),
      }),
      explains: symptomsOfAbsence([node], snapshot),
    };
  }),
});

/** A start script that is still waiting for something, or that outlived its server. */
export const notListening = defineRule({
  id: 'not-listening',
  needs: ['process', 'log'],
  uses: ['container', 'config'],
  summary: 'A container is running, but its server is not',
  severities: ['error'],
  afterMs: 10_000,
  settleMs: 3000,
  find: onEachNode((node, snapshot) => {
    const closed = closedBySettings(node, snapshot);
    if (closed) return closed;
    const last = node.evidence?.log?.at(-1);
    const line = node.evidence?.fatalLine ?? (last?.at === undefined ? last?.message : undefined);
    if (node.pod && node.pod.state !== 'running') return undefined;
    if (line === undefined || !isNotListening(node.answer) || isRestarting(node)) return undefined;
    const meaning = meaningOfExit(node);
    return {
      what: text('{0} accepts no connections: {1}', node.name, meaning?.cause ?? line),
      why: text('Its container is running, but its log does not show a running server.'),
      evidence: logEvidence(node),
      remedy: meaning?.advice ?? readLog(node),
      explains: [...symptomsOfAbsence([node], snapshot), { rules: ['server-down'], on: [node.id] }],
    };
  }),
});

/** A server that runs, but has no IPv4 listener. */
function closedBySettings(node: NodeSnapshot, snapshot: TopologySnapshot): FoundOnNode | undefined {
  if (!isNotListening(node.answer) || node.evidence?.fatalLine !== undefined) return undefined;
  const bound = boundAddresses(node);
  const hasNoPort = node.evidence?.settings?.port === '0' && !setting(node, 'tls-port');
  if (!hasNoPort && (bound.length === 0 || !bound.every((address) => address.includes(':'))))
    return undefined;
  return {
    what: hasNoPort
      ? text('{0} has “port 0” and no tls-port', node.name)
      : text('{0} does not listen on {1} (bind {2})', node.name, 'IPv4', bound.join(' ')),
    why: text('Clients and other nodes cannot connect to its address.'),
    evidence: [settingLine(node, hasNoPort ? 'port' : 'bind')],
    remedy: adviseRestart(
      hasNoPort
        ? text('Set port or tls-port.')
        : text('Add {0} to the bind line of {1}.', node.container?.ip ?? '127.0.0.1', node.name),
      [node],
    ),
    explains: [
      ...symptomsOfAbsence([node], snapshot),
      ...symptomsOfRefusal([node], snapshot),
      { rules: ['bus-unreachable'], on: [node.id] },
    ],
  };
}
