import { isLoopback } from '../../core/model/addresses/addresses';
import { CLUSTER_BUS_PORT_OFFSET, peersById } from '../../core/model/cluster-facts';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { usesTls } from '../../core/model/topology';
import { CONFIG_REWRITE_COMMAND, type RedisCommand } from '../../topologies/nodes/commands';
import { settingValueOf } from '../links/link-ends';
import { type AddressedClusterMember, findWrongAnnouncement, sortedClusterMembersIn } from './cluster';
import { clusterMeetStep, overwritesOfContestedSlots } from './meet';
import { createRepairPlan, type RepairOf, type RepairPlanResult, refuseRepair } from './repair-plan';
import { type CommandStep, NO_CONFIG_FILE_ERRORS } from './repair-step';
import { type StepCondition, waitAfterLastStep } from './step-condition';

/** Nodes announce a change in their next ping, which takes at most a node timeout. */
const ANNOUNCE_TIMEOUT_MS = 30_000;

/**
 * Corrects the address of nodes that announce one at which they cannot be reached. On the shared network, removing the
 * settings is enough, because nodes then announce their own address. Otherwise they announce their published port.
 */
export function planCorrectAnnouncement(
  repair: RepairOf<'correctAnnouncement'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const wronglyAnnouncedMembers = sortedClusterMembersIn(snapshot).filter(
    (member) => repair.nodes.includes(member.node.id) && findWrongAnnouncement(member, snapshot),
  );
  if (wronglyAnnouncedMembers.length === 0)
    return refuseRepair(text('These nodes already announce addresses at which they can be reached.'));
  const changes = wronglyAnnouncedMembers.map((member) => correctionStep(member, usesTls(snapshot)));
  // Two nodes that each have a wrong address for the other exchange no pings, so neither would hear of the change.
  const meetSteps = wronglyAnnouncedMembers.flatMap((member, i) => {
    const laterPeers = wronglyAnnouncedMembers
      .slice(i + 1)
      .filter(({ ownEntry: self }) => peersById(member.view).has(self.id));
    return laterPeers.length > 0 ? clusterMeetStep(member, laterPeers) : [];
  });
  const publishedNames = wronglyAnnouncedMembers.filter(announcesPublishedPort).map(({ node }) => node.name);
  const remark = text(
    'Clients outside the container network are now redirected to the container addresses of {0}. If they need the published ports, set cluster-announce-ip to the present address of the host in your files.',
    publishedNames.join(', '),
  );
  const remarks = publishedNames.length > 0 ? [remark] : [];
  return {
    ...createRepairPlan(
      repair,
      waitAfterLastStep([...changes, ...meetSteps], oldAddressesGoneCondition(wronglyAnnouncedMembers)),
      remarks,
    ),
    remarks,
    // They could not connect before either.
    routineSideEffects: remarks,
    overwrites: overwritesOfContestedSlots(wronglyAnnouncedMembers),
  };
}

/** Whether a node's announcement is meant for clients on other machines. */
export const announcesPublishedPort = ({
  node,
  ownEntry: self,
}: Pick<AddressedClusterMember, 'node' | 'ownEntry'>): boolean =>
  !isLoopback(self.ip) && self.ip !== node.container?.ip && self.port === node.container?.publishedPort;

const correctionStep = (member: AddressedClusterMember, tls: boolean): CommandStep => ({
  kind: 'command',
  what: text(
    '{0} no longer announces {1}',
    member.node.name,
    `${member.ownEntry.ip}:${member.ownEntry.port}`,
  ),
  node: member.ref,
  commands: [
    ...correctAnnouncementSettings(member, tls).map(
      ([name, value]): RedisCommand => ['CONFIG', 'SET', name, value],
    ),
    // Mapped ports, and what a Compose project announces, have to stay in the owner's file. Only the address is outdated.
    ...(announcesPublishedPort(member) &&
    (member.ownEntry.port !== member.node.port || member.node.container?.composeService)
      ? []
      : [CONFIG_REWRITE_COMMAND]),
  ],
  ignoredErrorPrefixes: NO_CONFIG_FILE_ERRORS,
});

const oldAddressesGoneCondition = (
  wronglyAnnouncedMembers: readonly AddressedClusterMember[],
): StepCondition => ({
  what: text(
    'All nodes know the correct address of {0}',
    wronglyAnnouncedMembers.map(({ node }) => node.name).join(', '),
  ),
  timeoutMs: ANNOUNCE_TIMEOUT_MS,
  describeUnmet: (snapshot) => {
    for (const { node, view } of sortedClusterMembersIn(snapshot))
      for (const { id, ip, port } of wronglyAnnouncedMembers.map(({ ownEntry: self }) => self)) {
        const entry = peersById(view).get(id);
        if (entry?.ip === ip && entry.port === port) return `${node.name} still lists ${ip}:${port}`;
      }
    return undefined;
  },
});

function correctAnnouncementSettings(
  { node, ownEntry: self }: AddressedClusterMember,
  tls: boolean,
): [name: string, value: string][] {
  const names = Object.keys(node.evidence?.config?.announceSettings ?? {});
  const portSettings = names.filter((name) => name.endsWith('port'));
  const { ip, publishedPort } = node.container ?? {};
  // Say bus port 16379 is published and announced as 17001. At the container's own IP, nothing listens on 17001.
  const busSettings = settingValueOf(node, 'cluster-announce-bus-port') ? ['cluster-announce-bus-port'] : [];
  if (self.ip === ip) return [...portSettings, ...busSettings].map((name) => [name, '0']);
  // Reached from outside, for example through a router: the address may be right, but the port differs there.
  if (!isLoopback(self.ip) && publishedPort !== undefined && publishedPort !== self.port) {
    const defaultPortSetting = tls ? 'cluster-announce-tls-port' : 'cluster-announce-port';
    return (portSettings.length > 0 ? portSettings : [defaultPortSetting]).map((name) => [
      name,
      String(publishedPort),
    ]);
  }
  // A port that is the node's own does no harm, and clients need it again once the address is corrected.
  const listeningPorts: Readonly<Record<string, string>> = {
    [tls ? 'cluster-announce-tls-port' : 'cluster-announce-port']: String(node.port),
    'cluster-announce-bus-port':
      settingValueOf(node, 'cluster-port') ?? String(node.port + CLUSTER_BUS_PORT_OFFSET),
  };
  const announcedSettings: Readonly<Record<string, string | undefined>> = {
    'cluster-announce-bus-port': settingValueOf(node, 'cluster-announce-bus-port'),
    ...node.evidence?.config?.announceSettings,
  };
  return [...new Set([...names, ...busSettings])]
    .filter((name) => listeningPorts[name] === undefined || listeningPorts[name] !== announcedSettings[name])
    .map((name) => [name, name.endsWith('port') ? '0' : '']);
}
