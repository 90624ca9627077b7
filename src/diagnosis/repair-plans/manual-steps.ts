/** The steps that the user can run in place of a repair that we refuse, and how they are written for a POSIX shell. */

import type { NodeRef } from '../../core/model/node-ref';
import type { CliAccessEvidence } from '../../core/model/observed/evidence/server';
import { quoteShellArg, shellCommandLine } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { mastersOf, observedRole } from '../../core/model/topology';
import { replicaOfCommand } from '../../topologies/failover/failover-plan';
import { CONFIG_REWRITE_COMMAND, type RedisCommand } from '../../topologies/nodes/commands';
import {
  kubectlExecLine,
  kubectlScaleLine,
  passwordFromPodLine,
  redisCliInPodLine,
} from '../kubernetes/kubectl-lines';
import { type ManualStep, type RepairRefusal, refuseRepair } from './repair-plan';
import { PASSWORD_PLACEHOLDER, type RepairStep } from './repair-step';

export type ManualAdvice = Pick<RepairRefusal, 'next' | 'manualSteps'>;

/** Makes a node master, and the others its replicas. */
export const manualPromotionSteps = (
  newMaster: NodeRef,
  otherNodes: readonly NodeSnapshot[],
): ManualStep[] => [
  manualCommandStep(newMaster, 'REPLICAOF', 'NO', 'ONE'),
  ...otherNodes.map((node) => manualCommandStep(node, ...replicaOfCommand(newMaster))),
];

/** Starts or unpauses those of the nodes that need it. Not with `docker start`, which would let an empty master wipe its replicas. */
export function manualStartOrUnpauseSteps(nodes: readonly NodeSnapshot[]): ManualStep[] {
  return (['start', 'unpause'] as const).flatMap((command): ManualStep[] => {
    const state = command === 'start' ? 'exited' : 'paused';
    const nodesInState = nodes.filter(
      ({ container }) => container?.state === state && !container.isMachineUnreachable,
    );
    return nodesInState.length > 0
      ? [{ kind: 'lab', command, args: nodesInState.map(({ name }) => name) }]
      : [];
  });
}

/** A refusal because these nodes do not respond, with the steps that would start or unpause them. */
export const refuseAsNotResponding = (
  why: Text,
  ids: readonly string[],
  { nodes }: TopologySnapshot,
): RepairRefusal =>
  refuseRepair(why, undefined, manualStartOrUnpauseSteps(nodes.filter(({ id }) => ids.includes(id))));

/** Refuses a repair that has to reconfigure every one of these nodes, unless all respond. */
export function refuseUnlessAllRespond(nodes: readonly NodeSnapshot[]): RepairRefusal | undefined {
  const unresponsiveNode = nodes.find(({ pollResult }) => pollResult.kind !== 'data');
  if (!unresponsiveNode) return undefined;
  const why = text(
    '{0} is not responding, but this operation has to reconfigure every node',
    unresponsiveNode.name,
  );
  return refuseRepair(why, undefined, manualStartOrUnpauseSteps(nodes));
}

/**
 * The steps of a plan as the user would run them; undefined if one takes more than a command.
 * @param master the node to whose user a replica logs in, if it is given a password
 */
export function toManualSteps(steps: readonly RepairStep[], master: NodeSnapshot): ManualStep[] | undefined {
  const converted = steps.map((step): ManualStep[] | undefined => {
    const node = step.node.id;
    if (step.kind === 'join') {
      const address = step.address === undefined ? [] : ['--ip', step.address];
      return [{ kind: 'docker', node, args: ['network', 'connect', ...address, step.network] }];
    }
    if (step.kind !== 'command') return undefined;
    const user = master.evidence?.cliAccess?.user;
    return step.commands.flatMap((command): ManualStep[] => [
      ...(command.includes(PASSWORD_PLACEHOLDER) && user !== undefined
        ? [{ kind: 'send', node, command: ['CONFIG', 'SET', 'masteruser', user] } as const]
        : []),
      { kind: 'send', node, command },
    ]);
  });
  return converted.every((stepList) => stepList !== undefined) ? converted.flat() : undefined;
}

