import {
  findConfigSaveObstacle,
  type UnsavedConfigChange,
  unsavedConfigRemarks,
  unsavedPasswordRemark,
} from '../../core/model/config/saving';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterOf, onlyMaster, replicationOf } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { findNodeByRef } from '../../topologies/failover/failover-plan';
import { CONFIG_REWRITE_COMMAND, type RedisCommand } from '../../topologies/nodes/commands';
import { type NodeStartConfig, readStartConfigs } from '../../topologies/nodes/start-config';
import {
  chooseLinkLogin,
  chooseSentinelLogin,
  type LinkLoginCandidates,
  maySaveLoginWithoutWarning,
} from '../repair-plans/choose-login';
import {
  type ManualStep,
  mapRepairPlans,
  type RepairPlan,
  type RepairPlanResult,
  type RepairRefusal,
  refuseRepair,
  repairPlansIn,
  withPlanRemarks,
} from '../repair-plans/repair-plan';
import {
  type CommandStep,
  PASSWORD_PLACEHOLDER,
  type RepairStep,
  settingChangesOf,
} from '../repair-plans/repair-step';
import { type LoginCandidatesLookup, readLoginCandidatesLookup } from './link-logins';

const commandsOfStep = (step: RepairStep): RedisCommand[] =>
  step.kind === 'command' ? [...step.commands, ...(step.commandsIfPasswordSet ?? [])] : [];

const hasPassword = (command: RedisCommand): boolean => command.includes(PASSWORD_PLACEHOLDER);

const changesConfig = (step: RepairStep): step is CommandStep =>
  step.kind === 'command' && settingChangesOf(step.commands).length > 0;

/**
 * Fits plans to servers that were created elsewhere: links get the setup's own logins, only the changed lines are
 * saved, and the plan says what a restart would undo.
 * @throws Failure, and connection errors
 */
export async function adaptPlanToDiscoveredServers(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  planResult: RepairPlanResult,
): Promise<RepairPlanResult> {
  const steps = repairPlansIn(planResult).flatMap((plan) => plan.steps);
  if (topology.origin !== 'discovered' || !steps.some(changesConfig)) return planResult;
  const startConfigs = await readStartConfigs(monitor, topology);
  const needsLogins = steps.flatMap(commandsOfStep).some(hasPassword);
  const loginFactsOf = needsLogins
    ? await readLoginCandidatesLookup(monitor, topology, startConfigs)
    : undefined;
  return mapRepairPlans(planResult, (plan) => {
    const adaptedPlan = loginFactsOf ? withLogins(plan, topology, loginFactsOf) : plan;
    return adaptedPlan.kind === 'cannot' ? adaptedPlan : withConfigSaving(adaptedPlan, startConfigs);
  });
}

function withLogins(
  plan: RepairPlan,
  topology: TopologySnapshot,
  loginFactsOf: LoginCandidatesLookup,
): RepairPlan | RepairRefusal {
  const steps: RepairStep[] = [];
  const unsavedNodeNames: string[] = [];
  const storingSentinelNames = new Set<string>();
  for (const step of plan.steps) {
    const node = findNodeByRef(topology, step.node);
    const adaptedStep =
      step.kind === 'command' && node
        ? withLogin(step, node, loginTarget(node, plan, topology), topology, loginFactsOf)
        : step;
    if (adaptedStep.kind === 'cannot') return adaptedStep;
    if (
      commandsOfStep(step).includes(CONFIG_REWRITE_COMMAND) &&
      !commandsOfStep(adaptedStep).includes(CONFIG_REWRITE_COMMAND)
    )
      unsavedNodeNames.push(step.node.name);
    if ('storesLogin' in adaptedStep) storingSentinelNames.add(step.node.name);
    steps.push(adaptedStep);
  }
  const remark = unsavedPasswordRemark(unsavedNodeNames.join(', '));
  const warning = text(
    'These sentinels store the password as plain text in their configuration files: {0}. No other login is available to them.',
    [...storingSentinelNames].join(', '),
  );
  return withPlanRemarks(
    { ...plan, steps, routineSideEffects: [...(plan.routineSideEffects ?? []), remark] },
    [...(unsavedNodeNames.length > 0 ? [remark] : []), ...(storingSentinelNames.size > 0 ? [warning] : [])],
  );
}

const needsNoLogin = ({ evidence }: NodeSnapshot): boolean =>
  evidence?.config?.authRules.defaultUserAccess === 'open';

/** The server to which a node has to log in: its master, or one that may become that. */
function loginTarget(node: NodeSnapshot, { repair }: RepairPlan, topology: TopologySnapshot): NodeSnapshot {
  const dataNodes = topology.nodes.filter(({ pollResult }) => pollResult.kind === 'data');
  const masterId =
    repair.kind === 'repoint' ? repair.master : (masterOf(node, topology) ?? onlyMaster(topology))?.id;
  const master = dataNodes.find((other) => other.id === masterId && other !== node);
  const replication = replicationOf(node);
  if (
    master &&
    (!needsNoLogin(master) || (replication?.role === 'replica' && replication.linkStatus === 'down'))
  )
    return master;
  return dataNodes.find((other) => other !== node && !needsNoLogin(other)) ?? master ?? node;
}

