/** Which services form a topology. Running servers tell that themselves; files tell it by their links. */

import { groupBy } from '../../core/model/util/collections';
import { imageNamed, isReplicaMode } from '../../core/startup/images';
import { textOf } from '../../core/startup/traced';
import { isSentinel, isServer, type Member, type ServerMember, type Setup, settingText } from '../setup';
import { CheckContext, type Group, type LiveState } from './check-context';
import { addressIn, isCreator, nodeWords } from './create-command';
import { linksIn, type WrittenLink } from './links';
import { areApart, portsOf, reach, serviceAt } from './reach';

const TOOL =
  /commander|insight|exporter|admin|browser|gui|[-_]ui|proxy|predixy|web|app|api|stat|monitor|test|bench/i;

/** Whether a service seems to run a server or a client of Redis, whether or not its start is known. */
export function isRedis(member: Member): boolean {
  const { start, baseImage, service } = member;
  if (start.kind !== 'script' || imageNamed(baseImage)) return true;
  const command = [...(service.entrypoint ?? []), ...(service.command ?? [])].map(({ value }) => value);
  // A service `redis-cluster-demo` that is built on `node` is an application, so there only the image's name counts.
  const names = `${service.build && baseImage && !/^(?:alpine|debian|ubuntu|centos)/.test(baseImage) ? '' : service.name} ${baseImage.split('/').at(-1)}`;
  return (
    command.some((word) =>
      /(?:redis|valkey|keydb)-(?:server|sentinel|trib)|--(?:cluster|replicaof|slaveof|sentinel$)/.test(word),
    ) ||
    isTestImage(member) ||
    (/redis|valkey|keydb|sentinel/i.test(names) && !TOOL.test(names))
  );
}

/** Client libraries test on images of their own, such as `redislabs/client-libs-test`, which variables turn into any shape. */
const isTestImage = (member: Member): boolean =>
  /redis|valkey|\?/i.test(member.baseImage) &&
  !TOOL.test(member.service.name.replace(/test/gi, '')) &&
  (/cluster|sentinel|replica|slave/i.test(member.service.name) || hasRoleVariable(member));

const hasRoleVariable = ({ service }: Member): boolean =>
  [...service.environment].some(
    ([name, value]) =>
      /^(?:REDIS|VALKEY)_(?:CLUSTER|NODES|REPLICATION_MODE)$/.test(name) &&
      !/^(?:no|false|0|)$/.test(textOf(value)),
  );

/** Whether a service that is not known to be a server seems to set the others up. */
export function isHelper(member: Member): boolean {
  const { start, service } = member;
  if (start.kind !== 'script') return start.kind === 'creator';
  const words = [...(service.entrypoint ?? []), ...(service.command ?? [])].map(({ value }) => value);
  const command = `${words.join(' ')} ${textOf(service.dropped?.chars ?? [])}`;
  if (/--cluster\s|redis-trib|addslots/.test(command)) return !/(?:redis|valkey)-server/.test(command);
  return (
    /init|creat|setup|trib|join|conf|form|boot|entry|cluster$|cli$/i.test(service.name) &&
    (isRedis(member) || /cluster/i.test(service.name))
  );
}

export function groupsIn(setup: Setup, live: LiveState): Group[] {
  const { members } = setup;
  if (live.topology)
    return [
      {
        shape: live.topology.shape,
        members: members.filter(({ node }) => node),
        helpers: members.filter((one) => !one.node && !isServer(one) && one.start.kind !== 'unreadable'),
      },
    ];
  const started = members.filter(({ service }) => service.scale > 0);
  const helpers = started.filter(isHelper);
  const servers = started.filter((one) => isRedis(one) && !helpers.includes(one));
  const whole = new CheckContext(setup, live, { shape: 'none', members: servers, helpers });
  const groups = [...clustersIn(whole), ...replicationsIn(whole)];
  const placed = new Set(groups.flatMap((group) => [...group.members, ...group.helpers]));
  const isPlain =
    groups.length === 0 &&
    servers.length + helpers.length < 2 &&
    ![...servers, ...helpers].some(mayBeTopology);
  const rest = (all: readonly Member[]) => all.filter((one) => !placed.has(one));
  return isPlain ? [] : [...groups, { shape: 'none', members: rest(servers), helpers: rest(helpers) }];
}

/** One container may run a whole topology. */
function mayBeTopology(member: Member): boolean {
  const { start, service, baseImage } = member;
  if (start.kind === 'server') return start.isSentinel;
  const written = `${service.name} ${baseImage} ${service.meaning.get('entrypoint')} ${service.meaning.get('command')}`;
  return (
    start.kind === 'script' &&
    (/cluster|sentinel|replicaof|slaveof/i.test(written) || hasRoleVariable(member))
  );
}

export const isClusterNode = (member: ServerMember): boolean =>
  settingText(member, 'cluster-enabled')?.toLowerCase() === 'yes';

/** Each service that creates a cluster has one of its own. The other nodes form one on each network. */
function clustersIn(whole: CheckContext): Group[] {
  const { helpers, members } = whole.group;
  let left = whole.data.filter(isClusterNode);
  const creators = helpers.filter(isCreator);
  // Any of these may be a node too.
  const unknown = members.filter((one) => !isServer(one));
  if (
    creators.length === 1 ||
    (creators.length === 0 && left.every((one) => !areApart(whole, one, left[0] ?? one)))
  )
    return left.length + creators.length === 0
      ? []
      : [{ shape: 'cluster', members: [...ownNodes(whole, left), ...unknown], helpers }];
  const groups = creators.map((creator): Group => {
    const named = namedBy(whole, creator);
    const own = left.filter((one) => named.includes(one));
    left = left.filter((one) => !own.includes(one));
    return { shape: 'cluster', members: own, helpers: [creator] };
  });
  const scripts = helpers.filter((one) => !isCreator(one));
  const others = creators.length > 0 ? [] : groupBy(left, ({ service }) => service.networks[0]?.name);
  return [...groups, ...others.map((own): Group => ({ shape: 'cluster', members: own, helpers: scripts }))];
}