/**
 * A shell line that asks for a password unless the variable has it. The password is then in no argument list and no
 * shell history.
 * @param prompt plain text of our own
 */
export const passwordPromptLine = (variable: string, prompt: string): string =>
  `{ [ -n "$${variable}" ] || { printf %s ${quoteShellArg(`${prompt}? `)}; stty -echo; IFS= read -r ${variable}; stty echo; echo; }; export ${variable}; }`;

const LOGIN_VARIABLE = 'REDISCLI_AUTH';

export const PASSWORD_PROMPT_SHELL_LINE = passwordPromptLine(LOGIN_VARIABLE, 'Password');

const LINK_PASSWORD_VARIABLE = 'LINK_PASSWORD';

/**
 * The steps of a refusal as one shell command, which stops at the first error: data is never replaced after its copy
 * has failed. Empty if there are none, or if one cannot be written, because half of a repair can do harm.
 */
export function manualShellCommandsOf(
  { manualSteps = [] }: ManualAdvice,
  topology: TopologySnapshot,
): string[] {
  // CONFIG REWRITE would make every temporary setting of the user's permanent.
  const steps = manualSteps.filter(
    (step) =>
      topology.origin === 'created' || step.kind !== 'send' || step.command !== CONFIG_REWRITE_COMMAND,
  );
  const linesPerStep = steps.map((step) => shellLinesOf(step, topology));
  if (steps.length === 0 || !linesPerStep.every((lines) => lines !== undefined)) return [];
  const needsLogin = steps.some(
    (step) =>
      (step.kind === 'send' || step.kind === 'saveCopy') &&
      (nodeOf(step, topology)?.evidence?.cliAccess?.needsPassword ||
        (step.kind === 'send' && step.command.includes(PASSWORD_PLACEHOLDER) && !step.passwordUser)),
  );
  const [user] = steps.flatMap((step) => (step.kind === 'send' ? (step.passwordUser ?? []) : []));
  const prompts = [
    ...(needsLogin
      ? [passwordFromPodLine(LOGIN_VARIABLE, mastersOf(topology)) ?? PASSWORD_PROMPT_SHELL_LINE]
      : []),
    ...(user === undefined
      ? []
      : [passwordPromptLine(LINK_PASSWORD_VARIABLE, `Password of the user ${user}`)]),
  ];
  return [[...prompts, ...linesPerStep.flat()].join(' &&\n')];
}

/** The advice for a refusal, which ends by introducing its commands if it has any. */
export function manualStepsAdviceOf(
  { next, manualSteps = [] }: ManualAdvice,
  commands: readonly string[],
): Text | undefined {
  if (commands.length === 0) return next;
  if (!next) return text('Run this first:');
  const leadIn = manualSteps.some(({ kind }) => kind === 'saveCopy')
    ? text(
        'To do this by hand, run these commands, which first save a copy of the data in the current folder:',
      )
    : text('To do this by hand, run these commands:');
  return joinTexts([next, leadIn], ' ');
}

/** Advice for where only one text can be shown. The commands begin on a new line, so that they can be copied. */
export const adviceWithCommands = (advice: Text, commands: readonly string[]): Text =>
  (commands.length > 0 && joinTexts([advice, ...commands], '\n')) || advice;

const nodeOf = (step: { readonly node: string }, { nodes }: TopologySnapshot): NodeSnapshot | undefined =>
  nodes.find(({ id }) => id === step.node);

/** How the user reaches the engine of a topology from a shell. */
export const cliAccessEvidenceOf = ({ nodes }: TopologySnapshot): Partial<CliAccessEvidence> =>
  nodes.find(({ evidence }) => evidence?.cliAccess)?.evidence?.cliAccess ?? {};

