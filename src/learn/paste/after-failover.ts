/** The sentinels here may promote another replica than the author's did. The two replicas then change places. */

import type { NodeSnapshot } from '../../core/model/snapshot';
import { dataNodes, observedRole, sentinelsMaster } from '../../core/model/topology';
import { hasFailedOver } from '../exercises/goals/evidence';
import { type Alias, DEFAULT_PORT, splitAlias } from './aliases';
import type { Role } from './headings';
import type { Interruption } from './interruptions';
import { WRITE } from './line-patterns';
import { type NodeNames, namesToRemember } from './match-servers';
import { type MatchedPaste, withServers } from './paste-setting';
import { masterNamedBy } from './pasted-command';
import { pauseId } from './pauses';

/** @returns also the names that later pastes should remember */
export function afterFailover(paste: MatchedPaste): { matched: MatchedPaste; names: NodeNames } {
  const { topology, remembered } = paste;
  const ours = sentinelsMaster(topology);
  const theirs =
    ours && hasFailedOver(topology) && observedRole(ours) === 'master' && promotedInText(paste, ours);
  const swap = new Map<string, NodeSnapshot>();
  if (theirs) swap.set(ours.name, theirs).set(theirs.name, ours);
  const servers = paste.servers.map((server) => ({
    ...server,
    node: swap.get(server.node?.name ?? '') ?? server.node,
  }));
  const earlier = Object.entries(remembered).map(([alias, name]) => [alias, swap.get(name)?.name ?? name]);
  const names = { ...Object.fromEntries(earlier), ...namesToRemember(servers) };
  return { matched: withServers(paste, servers), names };
}

/** The replica here whose server is the master in the text, until its next failover. */
function promotedInText(paste: MatchedPaste, master: NodeSnapshot): NodeSnapshot | undefined {
  const { commands, interruptions, topology, progress, chosen } = paste;
  // What the user has chosen stays.
  const nodeOf = (alias: Alias = '') => (Object.hasOwn(chosen, alias) ? undefined : paste.nodeOf(alias));
  const failovers = interruptions.filter(({ action }) => action !== 'start');
  const isPast = (one: Interruption): boolean => progress.done.has(pauseId(interruptions.indexOf(one)));
  const latest = failovers.findLast(isPast);
  const since = commands.slice(latest?.before, failovers.find((one) => !isPast(one))?.before);
  if (!latest && since.some(masterNamedBy)) return undefined;
  const shown = (role: Role): NodeSnapshot[] =>
    since.flatMap(({ server, shownRole }) => (shownRole === role && nodeOf(server)) || []);
  const candidates = dataNodes(topology).filter(
    (node) =>
      observedRole(node) === 'replica' &&
      node.name !== progress.started &&
      (latest || node.intended !== 'master'),
  );
  const nodeAt = (address: Alias = ''): NodeSnapshot | undefined => {
    const { port } = splitAlias(address);
    return nodeOf(address) ?? (port === DEFAULT_PORT ? undefined : nodeOf(`:${port}`));
  };
  const mayBePromoted = (node: NodeSnapshot | undefined): boolean =>
    node === master || candidates.some((one) => one === node);
  const named =
    nodeAt(latest?.promoted) ??
    [...since.map(({ shownMaster }) => nodeAt(shownMaster)), ...shown('master')].find(mayBePromoted);
  if (named) return candidates.includes(named) ? named : undefined;
  const [only, another] = candidates.filter((node) => !shown('replica').includes(node));
  if (shown('replica').includes(master)) return another ? undefined : only;
  // After a failover, a write without a printed reply is hardly meant to fail.
  const written = since
    .filter(
      ({ words, doubt, expectsError }) => latest && WRITE.test(words[0] ?? '') && !doubt && !expectsError,
    )
    .map(({ server }) => nodeOf(server))
    .find(mayBePromoted);
  return written === master ? undefined : written;
}