function withLogin(
  step: CommandStep,
  node: NodeSnapshot,
  master: NodeSnapshot,
  { shape }: TopologySnapshot,
  loginFactsOf: LoginCandidatesLookup,
): (CommandStep & { readonly storesLogin?: boolean }) | RepairRefusal {
  const setCommandPrefix = commandsOfStep(step).find(hasPassword)?.slice(0, -2);
  if (!setCommandPrefix) return step;
  const [, , masterName] = setCommandPrefix;
  const isSentinel = masterName !== undefined;
  const [userOption, passwordOption] = isSentinel ? ['auth-user', 'auth-pass'] : ['masteruser', 'masterauth'];
  const loginFacts = loginFactsOf(node, master, masterName);
  const chosenLogin = isSentinel ? chooseSentinelLogin(loginFacts) : chooseLinkLogin(loginFacts);
  const isPasswordUnchanged =
    chosenLogin !== undefined && chosenLogin.discoveredPassword.password === loginFacts.currentLogin.password;
  const user = chosenLogin?.user === 'default' ? undefined : chosenLogin?.user;
  // A sentinel does not tell its login, and forgets it with its master.
  const setsUser = user !== loginFacts.currentLogin.user || (isSentinel && user !== undefined);
  const keepsPassword = isPasswordUnchanged && (setsUser || isSentinel);
  const mayBeSaved =
    !chosenLogin ||
    keepsPassword ||
    (chosenLogin.isPreferredLinkUser && chosenLogin.discoveredPassword.source === 'file');
  const isFromOutsideSetup = !mayBeSaved && !maySaveLoginWithoutWarning(chosenLogin);
  // At a failover, sentinels make data nodes save all settings, requirepass included.
  const wouldLeak = isFromOutsideSetup && !isSentinel && shape === 'sentinel' && user !== undefined;
  const needsLogin =
    !needsNoLogin(master) && loginFacts.users.some(({ passwordHashes: hashes }) => hashes.length > 0);
  if (wouldLeak || (!chosenLogin && (needsLogin || (!needsNoLogin(master) && !step.commandsIfPasswordSet))))
    return refuseRepair(
      text(
        'No configuration file has credentials with which {0} could log in to {1}',
        node.name,
        master.name,
      ),
      text('Set {0} and {1} in the configuration of {2}.', userOption, passwordOption, node.name),
      manualLoginSteps(node, setCommandPrefix, [userOption, passwordOption], loginFacts),
    );
  const loginCommands = [
    ...(setsUser ? [[...setCommandPrefix, userOption, user ?? '']] : []),
    ...(isPasswordUnchanged && setsUser && !isSentinel
      ? []
      : [[...setCommandPrefix, passwordOption, chosenLogin ? PASSWORD_PLACEHOLDER : '']]),
  ];
  const otherCommands = step.commands.filter(
    (command) =>
      !hasPassword(command) &&
      command.at(-2) !== userOption &&
      (mayBeSaved || command !== CONFIG_REWRITE_COMMAND),
  );
  return {
    ...step,
    commands: [...otherCommands, ...loginCommands],
    commandsIfPasswordSet: [],
    ...(isFromOutsideSetup && isSentinel && { storesLogin: true }),
    ...(chosenLogin && { getPassword: () => chosenLogin.discoveredPassword.password }),
  };
}

/** Sets a login whose password the user types: that of the node's own user if the master has it, else of the least powerful. */
function manualLoginSteps(
  { id }: NodeSnapshot,
  setCommandPrefix: RedisCommand,
  [userOption, passwordOption]: readonly [string, string],
  { users, currentLogin: current }: LinkLoginCandidates,
): ManualStep[] {
  const { name = 'default' } =
    users.find((user) => user.name === current.user) ??
    users.find(({ canWrite }) => !canWrite) ??
    users[0] ??
    {};
  return [
    { kind: 'send', node: id, command: [...setCommandPrefix, userOption, name === 'default' ? '' : name] },
    {
      kind: 'send',
      node: id,
      command: [...setCommandPrefix, passwordOption, PASSWORD_PLACEHOLDER],
      passwordUser: name,
    },
  ];
}

function withConfigSaving(plan: RepairPlan, startConfigs: ReadonlyMap<string, NodeStartConfig>): RepairPlan {
  const unsavedChanges: UnsavedConfigChange[] = [];
  const writtenNodeNames = new Set<string>();
  const steps = plan.steps.map((step): RepairStep => {
    const startConfig = startConfigs.get(step.node.id);
    if (!startConfig || !changesConfig(step)) return step;
    const commands = step.commands.filter((command) => command !== CONFIG_REWRITE_COMMAND);
    const hasRewrite = commands.length < step.commands.length;
    if (!hasRewrite && commands[0]?.[0] !== 'SENTINEL') return step;
    const obstacle = findConfigSaveObstacle(startConfig, settingChangesOf(commands, step.getPassword?.()));
    if (obstacle) unsavedChanges.push({ node: step.node.name, obstacle });
    const writesFile =
      hasRewrite && startConfig.path !== undefined && (obstacle ?? 'uncertain') === 'uncertain';
    if (!obstacle && startConfig.path !== undefined) writtenNodeNames.add(step.node.name);
    return {
      ...step,
      commands,
      configSaveObstacle: obstacle,
      ...(writesFile && { configFilePath: startConfig.path }),
    };
  });
  const notice = text('This is written to the configuration file of {0}.', [...writtenNodeNames].join(', '));
  const sideEffects = [...plan.sideEffects, ...(writtenNodeNames.size > 0 ? [notice] : [])];
  const remarks = unsavedConfigRemarks(unsavedChanges);
  const routineSideEffects = [...(plan.routineSideEffects ?? []), notice, ...remarks];
  return withPlanRemarks({ ...plan, steps, sideEffects, routineSideEffects }, remarks);
}
