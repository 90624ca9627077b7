import { isLocalhost } from '../../../core/model/addresses/addresses';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { classifyAddress } from '../../../core/model/rules/address-kind';
import {
  formatMasterLinkFields,
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
} from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { isNodeAtAddress, masterOf, observedRole } from '../../../core/model/topology';
import { isHostOfNode, linkAnnouncementOf, settingEvidenceLine, settingValueOf } from '../../links/link-ends';
import { networksOf } from '../../networks';
import { withRecreationWarning, withRestartAdvice } from '../../restart-advice';
import { type ReplicaNode, replicasIn, sentinelsIn } from '../../roles';
import { defineRule, matchEachNodeOf, type RuleMatchDraft } from '../define-rule';

/**
 * A connection through a published port seems to come from the network's gateway. There, the port that a replica tells its
 * master leads to that replica only if it is published under the same number.
 */
function appearsAtGatewayAddress({ node, replication }: ReplicaNode, snapshot: TopologySnapshot): boolean {
  const master = masterOf(node, snapshot);
  if (!master || master === node || !node.container || !node.evidence?.settings) return false;
  const leavesItsNetwork = master.container
    ? !isLocalhost(replication.masterHost) &&
      !isHostOfNode(master, replication.masterHost) &&
      replication.masterPort === master.container.publishedPort &&
      networksOf(master)?.includes('host') === false
    : classifyAddress(replication.masterHost, snapshot) === 'elsewhere';
  const isThroughHost = leavesItsNetwork && networksOf(node)?.includes('host') === false;
  const announcedPort = Number(settingValueOf(node, 'replica-announce-port') ?? node.port);
  const runId = node.pollResult.kind === 'data' && node.pollResult.server.runId;
  const isKnownToSentinels = sentinelsIn(snapshot).some(({ view }) =>
    view?.replicas.some((one) => one.runId === runId),
  );
  return (
    isThroughHost &&
    !settingValueOf(node, 'replica-announce-ip') &&
    announcedPort !== node.container.publishedPort &&
    !isKnownToSentinels
  );
}

/**
 * Describes the problem for a master on another machine. It sees this machine's address, which is right; only the port
 * is wrong.
 */
function describeForRemoteMaster(node: NodeSnapshot): Pick<RuleMatchDraft, 'what' | 'why' | 'remedy'> {
  const publishedPort = node.container?.publishedPort;
  return {
    what: text(
      'The sentinels cannot find {0}: it tells its master the port {1}, which is not published under that number',
      node.name,
      settingValueOf(node, 'replica-announce-port') ?? node.port,
    ),
    why: text(
      'The sentinels look for it at that port of this machine, so it is never promoted. If another server is there, they make that one a replica of this master, which overwrites its data.',
    ),
    remedy:
      publishedPort === undefined
        ? withRecreationWarning(
            text('Publish the port of {0} with “{1}”.', node.name, `-p ${node.port}:${node.port}`),
            [node],
          )
        : withRestartAdvice(
            text(
              'Set “{0}” on {1}, and send “SENTINEL RESET *” to one sentinel at a time after its restart.',
              `replica-announce-port ${publishedPort}`,
              node.name,
            ),
            [node],
          ),
  };
}

