/** Whether the service that runs `redis-cli --cluster create` would succeed, at the first start and at later ones. */

import { type Text, text } from '../../core/model/text';
import { imageNamed, variableName } from '../../core/startup/images';
import type { Launch } from '../../core/startup/read-start';
import { spanOf, spansOf, type Word } from '../../core/startup/traced';
import { isKnown } from '../../core/startup/unknown-text';
import type { Change } from '../change';
import { hasGap } from '../read/interpolate';
import { isServer, type Member, nameOf, namesOf, type ServerMember, settingText } from '../setup';
import { addressingOf } from './addressing';
import { asProblems, type CheckContext, checkEach, type Flaw, type Problem } from './check-context';
import {
  addressIn,
  type Creator,
  isCreator,
  isInScript,
  nodeWords,
  replicasOf,
  spanOfCommand,
} from './create-command';
import { missingCreator, passwordOf, RETRIES, secondStart } from './create-once';
import { isClusterNode, isHelper, isRedis } from './groups';
import { busPortOf, isDecidedByFiles, portOf, reach, serviceAt } from './reach';
import { whyUnknown } from './unset-variables';

const CAUSES = ['cluster-never-created', 'not-in-cluster'] as const;

/** @param isSaved whether the nodes would find a cluster in their files at the next start */
export function clusterCreation(
  context: CheckContext,
  isSaved: boolean,
): { outlook: Text[]; problems: Problem[] } {
  const { members, helpers } = context.group;
  const exists = context.isLive && isSaved;
  // A node whose settings are unknown may well remember its cluster, and a creation would then fail.
  const isUnread = members.some((one) => !isServer(one));
  const creator = isUnread && context.isLive ? undefined : helpers.find(isCreator);
  if (creator) {
    const problems = asProblems(creator, [
      ...creatorProblems(context, creator, isSaved),
      isSaved ? secondStart(context, creator) : undefined,
    ]);
    const isDoubtful = !exists && hasFailedLikeThis(creator, creator.start.launch);
    if (isDoubtful)
      context.unchecked.push(text('whether {0} would succeed (it failed the last time)', nameOf(creator)));
    return {
      outlook: isDoubtful ? [] : [text('{0} would create the cluster anew.', nameOf(creator))],
      problems,
    };
  }
  const byVariables = context.data.find(createsByVariables);
  if (byVariables && !context.isLive)
    return { outlook: [], problems: asProblems(byVariables, bitnamiCreation(context, byVariables)) };
  const scripts = helpers.filter(
    ({ service }) => /cluster|init|creat|setup|trib|join|conf/i.test(service.name) || !context.isLive,
  );
  const isScripted =
    isUnread ||
    context.setup.members.some(
      (one) => hasGap(one.baseImage) && !isRedis(one) && one.service.dependsOn.size > 0,
    ) ||
    scripts.length > 0 ||
    context.data.some(({ service }) =>
      /addslots|--cluster.{1,4}create/i.test(
        `${service.meaning.get('healthcheck')} ${service.meaning.get('post_start')}`,
      ),
    ) ||
    helpers.some(
      ({ start }) => start.kind === 'script' && start.fault && start.fault.kind !== 'replacedMount',
    ) ||
    byVariables !== undefined;
  const hasFault = helpers.some(({ start }) => start.kind === 'script' && start.fault?.kind === 'lineBreak');
  if (exists || hasFault) return { outlook: [], problems: [] };
  // A profile may create the cluster, or add the rest of its nodes.
  const isPart = context.setup.idle?.some(
    (one) => isHelper(one) || (context.data.length < 3 && isServer(one) && isClusterNode(one)),
  );
  if (!isScripted && isPart) {
    if (!context.setup.idle?.some(isCreator))
      context.unchecked.push(
        text('whether the cluster would be created ({0})', text('that depends on the profiles')),
      );
    return { outlook: [], problems: [] };
  }
  if (!isScripted) return { outlook: [], problems: missingCreator(context) };
  context.unchecked.push(text('whether the cluster would be created ({0})', text('a script decides')));
  return { outlook: [], problems: isUnread ? [] : checkEach(scripts, failedScript) };
}

