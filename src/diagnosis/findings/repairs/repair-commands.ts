import { overwriteBackupRemarks } from '../../../core/model/copies/compare-replies';
import { quoteConfigArg, quoteShellArg, shellCommandLine } from '../../../core/model/quoting';
import { adviceRemedy, type Repair } from '../../../core/model/rules/remedy';
import { describeRepair } from '../../../core/model/rules/repair-text';
import type { Finding } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, type TextArg, text } from '../../../core/model/text';
import { mastersOf, nodeAddressOf, observedRole } from '../../../core/model/topology';
import { type UserAction, userActionTitle } from '../../../core/model/user-actions';
import { CONFIG_REWRITE_COMMAND } from '../../../topologies/nodes/commands';
import { describePodUndoRisk, passwordFromPodLine, redisCliInPodLine } from '../../kubernetes/kubectl-lines';
import {
  PASSWORD_PROMPT_SHELL_LINE,
  passwordPromptLine,
  redisCliNameOf,
} from '../../repair-plans/manual-steps';
import { planRepair } from '../../repair-plans/plan-repair';
import type { RepairPlan } from '../../repair-plans/repair-plan';
import { PASSWORD_PLACEHOLDER, type RepairStep } from '../../repair-plans/repair-step';
import type { SlotKeyCountsByNode } from '../../repair-plans/slot-ownership-steps';
import { adviseRunningCommand } from '../next-step';

/** The options with which redis-cli reaches a node from this machine. */
export type RedisCliOptionsLookup = (nodeId: string) => readonly string[];

const GOSSIP_DELAY_MS = 5000;

const OPEN_SLOT_COMMAND = 'CLUSTER SETSLOT slot IMPORTING owner-id';

/** Turns the repair of a finding into advice, with the commands that the user can run. */
export function withRepairAsCommands(
  finding: Finding,
  topology: TopologySnapshot,
  cliOptionsOf: RedisCliOptionsLookup,
): Finding {
  const { repairOnRequest: _, remedy, ...rest } = finding;
  const { advice, commands = finding.shellCommands }: AdviceWithCommands =
    remedy.kind === 'advice' ? { advice: remedy.text } : adviceFor(remedy.repair, topology, cliOptionsOf);
  const adviceText = replaceLabActions(advice);
  const advisedFinding = {
    ...rest,
    remedy: adviceRemedy(adviceText),
    ...(commands && { shellCommands: commands }),
  };
  const warning = !finding.causedBy && describePodUndoRisk(commands ?? [], topology);
  if (!warning) return advisedFinding;
  // The advice of a refusal ends by introducing its commands, so the warning goes before it.
  const combinedText =
    remedy.kind === 'advice' ? joinTexts([warning, adviceText], ' ') : joinTexts([adviceText, warning], ' ');
  return { ...advisedFinding, remedy: adviceRemedy(combinedText) };
}

/** Replacements for our own actions, which refuse servers that we only read. */
const ACTION_REPLACEMENTS: Partial<Record<UserAction, TextArg>> = {
  failover: '“REPLICAOF NO ONE”',
  repair: userActionTitle('showStatus'),
};

const replaceLabActions = (message: Text): Text => ({
  ...message,
  args: message.args.map((arg) =>
    typeof arg === 'object' ? (ACTION_REPLACEMENTS[arg.action as UserAction] ?? replaceLabActions(arg)) : arg,
  ),
});

interface AdviceWithCommands {
  readonly advice: Text;
  readonly commands?: readonly string[];
}

