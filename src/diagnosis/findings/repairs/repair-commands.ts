import { backupNotice } from '../../../core/model/copies/compare-replies';
import { configWord, shellLine, shellWord } from '../../../core/model/quoting';
import { advise, type Repair } from '../../../core/model/rules/remedy';
import { repairText } from '../../../core/model/rules/repair-text';
import type { Finding } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, type TextArg, text } from '../../../core/model/text';
import { addressOf, mastersOf, observedRole } from '../../../core/model/topology';
import { type UserAction, userAction } from '../../../core/model/user-actions';
import { REWRITE } from '../../../topologies/failover/failover-plan';
import { fetchPassword, podClientLine, whatUndoes } from '../../kubernetes/kubectl-lines';
import { ASK_FOR_LOGIN, askFor, clientProgram } from '../../repair/plans/by-hand';
import { planRepair } from '../../repair/plans/plan-repair';
import type { RepairPlan } from '../../repair/plans/repair-plan';
import { PASSWORD, type RepairStep } from '../../repair/plans/repair-step';
import type { KeyCounts } from '../../repair/plans/settle-slots';
import { tryCommand } from '../next-step';

/** The options with which redis-cli reaches a node from this machine. */
export type ClientOptions = (nodeId: string) => readonly string[];

const GOSSIP_MS = 5000;

const OPEN_SLOT = 'CLUSTER SETSLOT slot IMPORTING owner-id';

/** Turns the repair of a finding into advice, with the commands that the user can run. */
export function asCommands(finding: Finding, topology: TopologySnapshot, optionsOf: ClientOptions): Finding {
  const { withheld: _, remedy, ...rest } = finding;
  const { advice, commands = finding.commands }: Advised =
    remedy.kind === 'advice' ? { advice: remedy.text } : adviceFor(remedy.repair, topology, optionsOf);
  const said = withoutOwnActions(advice);
  const advised = { ...rest, remedy: advise(said), ...(commands && { commands }) };
  const warning = !finding.causedBy && whatUndoes(commands ?? [], topology);
  if (!warning) return advised;
  // The advice of a refusal ends by leading up to its commands.
  const both = remedy.kind === 'advice' ? joinTexts([warning, said], ' ') : joinTexts([said, warning], ' ');
  return { ...advised, remedy: advise(both) };
}

/** Our own actions refuse servers that we only read. */
const INSTEAD: Partial<Record<UserAction, TextArg>> = {
  failover: '“REPLICAOF NO ONE”',
  repair: userAction('showStatus'),
};

const withoutOwnActions = (said: Text): Text => ({
  ...said,
  args: said.args.map((arg) =>
    typeof arg === 'object' ? (INSTEAD[arg.action as UserAction] ?? withoutOwnActions(arg)) : arg,
  ),
});

interface Advised {
  readonly advice: Text;
  readonly commands?: readonly string[];
}

function adviceFor(repair: Repair, topology: TopologySnapshot, optionsOf: ClientOptions): Advised {
  const said = startFirst(repair, topology) ?? repairText(repair, topology.nodes);
  // Sentinels would undo a change of roles that goes behind their backs.
  if (topology.maybeSentinels && ['takeOver', 'repoint'].includes(repair.kind)) return { advice: said };
  const planned = planRepair(repair, topology, keyCounts(topology));
  const plan =
    planned.kind === 'choose' ? planned.ways.find(({ name }) => name === planned.preferred)?.plan : planned;
  if (plan?.kind === 'cannot') return { advice: plan.why };
  const steps = plan?.steps.map((step) => linesOf(step, topology, optionsOf)) ?? [undefined];
  // Who gets a slot depends on who has its keys.
  const isGuess =
    'slots' in repair &&
    topology.nodes.some(({ intended, evidence }) => intended === 'master' && !evidence?.strayKeys);
  // Half of a repair can do harm.
  if (!plan || isGuess || needsComparison(plan) || !steps.every((lines) => lines !== undefined))
    return { advice: joinTexts([said, ...slotAdvice(repair, topology)], ' ') };
  const costs = joinTexts(plan.givesUp.map(withoutBackup), '; ');
  return {
    advice: joinTexts([said, ...(costs ? [costs] : [])], ' '),
    commands: [...questionsFor(steps.flat(), topology), ...steps.flat()],
  };
}

/**
 * Where two masters have keys of a slot, `redis-cli --cluster fix` names an owner before it moves them, and the former
 * owner then deletes its own.
 */
function slotAdvice(repair: Repair, topology: TopologySnapshot): Text[] {
  const notFix = text('Do not use “{0}”, which can delete some of these keys.', 'redis-cli --cluster fix');
  if (repair.kind === 'closeSlots')
    return [
      text(
        'List the keys of each slot with CLUSTER GETKEYSINSLOT, and MIGRATE them to the importing master. When none is left, run “{0}” on that master, and then on the others.',
        'CLUSTER SETSLOT slot NODE importer-id',
      ),
      notFix,
    ];
  if (repair.kind === 'returnKeys')
    return [
      text('On the master that has the keys, open each slot with “{0}”.', OPEN_SLOT),
      text('MIGRATE its keys to the owner, and close it with “{0}”.', 'CLUSTER SETSLOT slot STABLE'),
      notFix,
    ];
  if (!('slots' in repair)) return [];
  const first = topology.nodes.find(observedRole);
  const tool = `--cluster fix ${(first && addressOf(first)) ?? 'HOST:PORT'}`;
  return [
    text('Save a copy of every master’s data first, because the next command can delete keys.'),
    first?.pod
      ? tryCommand(`${podClientLine(first.pod, first, [clientProgram(first)], true)} ${tool}`)
      : text('Run “{0}” on a machine that can reach all nodes.', `redis-cli ${tool}`),
  ];
}

