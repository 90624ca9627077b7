/** Whether the service that runs `redis-cli --cluster create` would succeed, at the first start and at later ones. */

import { type Text, text } from '../../core/model/text';
import { bitnamiVariableName, imageNamed } from '../../core/startup/images';
import type { ProgramLaunch } from '../../core/startup/read-start';
import { spanOf, spansOf, type Word } from '../../core/startup/traced';
import { isKnownWord } from '../../core/startup/unknown-text';
import type { ServiceChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem, ProblemDetails } from '../problem';
import { hasUnknownPart } from '../read/interpolate';
import {
  type ComposeMember,
  isServer,
  joinServiceNames,
  type ServerMember,
  serviceNameOf,
  settingText,
} from '../setup';
import { addressChooserOf } from './addressing';
import { asProblems, type CheckContext, checkEachMember } from './check-context';
import {
  type ClusterCreator,
  clusterReplicasOption,
  createCommandSpan,
  isClusterCreator,
  isInScript,
  nodeAddressWords,
  parseNodeAddress,
} from './create-command';
import {
  clusterPasswordWord,
  missingCreatorProblems,
  RETRY_RESTART_POLICY,
  secondStartProblem,
} from './create-once';
import { isClusterNode, isSetupHelper } from './groups';
import { busPortOf, findServiceByHost, isDecidedByFiles, mainPortOf, resolveAddress } from './reach';
import { whyUnknown } from './unset-variables';

const CREATION_FINDINGS = ['cluster-never-created', 'not-in-cluster'] as const;

/** @param isClusterSaved whether the nodes would find a cluster in their files at the next start */
export function checkClusterCreation(
  context: CheckContext,
  isClusterSaved: boolean,
): { outlook: Text[]; problems: ComposeProblem[] } {
  const { members, helpers } = context.group;
  const clusterExists = context.isLive && isClusterSaved;
  // A node whose settings are unknown may well remember its cluster, and a creation would then fail.
  const hasUnreadNode = members.some((one) => !isServer(one));
  const creator = hasUnreadNode && context.isLive ? undefined : helpers.find(isClusterCreator);
  if (creator) {
    const problems = asProblems(creator, [
      ...creatorProblems(context, creator, isClusterSaved),
      isClusterSaved ? secondStartProblem(context, creator) : undefined,
    ]);
    const isDoubtful = !clusterExists && hasFailedWithSameArgs(creator, creator.start.launch);
    if (isDoubtful)
      context.unchecked.push(
        text('whether {0} would succeed (it failed the last time)', serviceNameOf(creator)),
      );
    return {
      outlook: isDoubtful ? [] : [text('{0} would create the cluster anew.', serviceNameOf(creator))],
      problems,
    };
  }
  const bitnamiCreator = context.data.find(createsByVariables);
  if (bitnamiCreator && !context.isLive)
    return {
      outlook: [],
      problems: asProblems(bitnamiCreator, bitnamiCreationProblems(context, bitnamiCreator)),
    };
  const scripts = helpers.filter(
    ({ service }) => /cluster|init|creat|setup|trib|join|conf/i.test(service.name) || !context.isLive,
  );
  const isScripted =
    hasUnreadNode ||
    context.setup.members.some(
      (one) => hasUnknownPart(one.baseImage) && !seemsToRunRedis(one) && one.service.dependsOn.size > 0,
    ) ||
    scripts.length > 0 ||
    context.data.some(({ service }) =>
      /addslots|--cluster.{1,4}create/i.test(
        `${service.resolvedValues.get('healthcheck')} ${service.resolvedValues.get('post_start')}`,
      ),
    ) ||
    helpers.some(
      ({ start }) => start.kind === 'script' && start.fault && start.fault.kind !== 'replacedMount',
    ) ||
    bitnamiCreator !== undefined;
  const hasBrokenScript = helpers.some(
    ({ start }) => start.kind === 'script' && start.fault?.kind === 'lineBreak',
  );
  if (clusterExists || hasBrokenScript) return { outlook: [], problems: [] };
  // A profile may create the cluster, or add the rest of its nodes.
  const dependsOnProfiles = context.setup.inactiveMembers?.some(
    (one) => isSetupHelper(one) || (context.data.length < 3 && isServer(one) && isClusterNode(one)),
  );
  if (!isScripted && dependsOnProfiles) {
    if (!context.setup.inactiveMembers?.some(isClusterCreator))
      context.unchecked.push(
        text('whether the cluster would be created ({0})', text('that depends on the profiles')),
      );
    return { outlook: [], problems: [] };
  }
  if (!isScripted) return { outlook: [], problems: missingCreatorProblems(context) };
  context.unchecked.push(text('whether the cluster would be created ({0})', text('a script decides')));
  return { outlook: [], problems: hasUnreadNode ? [] : checkEachMember(scripts, failedScriptProblem) };
}

