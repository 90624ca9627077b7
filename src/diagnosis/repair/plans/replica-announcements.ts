import { namesOf } from '../../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf, observedRole, viewsOf } from '../../../core/model/topology';
import { nodeRef, REWRITE } from '../../../topologies/failover/failover-plan';
import { setting } from '../../links/ends';
import { noRepair, type Planned, plan, type RepairOf } from './repair-plan';
import { type CommandStep, configStep, NO_FILE, type RepairStep, type Settings } from './repair-step';
import { monitoring, removal, resetStep, settingsAreReset } from './sentinels';
import { type Condition, waitAtEnd } from './step-condition';

/** Sentinels ask the master for its replicas every ten seconds, and the replica may need a full sync. ms */
const FOUND_MS = 60_000;

/** Why a node must not be made master again. Sentinels may have made it its own replica. */
function whyNotHead(master: NodeSnapshot, now: TopologySnapshot): Text | undefined {
  // A sentinel that keeps the wrong entry would make the master its own replica again.
  const silent = now.nodes.find(({ answer }) => !('server' in answer));
  if (silent)
    return text('{0} is not responding, but this operation has to reconfigure every node', silent.name);
  const heads = now.nodes.filter((n) => observedRole(n) === 'master' || masterOf(n, now) === n);
  const isHead = heads.length === 1 && heads[0]?.id === master.id;
  return isHead ? undefined : text('First decide which node should be the master.');
}

const leadAgain = (master: NodeSnapshot): CommandStep => ({
  kind: 'command',
  what: text('{0} is master', master.name),
  node: nodeRef(master),
  commands: [['REPLICAOF', 'NO', 'ONE'], REWRITE],
  forgives: NO_FILE,
  unless: (now) => whyNotHead(master, now),
});

/** A replica tells its address only when it connects. */
function announcing(node: NodeSnapshot, what: Text, settings: Settings): CommandStep {
  const step = configStep(nodeRef(node), what, settings);
  return { ...step, commands: [...step.commands, ['CLIENT', 'KILL', 'TYPE', 'master']] };
}

const knownToSentinels = (replicas: readonly NodeSnapshot[]): Condition => ({
  what: text('The sentinels know {0} and each other', namesOf(replicas)),
  withinMs: FOUND_MS,
  lacks: ({ nodes }) => {
    const runIds = replicas.map(({ answer }) => answer.kind === 'data' && answer.server.runId);
    const peers = nodes.filter(({ intended }) => intended === 'sentinel').length - 1;
    const unaware = nodes.find(
      ({ answer }) =>
        answer.kind === 'sentinel' &&
        !answer.views.every(
          (view) =>
            view.otherSentinels.length >= peers &&
            runIds.every((runId) => view.replicas.some((one) => one.runId === runId && one.linkOk)),
        ),
    );
    return unaware && `${unaware.name} does not know them yet`;
  },
});

/** Corrects what a replica announces, and undoes what the sentinels did because they took its master for a replica. */
export function planStopAnnouncingMaster(
  repair: RepairOf<'stopAnnouncingMaster'>,
  snapshot: TopologySnapshot,
): Planned {
  const replica = snapshot.nodes.find(({ id }) => id === repair.replica);
  const master = snapshot.nodes.find(({ id }) => id === repair.master);
  if (!replica || master?.answer.kind !== 'data') return noRepair(text('The master is not responding.'));
  const refusal = whyNotHead(master, snapshot);
  if (refusal) return noRepair(refusal);
  const unset = Object.fromEntries(repair.directives.map((name) => [name, name.endsWith('port') ? '0' : '']));
  return plan(repair, [
    announcing(replica, text('{0} announces its own address', replica.name), unset),
    ...snapshot.nodes.flatMap((node) => viewsOf(node).map(({ masterName }) => resetStep(node, masterName))),
    { ...leadAgain(master), until: knownToSentinels([replica]) },
  ]);
}

/**
 * Makes the data nodes announce their published ports at the host that the replicas use for their master. The sentinels
 * may have moved the master to the gateway's address by now, so they start again from nothing.
 */
export function planAnnouncePublishedPorts(
  repair: RepairOf<'announcePublishedPorts'>,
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
  const announce = (node: NodeSnapshot): RepairStep => {
    const published = String(node.container?.publishedPort);
    const what = text('{0} announces itself as {1}', node.name, `${host}:${published}`);
    return announcing(node, what, { 'replica-announce-ip': host, 'replica-announce-port': published });
  };
  const at = { ...nodeRef(master), ip: host, port };
  const learn = views.map(({ node, view }) => monitoring(node, view.masterName, at, view, snapshot));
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
      ...waitAtEnd(learn, knownToSentinels(replicas)),
    ],
    [...new Set(views.map(({ view }) => view.masterName))].map(settingsAreReset),
  );
}
