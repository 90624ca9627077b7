/** Broken setups for each kind of repair that leaves advice for the next start, and why the other kinds have none. */
import type { Repair, RepairKind } from '../../../../../src/core/model/rules/remedy';
import { ports } from '../../../../fixtures/by-hand';

export interface Server {
  /** The options of redis-server. `{a}` stands for the host of `a`: `{a.ip}` for the address that it has at first. `{host}` is this machine. */
  readonly options?: string;
  /** The lines of its configuration file. */
  readonly file?: readonly string[];
  /** How that gets into the container. By default, the container's command writes it. */
  readonly from?: 'folder' | 'image' | 'file' | 'readOnlyFile';
  /** The port that it listens on, unless that is the usual one. */
  readonly port?: number;
  readonly publishedAs?: number;
  readonly hasVolume?: true;
  readonly isApart?: true;
}

export interface Setup {
  readonly title: string;
  /** In the order of their first start. `a` is the master in the end, and those named `s1` and so on are sentinels. */
  readonly servers: Readonly<Record<string, Server>>;
  readonly password?: string;
  readonly isOnDefaultNetwork?: true;
  readonly isCluster?: true;
  /** Whether the nodes form no cluster until the repair. */
  readonly isUnformed?: true;
  /** Whether there is a master `{old}` at first. Before the repair, it is stopped if it is in `servers`, or else removed. */
  readonly losesMaster?: true;
  /** Whether `a` rewrites its file, as in a failover. What servers save shows a start later, so there is one more. */
  readonly savesState?: true;
  /** Nodes are named as in `servers`. */
  readonly repairs: readonly Repair[];
  /** Whether it is also run as a Compose project, where `repair --write` has to find the repairs. */
  readonly alsoCompose?: true;
  /** Whether it guards each change, rather than each release. */
  readonly isQuick?: true;
}

const OF_ITSELF = 'replicaof localhost 6379';
const REPLICA: Server = { options: '--replicaof {a} 6379' };
const REPOINT: Repair = { kind: 'repoint', replicas: ['b'], master: 'a' };
const MONITOR: Repair = { kind: 'monitorMaster', sentinels: ['s1'], masterName: 'm' };
const ON_LOOPBACK = ['sentinel monitor m 127.0.0.1 6379 1'];
const BY_NAME = ['sentinel resolve-hostnames yes', 'sentinel monitor m {a} 6379 1'];
const NODE: Server = { options: '--cluster-enabled yes', hasVolume: true };
const CLUSTER = { a: NODE, b: NODE, c: NODE };
const NODES = Object.keys(CLUSTER);
const ON_ITSELF: Server = { ...NODE, options: `${NODE.options} --cluster-announce-ip 127.0.0.1` };
const FORGETFUL: Server = { options: '--cluster-enabled yes' };
const OF_OLD = '--replicaof {old} 6379 --masterauth not-to-be-seen';
const [PORT_A = 0, PORT_B = 0, PORT_C = 0] = ports(3);

