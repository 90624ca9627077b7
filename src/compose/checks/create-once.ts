/** A cluster has to be created at the first start, and left alone at later ones, when the nodes have saved it. */
import { isIpAddress } from '../../core/model/addresses/addresses';
import { myselfEntryOf } from '../../core/model/cluster-facts';
import { versionInImageTag } from '../../core/model/images/server-version';
import { text } from '../../core/model/text';
import type { TracedWord } from '../../core/startup/traced';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { createRewriteChange, type ServiceChange } from '../change';
import { quoteComposeWordForShell } from '../edit/edit-candidates';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { effectiveSetting } from '../read/service-start';
import { emptySpanAfter } from '../read/text-edit';
import { toPlainYaml, yamlNodeAt } from '../read/yaml-tree';
import { type ComposeSetup, isServiceScaled, joinServiceNames, serviceNameOf } from '../setup';
import { addressChooserOf } from './addressing';
import { type StartCheckContext, toMemberProblems } from './check-context';
import {
  CLI_OPTION_WITH_VALUE_PATTERN,
  type ClusterCreator,
  clusterCreateWordSpan,
  isClusterCreateInScript,
  nodeAddressWords,
  parseNodeAddress,
} from './create-command';

/** A shell command that succeeds if a node belongs to a cluster that serves all slots. */
const clusterExistsTestCommand = (client: string, options: string): string =>
  `${client} ${options} cluster info | grep -q cluster_slots_assigned:16384`;

export const RETRY_RESTART_POLICY = 'on-failure:10';

export const clusterPasswordWord = ({ data: [first] }: StartCheckContext) =>
  first && effectiveSetting(first.start, 'requirepass')?.values[0];

/** Finds a cluster that no service creates, and adds a service that runs `redis-cli --cluster create`. */
export function missingClusterCreatorProblems(context: StartCheckContext): ComposeProblem[] {
  const [member] = context.data;
  if (!member || (context.hasLiveTopology && context.data.length < 3)) return [];
  const { service } = member;
  const masterCount = context.data.filter(({ node }) => node && myselfEntryOf(node)?.slots.length).length;
  const replicasPerMaster = Math.floor(context.data.length / (masterCount || 3)) - 1;
  const isSingleNode = context.data.length === 1;
  const needsIp = !isSingleNode && !context.supports(member, 'cliClusterHostnames');
  const addresses = context.data.map((one) =>
    addressChooserOf(context).findStableAddress({ ...member, service: { ...service } }, one, { needsIp }),
  );
  const password = clusterPasswordWord(context);
  const [passwordSpelling] = password
    ? context.toComposeSecret(password).spellings.filter((form) => !form.startsWith('$$'))
    : [];
  const canAddCreator =
    context.supports(member, 'cliCluster') &&
    !isServiceScaled(member, context.setup) &&
    addresses.every((one) => one && (!needsIp || isIpAddress(one.host))) &&
    !member.node?.tls &&
    !effectiveSetting(member.start, 'tls-port') &&
    // With only the files to go by, we assume three masters with equally many replicas: 6 nodes fit, but 7 do not.
    (context.hasLiveTopology || context.data.length % 3 === 0 || isSingleNode) &&
    (!password || passwordSpelling);
  const client =
    (member.node?.pollResult.kind === 'data'
      ? member.node.pollResult.server
      : versionInImageTag(member.baseImage)
    )?.product === 'valkey'
      ? 'valkey-cli'
      : 'redis-cli';
  const build = service.definitions.map((map) => yamlNodeAt(map, 'build')).findLast(Boolean);
  const firstNodeOptions = `-h ${addresses[0]?.host} -p ${addresses[0]?.port}`;
  const nodeAddresses = addresses.map((one) => `${one?.host}:${one?.port}`).join(' ');
  const createCommand = isSingleNode
    ? `${client} ${firstNodeOptions} cluster addslots $$(seq 0 16383)`
    : `${client} --cluster create ${nodeAddresses} --cluster-replicas ${replicasPerMaster} --cluster-yes`;
  const creatorDefinition = {
    ...(service.image || !build
      ? { image: service.image || (member.container?.imageName ?? '') }
      : { build: toPlainYaml(build) }),
    depends_on: [
      ...new Set(
        context.data.filter((one) => one.service.projectName === service.projectName).map(serviceNameOf),
      ),
    ],
    restart: RETRY_RESTART_POLICY,
    ...(service.profiles.length > 0 && { profiles: service.profiles }),
    ...(service.networkMode && { network_mode: service.networkMode }),
    ...(service.networks.some(({ key }) => key !== 'default') && {
      networks: service.networks.map(({ key }) => key),
    }),
    ...(passwordSpelling && { environment: { REDISCLI_AUTH: passwordSpelling } }),
    // `up` also starts this service beside nodes that have formed their cluster already.
    entrypoint: ['sh', '-c', `${clusterExistsTestCommand(client, firstNodeOptions)} || ${createCommand}`],
  };
  const addServiceChange: ServiceChange = {
    kind: 'key',
    service,
    isTopLevel: true,
    path: ['services', 'create-cluster'],
    value: creatorDefinition,
  };
  return toMemberProblems(member, {
    rule: 'cluster-not-created',
    // Many owners run the command by hand.
    isUncertain: true,
    describeForServices: () =>
      text('The nodes would start without a cluster, because nothing in the project creates one'),
    changes: canAddCreator
      ? [...addresses.flatMap((one) => one?.requiredChanges ?? []), addServiceChange]
      : [],
    advice: text('Add a service that runs “redis-cli --cluster create”.'),
    causedFindingKinds: ['cluster-never-created'],
  });
}