function adviceFor(
  repair: Repair,
  topology: TopologySnapshot,
  cliOptionsOf: RedisCliOptionsLookup,
): AdviceWithCommands {
  const description = adviseRestartingMaster(repair, topology) ?? describeRepair(repair, topology.nodes);
  // Sentinels would undo a change of roles that goes behind their backs.
  if (topology.mayHaveSentinels && ['takeOver', 'repoint'].includes(repair.kind))
    return { advice: description };
  const planResult = planRepair(repair, topology, strayKeyCountsOf(topology));
  const plan =
    planResult.kind === 'choose'
      ? planResult.strategies.find(({ name }) => name === planResult.defaultStrategy)?.plan
      : planResult;
  if (plan?.kind === 'cannot') return { advice: plan.why };
  const linesPerStep = plan?.steps.map((step) => shellLinesOf(step, topology, cliOptionsOf)) ?? [undefined];
  // The new owner of a slot depends on which master has its keys.
  const isSlotOwnerGuessed =
    'slots' in repair &&
    topology.nodes.some(
      ({ intendedRole: intended, evidence }) =>
        intended === 'master' && !evidence?.keysInUnassignedOrOpenSlots,
    );
  // Half of a repair can do harm.
  if (
    !plan ||
    isSlotOwnerGuessed ||
    needsKeyComparison(plan) ||
    !linesPerStep.every((lines) => lines !== undefined)
  )
    return { advice: joinTexts([description, ...slotAdvice(repair, topology)], ' ') };
  const lossesText = joinTexts(plan.sideEffects.map(replaceBackupNotice), '; ');
  return {
    advice: joinTexts([description, ...(lossesText ? [lossesText] : [])], ' '),
    commands: [...passwordPromptsFor(linesPerStep.flat(), topology), ...linesPerStep.flat()],
  };
}

/**
 * Where two masters have keys of a slot, `redis-cli --cluster fix` names an owner before it moves them, and the former
 * owner then deletes its own.
 */
function slotAdvice(repair: Repair, topology: TopologySnapshot): Text[] {
  const avoidFixWarning = text(
    'Do not use “{0}”, which can delete some of these keys.',
    'redis-cli --cluster fix',
  );
  if (repair.kind === 'closeSlots')
    return [
      text(
        'List the keys of each slot with CLUSTER GETKEYSINSLOT, and MIGRATE them to the importing master. When none is left, run “{0}” on that master, and then on the others.',
        'CLUSTER SETSLOT slot NODE importer-id',
      ),
      avoidFixWarning,
    ];
  if (repair.kind === 'returnKeys')
    return [
      text('On the master that has the keys, open each slot with “{0}”.', OPEN_SLOT_COMMAND),
      text('MIGRATE its keys to the owner, and close it with “{0}”.', 'CLUSTER SETSLOT slot STABLE'),
      avoidFixWarning,
    ];
  if (!('slots' in repair)) return [];
  const respondingNode = topology.nodes.find(observedRole);
  const fixArgs = `--cluster fix ${(respondingNode && nodeAddressOf(respondingNode)) ?? 'HOST:PORT'}`;
  return [
    text('Save a copy of every master’s data first, because the next command can delete keys.'),
    respondingNode?.pod
      ? adviseRunningCommand(
          `${redisCliInPodLine(respondingNode.pod, respondingNode, [redisCliNameOf(respondingNode)], true)} ${fixArgs}`,
        )
      : text('Run “{0}” on a machine that can reach all nodes.', `redis-cli ${fixArgs}`),
  ];
}

/** A master that comes back loses no write, whereas a promotion may. */
function adviseRestartingMaster({ kind }: Repair, { shape, nodes }: TopologySnapshot): Text | undefined {
  const downMaster = nodes.find(
    ({ intendedRole: intended, pollResult }) => intended === 'master' && pollResult.kind === 'unreachable',
  );
  return kind === 'takeOver' && shape !== 'sentinel' && downMaster && !downMaster.pod
    ? text(
        'Start {0} again only if it saves its data to disk, because a master that starts empty erases the data of its replicas. Otherwise, promote a replica.',
        downMaster.name,
      )
    : undefined;
}

const hasPassword = ({ nodes }: TopologySnapshot): boolean =>
  nodes.some(({ evidence }) => evidence?.authRules && evidence.authRules.defaultUserAccess !== 'open');

/** The lines that ask for the passwords which commands need. */
const passwordPromptsFor = (lines: readonly string[], topology: TopologySnapshot): string[] => [
  ...(topology.nodes.some(({ evidence }) => evidence?.cliAccess?.needsPassword)
    ? [PASSWORD_PROMPT_SHELL_LINE]
    : []),
  ...(lines.some((line) => line.startsWith(PASSWORD_IS_SET_TEST))
    ? [
        passwordFromPodLine('PASSWORD', mastersOf(topology)) ??
          passwordPromptLine('PASSWORD', 'Password of the master'),
      ]
    : []),
];

const PASSWORD_IS_SET_TEST = 'test -n "$PASSWORD"';

/** A plan's promise to compare and back up data, which commands cannot keep. */
const isBackupNotice = ({ key }: Text): boolean => key === overwriteBackupRemarks([''])[0]?.key;

