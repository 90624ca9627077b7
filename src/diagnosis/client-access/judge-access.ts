import { machineOf, publishedAt } from '../../core/model/addresses/addresses';
import { isDown } from '../../core/model/answers/peer-reports';
import { hostPort } from '../../core/model/connection-info';
import { someNames } from '../../core/model/node-names';
import type { Arrival, ClientAccess, ClientPlace, Verdict } from '../../core/model/observed/client-access';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { accessCure } from './access-cure';
import {
  type ClientWalk,
  firstNodes,
  isRunning,
  outvoted,
  type Stop,
  sentTo,
  staleWord,
  withNodesOf,
} from './client-route';
import { barrierOf, type Judgment, unknown, workOut } from './work-out';

type Visit = Stop & Arrival;

const hasFailed = ({ outcome, node }: Visit, topology: TopologySnapshot): boolean =>
  outcome !== 'reached' && outcome !== 'unverified' && isRunning(node, topology);

function metAt(visit: Visit): Text {
  const address = hostPort(visit.place);
  const barrier = visit.outcome !== 'reached' && visit.node?.container && barrierOf(visit.node);
  if (barrier && visit.outcome !== 'other') return text('{0}, but {1}', address, barrier);
  switch (visit.outcome) {
    case 'reached':
      return text('{0}', address);
    case 'silent':
      return text('{0}, which cannot be reached from here ({1})', address, visit.cause);
    case 'refused':
      return text('{0}, where the server rejects it ({1})', address, visit.cause);
    case 'other':
      return text('{0}, which leads to another server or program from here', address);
    case 'unverified':
      return text('{0}, where the server could not be identified ({1})', address, visit.cause);
  }
}

function whyNotKnown(visit: Visit): Text {
  return visit.outcome === 'unverified'
    ? text('it connects to {0}', metAt(visit))
    : text('{0} is not responding', visit.node?.name ?? hostPort(visit.place));
}

/** @param topology with its evidence, which makes the cure exact */
export function judgeAccess(walked: ClientWalk, topology: TopologySnapshot): Omit<ClientAccess, 'machine'> {
  const walk = withNodesOf(topology, walked);
  const down = whyDown(walk, topology);
  const host = atEntry(walk, topology) ?? (down ? unknown(down) : afterRedirection(walk, topology));
  const container = workOut('container', walk, topology, down);
  const remote = workOut('remote', walk, topology, down);
  const verdict = (
    place: ClientPlace,
    { isCurable, isForOthers, ...judgment }: Judgment,
    isTried: boolean,
  ): Verdict => ({
    ...judgment,
    isTried,
    // Whoever created it here has chosen where its clients are.
    isIntended: judgment.isIntended || (place !== 'host' && topology.origin === 'created'),
    cure: isCurable ? accessCure(walk, topology, isForOthers ? 'remote' : place, container) : judgment.cure,
  });
  // For a remote engine, this machine is another machine.
  const isRemote = topology.origin !== 'address' && machineOf(topology.engine) !== undefined;
  const isShown = isRemote && host.answer === 'yes' && !host.reason && remote.answer === 'unknown';
  return {
    host: verdict('host', host, walk.entries.length > 0),
    container: verdict('container', container, false),
    remote: verdict('remote', isShown ? host : remote, isShown),
  };
}

/** Undefined if a client reaches one of the addresses that it is configured with. */
function atEntry(walk: ClientWalk, topology: TopologySnapshot): Judgment | undefined {
  const first = firstNodes(walk, topology);
  const visits = walk.entries.filter(({ node }) => first.some(({ id }) => id === node.id));
  if (visits.some(({ outcome }) => outcome === 'reached')) return undefined;
  const [visit] = visits;
  const failed = visits.find((one) => hasFailed(one, topology));
  if (failed && !visits.some(({ outcome }) => outcome === 'unverified'))
    return { answer: 'no', reason: text('it connects to {0}', metAt(failed)) };
  if (visit) return unknown(whyNotKnown(visit));
  const running = first.filter((node) => node.container && 'server' in node.answer);
  if (running.length === 0)
    return unknown(
      first[0] ? text('{0} is not responding', someNames(first)) : text('no master is responding'),
    );
  const onlyOn = publishedAt(topology.engine, running[0]?.container)?.onlyOn;
  return {
    answer: 'no',
    reason: onlyOn
      ? text('the ports are published only on the loopback address of {0}', onlyOn)
      : text('no port of {0} is published', someNames(running)),
    isCurable: true,
  };
}

