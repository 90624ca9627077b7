import { namesOf } from '../../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import {
  keysOf,
  masterOf,
  mastersOf,
  observedRole,
  replicationOf,
  rightfulMaster,
  rootMaster,
} from '../../../core/model/topology';
import { linkedMaster, replicasOf } from './nodes';
import { allRespond, type Check, inTurn, mistake, notYet, ofNodes, type Shortcoming } from './shortcoming';

/** A node, the one that it replicates, and so on. */
function upstreamOf(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot[] {
  const chain: NodeSnapshot[] = [];
  for (let at: NodeSnapshot | undefined = node; at && !chain.includes(at); at = masterOf(at, snapshot))
    chain.push(at);
  return chain;
}

function badLink(node: NodeSnapshot, snapshot: TopologySnapshot): Shortcoming[] {
  const facts = replicationOf(node);
  if (facts?.role !== 'replica' || linkedMaster(node, snapshot)) return [];
  const source = masterOf(node, snapshot);
  const affected = snapshot.nodes.filter((one) => upstreamOf(one, snapshot).includes(node));
  if (source === node)
    return mistake(
      text(
        '{0} is set to replicate itself. Run REPLICAOF NO ONE on it, or give it the address of another node.',
        node.name,
      ),
      affected,
    );
  const isOwnContainer = ['127.0.0.1', 'localhost'].includes(facts.masterHost) && facts.link === 'down';
  if (!source || source.intended === 'sentinel' || isOwnContainer)
    return mistake(
      text(
        '{0} is set to replicate {1}, but there is no master at that address. Use the address on the master’s card.',
        node.name,
        `${facts.masterHost}:${facts.masterPort}`,
      ),
      affected,
    );
  if (observedRole(source) !== 'replica')
    return notYet(text('{0} is connecting to {1}. Wait a few seconds.', node.name, source.name));
  if (rootMaster(node, snapshot))
    return mistake(
      text(
        '{0} replicates {1}, which is itself a replica. Use the address on the master’s card.',
        node.name,
        source.name,
      ),
      affected,
    );
  // If no master is at the top, the mistake is further up. In a loop, its first node speaks for all.
  const upstream = upstreamOf(node, snapshot);
  const loop = snapshot.nodes.filter((one) => upstream.includes(one));
  if (!affected.includes(source) || loop[0] !== node) return [];
  return mistake(
    text(
      'These nodes replicate each other: {0}. Run REPLICAOF NO ONE on the one that should be master.',
      namesOf(loop),
    ),
    affected,
  );
}

const hasMaster: Check = (snapshot) =>
  mastersOf(snapshot).length > 0
    ? []
    : mistake(text('Every node is a replica, so none takes writes. Run REPLICAOF NO ONE on one of them.'));

export const linksAreUp: Check = (snapshot) => snapshot.nodes.flatMap((node) => badLink(node, snapshot));

const noReplica: Check = () =>
  notYet(text('No node is a replica yet. Choose a master, and make another node its replica.'));

export const oneReplica: Check = (snapshot) =>
  snapshot.nodes.some((node) => linkedMaster(node, snapshot))
    ? []
    : inTurn(allRespond, hasMaster, linksAreUp, noReplica)(snapshot);

const oneMaster: Check = (snapshot) => {
  const master = rightfulMaster(snapshot);
  if (!master) return noReplica(snapshot);
  const others = mastersOf(snapshot).filter((node) => node !== master);
  return ofNodes(others, (names) => text('Make {0} a replica of {1} too.', names, master.name));
};

export const allReplicate: Check = inTurn(allRespond, hasMaster, linksAreUp, oneMaster);

export const keysAreCopied: Check = (snapshot) =>
  mastersOf(snapshot).flatMap((master) =>
    ofNodes(
      replicasOf(master, snapshot).filter((replica) => keysOf(replica) < keysOf(master)),
      (names) => text('Not all keys of {0} have reached {1}. Wait a moment.', master.name, names),
    ),
  );

export const mastersHaveKeys: Check = (snapshot) =>
  ofNodes(
    mastersOf(snapshot).filter((master) => keysOf(master) === 0),
    (names) =>
      snapshot.shape === 'cluster'
        ? text('There is no key on {0} yet. Write more keys with different names.', names)
        : text('There is no key on the master, {0}. Click that node, and write a key.', names),
  );
