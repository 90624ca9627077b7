import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { ServerVersion } from '../../core/model/images/server-version';
import { awaitsManualSetup } from '../../core/model/manual-mode';
import { quoteConfigArg } from '../../core/model/quoting';
import { countSlots, SLOT_COUNT, type SlotRange } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { authoritativeMaster, dataNodes, topologyStructure } from '../../core/model/topology';
import { SENTINEL_OPTIONS_BY_SPEC_FIELD, sentinelAuthCommand } from '../server-config/server-config';
import { type ExportedSentinelSettings, type IntendedShard, intendedShards } from './blueprint';

/** One step in connecting servers by hand. */
export interface ManualSetupStep {
  readonly title: Text;
  readonly why: readonly Text[];
  /** Lines for redis-cli, and the nodes to type them on. Words in angle brackets are for the reader to fill in. */
  readonly commands: readonly { readonly nodeNames: readonly string[]; readonly lines: readonly string[] }[];
  /** How to tell that the step is done, if that takes a while. */
  readonly doneWhen?: Text;
}

export interface ManualSetupGuide {
  /** Whether the steps lead to the current roles and slots; otherwise to those that the nodes were created for. */
  readonly usesCurrentRoles: boolean;
  readonly steps: readonly ManualSetupStep[];
}

/** The commands that turn running servers that do not know each other into this topology. Contains no secrets. */
export function buildManualSetupGuide(
  topology: TopologySnapshot,
  server: ServerVersion,
  settings: ExportedSentinelSettings,
): ManualSetupGuide {
  const observedShards = awaitsManualSetup(topology) ? undefined : currentShards(topology);
  const shards = observedShards ?? intendedShards(topology);
  const steps =
    topology.shape === 'cluster'
      ? clusterSteps(shards, server)
      : shards.flatMap((shard) => [replicationStep(shard), sentinelStep(topology, shard.master, settings)]);
  return {
    usesCurrentRoles: observedShards !== undefined,
    steps: steps.filter(({ commands }) =>
      commands.some(({ nodeNames: on, lines }) => on.length > 0 && lines.length > 0),
    ),
  };
}

/** Undefined if what the nodes report does not add up to a working topology. */
function currentShards(topology: TopologySnapshot): IntendedShard[] | undefined {
  if (topology.shape !== 'cluster') {
    const master = authoritativeMaster(topology);
    return master && [{ master, replicas: dataNodes(topology).filter((node) => node !== master), slots: [] }];
  }
  const { shards } = topologyStructure(topology);
  const shardsWithMaster = shards.flatMap(({ master, replicas }) =>
    master ? [{ master, replicas, slots: claimedSlotsOf(master) }] : [],
  );
  const coveredSlotCount = shardsWithMaster.reduce((sum, { slots }) => sum + countSlots(slots), 0);
  return shardsWithMaster.length === shards.length && coveredSlotCount === SLOT_COUNT
    ? shardsWithMaster
    : undefined;
}

const namesOf = (nodes: readonly NodeSnapshot[]): string[] => nodes.map(({ name }) => name);

const addressArgsOf = ({ name, container, port }: NodeSnapshot): string =>
  `${container?.ip || `<address-of-${name}>`} ${port}`;

function replicationStep({ master, replicas }: IntendedShard): ManualSetupStep {
  return {
    title: text('Connect the replicas to {0}', master.name),
    why: [
      text(
        'Every server starts as a master. REPLICAOF (formerly SLAVEOF) makes a server a replica: its data is replaced with a copy of another server’s data, and is then kept up to date. CONFIG REWRITE saves that role for the next start.',
      ),
    ],
    commands: [
      { nodeNames: namesOf(replicas), lines: [`REPLICAOF ${addressArgsOf(master)}`, 'CONFIG REWRITE'] },
    ],
    doneWhen: text('Wait until {0} shows {1} on these nodes.', 'INFO replication', 'master_link_status:up'),
  };
}