export const SETUPS: readonly Setup[] = [
  {
    title: 'a replica of localhost, beside one that has an assigned address',
    servers: { a: {}, b: { options: `--${OF_ITSELF}` }, c: { options: '--replicaof {a.ip} 6379' } },
    repairs: [REPOINT],
    alsoCompose: true,
    isQuick: true,
  },
  {
    title: 'replicas on the default network',
    servers: {
      a: {},
      b: { options: '--replicaof localhost 6379' },
      c: { options: '--replicaof {a.ip} 6379' },
    },
    isOnDefaultNetwork: true,
    repairs: [REPOINT],
  },
  {
    title: 'a replica that saves into a mounted folder',
    servers: { a: {}, b: { file: [OF_ITSELF], from: 'folder' } },
    repairs: [REPOINT],
    alsoCompose: true,
  },
  {
    title: 'a replica that saves into a mounted folder, on the default network',
    servers: { a: {}, b: { file: ['replicaof localhost 6379'], from: 'folder' } },
    isOnDefaultNetwork: true,
    repairs: [REPOINT],
  },
  {
    title: 'a replica whose file is in its image',
    servers: { a: {}, b: { file: [OF_ITSELF], from: 'image' } },
    repairs: [REPOINT],
    alsoCompose: true,
  },
  {
    title: 'a replica on another network',
    servers: { a: {}, b: { options: '--replicaof {a.ip} 6379 --repl-timeout 3', isApart: true } },
    repairs: [{ kind: 'joinNetwork', nodes: ['b'], network: '{net}' }],
  },
  {
    title: 'replicas whose master is gone',
    servers: {
      a: { options: '--replicaof {old} 6379' },
      b: { options: '--replicaof {old} 6379 --replica-priority 0' },
    },
    losesMaster: true,
    repairs: [{ kind: 'takeOver', replicas: ['a'] }],
  },
  {
    title: 'settings of a replica and its master',
    password: 'not-to-be-seen',
    servers: {
      a: { options: '--repl-backlog-size 16384' },
      b: { file: ['replicaof {a} 6379', 'replica-read-only no', 'replica-priority 0'], from: 'readOnlyFile' },
    },
    repairs: [
      { kind: 'setMasterPassword', nodes: ['b'] },
      { kind: 'makeReadOnly', nodes: ['b'] },
      { kind: 'allowPromotion', nodes: ['b'] },
      { kind: 'setConfig', nodes: ['a', 'b'], settings: { 'maxmemory-policy': 'allkeys-lru' } },
      { kind: 'enlargeBacklog', node: 'a', bytes: 4_194_304 },
      { kind: 'enlargeReplicaBuffer', node: 'a' },
      { kind: 'enablePersistence', nodes: ['a'] },
    ],
  },
  {
    title: 'a master without a volume',
    servers: { a: { options: '--dir /tmp' }, b: REPLICA },
    repairs: [{ kind: 'recreateWithVolume', nodes: ['a'] }],
  },
  {
    title: 'a sentinel that monitors itself',
    servers: { a: {}, b: REPLICA, s1: { file: ON_LOOPBACK } },
    repairs: [MONITOR],
    alsoCompose: true,
  },
  {
    title: 'a sentinel that saves addresses into a mounted folder',
    servers: { a: {}, b: REPLICA, s1: { file: ON_LOOPBACK, from: 'folder' } },
    repairs: [MONITOR],
    alsoCompose: true,
  },
  {
    title: 'a sentinel that saves addresses, on the default network',
    servers: { a: {}, b: { options: '--replicaof {a.ip} 6379' }, s1: { file: ON_LOOPBACK, from: 'folder' } },
    isOnDefaultNetwork: true,
    repairs: [MONITOR],
  },
  {
    title: 'a sentinel without the password, whose file is in its image',
    password: 'not-to-be-seen',
    servers: {
      a: {},
      b: { options: '--replicaof {a} 6379 --masterauth not-to-be-seen' },
      s1: { file: [...BY_NAME, 'sentinel down-after-milliseconds m 3000'], from: 'image' },
    },
    repairs: [{ kind: 'setSentinelPassword', sentinels: ['s1'], masterName: 'm' }],
    alsoCompose: true,
  },
  {
    title: 'a sentinel’s quorum and times',
    servers: { a: {}, b: REPLICA, s1: { file: ['sentinel monitor m {a.ip} 6379 3'] } },
    repairs: [
      { kind: 'setQuorum', sentinels: ['s1'], masterName: 'm', quorum: 1 },
      {
        kind: 'setSentinelTimes',
        sentinels: ['s1'],
        masterName: 'm',
        downAfterMs: 9000,
        failoverTimeoutMs: 70_000,
      },
    ],
  },
  {
    title: 'sentinels with one id',
    servers: {
      a: {},
      b: REPLICA,
      s1: { file: [...BY_NAME, `sentinel myid ${'c'.repeat(40)}`], from: 'image' },
      s2: { file: [...BY_NAME, `sentinel myid ${'c'.repeat(40)}`], from: 'image' },
    },
    repairs: [{ kind: 'renewSentinelIds', sentinels: ['s1', 's2'] }],
  },
  {
    title: 'a replica that announces its master’s address',
    servers: { a: {}, b: { options: '--replicaof {a} 6379 --replica-announce-ip {a.ip}' } },
    repairs: [
      { kind: 'stopAnnouncingMaster', replica: 'b', master: 'a', directives: ['replica-announce-ip'] },
    ],
  },
  {
    title: 'a cluster that is introduced anew',
    servers: CLUSTER,
    isCluster: true,
    repairs: [
      { kind: 'reintroduceNodes', nodes: NODES },
      { kind: 'allowPartialCoverage', nodes: NODES },
    ],
    alsoCompose: true,
  },
  {
    title: 'a new cluster with volumes',
    servers: CLUSTER,
    isCluster: true,
    isUnformed: true,
    repairs: [{ kind: 'createCluster' }],
  },
  {
    title: 'a new cluster without volumes',
    servers: { a: FORGETFUL, b: FORGETFUL, c: FORGETFUL },
    isCluster: true,
    isUnformed: true,
    savesState: true,
    repairs: [{ kind: 'createCluster' }],
  },
  {
    title: 'cluster nodes that announce the loopback address',
    servers: { a: ON_ITSELF, b: ON_ITSELF, c: ON_ITSELF },
    isCluster: true,
    repairs: [{ kind: 'correctAnnouncement', nodes: NODES }],
  },
  {
    title: 'a cluster without published ports',
    servers: { a: { ...NODE, port: PORT_A }, b: { ...NODE, port: PORT_B }, c: { ...NODE, port: PORT_C } },
    isCluster: true,
    repairs: [{ kind: 'publishPort', nodes: NODES }],
  },
  {
    title: 'a replica that connects through a published port',
    servers: {
      a: { publishedAs: PORT_A },
      b: { options: `--replicaof {host} ${PORT_A}`, publishedAs: PORT_B },
      s1: { file: [`sentinel monitor m {host} ${PORT_A} 1`] },
    },
    repairs: [{ kind: 'announcePublishedPorts', replicas: ['b'], master: 'a', host: '{host}' }],
  },
  {
    title: 'a sentinel whose file is mounted by itself',
    servers: { a: {}, b: REPLICA, s1: { file: BY_NAME, from: 'file' } },
    savesState: true,
    repairs: [{ kind: 'moveSentinelFile', sentinels: ['s1'], path: '/conf/server.conf' }],
  },
  {
    title: 'a master that saves the modules of its image',
    servers: {
      a: { file: ['protected-mode no'], from: 'folder' },
      b: { options: '--replicaof {a.ip} 6379' },
    },
    savesState: true,
    repairs: [{ kind: 'loadModulesOnce', nodes: ['a'] }],
  },
  {
    title: 'replicas whose master is stopped',
    password: 'not-to-be-seen',
    servers: { a: { options: OF_OLD }, b: { options: `${OF_OLD} --replica-priority 0` }, old: {} },
    losesMaster: true,
    repairs: [{ kind: 'takeOver', replicas: ['a'] }],
  },
];

const BY_ID = 'It changes only what the nodes keep in nodes.conf, and leaves no advice.';
const OURS = 'It is only for topologies that we created, which have no files of the user.';
const STATE = 'It changes a passing state, and no setting.';

export const LEFT_OUT: Readonly<Partial<Record<RepairKind, string>>> = {
  coverSlots: BY_ID,
  closeSlots: BY_ID,
  agreeOnSlots: BY_ID,
  separateEpochs: BY_ID,
  forgetNodes: BY_ID,
  separateTwins: BY_ID,
  attachReplica: BY_ID,
  spreadReplicas: BY_ID,
  spreadMasters: BY_ID,
  returnKeys: 'It moves keys, and changes no setting.',
  resetSentinels: STATE,
  settleContainers: STATE,
  releaseHolds: STATE,
  startNodes: STATE,
  unpauseNodes: STATE,
  renewCertificates: OURS,
  rebuild: OURS,
  finishCreation: OURS,
  finishChange: OURS,
  settleAddition: OURS,
  fixAddress: 'Its advice is that of reintroduceNodes.',
};