function namedBy(whole: CheckContext, creator: Member): (Member | undefined)[] {
  if (!isCreator(creator)) return [];
  return nodeWords(creator.start.launch)
    .map(addressIn)
    .map(({ host, port }) => reach(whole, creator, host, port).member ?? serviceAt(whole, creator, host));
}

/** A node that its creator leaves out may be a spare one, to be added later. */
function ownNodes(whole: CheckContext, nodes: readonly ServerMember[]): readonly Member[] {
  const named = whole.group.helpers.flatMap((one) => namedBy(whole, one));
  return named.length > 0 && !named.includes(undefined) ? nodes.filter((one) => named.includes(one)) : nodes;
}

/** A master with its replicas and sentinels. Links that lead to no master form a group without one. */
function replicationsIn(whole: CheckContext): Group[] {
  const all = linksIn(whole).filter(({ member }) => !isClusterNode(member));
  const masters = all.flatMap(({ member, written }) => (written || member.start.isSentinel ? [] : member));
  const named = new Set(
    all.flatMap(({ member, destination }) =>
      destination?.member === member ? [] : (destination?.member ?? []),
    ),
  );
  // A script may connect the servers once they run.
  const mayBeWired = whole.group.helpers.length > 0 || whole.group.members.some((one) => !isServer(one));
  const isMeantReplica = (one: Member) =>
    replicaVariable(one) !== undefined || (namesReplica(one) && !named.has(one) && !mayBeWired);
  const links = all.filter(({ member, written }) => written || isMeantReplica(member));
  const candidates = [
    ...masters.filter((one) => !isMeantReplica(one) && (named.has(one) || !namesReplica(one))),
    ...whole.group.members.filter((one) => !isServer(one) && namesMaster(one)),
  ];
  const targets = new Map(links.map((link) => [link, targetOf(whole, link, candidates, named)]));
  const upstream = new Map<Member, Member | undefined>(
    links.filter(({ member }) => !member.start.isSentinel).map((link) => [link.member, targets.get(link)]),
  );
  const rootOf = (link: WrittenLink): Member | undefined => {
    let at = targets.get(link);
    for (let hops = 0; at && upstream.has(at) && upstream.get(at) !== at; hops++)
      at = hops < upstream.size ? upstream.get(at) : undefined;
    return at;
  };
  // A service that is a replica by its name alone, such as `redis-replica`, counts only if a master is found for it.
  const real = links.filter((link) => link.written || rootOf(link));
  return groupBy(real, rootOf).map((same): Group => {
    const master = rootOf(same[0]);
    const monitors = same.filter(({ member }) => member.start.isSentinel);
    return {
      shape: monitors.length > 0 ? 'sentinel' : 'replication',
      members: [
        ...new Set([
          ...(master && whole.group.members.includes(master) ? [master] : []),
          ...same.map(({ member }) => member),
        ]),
      ],
      helpers: [],
      master: master && isServer(master) && !master.start.isSentinel ? master : undefined,
      masterNames: monitors.map(({ name }) => name.slice('sentinel monitor '.length)),
    };
  });
}

/** The service that a link is meant to lead to. @param named those to which other links lead */
function targetOf(
  whole: CheckContext,
  { member, written, destination }: WrittenLink,
  candidates: readonly Member[],
  named: ReadonlySet<Member>,
): Member | undefined {
  const isData = (one: Member | undefined) => one && !isSentinel(one);
  const host = written ? written.values[0]?.value : masterInVariables(member);
  const called = host ? serviceAt(whole, member, host) : undefined;
  if (isData(destination?.member) && destination?.member !== member) return destination?.member;
  // A link may name its own service: say the master and its replicas mount one file with `replicaof redis-master 6379`.
  if (isData(called) && (called !== member || named.has(member) || candidates.length === 0)) return called;
  if (destination?.kind === 'outside') return undefined;
  const port = Number(written?.values[1]?.value);
  const choices = [
    candidates,
    candidates.filter(
      ({ service }) => port !== 6379 && service.ports.some(({ published }) => published === port),
    ),
    candidates.filter((one) => named.has(one)),
    candidates.filter(namesMaster),
    candidates.filter((one) => portsOf(one).includes(port)),
  ];
  return choices.find(({ length }) => length === 1)?.[0];
}

/** A name only hints at the role that a service is meant to have. No error rests on one. */
export const namesReplica = ({ service }: Member): boolean =>
  /slave|replica|follower|secondary/i.test(service.name);

export const namesMaster = (member: Member): boolean =>
  /master|primary|leader|main/i.test(member.service.name) && !namesReplica(member);

/** The variable of Bitnami's images by which a service is told to be a replica, if its own image ignores that. */
export function replicaVariable(member: Member): string | undefined {
  if (!isServer(member) || !member.start.command) return undefined;
  return ['REDIS_REPLICATION_MODE', 'VALKEY_REPLICATION_MODE'].find((name) =>
    isReplicaMode(textOf(member.service.environment.get(name) ?? [])),
  );
}

/** The master's host in the variables of Bitnami's images. */
function masterInVariables({ service }: Member): string | undefined {
  const chars =
    service.environment.get('REDIS_MASTER_HOST') ?? service.environment.get('VALKEY_PRIMARY_HOST');
  return chars && textOf(chars);
}
