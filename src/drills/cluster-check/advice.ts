import { withHashTag } from '../../core/model/slots/key-names';
import { type Text, text } from '../../core/model/text';
import type { ClusterFinding, KeyNamingLibrary } from './finding';
import { isSplittableBySlot } from './libraries';

/** Describes what would happen on a cluster. */
export function describeClusterConsequence({
  rule,
  outcome,
  command,
  clientWithoutMulti,
}: ClusterFinding): Text {
  const dependsOnClient = outcome === 'depends';
  switch (rule) {
    case 'cross-slot':
      if (outcome === 'different')
        return text(
          'Its keys are in several slots. Documents on other nodes are missing from the reply, without an error.',
        );
      return dependsOnClient
        ? text(
            'Its keys are in several slots. It fails with CROSSSLOT unless your cluster client splits it by slot.',
          )
        : text('Its keys are in several slots, so it fails with CROSSSLOT.');
    case 'transaction':
      return dependsOnClient
        ? text(
            'A transaction over several slots fails. When Keyv or redis-py’s pipeline() is used with a cluster client, these commands are sent separately instead, so they are no longer atomic.',
          )
        : text('A transaction over several slots fails.');
    case 'unsupported-transaction':
      return text(
        'The cluster client of {0} has no transactions, not even within one slot.',
        clientWithoutMulti ?? '',
      );
    case 'pipeline':
      return text(
        'These commands arrived together, with keys in several slots. If they come from an ioredis pipeline(), the pipeline fails whenever those slots are on different nodes. Concurrent commands and auto-pipelining look the same to this check, but they work on a cluster.',
      );
    case 'no-cluster':
      return text('The script or function has the flag no-cluster, so a cluster refuses to run it.');
    case 'all-shards':
      return text('{0} needs all masters, so a cluster refuses it in a transaction or script.', command);
    case 'watch':
      return text(
        'A watched key is not in the same slot as the transaction’s keys, so the transaction may be executed even if the watched key has changed.',
      );
    case 'undeclared-key':
      return text(
        'The script uses a key that it does not declare, and fails whenever that key is on another node.',
      );
    case 'sort-pattern':
      return text('A cluster refuses BY and GET patterns that may refer to keys in other slots.');
    case 'database':
      return text(
        'A cluster has only database 0. Some clients fail; others use database 0 without telling you.',
      );
    case 'one-node':
      return dependsOnClient
        ? text('{0} applies to only one node, unless your cluster client sends it to all nodes.', command)
        : text('{0} applies only to the node that receives it.', command);
    case 'one-node-script':
      return text('A script calls {0}, which applies only to the node that runs the script.', command);
    case 'notifications':
      return text(
        'Each node notifies only its own subscribers, so you miss the events of all other masters.',
      );
    case 'loaded-code':
      return dependsOnClient
        ? text(
            'The script or function is loaded on only one node, unless your cluster client sends it to all nodes.',
          )
        : text('The script or function is loaded on only one node, so calling it fails on the other nodes.');
  }
}