/**
 * A service that creates a cluster runs again at each start. Its failure then does no harm, unless something waits for its
 * success or it is restarted without end.
 */
export function clusterCreatorRerunProblem(
  context: StartCheckContext,
  member: ClusterCreator,
): ComposeProblemDetails | undefined {
  const { service, start } = member;
  const waitingMembers = context.setup.members.filter(
    (one) => one.service.dependsOn.get(service.name)?.condition === 'service_completed_successfully',
  );
  const restartsForever = /^"(?:always|unless-stopped|on-failure)"$/.test(
    service.resolvedValues.get('restart') ?? '',
  );
  if (!start.failsIfClusterExists || (waitingMembers.length === 0 && !restartsForever)) return undefined;
  return {
    rule: 'cluster-create-again',
    isUncertain: waitingMembers.length === 0,
    describeForServices: (names) =>
      waitingMembers.length > 0
        ? text(
            '{0} would fail once the nodes have saved their cluster, so {1} would not start',
            names,
            joinServiceNames(waitingMembers),
          )
        : text('{0} would fail once the nodes have saved their cluster, and be restarted without end', names),
    span: clusterCreateWordSpan(member),
    changes: acceptExistingClusterChanges(context.setup, member),
    advice: text('Let it succeed if “redis-cli cluster info” shows that the cluster exists.'),
  };
}

/** Lets the command succeed if it has failed only because the cluster exists. */
function acceptExistingClusterChanges({ contentOf }: ComposeSetup, member: ClusterCreator): ServiceChange[] {
  const { service, start } = member;
  const { words } = start.launch;
  const program = words[0];
  const lastWordSpan = words.at(-1)?.spanWithQuotes;
  const firstNodeWord = nodeAddressWords(start.launch)[0];
  if (!program || !lastWordSpan || !firstNodeWord || !words.every(isFullyKnownWord)) return [];
  const { host, port } = parseNodeAddress(firstNodeWord);
  const options = words.filter(
    ({ value }, i) =>
      CLI_OPTION_WITH_VALUE_PATTERN.test(value) ||
      /^--(?:tls|insecure)$/.test(value) ||
      CLI_OPTION_WITH_VALUE_PATTERN.test(words[i - 1]?.value ?? ''),
  );
  const formatClusterTest = (formatWord: (word: TracedWord) => string) =>
    clusterExistsTestCommand(program.value, [...options.map(formatWord), '-h', host, '-p', port].join(' '));
  if (isClusterCreateInScript(member)) {
    const optionSources = options.map(({ spanWithQuotes }) =>
      spanWithQuotes ? contentOf(spanWithQuotes.file).slice(spanWithQuotes.start, spanWithQuotes.end) : '\\',
    );
    // Quotes and escapes would have to be written as the YAML around them needs.
    if (optionSources.some((one) => /['\\]/.test(one))) return [];
    const suffix = ` || ${formatClusterTest((word) => optionSources[options.indexOf(word)] ?? '')}`;
    const description = text('let the command succeed if the cluster exists');
    return [createRewriteChange(member, emptySpanAfter(lastWordSpan), suffix, description)];
  }
  if (service.entrypoint && service.command) return [];
  const formatShellWord = (word: TracedWord) => quoteComposeWordForShell(word, contentOf);
  const value = [
    'sh',
    '-c',
    `${words.map(formatShellWord).join(' ')} || ${formatClusterTest(formatShellWord)}`,
  ];
  const key = service.entrypoint ? 'entrypoint' : 'command';
  return [{ kind: 'key', service, path: [key], value, replacesStartCommand: true }];
}
