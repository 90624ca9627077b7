/** Two nodes that want the same port or address, as happens when a service is copied. */
import { isInSubnet } from '../../core/model/addresses/subnets';
import { text } from '../../core/model/text';
import { memoizeByObject } from '../../core/model/util/collections';
import type { SourceSpan } from '../../core/startup/traced';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { hasUnknownPart } from '../read/interpolate';
import { effectiveSetting } from '../read/service-start';
import { yamlNodeAt } from '../read/yaml-tree';
import { type ComposeMember, composeNetworksIn, isServerMember, serviceNameOf } from '../setup';
import { checkEachMember, type StartCheckContext } from './check-context';
import { isOnHostNetwork, listeningPortsOf, networkOwnerServiceOf } from './resolve-address';

interface AddressClaim {
  /** Equal for claims that exclude each other. */
  readonly key: string;
  /** The address on which a port is published; empty for all. */
  readonly hostIp?: string;
  readonly label: string;
  readonly span: SourceSpan | undefined;
}

const spanOfAddress = ({ service }: ComposeMember, key: string): SourceSpan | undefined =>
  service.definitions.map((map) => yamlNodeAt(map, 'networks', key, 'ipv4_address')).findLast(Boolean)?.span;

function addressClaimsOf(context: Pick<StartCheckContext, 'setup'>, member: ComposeMember): AddressClaim[] {
  const { service } = member;
  const namespace = isOnHostNetwork(context, member) ? '' : networkOwnerServiceOf(context, service).name;
  const listeningPorts =
    isServerMember(member) && !effectiveSetting(member.start, 'bind') ? listeningPortsOf(member) : [];
  return [
    ...(service.networkMode === 'host' ? [] : service.ports).flatMap(({ hostIp, published, node }) =>
      published === undefined || hasUnknownPart(hostIp)
        ? []
        : { key: `published ${published}`, hostIp, label: String(published), span: node.span },
    ),
    ...service.networks.flatMap(({ key, name, address }) =>
      address && !hasUnknownPart(`${name} ${address}`)
        ? { key: `address ${name} ${address}`, label: address, span: spanOfAddress(member, key) }
        : [],
    ),
    ...listeningPorts.map((port) => ({
      key: `listening ${namespace} ${port}`,
      label: String(port),
      span: isServerMember(member) ? effectiveSetting(member.start, 'port')?.span : undefined,
    })),
  ];
}

const claimsByKey = memoizeByObject((setup: StartCheckContext['setup']) => {
  const claims = setup.members
    .filter(({ service }) => service.scale > 0)
    .flatMap((member) => addressClaimsOf({ setup }, member).map((claim) => ({ ...claim, member })));
  return Map.groupBy(claims, ({ key }) => key);
});

/**
 * An empty address stands for all addresses, which include each IPv4 address. Whether they include those of IPv6
 * depends on the engine.
 */
const hostIpsOverlap = (a = '', b = ''): boolean =>
  a === b || ((a === '' || b === '') && !`${a}${b}`.includes(':'));

export function findAddressConflicts(context: StartCheckContext): ComposeProblem[] {
  return checkEachMember(context.group.members, (member) => [
    ...addressClaimsOf(context, member).map((claim) => findConflict(context, member, claim)),
    ...findAddressesOutsideSubnet(context, member),
  ]);
}

function findConflict(
  context: StartCheckContext,
  member: ComposeMember,
  { key, hostIp, label, span }: AddressClaim,
): ComposeProblemDetails | undefined {
  const firstClaimant =
    claimsByKey(context.setup)
      .get(key)
      ?.find((other) => hostIpsOverlap(hostIp, other.hostIp))?.member ?? member;
  const conflictsWhenScaled = member.service.scale > 1 && !key.startsWith('listening');
  if (firstClaimant === member && !conflictsWhenScaled) return undefined;
  return {
    rule: 'address-conflict',
    setting: label,
    describeForServices: (names) =>
      firstClaimant === member
        ? text('{0} would not start more than once, because only one container can have {1}', names, label)
        : text(
            '{0} and {1} cannot both have {2}, so one of them would not start',
            names,
            serviceNameOf(firstClaimant),
            label,
          ),
    span,
    advice: text('Give each container a port or an address of its own.'),
  };
}

function findAddressesOutsideSubnet(
  { setup }: StartCheckContext,
  member: ComposeMember,
): ComposeProblemDetails[] {
  return member.service.networks.flatMap(({ key, name, address }): ComposeProblemDetails | [] => {
    const network = composeNetworksIn(setup).find((one) => one.name === name);
    if (hasUnknownPart(address) || hasUnknownPart(network?.subnet)) return [];
    if (!address || !network || network.isExternal || (network.subnet && isInSubnet(address, network.subnet)))
      return [];
    return {
      rule: 'address-conflict',
      setting: address,
      // The network may have further subnets. One with a name of its own may exist already.
      isUncertain: !network.subnet || !network.hasOnePool || name !== `${member.service.projectName}_${key}`,
      describeForServices: (names) =>
        text('{0} would not start, because {1} is not in the subnet of its network', names, address),
      span: spanOfAddress(member, key),
      advice: text('Give the network a subnet that contains the address, under “ipam”.'),
    };
  });
}
