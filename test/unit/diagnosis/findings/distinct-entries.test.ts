import { expect, test } from 'vitest';
import { parseClusterView } from '../../../../src/core/model/parse/cluster-nodes';
import { type ClusterMember, distinctPeerEntries } from '../../../../src/diagnosis/cluster-views';
import { observed } from '../../../fixtures/offline/observed';

/** A member of a cluster of the nodes a, b and c, which may have lost its link to one of them. */
function member(me: string, lost?: string): ClusterMember {
  const lines = ['a', 'b', 'c'].map((id, i) => {
    const flags = id === me ? 'myself,master' : 'master';
    return `${id} 10.0.0.${i}:7000@17000 ${flags} - 0 0 ${i} ${id === lost ? 'disconnected' : 'connected'}`;
  });
  const view = parseClusterView(
    lines.join('\n'),
    'cluster_state:ok\ncluster_slots_assigned:0\ncluster_current_epoch:0',
  );
  const self = view?.peers.find(({ id }) => id === me);
  if (!view || !self) throw new Error(`no node ${me}`);
  return { node: observed(0, { kind: 'pending' }), view, ownEntry: self };
}

test('what members report about each other is collected once, and again when any view changes', () => {
  const [a, b, c] = [member('a'), member('b'), member('c')];
  const linksToA = (members: ClusterMember[]) =>
    distinctPeerEntries(members)
      .get('a')
      ?.map(({ linkConnected }) => linkConnected);
  expect(distinctPeerEntries([a, b, c])).toBe(distinctPeerEntries([{ ...a }, b, c]));
  expect(linksToA([a, b, c])).toEqual([true]);
  expect(linksToA([a, b, member('c', 'a')])).toEqual([true, false]);
  expect(linksToA([a, b])).toEqual([true]);
});