/** A master that comes back loses no write, whereas a promotion may. */
function startFirst({ kind }: Repair, { shape, nodes }: TopologySnapshot): Text | undefined {
  const lost = nodes.find(({ intended, answer }) => intended === 'master' && answer.kind === 'unreachable');
  return kind === 'takeOver' && shape !== 'sentinel' && lost && !lost.pod
    ? text(
        'Start {0} again only if it saves its data to disk, because a master that starts empty erases the data of its replicas. Otherwise, promote a replica.',
        lost.name,
      )
    : undefined;
}

const hasPassword = ({ nodes }: TopologySnapshot): boolean =>
  nodes.some(({ evidence }) => evidence?.access && evidence.access.unnamed !== 'open');

/** The lines that ask for the passwords which commands need. */
const questionsFor = (lines: readonly string[], topology: TopologySnapshot): string[] => [
  ...(topology.nodes.some(({ evidence }) => evidence?.client?.needsPassword) ? [ASK_FOR_LOGIN] : []),
  ...(lines.some((line) => line.startsWith(HAS_PASSWORD))
    ? [fetchPassword('PASSWORD', mastersOf(topology)) ?? askFor('PASSWORD', 'Password of the master')]
    : []),
];

const HAS_PASSWORD = 'test -n "$PASSWORD"';

/** A plan's promise to compare and back up data, which commands cannot keep. */
const isBackupNotice = ({ key }: Text): boolean => key === backupNotice([''])[0]?.key;

const withoutBackup = (said: Text): Text =>
  isBackupNotice(said) ? text('This overwrites the data of {0}: save a copy first.', ...said.args) : said;

/** Whether only comparing the keys would show that the right copy survives. */
const needsComparison = ({ overwrites = [], steps, givesUp }: RepairPlan): boolean =>
  overwrites.some(({ needsConsent }) => needsConsent) ||
  (steps.some(({ kind }) => kind === 'takeOver') && givesUp.some(isBackupNotice));

const keyCounts = ({ nodes }: TopologySnapshot): KeyCounts =>
  new Map(
    nodes.map(({ id, evidence }) => [
      id,
      new Map(evidence?.strayKeys?.map(({ slot, keys }) => [slot, keys])),
    ]),
  );

/** Undefined for a step that takes more than sending commands. */
function linesOf(
  step: RepairStep,
  topology: TopologySnapshot,
  optionsOf: ClientOptions,
): string[] | undefined {
  const { shape, nodes } = topology;
  const client = (id: string, readsInput = false): string => {
    const node = nodes.find((one) => one.id === id);
    return node?.pod
      ? podClientLine(node.pod, node, [clientProgram(node)], readsInput)
      : shellLine('redis-cli', ...optionsOf(id));
  };
  const cli = client(step.node.id);
  const reading = client(step.node.id, true);
  if (step.kind === 'takeOver' && shape !== 'sentinel') {
    // A master that we merely cannot reach may still be serving clients.
    const isAccountedFor = ({ answer }: NodeSnapshot): boolean =>
      answer.kind === 'data' || (answer.kind === 'unreachable' && answer.reason === 'refused');
    if (!nodes.every(isAccountedFor)) return undefined;
    if (shape === 'cluster') {
      const promotion = step.shown.find((command) => command.startsWith('CLUSTER FAILOVER'));
      return promotion === undefined ? undefined : [`${cli} ${promotion}`];
    }
    if (step.node.ip === '') return undefined;
    const others = nodes.filter(({ id, answer }) => id !== step.node.id && answer.kind === 'data');
    const follow = `REPLICAOF ${shellWord(step.node.ip)} ${step.node.port}`;
    return [`${cli} REPLICAOF NO ONE`, ...others.map(({ id }) => `${client(id)} ${follow}`)];
  }
  if (step.kind !== 'command') return undefined;
  // CONFIG REWRITE would make every temporary setting permanent.
  const commands = [...step.commands, ...((hasPassword(topology) && step.withPassword) || [])].filter(
    (command) => command !== REWRITE,
  );
  // A transaction needs one connection.
  const lines = commands.some(([name]) => name === 'MULTI')
    ? [
        `printf '%s\\n' ${commands.map((words) => shellWord(words.map(configWord).join(' '))).join(' ')} | ${reading}`,
      ]
    : commands.map((words) => commandLine(words.includes(PASSWORD) ? reading : cli, words));
  // A node cannot follow a master until gossip has told it of that one, and the next finding may ask for that.
  const restMs = step.restMs ?? (step.until && commands[0]?.[1] === 'MEET' ? GOSSIP_MS : 0);
  return restMs > 0 ? [...lines, `sleep ${Math.ceil(restMs / 1000)}`] : lines;
}

/** A password comes last, and goes through standard input, where other users cannot see it. */
function commandLine(cli: string, words: readonly string[]): string {
  const rest = shellLine(...words.filter((word) => word !== PASSWORD));
  return words.includes(PASSWORD)
    ? `${HAS_PASSWORD} && printf %s "$PASSWORD" | ${cli} -x ${rest}`
    : `${cli} ${rest}`;
}
