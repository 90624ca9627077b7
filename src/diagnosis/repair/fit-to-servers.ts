import { saveObstacle, type Unsaved, unsavedPassword, unsavedRemarks } from '../../core/model/config/saving';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterOf, onlyMaster, replicationOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { nodeByRef, REWRITE, type RedisCommand } from '../../topologies/failover/failover-plan';
import { type NodeStart, readStartConfigs } from '../../topologies/nodes/start-config';
import { type LinkLogins, readLinkLogins } from './link-logins';
import { chooseLogin, chooseSentinelLogin, isPartOfSetup, type LoginFacts } from './plans/choose-login';
import {
  type ManualStep,
  mapPlans,
  type NoRepair,
  noRepair,
  type Planned,
  plansIn,
  type RepairPlan,
  withRemarks,
} from './plans/repair-plan';
import { type CommandStep, changesOf, PASSWORD, type RepairStep } from './plans/repair-step';

const commandsOf = (step: RepairStep): RedisCommand[] =>
  step.kind === 'command' ? [...step.commands, ...(step.withPassword ?? [])] : [];

const hasPassword = (command: RedisCommand): boolean => command.includes(PASSWORD);

const configures = (step: RepairStep): step is CommandStep =>
  step.kind === 'command' && changesOf(step.commands).length > 0;

/**
 * Fits plans to servers that were created elsewhere: links get the setup's own logins, only the changed lines are
 * saved, and the plan says what a restart would undo.
 * @throws Failure, and connection errors
 */
export async function fitToSetup(
  monitor: NodeControl,
  topology: TopologySnapshot,
  planned: Planned,
): Promise<Planned> {
  const steps = plansIn(planned).flatMap((plan) => plan.steps);
  if (topology.origin !== 'discovered' || !steps.some(configures)) return planned;
  const starts = await readStartConfigs(monitor, topology);
  const needsLogins = steps.flatMap(commandsOf).some(hasPassword);
  const logins = needsLogins ? await readLinkLogins(monitor, topology, starts) : undefined;
  return mapPlans(planned, (plan) => {
    const fitted = logins ? withLogins(plan, topology, logins) : plan;
    return fitted.kind === 'cannot' ? fitted : withSaving(fitted, starts);
  });
}

function withLogins(plan: RepairPlan, topology: TopologySnapshot, logins: LinkLogins): RepairPlan | NoRepair {
  const steps: RepairStep[] = [];
  const unwritten: string[] = [];
  const storing = new Set<string>();
  for (const step of plan.steps) {
    const node = nodeByRef(topology, step.node);
    const fitted =
      step.kind === 'command' && node
        ? withLogin(step, node, loginTarget(node, plan, topology), topology, logins)
        : step;
    if (fitted.kind === 'cannot') return fitted;
    if (commandsOf(step).includes(REWRITE) && !commandsOf(fitted).includes(REWRITE))
      unwritten.push(step.node.name);
    if ('storesLogin' in fitted) storing.add(step.node.name);
    steps.push(fitted);
  }
  const remark = unsavedPassword(unwritten.join(', '));
  const warning = text(
    'These sentinels store the password as plain text in their configuration files: {0}. No other login is available to them.',
    [...storing].join(', '),
  );
  return withRemarks({ ...plan, steps, routine: [...(plan.routine ?? []), remark] }, [
    ...(unwritten.length > 0 ? [remark] : []),
    ...(storing.size > 0 ? [warning] : []),
  ]);
}

const isOpen = ({ evidence }: NodeSnapshot): boolean => evidence?.config?.access.unnamed === 'open';

/** The server to which a node has to log in: its master, or one that may become that. */
function loginTarget(node: NodeSnapshot, { repair }: RepairPlan, topology: TopologySnapshot): NodeSnapshot {
  const data = topology.nodes.filter(({ answer }) => answer.kind === 'data');
  const wanted =
    repair.kind === 'repoint' ? repair.master : (masterOf(node, topology) ?? onlyMaster(topology))?.id;
  const master = data.find((other) => other.id === wanted && other !== node);
  const link = replicationOf(node);
  if (master && (!isOpen(master) || (link?.role === 'replica' && link.link === 'down'))) return master;
  return data.find((other) => other !== node && !isOpen(other)) ?? master ?? node;
}

