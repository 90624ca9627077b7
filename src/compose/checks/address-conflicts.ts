/** Two nodes that want the same port or address, as happens when a service is copied. */
import { isInSubnet } from '../../core/model/addresses/addresses';
import { text } from '../../core/model/text';
import { oncePer } from '../../core/model/util/collections';
import type { Span } from '../../core/startup/traced';
import { hasGap } from '../read/interpolate';
import { settingOf } from '../read/service-start';
import { valueAt } from '../read/yaml-tree';
import { isServer, type Member, nameOf, networksIn } from '../setup';
import { type CheckContext, checkEach, type Flaw, type Problem } from './check-context';
import { isOnHost, networkOwner, portsOf } from './reach';

interface Claim {
  /** Equal for claims that exclude each other. */
  readonly key: string;
  /** The address on which a port is published; empty for all. */
  readonly hostIp?: string;
  readonly shown: string;
  readonly span: Span | undefined;
}

const spanOfAddress = ({ service }: Member, key: string): Span | undefined =>
  service.definitions.map((map) => valueAt(map, 'networks', key, 'ipv4_address')).findLast(Boolean)?.span;

function claimsOf(context: Pick<CheckContext, 'setup'>, member: Member): Claim[] {
  const { service } = member;
  const namespace = isOnHost(context, member) ? '' : networkOwner(context, service).name;
  const listening = isServer(member) && !settingOf(member.start, 'bind') ? portsOf(member) : [];
  return [
    ...(service.networkMode === 'host' ? [] : service.ports).flatMap(({ hostIp, published, node }) =>
      published === undefined || hasGap(hostIp)
        ? []
        : { key: `published ${published}`, hostIp, shown: String(published), span: node.span },
    ),
    ...service.networks.flatMap(({ key, name, address }) =>
      address && !hasGap(`${name} ${address}`)
        ? { key: `address ${name} ${address}`, shown: address, span: spanOfAddress(member, key) }
        : [],
    ),
    ...listening.map((port) => ({
      key: `listening ${namespace} ${port}`,
      shown: String(port),
      span: isServer(member) ? settingOf(member.start, 'port')?.span : undefined,
    })),
  ];
}

const claimsByKey = oncePer((setup: CheckContext['setup']) => {
  const claims = setup.members
    .filter(({ service }) => service.scale > 0)
    .flatMap((member) => claimsOf({ setup }, member).map((claim) => ({ ...claim, member })));
  return Map.groupBy(claims, ({ key }) => key);
});

/** All addresses include each IPv4 address. Whether they include those of IPv6 depends on the engine. */
const overlap = (a = '', b = ''): boolean => a === b || ((a === '' || b === '') && !`${a}${b}`.includes(':'));

export function addressConflicts(context: CheckContext): Problem[] {
  return checkEach(context.group.members, (member) => [
    ...claimsOf(context, member).map((claim) => conflict(context, member, claim)),
    ...outsideSubnet(context, member),
  ]);
}

function conflict(
  context: CheckContext,
  member: Member,
  { key, hostIp, shown, span }: Claim,
): Flaw | undefined {
  const first =
    claimsByKey(context.setup)
      .get(key)
      ?.find((other) => overlap(hostIp, other.hostIp))?.member ?? member;
  const isScaled = member.service.scale > 1 && !key.startsWith('listening');
  if (first === member && !isScaled) return undefined;
  return {
    rule: 'address-conflict',
    setting: shown,
    what: (names) =>
      first === member
        ? text('{0} would not start more than once, because only one container can have {1}', names, shown)
        : text(
            '{0} and {1} cannot both have {2}, so one of them would not start',
            names,
            nameOf(first),
            shown,
          ),
    span,
    advice: text('Give each container a port or an address of its own.'),
  };
}

function outsideSubnet({ setup }: CheckContext, member: Member): Flaw[] {
  return member.service.networks.flatMap(({ key, name, address }): Flaw | [] => {
    const network = networksIn(setup).find((one) => one.name === name);
    if (hasGap(address) || hasGap(network?.subnet)) return [];
    if (!address || !network || network.isExternal || (network.subnet && isInSubnet(address, network.subnet)))
      return [];
    return {
      rule: 'address-conflict',
      setting: address,
      // The network may have further subnets. One with a name of its own may exist already.
      isUncertain: !network.subnet || !network.hasOnePool || name !== `${member.service.project}_${key}`,
      what: (names) =>
        text('{0} would not start, because {1} is not in the subnet of its network', names, address),
      span: spanOfAddress(member, key),
      advice: text('Give the network a subnet that contains the address, under “ipam”.'),
    };
  });
}