/**
 * A repair forms the cluster instead of the failed script, but the nodes forget the cluster when their containers are
 * removed.
 */
function failedScriptProblem(member: ComposeMember): ProblemDetails | undefined {
  const { container, baseImage } = member;
  if (!container?.exitCode || !(imageNamed(baseImage) || /cluster/i.test(serviceNameOf(member))))
    return undefined;
  return {
    rule: 'cluster-create-failed',
    what: (names) =>
      text(
        '{0} has failed with exit code {1}, so a cluster that is formed in another way lasts only until “down”',
        names,
        container.exitCode ?? 0,
      ),
    advice: text('“docker compose logs {0}” shows its error. Correct its script.', serviceNameOf(member)),
    causes: CREATION_FINDINGS,
  };
}

/** Whether the service that creates the cluster has already failed with the arguments that it has now. */
function hasFailedWithSameArgs({ container, service }: ComposeMember, { words }: ProgramLaunch): boolean {
  if (!container?.exitCode) return false;
  const { entrypoint, cmd, env } = container.created;
  const previousCommand = [...entrypoint, ...cmd].join(' ');
  const hasNewLogin =
    service.environment.has('REDISCLI_AUTH') && !env.some((one) => one.startsWith('REDISCLI_AUTH='));
  return !hasNewLogin && words.every(({ value }) => previousCommand.includes(value));
}

function creatorProblems(
  context: CheckContext,
  member: ClusterCreator,
  isClusterSaved: boolean,
): ProblemDetails[] {
  const { service } = member;
  const { launch } = member.start;
  const { words, input } = launch;
  const common = { span: createCommandSpan(member), causes: CREATION_FINDINGS };
  const hasOption = (...options: string[]) => words.some(({ value }) => options.includes(value));
  if (!words.every(isKnownWord)) {
    context.unchecked.push(text('whether the cluster would be created ({0})', whyUnknown(words)));
    return [];
  }
  if (words.some(({ value }) => /^:\d+$/.test(value)))
    return [
      {
        ...common,
        rule: 'missing-value',
        what: (names) => text('{0} would be given addresses without a host', names),
        advice: text('A variable may be empty. Set it, or use the names of the services.'),
      },
    ];
  const problems = nodeAddressWords(launch).flatMap(
    (word, i) => wrongNodeProblem(context, member, word, i) ?? [],
  );
  const duplicateWord = nodeAddressWords(launch).find(
    (word, i, addressWords) => addressWords.findIndex(({ value }) => value === word.value) < i,
  );
  if (duplicateWord && !context.isLive && problems.length === 0)
    problems.push({
      ...common,
      rule: 'cluster-create-nodes',
      setting: duplicateWord.value,
      // A node that is named twice as a replica does no harm.
      isUncertain: true,
      span: duplicateWord.outerSpan,
      what: (names) => text('{0} names the node {1} twice', names, duplicateWord.value),
    });
  const replicas = String(clusterReplicasOption(launch));
  const tooFewProblem = tooFewNodesProblem(
    member,
    nodeAddressWords(launch).length,
    clusterReplicasOption(launch),
    (value) =>
      words.filter((one) => one.value === replicas).length === 1
        ? [{ kind: 'argument', service, value, replaces: replicas }]
        : [],
  );
  if (tooFewProblem) problems.push({ ...tooFewProblem, ...common });
  if (
    !hasOption('--cluster-yes') &&
    !hasUnknownPart(input) &&
    !input?.startsWith('yes') &&
    !service.environment.has('REDISCLI_CLUSTER_YES')
  )
    problems.push({
      ...common,
      rule: 'cluster-create-prompt',
      isUncertain: service.resolvedValues.has('stdin_open') || input !== undefined,
      what: (names) => text('{0} would wait for somebody to type “yes”', names),
      changes: [{ kind: 'argument', service, value: '--cluster-yes' }],
    });
  const loginProblem = hasOption('-a', '--pass', '-u', '--askpass')
    ? undefined
    : missingLoginProblem(context, member);
  if (loginProblem) problems.push({ ...loginProblem, ...common, isUncertain: isInScript(member) });
  const requiredPassword = clusterPasswordWord(context);
  const givenPassword = words.find((_, i) => /^(?:-a|--pass)$/.test(words[i - 1]?.value ?? ''));
  if (
    givenPassword &&
    requiredPassword &&
    isKnownWord(requiredPassword) &&
    givenPassword.value !== requiredPassword.value &&
    !hasOption('--user')
  )
    problems.push({
      ...common,
      rule: 'cluster-create-login',
      span: givenPassword.outerSpan,
      what: (names) => text('{0} would be unable to log in to {1}', names, joinServiceNames(context.data)),
      advice: text('Give it the password that the nodes require.'),
    });
  const earlyProblem = earlyStartProblem(context, member, isClusterSaved, problems.length > 0);
  return earlyProblem ? [...problems, earlyProblem] : problems;
}

