/** A cluster has to be created at the first start, and left alone at later ones, when the nodes have saved it. */
import { isAddress } from '../../core/model/addresses/addresses';
import { selfPeer } from '../../core/model/cluster-facts';
import { versionInTag } from '../../core/model/images/server-version';
import { text } from '../../core/model/text';
import type { Word } from '../../core/startup/traced';
import { isKnown } from '../../core/startup/unknown-text';
import { type Change, rewrite } from '../change';
import { forShell } from '../edit/edit-candidates';
import { atEnd } from '../edit/text-edit';
import { settingOf } from '../read/service-start';
import { plainOf, valueAt } from '../read/yaml-tree';
import { isScaled, nameOf, namesOf, type Setup } from '../setup';
import { addressingOf } from './addressing';
import { asProblems, type CheckContext, type Flaw, type Problem } from './check-context';
import { addressIn, type Creator, isInScript, nodeWords, spanOfCommand, WITH_VALUE } from './create-command';

/** A shell command that succeeds if a node belongs to a cluster that serves all slots. */
const hasCluster = (client: string, options: string): string =>
  `${client} ${options} cluster info | grep -q cluster_slots_assigned:16384`;

export const RETRIES = 'on-failure:10';

export const passwordOf = ({ data: [first] }: CheckContext) =>
  first && settingOf(first.start, 'requirepass')?.values[0];

/** Finds a cluster that no service creates, and adds a service that runs `redis-cli --cluster create`. */
export function missingCreator(context: CheckContext): Problem[] {
  const [member] = context.data;
  if (!member || (context.isLive && context.data.length < 3)) return [];
  const { service } = member;
  const masters = context.data.filter(({ node }) => node && selfPeer(node)?.slots.length).length;
  const replicas = Math.floor(context.data.length / (masters || 3)) - 1;
  const isAlone = context.data.length === 1;
  const needsIp = !isAlone && !context.isAtLeast(member, 7, 0);
  const addresses = context.data.map((one) =>
    addressingOf(context).of({ ...member, service: { ...service } }, one, { needsIp }),
  );
  const password = passwordOf(context);
  const [secret] = password ? context.secretFor(password).forms.filter((form) => !form.startsWith('$$')) : [];
  const isPossible =
    context.isAtLeast(member, 5, 0) &&
    !isScaled(member, context.setup) &&
    addresses.every((one) => one && (!needsIp || isAddress(one.host))) &&
    !member.node?.tls &&
    !settingOf(member.start, 'tls-port') &&
    // With only the files to go by, we assume three masters with equally many replicas: 6 nodes fit, but 7 do not.
    (context.isLive || context.data.length % 3 === 0 || isAlone) &&
    (!password || secret);
  const client =
    (member.node?.answer.kind === 'data' ? member.node.answer.server : versionInTag(member.baseImage))
      ?.product === 'valkey'
      ? 'valkey-cli'
      : 'redis-cli';
  const build = service.definitions.map((map) => valueAt(map, 'build')).findLast(Boolean);
  const first = `-h ${addresses[0]?.host} -p ${addresses[0]?.port}`;
  const nodes = addresses.map((one) => `${one?.host}:${one?.port}`).join(' ');
  const creating = isAlone
    ? `${client} ${first} cluster addslots $$(seq 0 16383)`
    : `${client} --cluster create ${nodes} --cluster-replicas ${replicas} --cluster-yes`;
  const definition = {
    ...(service.image || !build
      ? { image: service.image || (member.container?.imageName ?? '') }
      : { build: plainOf(build) }),
    depends_on: [
      ...new Set(context.data.filter((one) => one.service.project === service.project).map(nameOf)),
    ],
    restart: RETRIES,
    ...(service.profiles.length > 0 && { profiles: service.profiles }),
    ...(service.networkMode && { network_mode: service.networkMode }),
    ...(service.networks.some(({ key }) => key !== 'default') && {
      networks: service.networks.map(({ key }) => key),
    }),
    ...(secret && { environment: { REDISCLI_AUTH: secret } }),
    // `up` also starts it beside nodes that have formed their cluster already.
    entrypoint: ['sh', '-c', `${hasCluster(client, first)} || ${creating}`],
  };
  const adding: Change = {
    kind: 'key',
    service,
    isTop: true,
    path: ['services', 'create-cluster'],
    value: definition,
  };
  return asProblems(member, {
    rule: 'cluster-not-created',
    // Many owners run the command by hand.
    isUncertain: true,
    what: () => text('The nodes would start without a cluster, because nothing in the project creates one'),
    changes: isPossible ? [...addresses.flatMap((one) => one?.changes ?? []), adding] : [],
    advice: text('Add a service that runs “redis-cli --cluster create”.'),
    causes: ['cluster-never-created'],
  });
}

/**
 * A service that creates a cluster runs again at each start. Its failure then does no harm, unless something waits for its
 * success or it is restarted without end.
 */
export function secondStart(context: CheckContext, member: Creator): Flaw | undefined {
  const { service, start } = member;
  const waiting = context.setup.members.filter(
    (one) => one.service.dependsOn.get(service.name)?.condition === 'service_completed_successfully',
  );
  const loops = /^"(?:always|unless-stopped|on-failure)"$/.test(service.meaning.get('restart') ?? '');
  if (!start.failsIfCreated || (waiting.length === 0 && !loops)) return undefined;
  return {
    rule: 'cluster-create-again',
    isUncertain: waiting.length === 0,
    what: (names) =>
      waiting.length > 0
        ? text(
            '{0} would fail once the nodes have saved their cluster, so {1} would not start',
            names,
            namesOf(waiting),
          )
        : text('{0} would fail once the nodes have saved their cluster, and be restarted without end', names),
    span: spanOfCommand(member),
    changes: acceptExistingCluster(context.setup, member),
    advice: text('Let it succeed if “redis-cli cluster info” shows that the cluster exists.'),
  };
}

/** Lets the command succeed if it has failed only because the cluster exists. */
function acceptExistingCluster({ contentOf }: Setup, member: Creator): Change[] {
  const { service, start } = member;
  const { words } = start.launch;
  const program = words[0];
  const last = words.at(-1)?.outer;
  const first = nodeWords(start.launch)[0];
  if (!program || !last || !first || !words.every(isKnown)) return [];
  const { host, port } = addressIn(first);
  const options = words.filter(
    ({ value }, i) =>
      WITH_VALUE.test(value) ||
      /^--(?:tls|insecure)$/.test(value) ||
      WITH_VALUE.test(words[i - 1]?.value ?? ''),
  );
  const clusterTest = (spell: (word: Word) => string) =>
    hasCluster(program.value, [...options.map(spell), '-h', host, '-p', port].join(' '));
  if (isInScript(member)) {
    const written = options.map(({ outer }) =>
      outer ? contentOf(outer.file).slice(outer.start, outer.end) : '\\',
    );
    // Quotes and escapes would have to be written as the YAML around them needs.
    if (written.some((one) => /['\\]/.test(one))) return [];
    const added = ` || ${clusterTest((word) => written[options.indexOf(word)] ?? '')}`;
    const said = text('let the command succeed if the cluster exists');
    return [rewrite(member, atEnd(last), added, said)];
  }
  if (service.entrypoint && service.command) return [];
  const spell = (word: Word) => forShell(word, contentOf);
  const value = ['sh', '-c', `${words.map(spell).join(' ')} || ${clusterTest(spell)}`];
  const key = service.entrypoint ? 'entrypoint' : 'command';
  return [{ kind: 'key', service, path: [key], value, replacesStart: true }];
}