/** A repair forms the cluster in its place, but the nodes forget that with their containers. */
function failedScript(member: Member): Flaw | undefined {
  const { container, baseImage } = member;
  if (!container?.exitCode || !(imageNamed(baseImage) || /cluster/i.test(nameOf(member)))) return undefined;
  return {
    rule: 'cluster-create-failed',
    what: (names) =>
      text(
        '{0} has failed with exit code {1}, so a cluster that is formed in another way lasts only until “down”',
        names,
        container.exitCode ?? 0,
      ),
    advice: text('“docker compose logs {0}” shows its error. Correct its script.', nameOf(member)),
    causes: CAUSES,
  };
}

/** Whether the service that creates the cluster has already failed with the arguments that it has now. */
function hasFailedLikeThis({ container, service }: Member, { words }: Launch): boolean {
  if (!container?.exitCode) return false;
  const { entrypoint, cmd, env } = container.created;
  const before = [...entrypoint, ...cmd].join(' ');
  const hasNewLogin =
    service.environment.has('REDISCLI_AUTH') && !env.some((one) => one.startsWith('REDISCLI_AUTH='));
  return !hasNewLogin && words.every(({ value }) => before.includes(value));
}

function creatorProblems(context: CheckContext, member: Creator, isSaved: boolean): Flaw[] {
  const { service } = member;
  const { launch } = member.start;
  const { words, input } = launch;
  const common = { span: spanOfCommand(member), causes: CAUSES };
  const has = (...options: string[]) => words.some(({ value }) => options.includes(value));
  if (!words.every(isKnown)) {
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
  const problems = nodeWords(launch).flatMap((word, i) => wrongNode(context, member, word, i) ?? []);
  const twice = nodeWords(launch).find(
    (word, i, all) => all.findIndex(({ value }) => value === word.value) < i,
  );
  if (twice && !context.isLive && problems.length === 0)
    problems.push({
      ...common,
      rule: 'cluster-create-nodes',
      setting: twice.value,
      // A node that is named twice as a replica does no harm.
      isUncertain: true,
      span: twice.outer,
      what: (names) => text('{0} names the node {1} twice', names, twice.value),
    });
  const replicas = String(replicasOf(launch));
  const tooFew = tooFewNodes(member, nodeWords(launch).length, replicasOf(launch), (value) =>
    words.filter((one) => one.value === replicas).length === 1
      ? [{ kind: 'argument', service, value, replaces: replicas }]
      : [],
  );
  if (tooFew) problems.push({ ...tooFew, ...common });
  if (
    !has('--cluster-yes') &&
    !hasGap(input) &&
    !input?.startsWith('yes') &&
    !service.environment.has('REDISCLI_CLUSTER_YES')
  )
    problems.push({
      ...common,
      rule: 'cluster-create-prompt',
      isUncertain: service.meaning.has('stdin_open') || input !== undefined,
      what: (names) => text('{0} would wait for somebody to type “yes”', names),
      changes: [{ kind: 'argument', service, value: '--cluster-yes' }],
    });
  const noLogin = has('-a', '--pass', '-u', '--askpass') ? undefined : missingLogin(context, member);
  if (noLogin) problems.push({ ...noLogin, ...common, isUncertain: isInScript(member) });
  const login = passwordOf(context);
  const given = words.find((_, i) => /^(?:-a|--pass)$/.test(words[i - 1]?.value ?? ''));
  if (given && login && isKnown(login) && given.value !== login.value && !has('--user'))
    problems.push({
      ...common,
      rule: 'cluster-create-login',
      span: given.outer,
      what: (names) => text('{0} would be unable to log in to {1}', names, namesOf(context.data)),
      advice: text('Give it the password that the nodes require.'),
    });
  const early = earlyStart(context, member, isSaved, problems.length > 0);
  return early ? [...problems, early] : problems;
}

/** @param changeReplicas gives the changes that ask for another number of replicas */
function tooFewNodes(
  member: Member,
  count: number,
  replicas: number,
  changeReplicas: (replicas: string) => Change[],
): Flaw | undefined {
  const needed = 3 * (replicas + 1);
  if (!(count < needed)) return undefined;
  return {
    rule: 'cluster-create-nodes',
    setting: 'cluster-replicas',
    // Recent versions of valkey-cli make do with fewer masters.
    isUncertain: member.baseImage.includes('valkey') && count > 0,
    what: (names) =>
      text(
        '{0} would be given {1} nodes, but needs {2} for three masters and their replicas',
        names,
        count,
        needed,
      ),
    changes: count >= 3 ? changeReplicas(String(Math.floor(count / 3) - 1)) : [],
    advice: text('Add nodes, or lower “--cluster-replicas”.'),
    causes: CAUSES,
  };
}

/** The nodes require a password, and no variable gives it to the client. */
function missingLogin(context: CheckContext, member: Member): Flaw | undefined {
  const { service } = member;
  const password = passwordOf(context);
  const hasVariable = ['REDISCLI_AUTH', 'VALKEYCLI_AUTH'].some((name) => service.environment.has(name));
  if (!password || !isKnown(password) || hasVariable) return undefined;
  return {
    rule: 'cluster-create-login',
    what: (names) => text('{0} would be unable to log in to {1}', names, namesOf(context.data)),
    changes: [{ kind: 'variable', service, name: 'REDISCLI_AUTH', value: context.secretFor(password) }],
    causes: CAUSES,
  };
}

/** @param position among the nodes that it is given */
function wrongNode(context: CheckContext, member: Creator, word: Word, position: number): Flaw | undefined {
  const { host, port } = addressIn(word);
  const { kind, member: found } = reach(context, member, host, port);
  const common = {
    rule: 'cluster-create-nodes',
    setting: `node ${position + 1}`,
    span: spansOf(word.chars)[0],
    causes: CAUSES,
  } as const;
  if (found && isServer(found) && !isClusterNode(found))
    return {
      ...common,
      what: (names) => text('{0} would find {1} without “cluster-enabled yes”', names, nameOf(found)),
    };
  const crossed =
    position === 0 && found && isServer(found) ? crossedBus(context, member, word, found) : undefined;
  if (crossed) return { ...common, ...crossed };
  // Before Redis 7, redis-cli passes a name on to CLUSTER MEET, which rejects it.
  const needsIp = !context.isAtLeast(member, 7, 0);
  if (kind === 'fixed' || kind === 'unknown' || (kind === 'name' && !needsIp)) return undefined;
  const isUncertain = !isDecidedByFiles(context, member, host);
  const meant = found ?? serviceAt(context, member, host) ?? context.data[position];
  // Say the command lists six addresses, but the file has three nodes.
  // Some may be on another machine, so we do not guess which service an address means.
  const isGuess =
    isUncertain && !context.isLive && nodeWords(member.start.launch).length !== context.data.length;
  const address = meant && !isGuess ? addressingOf(context).of(member, meant, { needsIp }) : undefined;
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
      meant && text('Use an address at which it can reach {0}, with port {1}.', nameOf(meant), portOf(meant)),
  };
}