export const replicaAppearsAtGatewayRule = defineRule({
  id: 'seen-at-gateway',
  requiredInputs: ['container', 'config'],
  summary: 'Replicas connect through a published port, so the sentinels look for them in the wrong place',
  severities: ['error'],
  repairKinds: ['announcePublishedPorts'],
  find: (snapshot) => {
    const replicas = replicasIn(snapshot).filter((one) => appearsAtGatewayAddress(one, snapshot));
    const [first] = replicas;
    const master = first && masterOf(first.node, snapshot);
    if (snapshot.shape !== 'sentinel' || !first || !master) return [];
    const nodes = replicas.map(({ node }) => node);
    const host = first.replication.masterHost;
    const unpublishedNodes = nodes.filter(({ container }) => container?.publishedPort === undefined);
    return {
      subjectKey: master.id,
      what: text(
        'The sentinels cannot find {0}: replica-announce-ip and replica-announce-port are not set',
        joinFirstThreeNames(nodes),
      ),
      why: text(
        'Through a published port, the master sees its replicas at the gateway of the network, with the port inside their containers. No failover can succeed. If that address leads to the master, the sentinels make it replicate itself, and writes fail.',
      ),
      nodes: nodeIdsOf(nodes),
      evidence: [
        quotedEvidenceLine(first.node, formatMasterLinkFields(first.replication)),
        settingEvidenceLine(first.node, 'replica-announce-ip'),
        inferredEvidenceLine(
          first.node,
          `port ${first.node.port} is published as ${first.node.container?.publishedPort ?? 'none'}`,
        ),
      ],
      remedy:
        unpublishedNodes.length === 0
          ? { kind: 'announcePublishedPorts', replicas: nodeIdsOf(nodes), master: master.id, host }
          : text(
              '{0} has no published port. Give the replicas and the sentinels the address of {1} in a network that they share, instead of {2}.',
              joinFirstThreeNames(unpublishedNodes),
              master.name,
              host,
            ),
      ...(!master.container && describeForRemoteMaster(first.node)),
      isPermanent: true,
      symptoms: [
        'chained-replica',
        'demoted-master',
        'ghost-failover',
        'link-refused',
        'link-ring',
        'link-to-itself',
        'link-unexplained',
        'masters-differ',
        'monitors-replica',
        'no-candidate',
        'no-master',
        'sentinel-cannot-reach',
        'sentinel-wrong-address',
        'stale-replicas',
        'sync-fails',
        'two-addresses',
        'unreachable-replica',
      ],
    };
  },
});

export const replicaAnnouncesMasterAddressRule = defineRule({
  id: 'announces-master',
  requiredInputs: ['config'],
  summary: 'A replica announces its master’s address, so the sentinels make the master its own replica',
  severities: ['error'],
  repairKinds: ['stopAnnouncingMaster'],
  find: matchEachNodeOf(replicasIn, ({ node }, snapshot) => {
    const master = masterOf(node, snapshot);
    if (snapshot.shape !== 'sentinel' || !master || master === node) return undefined;
    const { host, port } = linkAnnouncementOf({ kind: 'monitoring', from: master, to: node });
    const announcements = [host, port].flatMap((one) => one ?? []);
    const isMasterHost = !host || isNodeAtAddress(master, host.value, master.port);
    if (announcements.length === 0 || !isMasterHost || Number(port?.value ?? node.port) !== master.port)
      return undefined;
    const sentinelLines = sentinelsIn(snapshot).flatMap(({ node: sentinel, view }) =>
      (view?.replicas ?? [])
        .filter(
          (replica) =>
            replica.ip === view?.masterIp &&
            replica.port === view.masterPort &&
            isNodeAtAddress(master, replica.ip, replica.port),
        )
        .map((one) => quotedEvidenceLine(sentinel, `${one.ip}:${one.port} ${one.flags.join(',')}`)),
    );
    if (sentinelLines.length === 0) return undefined;
    const directives = announcements.map(({ directive }) => directive);
    const isMasterReplicatingItself = observedRole(master) === 'replica';
    return {
      subjectKey: node.id,
      what: text(
        '{0} announces the address of its master {1} ({2})',
        node.name,
        master.name,
        directives.join(', '),
      ),
      why: text(
        'The sentinels mistake the master for a replica, and make it replicate itself. Writes then fail.',
      ),
      nodes: [node.id, ...(isMasterReplicatingItself ? [master.id] : [])],
      evidence: [...directives.map((directive) => settingEvidenceLine(node, directive)), ...sentinelLines],
      remedy: { kind: 'stopAnnouncingMaster', replica: node.id, master: master.id, directives },
      symptoms: [
        'link-to-itself',
        'chained-replica',
        'unreachable-replica',
        'no-candidate',
        'stale-replicas',
        'no-master',
      ],
    };
  }),
});
