import { isLocalhost } from '../../../core/model/addresses/addresses';
import { someNames } from '../../../core/model/node-names';
import { placeOf } from '../../../core/model/rules/address-place';
import { networksOf } from '../../../core/model/rules/networks';
import { adviseRestart, withRecreation } from '../../../core/model/rules/restart-advice';
import { evidenceLine, idsOf, linkFields, observation } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { isAt, masterOf, observedRole } from '../../../core/model/topology';
import { announcementOf, isOwnHost, setting, settingLine } from '../../links/ends';
import { defineRule, type Found, onEach } from '../define-rule';
import { type ReplicaNode, replicasIn, sentinelsIn } from '../roles';

/**
 * A connection through a published port seems to come from the network's gateway. There, the port that a replica tells its
 * master leads to that replica only if it is published under the same number.
 */
function isSeenAtGateway({ node, facts }: ReplicaNode, snapshot: TopologySnapshot): boolean {
  const master = masterOf(node, snapshot);
  if (!master || master === node || !node.container || !node.evidence?.settings) return false;
  const leavesItsNetwork = master.container
    ? !isLocalhost(facts.masterHost) &&
      !isOwnHost(master, facts.masterHost) &&
      facts.masterPort === master.container.publishedPort &&
      networksOf(master)?.includes('host') === false
    : placeOf(facts.masterHost, snapshot) === 'elsewhere';
  const isThroughHost = leavesItsNetwork && networksOf(node)?.includes('host') === false;
  const told = Number(setting(node, 'replica-announce-port') ?? node.port);
  const runId = node.answer.kind === 'data' && node.answer.server.runId;
  const isKnown = sentinelsIn(snapshot).some(({ view }) => view?.replicas.some((one) => one.runId === runId));
  return (
    isThroughHost &&
    !setting(node, 'replica-announce-ip') &&
    told !== node.container.publishedPort &&
    !isKnown
  );
}

/** Another machine sees the address of this one, which is right. Only the port is wrong. */
function seenFromAfar(node: NodeSnapshot): Pick<Found, 'what' | 'why' | 'remedy'> {
  const published = node.container?.publishedPort;
  return {
    what: text(
      'The sentinels cannot find {0}: it tells its master the port {1}, which is not published under that number',
      node.name,
      setting(node, 'replica-announce-port') ?? node.port,
    ),
    why: text(
      'The sentinels look for it at that port of this machine, so it is never promoted. If another server is there, they make that one a replica of this master, which overwrites its data.',
    ),
    remedy:
      published === undefined
        ? withRecreation(
            text('Publish the port of {0} with “{1}”.', node.name, `-p ${node.port}:${node.port}`),
            [node],
          )
        : adviseRestart(
            text(
              'Set “{0}” on {1}, and send “SENTINEL RESET *” to one sentinel at a time after its restart.',
              `replica-announce-port ${published}`,
              node.name,
            ),
            [node],
          ),
  };
}

export const seenAtGateway = defineRule({
  id: 'seen-at-gateway',
  needs: ['container', 'config'],
  summary: 'Replicas connect through a published port, so the sentinels look for them in the wrong place',
  severities: ['error'],
  repairs: ['announcePublishedPorts'],
  find: (snapshot) => {
    const replicas = replicasIn(snapshot).filter((one) => isSeenAtGateway(one, snapshot));
    const [first] = replicas;
    const master = first && masterOf(first.node, snapshot);
    if (snapshot.shape !== 'sentinel' || !first || !master) return [];
    const nodes = replicas.map(({ node }) => node);
    const host = first.facts.masterHost;
    const hidden = nodes.filter(({ container }) => container?.publishedPort === undefined);
    return {
      about: master.id,
      what: text(
        'The sentinels cannot find {0}: replica-announce-ip and replica-announce-port are not set',
        someNames(nodes),
      ),
      why: text(
        'Through a published port, the master sees its replicas at the gateway of the network, with the port inside their containers. No failover can succeed. If that address leads to the master, the sentinels make it replicate itself, and writes fail.',
      ),
      nodes: idsOf(nodes),
      evidence: [
        evidenceLine(first.node, linkFields(first.facts)),
        settingLine(first.node, 'replica-announce-ip'),
        observation(
          first.node,
          `port ${first.node.port} is published as ${first.node.container?.publishedPort ?? 'none'}`,
        ),
      ],
      remedy:
        hidden.length === 0
          ? { kind: 'announcePublishedPorts', replicas: idsOf(nodes), master: master.id, host }
          : text(
              '{0} has no published port. Give the replicas and the sentinels the address of {1} in a network that they share, instead of {2}.',
              someNames(hidden),
              master.name,
              host,
            ),
      ...(!master.container && seenFromAfar(first.node)),
      isLasting: true,
      explains: [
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

export const announcesMaster = defineRule({
  id: 'announces-master',
  needs: ['config'],
  summary: 'A replica announces its master’s address, so the sentinels make the master its own replica',
  severities: ['error'],
  repairs: ['stopAnnouncingMaster'],
  find: onEach(replicasIn, ({ node }, snapshot) => {
    const master = masterOf(node, snapshot);
    if (snapshot.shape !== 'sentinel' || !master || master === node) return undefined;
    const { host, port } = announcementOf({ kind: 'monitoring', from: master, to: node });
    const wrong = [host, port].flatMap((one) => one ?? []);
    const isItsHost = !host || isAt(master, host.value, master.port);
    if (wrong.length === 0 || !isItsHost || Number(port?.value ?? node.port) !== master.port)
      return undefined;
    const listed = sentinelsIn(snapshot).flatMap(({ node: by, view }) =>
      (view?.replicas ?? [])
        .filter(
          (one) =>
            one.ip === view?.masterIp && one.port === view.masterPort && isAt(master, one.ip, one.port),
        )
        .map((one) => evidenceLine(by, `${one.ip}:${one.port} ${one.flags.join(',')}`)),
    );
    if (listed.length === 0) return undefined;
    const directives = wrong.map(({ directive }) => directive);
    const isOwnReplica = observedRole(master) === 'replica';
    return {
      about: node.id,
      what: text(
        '{0} announces the address of its master {1} ({2})',
        node.name,
        master.name,
        directives.join(', '),
      ),
      why: text(
        'The sentinels mistake the master for a replica, and make it replicate itself. Writes then fail.',
      ),
      nodes: [node.id, ...(isOwnReplica ? [master.id] : [])],
      evidence: [...directives.map((directive) => settingLine(node, directive)), ...listed],
      remedy: { kind: 'stopAnnouncingMaster', replica: node.id, master: master.id, directives },
      explains: [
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
