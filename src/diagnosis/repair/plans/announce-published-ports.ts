import type { Repair } from '../../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { viewsOf } from '../../../core/model/topology';
import { nodeRef, REWRITE } from '../../../topologies/failover/failover-plan';
import { setting } from '../../links/ends';
import { NO_FILE, noRepair, type Planned, plan, type RepairStep } from './repair-plan';
import { monitoring, removal, settingsAreReset } from './sentinels';
import { knownToSentinels, leadAgain, whyNotHead } from './stop-announcing-master';

/**
 * Makes the data nodes announce their published ports at the host that the replicas use for their master. The sentinels
 * may have moved the master to the gateway's address by now, so they start again from nothing.
 */
export function planAnnouncePublishedPorts(
  repair: Extract<Repair, { kind: 'announcePublishedPorts' }>,
  snapshot: TopologySnapshot,
): Planned {
  const { host } = repair;
  const master = snapshot.nodes.find(({ id }) => id === repair.master);
  const port = master?.container?.publishedPort;
  if (master?.answer.kind !== 'data' || port === undefined)
    return noRepair(text('The master is not responding.'));
  const refusal = whyNotHead(master, snapshot);
  if (refusal) return noRepair(refusal);
  const replicas = snapshot.nodes.filter(({ id }) => repair.replicas.includes(id));
  const views = snapshot.nodes.flatMap((node) => viewsOf(node).map((view) => ({ node, view })));
  const announce = (node: NodeSnapshot): RepairStep => ({
    kind: 'command',
    what: text('{0} announces itself as {1}', node.name, `${host}:${node.container?.publishedPort}`),
    node: nodeRef(node),
    commands: [
      ['CONFIG', 'SET', 'replica-announce-ip', host],
      ['CONFIG', 'SET', 'replica-announce-port', String(node.container?.publishedPort)],
      REWRITE,
      // A replica tells its address only when it connects.
      ['CLIENT', 'KILL', 'TYPE', 'master'],
    ],
    forgives: NO_FILE,
  });
  const at = { ...nodeRef(master), ip: host, port };
  const learn = views.map(({ node, view }) => monitoring(node, view.masterName, at, view, snapshot));
  const last = learn.pop();
  return plan(
    repair,
    [
      // Their failovers never end, so these steps do not wait for that.
      ...views
        .flatMap(({ node, view }) => removal(node, view.masterName))
        .map((step) => ({ ...step, unless: (now: TopologySnapshot) => whyNotHead(master, now) })),
      leadAgain(master),
      // The master needs it after the next failover.
      ...[...replicas, ...(setting(master, 'replica-announce-ip') ? [] : [master])].map(announce),
      ...learn,
      ...(last ? [{ ...last, until: knownToSentinels(replicas) }] : []),
    ],
    [...new Set(views.map(({ view }) => view.masterName))].map(settingsAreReset),
  );
}