export function describeClusterFixes(finding: ClusterFinding): Text[] {
  const { rule, command, keyLibrary: owner } = finding;
  if (owner) return [LIBRARY_FIXES[owner]];
  if (finding.isTestCleanup)
    return [
      text(
        'If only your tests send this command, your program needs no change, and you can accept this finding. To run the tests on a cluster, flush every master.',
      ),
    ];
  switch (rule) {
    case 'cross-slot':
      return (isSplittableBySlot(command) || command === 'JSON.MGET') && !finding.hashTag?.spreads
        ? [
            text('If the operation does not have to be atomic, send one command per key.'),
            ...hashTagAdvice(finding, true),
          ]
        : hashTagAdvice(finding);
    case 'transaction':
    case 'unsupported-transaction':
      return [...hashTagAdvice(finding), ...withoutMultiAdvice(finding)];
    case 'pipeline':
      return [
        text(
          'Instead of pipeline(), send the commands with Promise.all. With {0}, ioredis then batches them for each node.',
          'enableAutoPipelining: true',
        ),
        text('A pipeline also works if all its keys have the same hash tag.'),
      ];
    case 'no-cluster':
      return [
        text(
          'Make the script or function use only declared keys that are all in one slot, and then remove the flag.',
        ),
      ];
    case 'all-shards':
      return [
        text(
          'Send it outside MULTI and scripts. If a pipeline of your library adds MULTI by itself, turn that off.',
        ),
      ];
    case 'watch':
      return hashTagAdvice(finding);
    case 'undeclared-key':
      return [text('Pass every key to the script in KEYS.'), ...hashTagAdvice(finding)];
    case 'sort-pattern':
      return [
        text(
          'Sort in your program. From Redis 7.4 and Valkey 8 on, you can instead give the key and the patterns the same hash tag.',
        ),
      ];
    case 'database':
      return [
        text(
          'Use database 0, and keep the data apart with key prefixes. Valkey 9 can have more databases: see its setting cluster-databases.',
        ),
      ];
    case 'one-node':
      return [
        command === 'PUBSUB'
          ? text('Query every node, and combine the replies.')
          : text('Send it to every master, and combine the replies.'),
      ];
    case 'one-node-script':
      return [text('Run the script on every master.')];
    case 'notifications':
      return [text('Subscribe on every master, with a connection to each.')];
    case 'loaded-code':
      return [
        command === 'SCRIPT'
          ? text('Send the script with EVAL whenever EVALSHA fails with NOSCRIPT.')
          : text('Load the functions on every master.'),
      ];
  }
}

/** The keys of the example, with the suggested hash tag. */
export const exampleKeysWithHashTag = ({ exampleKeys: example, hashTag }: ClusterFinding): string[] =>
  hashTag ? example.map(({ key }) => withHashTag(key, hashTag.tag)) : [];

const withoutMultiAdvice = ({ clientWithoutMulti }: ClusterFinding): Text[] =>
  clientWithoutMulti === undefined
    ? []
    : [
        text(
          'With {0}, use a Lua script instead of MULTI, or send the transaction directly to the master that owns the slot.',
          clientWithoutMulti,
        ),
      ];

function hashTagAdvice(finding: ClusterFinding, isSecondChoice = false): Text[] {
  const { hashTag } = finding;
  if (!hashTag) return [];
  const keys = exampleKeysWithHashTag(finding).join(', ');
  const advice = isSecondChoice
    ? text('Otherwise, give the keys the same hash tag, as in {0}.', keys)
    : text('Give the keys the same hash tag, as in {0}.', keys);
  const warning = text(
    'Beware: that puts every key with {0} in one slot, on one master.',
    `{${hashTag.tag}}`,
  );
  return hashTag.spreads ? [advice] : [advice, warning];
}

const keepOffClusterAdvice = (library: string): Text =>
  text(
    'These look like keys of {0}, which does not support clusters. Keep it on a server that is not in a cluster.',
    library,
  );

const LIBRARY_FIXES: Readonly<Record<KeyNamingLibrary, Text>> = {
  bull: text(
    'These look like keys of Bull or BullMQ. Set {0} on the queue and its workers. Queues with the same prefix share one slot, and all queues of a flow must be in the same slot.',
    "prefix: '{jobs}'",
  ),
  bottleneck: text(
    'These look like keys of Bottleneck. Put its id in braces, as in {0}, and use its ioredis datastore with clusterNodes.',
    "id: '{limiter}'",
  ),
  'bee-queue': text(
    'These look like keys of bee-queue. It has no cluster client, so a hash tag is not enough: keep it on a server that is not in a cluster.',
  ),
  celery: text(
    'These look like keys of Celery. Its redis transport has no cluster client: keep the broker on a server that is not in a cluster.',
  ),
  rq: keepOffClusterAdvice('RQ'),
  resque: keepOffClusterAdvice('Resque / node-resque'),
  sidekiq: keepOffClusterAdvice('Sidekiq'),
};
