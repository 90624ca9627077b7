import { setTimeout as sleep } from 'node:timers/promises';
import type { Application } from '../../src/core/application';
import { readExitReport } from '../../src/core/docker/containers/logs';
import { errorMessage } from '../../src/core/model/failure';
import { allSentinelViews } from '../../src/core/model/health/node-health';
import { topologyHealth } from '../../src/core/model/health/topology-health';
import { type Finding, repairableFindings } from '../../src/core/model/rules/rule';
import { openSlots, slotOwners } from '../../src/core/model/slots/slot-owners';
import type { JoiningNode, TopologySnapshot } from '../../src/core/model/snapshot';
import { render } from '../../src/core/model/text';
import { findNodeAt, observedRole, topologyStructure } from '../../src/core/model/topology';
import { prepareRepair } from '../../src/diagnosis/repair/prepare-repair';
import { undoInterruptedDrill } from '../../src/drills/drill/undo-interrupted-drill';
import { runNodeAction } from '../../src/topologies/node-actions/node-actions';
import { discardNodeAddition, resumeNodeAddition } from '../../src/topologies/scaling/scaling';
import { work } from '../fixtures/fixture';
import { applyRepair, lines } from '../fixtures/repairer';
import { pickOne } from '../lab/random';

/** Findings wait up to 30 s before they are told, and several repairs may be needed. ms */
const RECOVERED_MS = 150_000;

/** What was repaired must stay so: as many looks in a row. */
const QUIET_LOOKS = 3;

/** Why a topology is not as it should be, as far as data and clients are concerned; undefined when it is. */
export function lacking(topology: TopologySnapshot): string | undefined {
  const { shards } = topologyStructure(topology);
  const data = topology.nodes.filter((node) => node.intendedRole !== 'sentinel');
  const silent = data.find((node) => node.pollResult.kind !== 'data');
  if (silent) return `${silent.name} is ${silent.container?.state} and does not answer`;
  const cut = data.find(
    ({ pollResult }) =>
      pollResult.kind === 'data' &&
      pollResult.replication.role === 'replica' &&
      (pollResult.replication.linkStatus === 'down' || pollResult.replication.syncInProgress),
  );
  if (cut) return `${cut.name} is not in sync`;
  const masters = data.filter((node) => observedRole(node) === 'master');
  if (topology.shape !== 'cluster') {
    const [master, ...more] = masters;
    if (!master || more.length > 0) return `${masters.length} masters: ${masters.map(({ name }) => name)}`;
    const late = allSentinelViews(topology).find(
      ({ view }) => findNodeAt(topology, view.masterIp, view.masterPort)?.id !== master.id,
    );
    return late && `${late.node} sends clients elsewhere than to ${master.name}`;
  }
  const { unservedCount, disputedSlots: disputed } = slotOwners(topology);
  if (unservedCount > 0 || disputed.length > 0)
    return `${unservedCount} slots are not served, ${disputed.length} ranges are disputed`;
  return shards.some(({ master }) => !master) ? 'a shard has no master' : undefined;
}

/**
 * Puts a topology right as a user would: starts what is stopped, finishes or removes what was half added, and has repaired
 * what is found, until nothing is wrong any more.
 * @param usual rules that find something although nothing is wrong, such as that nothing is kept on disk
 * @param say hears what is done
 * @returns what is wrong for good
 */
export async function recover(
  app: Application,
  topologyId: string,
  usual: ReadonlySet<string>,
  random: () => number,
  say: (what: string) => void,
): Promise<string | undefined> {
  let quiet = 0;
  let wrong: string | undefined;
  for (const end = Date.now() + RECOVERED_MS; Date.now() < end; await sleep(500)) {
    const topology = await app.monitor.queryNodes(topologyId);
    if (!topology) return 'the topology is gone';
    const found = app.diagnostics.findingsOf(topologyId).filter(({ rule }) => !usual.has(rule));
    const done = await putRight(app, topology, found, random).catch(
      (error: unknown) => `in vain: ${errorMessage(error)}`,
    );
    if (done) say(done);
    wrong = done ?? lacking(topology) ?? more(topology, found);
    quiet = wrong === undefined ? quiet + 1 : 0;
    if (quiet === QUIET_LOOKS) return undefined;
  }
  const engine = await app.monitor.connect();
  const { nodes = [] } = app.monitor.store.get(topologyId) ?? {};
  const exits = await Promise.all(nodes.map(({ container }) => readExitReport(engine, container?.id ?? '')));
  return wrong && [wrong, ...exits.filter(Boolean)].join('\n');
}

/** Does the first thing that there is to do. @returns what it was */
async function putRight(
  app: Application,
  topology: TopologySnapshot,
  found: readonly Finding[],
  random: () => number,
): Promise<string | undefined> {
  const { monitor } = app;
  const [drill] = monitor.store.interruptedDrills.filter(({ node }) =>
    topology.nodes.some(({ id }) => id === node),
  );
  if (drill && (await undoInterruptedDrill(app, drill, work()))) return 'undid an interrupted drill';
  const stopped = topology.nodes.filter(({ container }) => container?.state === 'exited');
  if (stopped.length > 0) {
    const chosen = stopped.map((node) => ({ node, topology }));
    await runNodeAction(app, 'start', chosen, work());
    return `started ${stopped.map(({ name }) => name).join(', ')}`;
  }
  if (topology.joiningNodes) await monitor.relistTopologies();
  const [joining] = monitor.store.get(topology.id)?.joiningNodes ?? [];
  if (joining) return finishOrRemove(app, topology, joining);
  for (const finding of repairableFindings(found).filter(({ severity }) => severity !== 'info')) {
    const planned = await prepareRepair(app, topology.id, finding.remedy.repair);
    // Such as a replica for a master where there is none to spare.
    if (planned.kind === 'cannot') continue;
    const plan = planned.kind === 'choose' ? pickOne(planned.strategies, random())?.plan : planned;
    if (plan) await applyRepair(app, topology, finding, plan);
    return `repaired: ${render(finding.what)} (${plan && lines(plan).join('; ')})`;
  }
  return undefined;
}

async function finishOrRemove(
  app: Application,
  topology: TopologySnapshot,
  joining: JoiningNode,
): Promise<string> {
  const { name, additionId: addition } = joining;
  try {
    await resumeNodeAddition(app, topology, joining, work());
    return `finished adding ${name}`;
  } catch (error) {
    await discardNodeAddition(app, topology, addition, work());
    return `removed ${name}: ${errorMessage(error)}`;
  }
}

/** What else a user would see to be wrong. */
function more(topology: TopologySnapshot, found: readonly Finding[]): string | undefined {
  const open = openSlots(topology).length;
  if (open > 0) return `${open} slots are open`;
  const [worst] = found.filter(({ severity }) => severity === 'error');
  if (worst) return `${worst.rule}: ${render(worst.what)}`;
  const { level, sentence } = topologyHealth(topology);
  return level === 'error' ? render(sentence) : undefined;
}