/** Clients fail wherever they are, so their addresses cannot be judged. */
function whyDown({ entries, told, unread }: ClientWalk, { nodes }: TopologySnapshot): Text | undefined {
  if (unread) return unread;
  const reached = entries.filter(({ outcome }) => outcome === 'reached').map(({ node }) => node);
  const answers = (reached.length > 0 ? reached : nodes).map(({ answer }) => answer);
  if (answers.some((answer) => answer.kind === 'data' && answer.cluster?.state === 'fail'))
    return text('the cluster is down');
  const sentinels = answers.filter((answer) => answer.kind === 'sentinel');
  const views = sentinels.flatMap((answer) => answer.views);
  if (sentinels.length > 0 && views.every(({ flags }) => isDown(flags)))
    return text('the sentinels know no working master');
  const demoted = told.find(
    ({ role, node }) => role === 'master' && node && observedRole(node) === 'replica',
  );
  return demoted && text('it is sent to {0}, which is a replica now', demoted.node?.name ?? '');
}

/** A client of another kind fails at the same address. */
const KIND_OF_CLIENT: Partial<Record<TopologySnapshot['shape'], Text>> = {
  cluster: text('if it follows MOVED, as “redis-cli -c” and cluster clients do'),
  sentinel: text('if it asks the sentinels for the master'),
};

function afterRedirection(walk: ClientWalk, topology: TopologySnapshot): Judgment {
  const isStale = (visit: ClientWalk['redirections'][number]): boolean =>
    visit.outcome === 'silent' && outvoted(visit, walk.redirections, ({ outcome }) => outcome === 'reached');
  const followed = walk.redirections.filter((visit) => !isStale(visit));
  const masters = followed.filter(({ role }) => role === 'master');
  // Another address does not help if the server itself rejects clients, or listens only inside its container.
  const isCurable = (visit: Visit): boolean => {
    const entry = walk.entries.find(({ node }) => node.id === visit.node?.id);
    return visit.outcome !== 'refused' && !(entry && hasFailed(entry, topology));
  };
  const failed = masters.find((visit) => hasFailed(visit, topology));
  if (failed) return { answer: 'no', reason: sentTo(topology, metAt(failed)), isCurable: isCurable(failed) };
  const open = masters.find(({ outcome }) => outcome !== 'reached');
  if (open) return unknown(whyNotKnown(open));
  const stale = walk.redirections.find(isStale);
  if (stale) return { answer: 'yes', reason: staleWord(stale) };
  const replica = followed.find((visit) => hasFailed(visit, topology));
  if (replica)
    return {
      answer: 'yes',
      reason: text('for reads or after a failover it may be sent to {0}', metAt(replica)),
      isCurable: isCurable(replica),
    };
  return { answer: 'yes', way: KIND_OF_CLIENT[topology.shape], ...limitsOfYes(walk, topology) };
}

function limitsOfYes({ entries, redirections }: ClientWalk, topology: TopologySnapshot): Partial<Judgment> {
  const [entry] = entries;
  const isOnlyInDocker = ({ node: { container } }: ClientWalk['entries'][number]): boolean =>
    container !== undefined && container.networkName !== 'host' && container.publishedPort === undefined;
  if (entry && entries.every(isOnlyInDocker))
    return {
      reason: text(
        'only at container addresses such as {0}, because no port is published: for localhost, use “{1}” and so on',
        hostPort(entry.place),
        `-p ${entry.node.port}:${entry.node.port}`,
      ),
      isCurable: true,
      isForOthers: true,
    };
  const hasOnlyReplicas =
    topology.origin === 'address' && entries.every(({ node }) => observedRole(node) === 'replica');
  return entry && hasOnlyReplicas && redirections.length === 0
    ? { reason: text('{0} is a replica, and writes belong on its master', hostPort(entry.place)) }
    : {};
}