function withLogin(
  step: CommandStep,
  node: NodeSnapshot,
  master: NodeSnapshot,
  { shape }: TopologySnapshot,
  logins: LinkLogins,
): (CommandStep & { readonly storesLogin?: boolean }) | NoRepair {
  const set = commandsOf(step).find(hasPassword)?.slice(0, -2);
  if (!set) return step;
  const [, , masterName] = set;
  const isSentinel = masterName !== undefined;
  const [userOption, passwordOption] = isSentinel ? ['auth-user', 'auth-pass'] : ['masteruser', 'masterauth'];
  const facts = logins(node, master, masterName);
  const choice = isSentinel ? chooseSentinelLogin(facts) : chooseLogin(facts);
  const isKept = choice !== undefined && choice.secret.password === facts.current.password;
  const user = choice?.user === 'default' ? undefined : choice?.user;
  // A sentinel does not tell its login, and forgets it with its master.
  const setsUser = user !== facts.current.user || (isSentinel && user !== undefined);
  const keepsPassword = isKept && (setsUser || isSentinel);
  const mayBeSaved = !choice || keepsPassword || (choice.isMeant && choice.secret.source === 'file');
  const isForeign = !mayBeSaved && !isPartOfSetup(choice);
  // At a failover, sentinels make data nodes save all settings, requirepass included.
  const wouldLeak = isForeign && !isSentinel && shape === 'sentinel' && user !== undefined;
  const needsLogin = !isOpen(master) && facts.users.some(({ hashes }) => hashes.length > 0);
  if (wouldLeak || (!choice && (needsLogin || (!isOpen(master) && !step.withPassword))))
    return noRepair(
      text(
        'No configuration file has credentials with which {0} could log in to {1}',
        node.name,
        master.name,
      ),
      text('Set {0} and {1} in the configuration of {2}.', userOption, passwordOption, node.name),
      loginSteps(node, set, [userOption, passwordOption], facts),
    );
  const login = [
    ...(setsUser ? [[...set, userOption, user ?? '']] : []),
    ...(isKept && setsUser && !isSentinel ? [] : [[...set, passwordOption, choice ? PASSWORD : '']]),
  ];
  const others = step.commands.filter(
    (command) =>
      !hasPassword(command) && command.at(-2) !== userOption && (mayBeSaved || command !== REWRITE),
  );
  return {
    ...step,
    commands: [...others, ...login],
    withPassword: [],
    ...(isForeign && isSentinel && { storesLogin: true }),
    ...(choice && { password: () => choice.secret.password }),
  };
}

/** Sets a login whose password the user types: that of the node's own user if the master has it, else of the least powerful. */
function loginSteps(
  { id }: NodeSnapshot,
  set: RedisCommand,
  [userOption, passwordOption]: readonly [string, string],
  { users, current }: LoginFacts,
): ManualStep[] {
  const { name = 'default' } =
    users.find((user) => user.name === current.user) ??
    users.find(({ canWrite }) => !canWrite) ??
    users[0] ??
    {};
  return [
    { kind: 'send', node: id, command: [...set, userOption, name === 'default' ? '' : name] },
    { kind: 'send', node: id, command: [...set, passwordOption, PASSWORD], passwordOf: name },
  ];
}

function withSaving(plan: RepairPlan, starts: ReadonlyMap<string, NodeStart>): RepairPlan {
  const unsaved: Unsaved[] = [];
  const written = new Set<string>();
  const steps = plan.steps.map((step): RepairStep => {
    const start = starts.get(step.node.id);
    if (!start || !configures(step)) return step;
    const commands = step.commands.filter((command) => command !== REWRITE);
    const rewrites = commands.length < step.commands.length;
    if (!rewrites && commands[0]?.[0] !== 'SENTINEL') return step;
    const obstacle = saveObstacle(start, changesOf(commands, step.password?.()));
    if (obstacle) unsaved.push({ node: step.node.name, obstacle });
    const writes = rewrites && start.path !== undefined && (obstacle ?? 'uncertain') === 'uncertain';
    if (!obstacle && start.path !== undefined) written.add(step.node.name);
    return { ...step, commands, obstacle, ...(writes && { savesTo: start.path }) };
  });
  const notice = text('This is written to the configuration file of {0}.', [...written].join(', '));
  const givesUp = [...plan.givesUp, ...(written.size > 0 ? [notice] : [])];
  const remarks = unsavedRemarks(unsaved);
  const routine = [...(plan.routine ?? []), notice, ...remarks];
  return withRemarks({ ...plan, steps, givesUp, routine }, remarks);
}
