import { someNames } from '../../../core/model/node-names';
import type { WrongClients } from '../../../core/model/observed/evidence';
import { idsOf, observation } from '../../../core/model/rules/rule';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import { defineRule, type Found, quoteSome } from '../define-rule';

interface Mistake {
  readonly kind: keyof WrongClients;
  readonly error: string;
  readonly stillApplies: (node: NodeSnapshot) => boolean;
  readonly what: (names: string) => Text;
  readonly advice: Text;
}

const MISTAKES: readonly Mistake[] = [
  {
    kind: 'cluster',
    error: 'cluster support disabled',
    stillApplies: () => true,
    what: (names) =>
      text(
        'A client has taken {0} for a Cluster, but cluster mode is off: use a plain client, or set “cluster-enabled yes” and create a cluster',
        names,
      ),
    advice: text(
      'Connect with a plain client, such as “new Redis()” instead of “new Redis.Cluster()” in ioredis.',
    ),
  },
  {
    kind: 'readOnly',
    error: 'READONLY',
    stillApplies: (node) => observedRole(node) === 'replica',
    what: (names) =>
      text('A client has written to the replica {0}, and got READONLY: writes belong on the master', names),
    advice: text(
      'Send writes to an address that leads only to the master, or ask the sentinels for the master’s address.',
    ),
  },
  {
    kind: 'crossSlot',
    error: 'CROSSSLOT',
    stillApplies: () => true,
    what: (names) =>
      text(
        'A client has sent {0} a command with keys of several slots, and got CROSSSLOT: give such keys one hash tag',
        names,
      ),
    advice: text('Put the same part in braces into the name of each key, or send one command for each key.'),
  },
];

/** Healthy servers do not help a client of the wrong kind. Their counts may be old, so this raises no alarm. */
export const wrongClients = defineRule({
  id: 'wrong-clients',
  summary: 'Clients were refused because they took a server for a cluster node, a master or a single server',
  severities: ['info'],
  // In our own topologies, the console and the exercises invite such mistakes.
  find: ({ origin, nodes }) =>
    (origin === 'created' ? [] : MISTAKES).flatMap(
      ({ kind, error, stillApplies, what, advice }): Found | [] => {
        const countOn = ({ evidence }: NodeSnapshot): number => evidence?.wrongClients?.[kind] ?? 0;
        const refusing = nodes.filter((node) => countOn(node) > 0 && stillApplies(node));
        if (refusing.length === 0) return [];
        return {
          about: kind,
          what: what(someNames(refusing)),
          why: text(
            'The servers have counted these errors since their start, so the client may have been corrected since.',
          ),
          nodes: idsOf(refusing),
          evidence: quoteSome(refusing, (node) => observation(node, `${error}: ${countOn(node)} times`)),
          remedy: advice,
        };
      },
    ),
});