const replaceBackupNotice = (message: Text): Text =>
  isBackupNotice(message)
    ? text('This overwrites the data of {0}: save a copy first.', ...message.args)
    : message;

/** Whether only comparing the keys would show that the right copy survives. */
const needsKeyComparison = ({ overwrites = [], steps, sideEffects }: RepairPlan): boolean =>
  overwrites.some(({ needsConsent }) => needsConsent) ||
  (steps.some(({ kind }) => kind === 'takeOver') && sideEffects.some(isBackupNotice));

const strayKeyCountsOf = ({ nodes }: TopologySnapshot): SlotKeyCountsByNode =>
  new Map(
    nodes.map(({ id, evidence }) => [
      id,
      new Map(evidence?.keysInUnassignedOrOpenSlots?.map(({ slot, keys }) => [slot, keys])),
    ]),
  );

/** Undefined for a step that takes more than sending commands. */
function shellLinesOf(
  step: RepairStep,
  topology: TopologySnapshot,
  cliOptionsOf: RedisCliOptionsLookup,
): string[] | undefined {
  const { shape, nodes } = topology;
  const cliFor = (id: string, readsInput = false): string => {
    const node = nodes.find((one) => one.id === id);
    return node?.pod
      ? redisCliInPodLine(node.pod, node, [redisCliNameOf(node)], readsInput)
      : shellCommandLine('redis-cli', ...cliOptionsOf(id));
  };
  const cli = cliFor(step.node.id);
  const cliWithStdin = cliFor(step.node.id, true);
  if (step.kind === 'takeOver' && shape !== 'sentinel') {
    // A master that we merely cannot reach may still be serving clients.
    const isAccountedFor = ({ pollResult }: NodeSnapshot): boolean =>
      pollResult.kind === 'data' || (pollResult.kind === 'unreachable' && pollResult.reason === 'refused');
    if (!nodes.every(isAccountedFor)) return undefined;
    if (shape === 'cluster') {
      const promotion = step.displayedCommands.find((command) => command.startsWith('CLUSTER FAILOVER'));
      return promotion === undefined ? undefined : [`${cli} ${promotion}`];
    }
    if (step.node.ip === '') return undefined;
    const otherDataNodes = nodes.filter(
      ({ id, pollResult }) => id !== step.node.id && pollResult.kind === 'data',
    );
    const replicaOfCommand = `REPLICAOF ${quoteShellArg(step.node.ip)} ${step.node.port}`;
    return [
      `${cli} REPLICAOF NO ONE`,
      ...otherDataNodes.map(({ id }) => `${cliFor(id)} ${replicaOfCommand}`),
    ];
  }
  if (step.kind !== 'command') return undefined;
  // CONFIG REWRITE would make every temporary setting permanent.
  const commands = [
    ...step.commands,
    ...((hasPassword(topology) && step.commandsIfPasswordSet) || []),
  ].filter((command) => command !== CONFIG_REWRITE_COMMAND);
  // A transaction needs one connection.
  const lines = commands.some(([name]) => name === 'MULTI')
    ? [
        `printf '%s\\n' ${commands.map((args) => quoteShellArg(args.map(quoteConfigArg).join(' '))).join(' ')} | ${cliWithStdin}`,
      ]
    : commands.map((args) => commandLine(args.includes(PASSWORD_PLACEHOLDER) ? cliWithStdin : cli, args));
  // A node cannot follow a master until gossip has told it of that one, and the next finding may ask for that.
  const sleepMs = step.delayAfterMs ?? (step.until && commands[0]?.[1] === 'MEET' ? GOSSIP_DELAY_MS : 0);
  return sleepMs > 0 ? [...lines, `sleep ${Math.ceil(sleepMs / 1000)}`] : lines;
}

/** A password comes last, and goes through standard input, where other users cannot see it. */
function commandLine(cli: string, args: readonly string[]): string {
  const argsLine = shellCommandLine(...args.filter((arg) => arg !== PASSWORD_PLACEHOLDER));
  return args.includes(PASSWORD_PLACEHOLDER)
    ? `${PASSWORD_IS_SET_TEST} && printf %s "$PASSWORD" | ${cli} -x ${argsLine}`
    : `${cli} ${argsLine}`;
}
