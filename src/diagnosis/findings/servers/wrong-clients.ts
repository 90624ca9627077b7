import { joinFirstThreeNames } from '../../../core/model/node-names';
import type { MisdirectedCommandCounts } from '../../../core/model/observed/evidence/data-node';
import { inferredEvidenceLine, nodeIdsOf } from '../../../core/model/rules/rule';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft } from '../define-rule';

interface ClientMistake {
  /** Part of the finding's id. */
  readonly kind: string;
  readonly counter: keyof MisdirectedCommandCounts;
  readonly error: string;
  readonly stillApplies: (node: NodeSnapshot) => boolean;
  readonly describe: (names: string) => Text;
  readonly advice: Text;
}

const CLIENT_MISTAKES: readonly ClientMistake[] = [
  {
    kind: 'cluster',
    counter: 'cluster',
    error: 'cluster support disabled',
    stillApplies: () => true,
    describe: (names) =>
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
    counter: 'writesToReplica',
    error: 'READONLY',
    stillApplies: (node) => observedRole(node) === 'replica',
    describe: (names) =>
      text('A client has written to the replica {0}, and got READONLY: writes belong on the master', names),
    advice: text(
      'Send writes to an address that leads only to the master, or ask the sentinels for the master’s address.',
    ),
  },
  {
    kind: 'crossSlot',
    counter: 'crossSlot',
    error: 'CROSSSLOT',
    stillApplies: () => true,
    describe: (names) =>
      text(
        'A client has sent {0} a command with keys of several slots, and got CROSSSLOT: give such keys one hash tag',
        names,
      ),
    advice: text('Put the same part in braces into the name of each key, or send one command for each key.'),
  },
];

/** Healthy servers do not help a client of the wrong kind. Their counts may be old, so this raises no alarm. */
export const wrongClientKindRule = defineRule({
  id: 'wrong-clients',
  summary: 'Clients were refused because they took a server for a cluster node, a master or a single server',
  severities: ['info'],
  // In our own topologies, the console invites such mistakes.
  find: ({ origin, nodes }) =>
    (origin === 'created' ? [] : CLIENT_MISTAKES).flatMap(
      ({ kind, counter, error, stillApplies, describe: what, advice }): RuleMatchDraft | [] => {
        const countOn = ({ evidence }: NodeSnapshot): number => evidence?.misdirectedCommands?.[counter] ?? 0;
        const refusingNodes = nodes.filter((node) => countOn(node) > 0 && stillApplies(node));
        if (refusingNodes.length === 0) return [];
        return {
          subjectKey: kind,
          what: what(joinFirstThreeNames(refusingNodes)),
          why: text(
            'The servers have counted these errors since their start, so the client may have been corrected since.',
          ),
          nodes: nodeIdsOf(refusingNodes),
          evidence: evidenceOfFirstFew(refusingNodes, (node) =>
            inferredEvidenceLine(node, `${error}: ${countOn(node)} times`),
          ),
          remedy: advice,
        };
      },
    ),
});
