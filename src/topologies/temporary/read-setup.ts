import { maskValue } from '../../core/model/mask';
import { parseInfo } from '../../core/model/parse/info';
import { fieldsOf } from '../../core/model/parse/sentinel';
import { itemsIn } from '../../core/model/util/json';
import type { Reply } from '../../core/redis/reply';
import { isData, type NodeHandle } from '../nodes/node-handle';

/** How a server is set up: all that should be the same for every run. */
export interface NodeSetup {
  readonly settings: ReadonlyMap<string, string>;
  /** The lines of ACL LIST. */
  readonly users: readonly string[];
  /** What is never put back: its process, role, modules, slots and peers. */
  readonly identity: readonly unknown[];
}

/** Sorted, because servers answer in the order of a hash table. */
const pairsOf = (reply: unknown): [string, string][] => [...(fieldsOf(reply) ?? [])].sort();

/** Sends commands that must all succeed. @throws NoRoute, NoReply, ServerError */
export function runAll(
  node: NodeHandle,
  commands: readonly (string | readonly string[])[],
): Promise<Reply[]> {
  const words = commands.map((one) => (typeof one === 'string' ? one.split(' ') : one));
  return node.connection.runAll(words);
}

const LASTING_INFO = [
  'run_id',
  'role',
  'master_host',
  'master_port',
  'connected_slaves',
  'sentinel_simulate_failure_flags',
];

const LASTING_OF_MASTER =
  /^(?:name|ip|port|flags|quorum|config-epoch|down-after-milliseconds|failover-timeout|parallel-syncs|.*-script)$/;

/** @throws NoRoute, NoReply; ServerError, also before Redis 7 */
export async function readSetup(node: NodeHandle): Promise<NodeSetup> {
  const own = isData(node)
    ? ['CONFIG GET *', 'MODULE LIST']
    : ['SENTINEL CONFIG GET *', 'SENTINEL DEBUG', 'SENTINEL MASTERS'];
  const [said, users, settings, fixed, masters] = await runAll(node, ['INFO', 'ACL LIST', ...own]);
  const info = parseInfo(String(said));
  const [members = ''] = info.get('cluster_enabled') === '1' ? await runAll(node, ['CLUSTER NODES']) : [];
  const lines = String(members).split('\n');
  return {
    settings: new Map(pairsOf(settings)),
    users: itemsIn(users).map(String),
    identity: [
      LASTING_INFO.map((field) => info.get(field)),
      isData(node) ? itemsIn(fixed).map(String).sort() : fixed,
      itemsIn(masters).map((master) => pairsOf(master).filter(([field]) => LASTING_OF_MASTER.test(field))),
      lines.map((line) => line.split(' ')[0]).sort(),
      lines
        .find((line) => line.includes('myself'))
        ?.split(' ')
        .slice(8),
    ],
  };
}

/** For a digest in a label, from which weak passwords could otherwise be guessed. */
export const withoutSecrets = ({ settings, users, identity }: NodeSetup): unknown => [
  [...settings].map(([name, value]) => [name, maskValue(name, value)]),
  users.map((line) => line.replace(/ #[\da-f]{64}/g, ' #')),
  identity,
];
