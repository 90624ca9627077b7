import { joinFirstThreeNames } from '../../../core/model/node-names';
import { type EvidenceLine, nodeIdsOf, quotedEvidenceLine } from '../../../core/model/rules/rule';
import { symptomsOfRefusingNodes, symptomsOfUnresponsiveNodes } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { containerStatusOf, processFactsOf } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { groupBy } from '../../../core/model/util/collections';
import { boundAddresses, settingEvidenceLine, settingValueOf } from '../../links/link-ends';
import {
  CRASH_EXPLANATION,
  DAMAGED_AOF_EXPLANATION,
  FATAL_ERROR_EXPLANATIONS,
  findLogMessageExplanation,
  type LogMessageExplanation,
  UNRESOLVED_NAME_EXPLANATION,
} from '../../logs/known-messages';
import { withRestartAdvice } from '../../restart-advice';
import {
  defineRule,
  evidenceOfFirstFew,
  matchEachNode,
  type NodeMatchDraft,
  type RuleMatchDraft,
} from '../define-rule';
import { adviseRunningCommand, showLogCommandLine } from '../next-step';
import { isInRestartLoop, isNotListening } from '../restarting';
import { repairAofInPodRemedy } from '../servers/damaged-aof';

type ExitCause = Omit<LogMessageExplanation, 'pattern'>;

const DAEMONIZED_EXIT_CAUSE: ExitCause = {
  cause: text('“daemonize yes” ends the container as soon as the server starts'),
  advice: text('Set “daemonize no”.'),
};

const HOSTNAMES_OFF_EXIT_CAUSE: ExitCause = {
  cause: text('sentinels do not resolve host names by default'),
  advice: text(
    'Add “sentinel resolve-hostnames yes” to the configuration file (Redis 6.2 or later), or use an IP address.',
  ),
};

/** The cause of a node's exit, according to its log and its configuration. */
function findExitCause({ evidence }: NodeSnapshot): ExitCause | undefined {
  const { fatalLine = '', settings, container } = evidence ?? {};
  if (container?.exitCode === 0 && settings?.daemonize === 'yes') return DAEMONIZED_EXIT_CAUSE;
  const knownCause = findLogMessageExplanation(fatalLine, FATAL_ERROR_EXPLANATIONS);
  const areHostnamesOff = settings !== undefined && settings['sentinel resolve-hostnames'] !== 'yes';
  return knownCause === UNRESOLVED_NAME_EXPLANATION && fatalLine.includes("'sentinel ") && areHostnamesOff
    ? HOSTNAMES_OFF_EXIT_CAUSE
    : knownCause;
}

/** The fatal line, or else the end of the log. */
function exitLogLines(node: NodeSnapshot): EvidenceLine[] {
  const { fatalLine, settings, log = [] } = node.evidence ?? {};
  const lines = fatalLine === undefined ? log.slice(-2).map(({ message }) => message) : [fatalLine];
  const settingLines = (findExitCause(node)?.causingSettings ?? []).flatMap((name) =>
    settings?.[name] ? `${name} ${settings[name]}` : [],
  );
  return [...lines, ...(settingLines.length > 0 ? [settingLines.join(' … ')] : [])].map((line) =>
    quotedEvidenceLine(node, line),
  );
}

const adviseReadingLog = (node: NodeSnapshot): Text =>
  node.evidence?.log
    ? text('The end of its log shows no error with a known fix. Next, run: {0}', showLogCommandLine(node))
    : adviseRunningCommand(showLogCommandLine(node));

/** Success, and the codes for SIGINT, SIGKILL and SIGTERM. */
const DELIBERATE_EXIT_CODES: readonly number[] = [0, 130, 137, 143];

function hasExitedAbnormally(node: NodeSnapshot): boolean {
  const { state, isMachineUnreachable: machineIsAway } = node.container ?? {};
  if ((state !== 'exited' && state !== 'created') || machineIsAway) return false;
  return (
    !DELIBERATE_EXIT_CODES.includes(node.evidence?.container?.exitCode ?? 0) ||
    findExitCause(node) === DAEMONIZED_EXIT_CAUSE
  );
}

export const containerExitedRule = defineRule({
  id: 'exited',
  requiredInputs: ['container'],
  optionalInputs: ['log', 'config'],
  summary: 'A container exited by itself, or could not be started',
  severities: ['error'],
  repairKinds: ['startNodes'],
  find: (snapshot) =>
    groupBy(
      snapshot.nodes.filter(hasExitedAbnormally),
      (node) => findExitCause(node) ?? node.evidence?.fatalLine ?? node.evidence?.container?.exitCode,
    ).map((nodes) => matchExit(nodes, snapshot)),
});

