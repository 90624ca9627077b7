/**
 * Rejecting routes in the network of a node's container. A short-lived container from the node's own image sets them, so the
 * node needs no capability. Official images have either busybox's `ip` (Alpine) or Perl without modules (Debian).
 */

import { randomUUID } from 'node:crypto';
import { inspectContainer } from '../../core/docker/containers/containers';
import {
  removeUnstartedHelpers,
  runInTemporaryContainer,
} from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import { Failure } from '../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { buildTopologyLabels, LABEL } from '../../core/stored/labels';

/**
 * SIOCADDRT and SIOCDELRT take a `struct rtentry`: a long, three socket addresses, and the flags, here RTF_UP, RTF_HOST and
 * RTF_REJECT. The rest is zero. Connecting a UDP socket looks up the route, and sends nothing.
 */
const PERL_ROUTE_SCRIPT = String.raw`my $adds = shift eq 'add';
for (@ARGV) {
  my $address = pack 'S n C4 x8', 2, 9, split /\./;
  my $route = pack 'x[L!] a16 x32 S x70', $address, 0x205;
  socket(my $s, 2, 2, 0) or die "socket: $!\n";
  my $said = ioctl($s, $adds ? 0x890B : 0x890C, $route) ? 'no effect' : "$!";
  die "$_: $said\n" unless $adds xor connect($s, $address);
}`;

/** Both `ip` and Perl check what the kernel then does with the address, so that repeating them is harmless. */
const ROUTE_SCRIPT = `command -v ip >/dev/null || LC_ALL=C exec perl -e "$0" "$@"
how=$1; shift
for peer; do
  ip route $how unreachable $peer/32
  if ip route get $peer >/dev/null 2>&1; then [ $how = del ]; else [ $how = add ]; fi || exit 1
done`;

/**
 * A route stops only what a node sends, so it would still receive on the connections that it has. With this loose reverse path
 * filter, the kernel also drops what comes from an address that it cannot reach. Without rejecting routes, that drops nothing.
 */
const DROP_PACKETS_FROM_UNREACHABLE = { 'net.ipv4.conf.all.rp_filter': '2' };

/** @throws Failure if a node's image has no program for it; Cancelled */
export async function assertCanSetRoutes(
  engine: Engine,
  node: NodeSnapshot,
  signal: AbortSignal,
): Promise<void> {
  const { id, image } = requireContainer(node);
  const { exitCode } = await execInContainer(engine, id, ['sh', '-c', 'command -v ip || command -v perl'], {
    signal,
  });
  if (exitCode !== 0)
    throw new Failure(
      text('{0} cannot be cut off, because its image {1} has neither “ip” nor Perl', node.name, image),
      {
        next: text('Use an official Redis or Valkey image.'),
      },
    );
}

const helperLabelPrefix = (topologyId: string): string => `partition-${topologyId}-`;

/** Adds or deletes the routes that keep a container from these addresses, and checks the effect. @throws Failure */
export async function setUnreachableRoutes(
  engine: Engine,
  { id: topology, name, topologyFileId: file }: TopologySnapshot,
  containerId: string,
  action: 'add' | 'del',
  addresses: readonly string[],
): Promise<void> {
  const { Image, Name } = await inspectContainer(engine, containerId);
  const what = text('The routes of container {0} could not be changed', Name.replace(/^\//, ''));
  const { exitCode, output } = await runInTemporaryContainer(engine, Image, {
    entrypoint: ['sh', '-c', ROUTE_SCRIPT, PERL_ROUTE_SCRIPT, action, ...addresses],
    labels: {
      ...buildTopologyLabels({ topology, name, file }),
      [LABEL.held]: helperLabelPrefix(topology) + randomUUID(),
    },
    network: { containerId, what, sysctls: action === 'add' ? DROP_PACKETS_FROM_UNREACHABLE : {} },
  });
  if (exitCode !== 0) throw new Failure(what, { why: output.trim(), remedies: ['retry', 'showLog'] });
}

/** Removes the helper containers that a killed process was about to start. @throws Failure */
export const removeRouteHelpers = (engine: Engine, topologyId: string): Promise<void> =>
  removeUnstartedHelpers(engine, helperLabelPrefix(topologyId));