/** From Redis 7 on, redis-cli has the nodes meet the first one at the host that it is given, but on the announced bus port. */
function crossedBus(
  context: CheckContext,
  member: Creator,
  word: Word,
  first: ServerMember,
): Pick<Flaw, 'what' | 'changes' | 'advice'> | undefined {
  const [host, port, busPort] = ['ip', 'port', 'bus-port'].map((name) =>
    settingText(first, `cluster-announce-${name}`),
  );
  const own = busPortOf(first);
  const isDirect = serviceAt(context, member, addressIn(word).host) === first;
  if (!isDirect || !(Number(busPort) > 0) || Number(busPort) === own || !context.isAtLeast(member, 7, 0))
    return undefined;
  const value = `${host}:${port ?? portOf(first)}`;
  const isReached =
    host !== undefined && reach(context, member, host, Number(port ?? portOf(first))).member === first;
  return {
    what: (names) =>
      text(
        '{0} would wait without end, because the nodes would look for {1} at its own address, but on its announced bus port',
        names,
        nameOf(first),
      ),
    changes: isReached ? [{ kind: 'argument', service: member.service, value, replaces: word.value }] : [],
    advice: text('Give it the addresses that the nodes announce.'),
  };
}

/** The service that creates the cluster may start before the nodes do. */
function earlyStart(
  context: CheckContext,
  member: Creator,
  isSaved: boolean,
  hasOtherCause: boolean,
): Flaw | undefined {
  const { service, container, start } = member;
  if (service.meaning.has('restart') && service.meaning.get('restart') !== '"no"') return undefined;
  const common = { rule: 'cluster-create-early', span: spanOfCommand(member), causes: CAUSES } as const;
  if (context.isLive) {
    const hasFailed = (container?.exitCode ?? 0) !== 0 && !isSaved;
    if (!hasFailed || (hasOtherCause && service.meaning.has('depends_on'))) return undefined;
    return {
      ...common,
      what: (names) => text('{0} has failed, and would not try again once the nodes are up', names),
      changes: [{ kind: 'key', service, path: ['restart'], value: RETRIES }],
    };
  }
  if (start.launch.isAfterWait || service.dependsOn.size > 0 || service.profiles.length > 0) return undefined;
  return {
    ...common,
    what: (names) => text('{0} may start before the nodes, and would not try again', names),
    changes: [{ kind: 'key', service, path: ['depends_on'], value: context.data.map(nameOf) }],
  };
}