function matchExit(
  nodes: readonly [NodeSnapshot, ...NodeSnapshot[]],
  snapshot: TopologySnapshot,
): RuleMatchDraft {
  const [first] = nodes;
  const { fatalLine, container, log } = first.evidence ?? {};
  const exitCause = findExitCause(first);
  const cause = exitCause?.cause ?? fatalLine;
  const startRepair = { kind: 'startNodes', nodes: nodeIdsOf(nodes) } as const;
  const match = {
    nodes: nodeIdsOf(nodes),
    evidence: [
      ...evidenceOfFirstFew(nodes, exitLogLines),
      quotedEvidenceLine(first, `ExitCode ${container?.exitCode}`),
    ],
  };
  if (cause === undefined)
    return {
      ...match,
      what: text('{0} exited with code {1}', joinFirstThreeNames(nodes), container?.exitCode ?? '?'),
      why: log ? text('The end of the log names no cause.') : text('The log could not be read.'),
      remedy: startRepair,
    };
  return {
    ...match,
    what: text('{0} exited: {1}', joinFirstThreeNames(nodes), cause),
    messageWithoutNodes: text('exited: {0}', cause),
    why:
      exitCause === CRASH_EXPLANATION
        ? CRASH_EXPLANATION.advice
        : text('Until the cause is fixed, the server is likely to exit again each time it is started.'),
    remedy: exitCause === CRASH_EXPLANATION ? startRepair : (exitCause?.advice ?? adviseReadingLog(first)),
    symptoms: symptomsOfUnresponsiveNodes(nodes, snapshot),
  };
}

export const containerRestartingRule = defineRule({
  id: 'restarting',
  requiredInputs: ['process'],
  optionalInputs: ['container', 'log', 'config'],
  summary: 'A container keeps restarting',
  severities: ['error'],
  find: matchEachNode((node, snapshot) => {
    if (!isInRestartLoop(node)) return undefined;
    const exitCause = findExitCause(node);
    const cause = exitCause?.cause ?? node.evidence?.fatalLine;
    return {
      what:
        cause === undefined
          ? text('The container of {0} keeps restarting', node.name)
          : text('The container of {0} keeps restarting: {1}', node.name, cause),
      ...(cause !== undefined && { messageWithoutNodes: text('keeps restarting ({0})', cause) }),
      why: text(
        'Its server exits shortly after each start, so it cannot serve clients, and other nodes keep losing their connection to it.',
      ),
      evidence: [
        ...exitLogLines(node),
        quotedEvidenceLine(node, containerStatusOf(node)?.status ?? ''),
        quotedEvidenceLine(node, `RestartCount ${processFactsOf(node)?.restartCount ?? '?'}`),
      ],
      ...((exitCause === DAMAGED_AOF_EXPLANATION && repairAofInPodRemedy(node, snapshot)) || {
        remedy: exitCause?.advice ?? adviseReadingLog(node),
      }),
      symptoms: symptomsOfUnresponsiveNodes([node], snapshot),
    };
  }),
});

/** A start script that is still waiting for something, or that outlived its server. */
export const serverNotListeningRule = defineRule({
  id: 'not-listening',
  requiredInputs: ['process', 'log'],
  optionalInputs: ['container', 'config'],
  summary: 'A container is running, but its server is not',
  severities: ['error'],
  reportAfterMs: 10_000,
  waitToClearMs: 3000,
  find: matchEachNode((node, snapshot) => {
    const settingsMatch = matchNoIpv4Listener(node, snapshot);
    if (settingsMatch) return settingsMatch;
    const lastEntry = node.evidence?.log?.at(-1);
    const line = node.evidence?.fatalLine ?? (lastEntry?.at === undefined ? lastEntry?.message : undefined);
    if (node.pod && node.pod.state !== 'running') return undefined;
    if (line === undefined || !isNotListening(node.pollResult) || isInRestartLoop(node)) return undefined;
    const exitCause = findExitCause(node);
    return {
      what: text('{0} accepts no connections: {1}', node.name, exitCause?.cause ?? line),
      why: text('Its container is running, but its log does not show a running server.'),
      evidence: exitLogLines(node),
      remedy: exitCause?.advice ?? adviseReadingLog(node),
      symptoms: [
        ...symptomsOfUnresponsiveNodes([node], snapshot),
        { rules: ['server-down'], onlyOnNodeIds: [node.id] },
      ],
    };
  }),
});

/** A server that runs, but has no IPv4 listener. */
function matchNoIpv4Listener(node: NodeSnapshot, snapshot: TopologySnapshot): NodeMatchDraft | undefined {
  if (!isNotListening(node.pollResult) || node.evidence?.fatalLine !== undefined) return undefined;
  const bindAddresses = boundAddresses(node);
  const hasNoPort = node.evidence?.settings?.port === '0' && !settingValueOf(node, 'tls-port');
  if (!hasNoPort && (bindAddresses.length === 0 || !bindAddresses.every((address) => address.includes(':'))))
    return undefined;
  return {
    what: hasNoPort
      ? text('{0} has “port 0” and no tls-port', node.name)
      : text('{0} does not listen on {1} (bind {2})', node.name, 'IPv4', bindAddresses.join(' ')),
    why: text('Clients and other nodes cannot connect to its address.'),
    evidence: [settingEvidenceLine(node, hasNoPort ? 'port' : 'bind')],
    remedy: withRestartAdvice(
      hasNoPort
        ? text('Set port or tls-port.')
        : text('Add {0} to the bind line of {1}.', node.container?.ip ?? '127.0.0.1', node.name),
      [node],
    ),
    symptoms: [
      ...symptomsOfUnresponsiveNodes([node], snapshot),
      ...symptomsOfRefusingNodes([node], snapshot),
      { rules: ['bus-unreachable'], onlyOnNodeIds: [node.id] },
    ],
  };
}