/** A call of our command line for a topology. */
export const topologyLabCommandLine = (
  topology: TopologySnapshot,
  command: string,
  ...args: readonly string[]
): string =>
  shellCommandLine(
    'redis-topology-lab',
    command,
    topology.name,
    ...args,
    ...(cliAccessEvidenceOf(topology).engineOptions ?? []),
  );

function shellLinesOf(step: ManualStep, topology: TopologySnapshot): string[] | undefined {
  if (step.kind === 'lab') return [topologyLabCommandLine(topology, step.command, ...step.args)];
  const node = nodeOf(step, topology);
  const client = node?.evidence?.cliAccess;
  if (!node || !client) return undefined;
  switch (step.kind) {
    case 'docker':
      return (
        client.docker &&
        node.container && [shellCommandLine(...client.docker, ...step.args, node.container.name)]
      );
    case 'addPod': {
      const pods = new Set(
        topology.nodes.flatMap(({ pod }) => (pod && pod.owner === node.pod?.owner ? pod.uid : [])),
      );
      return node.pod && [kubectlScaleLine(node.pod, pods.size + 1)];
    }
    case 'saveCopy':
      return saveCopyLines(node, client);
    case 'send': {
      const argsLine = shellCommandLine(...step.command.filter((arg) => arg !== PASSWORD_PLACEHOLDER));
      if (!step.command.includes(PASSWORD_PLACEHOLDER)) return [`${clientLine(node, client)} ${argsLine}`];
      // A password comes last, and goes through standard input, where other users cannot see it.
      const variable = step.passwordUser === undefined ? LOGIN_VARIABLE : LINK_PASSWORD_VARIABLE;
      return [`printf %s "$${variable}" | ${clientLine(node, client, true)} -x ${argsLine}`];
    }
  }
}

/** The client that comes with a node's image. */
export const redisCliNameOf = ({ pollResult }: NodeSnapshot): string =>
  'server' in pollResult && pollResult.server?.product === 'valkey' ? 'valkey-cli' : 'redis-cli';

/** With `-e`, the client fails if the server replies with an error. */
function clientLine(
  node: NodeSnapshot,
  { docker, redisCliOptions: options, needsPassword }: CliAccessEvidence,
  readsInput = false,
): string {
  const { container, pod } = node;
  if (pod) return redisCliInPodLine(pod, node, [redisCliNameOf(node), '-e'], readsInput);
  if (!docker || !container) return shellCommandLine('redis-cli', '-e', ...options);
  const exec = ['exec', ...(readsInput ? ['-i'] : []), ...(needsPassword ? ['-e', LOGIN_VARIABLE] : [])];
  return shellCommandLine(...docker, ...exec, container.name, redisCliNameOf(node), '-e', ...options);
}

function saveCopyLines(node: NodeSnapshot, client: CliAccessEvidence): string[] | undefined {
  // With the time in its name, a second run does not overwrite the copy with the new data.
  const file = `./${node.name.replace(/[^\w.-]/g, '-')}-"$(date +%s)".rdb`;
  const { dir, dbfilename } = node.evidence?.settings ?? {};
  const { container, pod } = node;
  const save = `${clientLine(node, client)} SAVE`;
  const path = dir && dbfilename && `${dir}/${dbfilename}`;
  // “kubectl cp” needs tar in the container.
  if (pod)
    return path ? [save, `${kubectlExecLine(pod)} ${shellCommandLine('cat', path)} > ${file}`] : undefined;
  if (!client.docker || !container)
    // A replica without a link refuses SYNC.
    return observedRole(node) === 'master' ? [`${clientLine(node, client)} --rdb ${file}`] : undefined;
  if (!path) return undefined;
  return [save, `${shellCommandLine(...client.docker, 'cp', `${container.name}:${path}`)} ${file}`];
}

export const manualCommandStep = ({ id }: { readonly id: string }, ...command: RedisCommand): ManualStep => ({
  kind: 'send',
  node: id,
  command,
});