/** @param changeReplicas gives the changes that ask for another number of replicas */
function tooFewNodesProblem(
  member: ComposeMember,
  nodeCount: number,
  replicas: number,
  changeReplicas: (replicas: string) => ServiceChange[],
): ProblemDetails | undefined {
  const neededCount = 3 * (replicas + 1);
  if (!(nodeCount < neededCount)) return undefined;
  return {
    rule: 'cluster-create-nodes',
    setting: 'cluster-replicas',
    // Recent versions of valkey-cli make do with fewer masters.
    isUncertain: member.baseImage.includes('valkey') && nodeCount > 0,
    what: (names) =>
      text(
        '{0} would be given {1} nodes, but needs {2} for three masters and their replicas',
        names,
        nodeCount,
        neededCount,
      ),
    changes: nodeCount >= 3 ? changeReplicas(String(Math.floor(nodeCount / 3) - 1)) : [],
    advice: text('Add nodes, or lower “--cluster-replicas”.'),
    causes: CREATION_FINDINGS,
  };
}

/** The nodes require a password, and no variable gives it to the client. */
function missingLoginProblem(context: CheckContext, member: ComposeMember): ProblemDetails | undefined {
  const { service } = member;
  const password = clusterPasswordWord(context);
  const hasVariable = ['REDISCLI_AUTH', 'VALKEYCLI_AUTH'].some((name) => service.environment.has(name));
  if (!password || !isKnownWord(password) || hasVariable) return undefined;
  return {
    rule: 'cluster-create-login',
    what: (names) => text('{0} would be unable to log in to {1}', names, joinServiceNames(context.data)),
    changes: [{ kind: 'variable', service, name: 'REDISCLI_AUTH', value: context.secretFor(password) }],
    causes: CREATION_FINDINGS,
  };
}

/** @param position the node's index among those that the command is given */
function wrongNodeProblem(
  context: CheckContext,
  member: ClusterCreator,
  word: Word,
  position: number,
): ProblemDetails | undefined {
  const { host, port } = parseNodeAddress(word);
  const { kind, member: reachedMember } = resolveAddress(context, member, host, port);
  const common = {
    rule: 'cluster-create-nodes',
    setting: `node ${position + 1}`,
    span: spansOf(word.chars)[0],
    causes: CREATION_FINDINGS,
  } as const;
  if (reachedMember && isServer(reachedMember) && !isClusterNode(reachedMember))
    return {
      ...common,
      what: (names) =>
        text('{0} would find {1} without “cluster-enabled yes”', names, serviceNameOf(reachedMember)),
    };
  const busProblem =
    position === 0 && reachedMember && isServer(reachedMember)
      ? wrongBusPortProblem(context, member, word, reachedMember)
      : undefined;
  if (busProblem) return { ...common, ...busProblem };
  // Before Redis 7, redis-cli passes a name on to CLUSTER MEET, which rejects it.
  const needsIp = !context.supports(member, 'cliClusterHostnames');
  if (kind === 'fixed' || kind === 'unknown' || (kind === 'name' && !needsIp)) return undefined;
  const isUncertain = !isDecidedByFiles(context, member, host);
  const intendedMember = reachedMember ?? findServiceByHost(context, member, host) ?? context.data[position];
  // Say the command lists six addresses, but the file has three nodes.
  // Some may be on another machine, so we do not guess which service an address means.
  const isGuess =
    isUncertain && !context.isLive && nodeAddressWords(member.start.launch).length !== context.data.length;
  const address =
    intendedMember && !isGuess
      ? addressChooserOf(context).findAddress(member, intendedMember, { needsIp })
      : undefined;
  const value = `${address?.host}:${address?.port}`;
  return {
    ...common,
    isUncertain,
    what: (names) =>
      kind === 'name'
        ? text(
            '{0} would fail, because before Redis 7 a cluster can be created only with IP addresses',
            names,
          )
        : text('{0} would not find all nodes at the addresses that it is given', names),
    changes: address
      ? [...address.changes, { kind: 'argument', service: member.service, value, replaces: word.value }]
      : [],
    advice:
      intendedMember &&
      text(
        'Use an address at which it can reach {0}, with port {1}.',
        serviceNameOf(intendedMember),
        mainPortOf(intendedMember),
      ),
  };
}

