/** Whether the service that runs `redis-cli --cluster create` would succeed, at the first start and at later ones. */

import { type Text, text } from '../../core/model/text';
import type { ProgramLaunch } from '../../core/startup/analyze-container-start';
import { bitnamiVariableName, findKnownImageByName } from '../../core/startup/images';
import { editableSpansOf, sourceSpanOf, type TracedWord } from '../../core/startup/traced';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import type { ServiceChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { hasUnknownPart } from '../read/interpolate';
import {
  type ComposeMember,
  effectiveSettingText,
  isServerMember,
  joinServiceNames,
  type ServerMember,
  serviceNameOf,
} from '../setup';
import { addressChooserOf } from './addressing';
import { checkEachMember, type StartCheckContext, toMemberProblems } from './check-context';
import {
  type ClusterCreator,
  clusterCreateWordSpan,
  clusterReplicasOption,
  isClusterCreateInScript,
  isClusterCreator,
  nodeAddressWords,
  parseNodeAddress,
} from './create-command';
import {
  clusterCreatorRerunProblem,
  clusterPasswordWord,
  missingClusterCreatorProblems,
  RETRY_RESTART_POLICY,
} from './create-once';
import { isClusterEnabledMember, isSetupHelper } from './groups';
import {
  busPortOf,
  findServiceByHost,
  isHostDecidedByFiles,
  mainPortOf,
  resolveComposeAddress,
} from './resolve-address';
import { whyValueUnknown } from './unset-variables';

const CREATION_FINDINGS = ['cluster-never-created', 'not-in-cluster'] as const;

/** @param isClusterSaved whether the nodes would find a cluster in their files at the next start */
export function checkClusterCreation(
  context: StartCheckContext,
  isClusterSaved: boolean,
): { outlook: Text[]; problems: ComposeProblem[] } {
  const { members, setupHelpers } = context.group;
  const clusterExists = context.hasLiveTopology && isClusterSaved;
  // A node whose settings are unknown may well remember its cluster, and a creation would then fail.
  const hasUnreadNode = members.some((one) => !isServerMember(one));
  const creator = hasUnreadNode && context.hasLiveTopology ? undefined : setupHelpers.find(isClusterCreator);
  if (creator) {
    const problems = toMemberProblems(creator, [
      ...creatorProblems(context, creator, isClusterSaved),
      isClusterSaved ? clusterCreatorRerunProblem(context, creator) : undefined,
    ]);
    const mayFailAgain = !clusterExists && hasFailedWithSameArgs(creator, creator.start.launch);
    if (mayFailAgain)
      context.notChecked.push(
        text('whether {0} would succeed (it failed the last time)', serviceNameOf(creator)),
      );
    return {
      outlook: mayFailAgain ? [] : [text('{0} would create the cluster anew.', serviceNameOf(creator))],
      problems,
    };
  }
  const bitnamiCreator = context.data.find(isBitnamiClusterCreator);
  if (bitnamiCreator && !context.hasLiveTopology)
    return {
      outlook: [],
      problems: toMemberProblems(bitnamiCreator, bitnamiCreationProblems(context, bitnamiCreator)),
    };
  const scripts = setupHelpers.filter(
    ({ service }) =>
      /cluster|init|creat|setup|trib|join|conf/i.test(service.name) || !context.hasLiveTopology,
  );
  const mayBeCreatedByScript =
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
    setupHelpers.some(
      ({ start }) => start.kind === 'script' && start.mistake && start.mistake.kind !== 'replacedMount',
    ) ||
    bitnamiCreator !== undefined;
  const hasBrokenScript = setupHelpers.some(
    ({ start }) => start.kind === 'script' && start.mistake?.kind === 'lineBreak',
  );
  if (clusterExists || hasBrokenScript) return { outlook: [], problems: [] };
  // A profile may create the cluster, or add the rest of its nodes.
  const dependsOnProfiles = context.setup.inactiveMembers?.some(
    (one) =>
      isSetupHelper(one) || (context.data.length < 3 && isServerMember(one) && isClusterEnabledMember(one)),
  );
  if (!mayBeCreatedByScript && dependsOnProfiles) {
    if (!context.setup.inactiveMembers?.some(isClusterCreator))
      context.notChecked.push(
        text('whether the cluster would be created ({0})', text('that depends on the profiles')),
      );
    return { outlook: [], problems: [] };
  }
  if (!mayBeCreatedByScript) return { outlook: [], problems: missingClusterCreatorProblems(context) };
  context.notChecked.push(text('whether the cluster would be created ({0})', text('a script decides')));
  return { outlook: [], problems: hasUnreadNode ? [] : checkEachMember(scripts, failedScriptProblem) };
}

/**
 * A repair forms the cluster instead of the failed script, but the nodes forget the cluster when their containers are
 * removed.
 */
function failedScriptProblem(member: ComposeMember): ComposeProblemDetails | undefined {
  const { container, baseImage } = member;
  if (!container?.exitCode || !(findKnownImageByName(baseImage) || /cluster/i.test(serviceNameOf(member))))
    return undefined;
  return {
    rule: 'cluster-create-failed',
    describeForServices: (names) =>
      text(
        '{0} has failed with exit code {1}, so a cluster that is formed in another way lasts only until “down”',
        names,
        container.exitCode ?? 0,
      ),
    advice: text('“docker compose logs {0}” shows its error. Correct its script.', serviceNameOf(member)),
    causedFindingKinds: CREATION_FINDINGS,
  };
}

/** Whether the service that creates the cluster has already failed with the arguments that it has now. */
function hasFailedWithSameArgs({ container, service }: ComposeMember, { words }: ProgramLaunch): boolean {
  if (!container?.exitCode) return false;
  const { entrypoint, cmd, env } = container.createdWith;
  const previousCommand = [...entrypoint, ...cmd].join(' ');
  const hasNewLogin =
    service.environment.has('REDISCLI_AUTH') && !env.some((one) => one.startsWith('REDISCLI_AUTH='));
  return !hasNewLogin && words.every(({ value }) => previousCommand.includes(value));
}

function creatorProblems(
  context: StartCheckContext,
  member: ClusterCreator,
  isClusterSaved: boolean,
): ComposeProblemDetails[] {
  const { service } = member;
  const { launch } = member.start;
  const { words, stdin: input } = launch;
  const commonDetails = { span: clusterCreateWordSpan(member), causedFindingKinds: CREATION_FINDINGS };
  const hasOption = (...options: string[]) => words.some(({ value }) => options.includes(value));
  if (!words.every(isFullyKnownWord)) {
    context.notChecked.push(text('whether the cluster would be created ({0})', whyValueUnknown(words)));
    return [];
  }
  if (words.some(({ value }) => /^:\d+$/.test(value)))
    return [
      {
        ...commonDetails,
        rule: 'missing-value',
        describeForServices: (names) => text('{0} would be given addresses without a host', names),
        advice: text('A variable may be empty. Set it, or use the names of the services.'),
      },
    ];
  const problems = nodeAddressWords(launch).flatMap(
    (word, i) => wrongNodeAddressProblem(context, member, word, i) ?? [],
  );
  const duplicateWord = nodeAddressWords(launch).find(
    (word, i, addressWords) => addressWords.findIndex(({ value }) => value === word.value) < i,
  );
  if (duplicateWord && !context.hasLiveTopology && problems.length === 0)
    problems.push({
      ...commonDetails,
      rule: 'cluster-create-nodes',
      setting: duplicateWord.value,
      // A node that is named twice as a replica does no harm.
      isUncertain: true,
      span: duplicateWord.spanWithQuotes,
      describeForServices: (names) => text('{0} names the node {1} twice', names, duplicateWord.value),
    });
  const replicas = String(clusterReplicasOption(launch));
  const tooFewProblem = tooFewNodesProblem(
    member,
    nodeAddressWords(launch).length,
    clusterReplicasOption(launch),
    (value) =>
      words.filter((one) => one.value === replicas).length === 1
        ? [{ kind: 'argument', service, value, replacedArgument: replicas }]
        : [],
  );
  if (tooFewProblem) problems.push({ ...tooFewProblem, ...commonDetails });
  if (
    !hasOption('--cluster-yes') &&
    !hasUnknownPart(input) &&
    !input?.startsWith('yes') &&
    !service.environment.has('REDISCLI_CLUSTER_YES')
  )
    problems.push({
      ...commonDetails,
      rule: 'cluster-create-prompt',
      isUncertain: service.resolvedValues.has('stdin_open') || input !== undefined,
      describeForServices: (names) => text('{0} would wait for somebody to type “yes”', names),
      changes: [{ kind: 'argument', service, value: '--cluster-yes' }],
    });
  const loginProblem = hasOption('-a', '--pass', '-u', '--askpass')
    ? undefined
    : missingLoginProblem(context, member);
  if (loginProblem)
    problems.push({ ...loginProblem, ...commonDetails, isUncertain: isClusterCreateInScript(member) });
  const requiredPassword = clusterPasswordWord(context);
  const givenPassword = words.find((_, i) => /^(?:-a|--pass)$/.test(words[i - 1]?.value ?? ''));
  if (
    givenPassword &&
    requiredPassword &&
    isFullyKnownWord(requiredPassword) &&
    givenPassword.value !== requiredPassword.value &&
    !hasOption('--user')
  )
    problems.push({
      ...commonDetails,
      rule: 'cluster-create-login',
      span: givenPassword.spanWithQuotes,
      describeForServices: (names) =>
        text('{0} would be unable to log in to {1}', names, joinServiceNames(context.data)),
      advice: text('Give it the password that the nodes require.'),
    });
  const startsEarlyProblem = earlyStartProblem(context, member, isClusterSaved, problems.length > 0);
  return startsEarlyProblem ? [...problems, startsEarlyProblem] : problems;
}

/** @param changeReplicas gives the changes that ask for another number of replicas */
function tooFewNodesProblem(
  member: ComposeMember,
  nodeCount: number,
  replicas: number,
  changeReplicas: (replicas: string) => ServiceChange[],
): ComposeProblemDetails | undefined {
  const neededCount = 3 * (replicas + 1);
  if (!(nodeCount < neededCount)) return undefined;
  return {
    rule: 'cluster-create-nodes',
    setting: 'cluster-replicas',
    // Recent versions of valkey-cli make do with fewer masters.
    isUncertain: member.baseImage.includes('valkey') && nodeCount > 0,
    describeForServices: (names) =>
      text(
        '{0} would be given {1} nodes, but needs {2} for three masters and their replicas',
        names,
        nodeCount,
        neededCount,
      ),
    changes: nodeCount >= 3 ? changeReplicas(String(Math.floor(nodeCount / 3) - 1)) : [],
    advice: text('Add nodes, or lower “--cluster-replicas”.'),
    causedFindingKinds: CREATION_FINDINGS,
  };
}

/** The nodes require a password, and no variable gives it to the client. */
function missingLoginProblem(
  context: StartCheckContext,
  member: ComposeMember,
): ComposeProblemDetails | undefined {
  const { service } = member;
  const password = clusterPasswordWord(context);
  const hasVariable = ['REDISCLI_AUTH', 'VALKEYCLI_AUTH'].some((name) => service.environment.has(name));
  if (!password || !isFullyKnownWord(password) || hasVariable) return undefined;
  return {
    rule: 'cluster-create-login',
    describeForServices: (names) =>
      text('{0} would be unable to log in to {1}', names, joinServiceNames(context.data)),
    changes: [{ kind: 'variable', service, name: 'REDISCLI_AUTH', value: context.toComposeSecret(password) }],
    causedFindingKinds: CREATION_FINDINGS,
  };
}

/** @param position the node's index among those that the command is given */
function wrongNodeAddressProblem(
  context: StartCheckContext,
  member: ClusterCreator,
  word: TracedWord,
  position: number,
): ComposeProblemDetails | undefined {
  const { host, port } = parseNodeAddress(word);
  const { kind, member: reachedMember } = resolveComposeAddress(context, member, host, port);
  const commonDetails = {
    rule: 'cluster-create-nodes',
    setting: `node ${position + 1}`,
    span: editableSpansOf(word.chars)[0],
    causedFindingKinds: CREATION_FINDINGS,
  } as const;
  if (reachedMember && isServerMember(reachedMember) && !isClusterEnabledMember(reachedMember))
    return {
      ...commonDetails,
      describeForServices: (names) =>
        text('{0} would find {1} without “cluster-enabled yes”', names, serviceNameOf(reachedMember)),
    };
  const busProblem =
    position === 0 && reachedMember && isServerMember(reachedMember)
      ? wrongBusPortProblem(context, member, word, reachedMember)
      : undefined;
  if (busProblem) return { ...commonDetails, ...busProblem };
  // Before Redis 7, redis-cli passes a name on to CLUSTER MEET, which rejects it.
  const needsIp = !context.supports(member, 'cliClusterHostnames');
  if (kind === 'fixed' || kind === 'unknown' || (kind === 'name' && !needsIp)) return undefined;
  const isUncertain = !isHostDecidedByFiles(context, member, host);
  const intendedMember = reachedMember ?? findServiceByHost(context, member, host) ?? context.data[position];
  // Say the command lists six addresses, but the file has three nodes.
  // Some may be on another machine, so we do not guess which service an address means.
  const isGuess =
    isUncertain &&
    !context.hasLiveTopology &&
    nodeAddressWords(member.start.launch).length !== context.data.length;
  const address =
    intendedMember && !isGuess
      ? addressChooserOf(context).findStableAddress(member, intendedMember, { needsIp })
      : undefined;
  const value = `${address?.host}:${address?.port}`;
  return {
    ...commonDetails,
    isUncertain,
    describeForServices: (names) =>
      kind === 'name'
        ? text(
            '{0} would fail, because before Redis 7 a cluster can be created only with IP addresses',
            names,
          )
        : text('{0} would not find all nodes at the addresses that it is given', names),
    changes: address
      ? [
          ...address.requiredChanges,
          { kind: 'argument', service: member.service, value, replacedArgument: word.value },
        ]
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
  context: StartCheckContext,
  member: ClusterCreator,
  word: TracedWord,
  firstNode: ServerMember,
): Pick<ComposeProblemDetails, 'describeForServices' | 'changes' | 'advice'> | undefined {
  const [host, port, busPort] = ['ip', 'port', 'bus-port'].map((name) =>
    effectiveSettingText(firstNode, `cluster-announce-${name}`),
  );
  const realBusPort = busPortOf(firstNode);
  const isAddressedByServiceHost =
    findServiceByHost(context, member, parseNodeAddress(word).host) === firstNode;
  if (
    !isAddressedByServiceHost ||
    !(Number(busPort) > 0) ||
    Number(busPort) === realBusPort ||
    !context.supports(member, 'cliClusterBusPort')
  )
    return undefined;
  const value = `${host}:${port ?? mainPortOf(firstNode)}`;
  const isAnnouncedAddressReachable =
    host !== undefined &&
    resolveComposeAddress(context, member, host, Number(port ?? mainPortOf(firstNode))).member === firstNode;
  return {
    describeForServices: (names) =>
      text(
        '{0} would wait without end, because the nodes would look for {1} at its own address, but on its announced bus port',
        names,
        serviceNameOf(firstNode),
      ),
    changes: isAnnouncedAddressReachable
      ? [{ kind: 'argument', service: member.service, value, replacedArgument: word.value }]
      : [],
    advice: text('Give it the addresses that the nodes announce.'),
  };
}

/** The service that creates the cluster may start before the nodes do. */
function earlyStartProblem(
  context: StartCheckContext,
  member: ClusterCreator,
  isClusterSaved: boolean,
  hasOtherCause: boolean,
): ComposeProblemDetails | undefined {
  const { service, container, start } = member;
  if (service.resolvedValues.has('restart') && service.resolvedValues.get('restart') !== '"no"')
    return undefined;
  const commonDetails = {
    rule: 'cluster-create-early',
    span: clusterCreateWordSpan(member),
    causedFindingKinds: CREATION_FINDINGS,
  } as const;
  if (context.hasLiveTopology) {
    const hasFailed = (container?.exitCode ?? 0) !== 0 && !isClusterSaved;
    if (!hasFailed || (hasOtherCause && service.resolvedValues.has('depends_on'))) return undefined;
    return {
      ...commonDetails,
      describeForServices: (names) =>
        text('{0} has failed, and would not try again once the nodes are up', names),
      changes: [{ kind: 'key', service, path: ['restart'], value: RETRY_RESTART_POLICY }],
    };
  }
  if (start.launch.isAfterWait || service.dependsOn.size > 0 || service.profiles.length > 0) return undefined;
  return {
    ...commonDetails,
    describeForServices: (names) => text('{0} may start before the nodes, and would not try again', names),
    changes: [{ kind: 'key', service, path: ['depends_on'], value: context.data.map(serviceNameOf) }],
  };
}

/** One node of Bitnami's cluster image creates the cluster from its variables (run.sh, librediscluster.sh). */
const isBitnamiClusterCreator = ({ start }: ServerMember): boolean =>
  /^(yes|true|1)$/i.test(start.bitnamiVariables?.value('CLUSTER_CREATOR') ?? '');

function bitnamiCreationProblems(context: StartCheckContext, member: ServerMember): ComposeProblemDetails[] {
  const { service } = member;
  const { bitnamiVariables: variables } = member.start;
  if (!variables) return [];
  const fullName = (name: string): string => bitnamiVariableName(variables.image, name);
  const nodes = variables
    .value('NODES')
    .split(/[\s,;]+/)
    .filter(Boolean);
  const span = sourceSpanOf(variables.tracedValue('NODES'));
  const problems = nodes.flatMap((node): ComposeProblemDetails | [] => {
    const [host = '', port = mainPortOf(member)] = node.split(':');
    if (resolveComposeAddress(context, member, host, Number(port)).kind !== 'nowhere') return [];
    return {
      rule: 'cluster-create-nodes',
      isUncertain: !isHostDecidedByFiles(context, member, host),
      describeForServices: (names) =>
        text('{0} would not find all nodes at the addresses that it is given', names),
      span,
      advice: text('In {0}, name each service, with its port if that is another one.', fullName('NODES')),
      causedFindingKinds: CREATION_FINDINGS,
    };
  });
  const replicas = Number(variables.value('CLUSTER_REPLICAS') || 1);
  const tooFewProblem = tooFewNodesProblem(member, nodes.length, replicas, (value) => [
    { kind: 'variable', service, name: fullName('CLUSTER_REPLICAS'), value },
  ]);
  if (tooFewProblem)
    problems.push({
      ...tooFewProblem,
      span: sourceSpanOf(variables.tracedValue('CLUSTER_REPLICAS')) ?? span,
    });
  const loginProblem = missingLoginProblem(context, member);
  // Not all versions of the scripts were tried.
  if (loginProblem)
    problems.push({
      ...loginProblem,
      isUncertain: true,
      span: sourceSpanOf(variables.tracedValue('CLUSTER_CREATOR')),
    });
  return problems;
}
