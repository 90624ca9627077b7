import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { peersOf } from '../../core/model/topology';
import { wrongAddress } from './addresses';

/** The CLUSTER MEETs that lead nowhere. A node lists such an address only until its handshake times out. */
export const futileMeetings = (
  snapshot: TopologySnapshot,
): { readonly address: string; readonly what: Text }[] =>
  snapshot.nodes.flatMap((node) =>
    peersOf(node).flatMap(({ flags, ip, port }) => {
      const why = ip && flags.includes('handshake') && wrongAddress(snapshot, node, ip, port)?.why;
      if (!why) return [];
      const what = text(
        'Despite the OK, {0} has not connected to {1}: {2}.',
        node.name,
        `${ip}:${port}`,
        why,
      );
      return { address: `${ip} ${port}`, what };
    }),
  );