/** One node of Bitnami's cluster image creates the cluster from its variables (run.sh, librediscluster.sh). */
const createsByVariables = ({ start }: ServerMember): boolean =>
  /^(yes|true|1)$/i.test(start.variables?.value('CLUSTER_CREATOR') ?? '');

function bitnamiCreation(context: CheckContext, member: ServerMember): Flaw[] {
  const { service } = member;
  const { variables } = member.start;
  if (!variables) return [];
  const named = (name: string): string => variableName(variables.image, name);
  const nodes = variables
    .value('NODES')
    .split(/[\s,;]+/)
    .filter(Boolean);
  const span = spanOf(variables.chars('NODES'));
  const problems = nodes.flatMap((node): Flaw | [] => {
    const [host = '', port = portOf(member)] = node.split(':');
    if (reach(context, member, host, Number(port)).kind !== 'nowhere') return [];
    return {
      rule: 'cluster-create-nodes',
      isUncertain: !isDecidedByFiles(context, member, host),
      what: (names) => text('{0} would not find all nodes at the addresses that it is given', names),
      span,
      advice: text('In {0}, name each service, with its port if that is another one.', named('NODES')),
      causes: CAUSES,
    };
  });
  const replicas = Number(variables.value('CLUSTER_REPLICAS') || 1);
  const tooFew = tooFewNodes(member, nodes.length, replicas, (value) => [
    { kind: 'variable', service, name: named('CLUSTER_REPLICAS'), value },
  ]);
  if (tooFew) problems.push({ ...tooFew, span: spanOf(variables.chars('CLUSTER_REPLICAS')) ?? span });
  const noLogin = missingLogin(context, member);
  // Not all versions of the scripts were tried.
  if (noLogin)
    problems.push({ ...noLogin, isUncertain: true, span: spanOf(variables.chars('CLUSTER_CREATOR')) });
  return problems;
}