/** From Redis 7 on, redis-cli has the nodes meet the first one at the host that it is given, but on the announced bus port. */
function wrongBusPortProblem(
  context: CheckContext,
  member: ClusterCreator,
  word: Word,
  firstNode: ServerMember,
): Pick<ProblemDetails, 'what' | 'changes' | 'advice'> | undefined {
  const [host, port, busPort] = ['ip', 'port', 'bus-port'].map((name) =>
    settingText(firstNode, `cluster-announce-${name}`),
  );
  const realBusPort = busPortOf(firstNode);
  const isDirect = findServiceByHost(context, member, parseNodeAddress(word).host) === firstNode;
  if (
    !isDirect ||
    !(Number(busPort) > 0) ||
    Number(busPort) === realBusPort ||
    !context.supports(member, 'cliClusterBusPort')
  )
    return undefined;
  const value = `${host}:${port ?? mainPortOf(firstNode)}`;
  const isReached =
    host !== undefined &&
    resolveAddress(context, member, host, Number(port ?? mainPortOf(firstNode))).member === firstNode;
  return {
    what: (names) =>
      text(
        '{0} would wait without end, because the nodes would look for {1} at its own address, but on its announced bus port',
        names,
        serviceNameOf(firstNode),
      ),
    changes: isReached ? [{ kind: 'argument', service: member.service, value, replaces: word.value }] : [],
    advice: text('Give it the addresses that the nodes announce.'),
  };
}

/** The service that creates the cluster may start before the nodes do. */
function earlyStartProblem(
  context: CheckContext,
  member: ClusterCreator,
  isClusterSaved: boolean,
  hasOtherCause: boolean,
): ProblemDetails | undefined {
  const { service, container, start } = member;
  if (service.resolvedValues.has('restart') && service.resolvedValues.get('restart') !== '"no"')
    return undefined;
  const common = {
    rule: 'cluster-create-early',
    span: createCommandSpan(member),
    causes: CREATION_FINDINGS,
  } as const;
  if (context.isLive) {
    const hasFailed = (container?.exitCode ?? 0) !== 0 && !isClusterSaved;
    if (!hasFailed || (hasOtherCause && service.resolvedValues.has('depends_on'))) return undefined;
    return {
      ...common,
      what: (names) => text('{0} has failed, and would not try again once the nodes are up', names),
      changes: [{ kind: 'key', service, path: ['restart'], value: RETRY_RESTART_POLICY }],
    };
  }
  if (start.launch.isAfterWait || service.dependsOn.size > 0 || service.profiles.length > 0) return undefined;
  return {
    ...common,
    what: (names) => text('{0} may start before the nodes, and would not try again', names),
    changes: [{ kind: 'key', service, path: ['depends_on'], value: context.data.map(serviceNameOf) }],
  };
}

/** One node of Bitnami's cluster image creates the cluster from its variables (run.sh, librediscluster.sh). */
const createsByVariables = ({ start }: ServerMember): boolean =>
  /^(yes|true|1)$/i.test(start.variables?.value('CLUSTER_CREATOR') ?? '');

function bitnamiCreationProblems(context: CheckContext, member: ServerMember): ProblemDetails[] {
  const { service } = member;
  const { variables } = member.start;
  if (!variables) return [];
  const fullName = (name: string): string => bitnamiVariableName(variables.image, name);
  const nodes = variables
    .value('NODES')
    .split(/[\s,;]+/)
    .filter(Boolean);
  const span = spanOf(variables.tracedValue('NODES'));
  const problems = nodes.flatMap((node): ProblemDetails | [] => {
    const [host = '', port = mainPortOf(member)] = node.split(':');
    if (resolveAddress(context, member, host, Number(port)).kind !== 'nowhere') return [];
    return {
      rule: 'cluster-create-nodes',
      isUncertain: !isDecidedByFiles(context, member, host),
      what: (names) => text('{0} would not find all nodes at the addresses that it is given', names),
      span,
      advice: text('In {0}, name each service, with its port if that is another one.', fullName('NODES')),
      causes: CREATION_FINDINGS,
    };
  });
  const replicas = Number(variables.value('CLUSTER_REPLICAS') || 1);
  const tooFewProblem = tooFewNodesProblem(member, nodes.length, replicas, (value) => [
    { kind: 'variable', service, name: fullName('CLUSTER_REPLICAS'), value },
  ]);
  if (tooFewProblem)
    problems.push({ ...tooFewProblem, span: spanOf(variables.tracedValue('CLUSTER_REPLICAS')) ?? span });
  const loginProblem = missingLoginProblem(context, member);
  // Not all versions of the scripts were tried.
  if (loginProblem)
    problems.push({
      ...loginProblem,
      isUncertain: true,
      span: spanOf(variables.tracedValue('CLUSTER_CREATOR')),
    });
  return problems;
}