function sentinelStep(
  { nodes, spec }: TopologySnapshot,
  master: NodeSnapshot,
  settings: ExportedSentinelSettings,
): ManualSetupStep {
  const sentinels = nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');
  const masterName = quoteConfigArg(settings.masterName);
  const auth = spec?.auth ?? 'none';
  const login = { ...(auth === 'users' && { user: 'sentinel' }), password: '<password>' };
  const lines = [
    `SENTINEL MONITOR ${masterName} ${addressArgsOf(master)} ${settings.quorum}`,
    ...(auth === 'none' ? [] : [sentinelAuthCommand(masterName, login).join(' ')]),
    ...SENTINEL_OPTIONS_BY_SPEC_FIELD.map(
      ([field, option]) => `SENTINEL SET ${masterName} ${option} ${settings[field]}`,
    ),
  ];
  return {
    title: text('Let the sentinels monitor {0}', master.name),
    why: [
      text(
        'A sentinel only needs the master’s address, because it discovers the replicas and the other sentinels through the master. All sentinels must use the same name for the master. The last number is the quorum: how many sentinels must agree that the master is down.',
      ),
      ...(auth === 'none' ? [] : [PASSWORD_HINTS[auth]]),
    ],
    commands: [{ nodeNames: namesOf(sentinels), lines }],
    doneWhen: text(
      'Wait until {0} shows {1} on these nodes.',
      `SENTINEL CKQUORUM ${masterName}`,
      `OK ${sentinels.length} usable Sentinels`,
    ),
  };
}

const PASSWORD_HINTS = {
  password: text(
    'Fill in the topology’s password. If it contains spaces, quotes or non-ASCII characters, write its bytes as lowercase hex digits instead. A sentinel can store that form, and these data nodes accept it too.',
  ),
  users: text('Fill in the password of the user “sentinel”.'),
};

function clusterSteps(shards: readonly IntendedShard[], server: ServerVersion): ManualSetupStep[] {
  const nodes = shards.flatMap(({ master, replicas }) => [master, ...replicas]);
  return [
    {
      title: text('Introduce the nodes to each other'),
      why: [text('The first node meets all others; they learn about each other through gossip.')],
      commands: [
        {
          nodeNames: namesOf(nodes.slice(0, 1)),
          lines: nodes.slice(1).map((node) => `CLUSTER MEET ${addressArgsOf(node)}`),
        },
      ],
      doneWhen: text(
        'Wait until {0} shows {1} on all nodes.',
        'CLUSTER INFO',
        `cluster_known_nodes:${nodes.length}`,
      ),
    },
    {
      title: text('Attach the replicas'),
      why: [
        text(
          'In a cluster, a replica refers to its master by node id. Each server generates its id when it first starts, so query the master’s id and fill it in.',
        ),
      ],
      commands: shards
        .filter(({ replicas }) => replicas.length > 0)
        .flatMap(({ master, replicas }) => [
          { nodeNames: [master.name], lines: ['CLUSTER MYID'] },
          { nodeNames: namesOf(replicas), lines: [`CLUSTER REPLICATE <id-of-${master.name}>`] },
        ]),
      doneWhen: text(
        'If the reply is “Unknown node”, the replica has not heard of its master yet: try again.',
      ),
    },
    {
      title: text('Assign the slots'),
      why: [
        text('Every key belongs to one of 16384 slots, and every slot needs a master.'),
        ...(serverSupports(server, 'slotRanges')
          ? []
          : [
              text(
                'This server version does not accept slot ranges. Run redis-cli in Bash with the ADDSLOTS command as its arguments, so that Bash expands the braces into slot numbers.',
              ),
            ]),
      ],
      commands: shards
        .filter(({ slots }) => slots.length > 0)
        .map(({ master, slots }) => ({ nodeNames: [master.name], lines: [addSlotsCommand(server, slots)] })),
      doneWhen: text('Wait until {0} shows {1} on all nodes.', 'CLUSTER INFO', 'cluster_state:ok'),
    },
  ];
}

function addSlotsCommand(server: ServerVersion, slots: readonly SlotRange[]): string {
  return serverSupports(server, 'slotRanges')
    ? `CLUSTER ADDSLOTSRANGE ${slots.flat().join(' ')}`
    : `CLUSTER ADDSLOTS ${slots.map(([first, last]) => `{${first}..${last}}`).join(' ')}`;
}
