// A Compose project in /p whose servers run as a test says, without any engine.
import { posix } from 'node:path';
import { planNextStart } from '../../../src/compose/plan-patch';
import { readComposeProject } from '../../../src/compose/read/project';
import { effectiveSetting } from '../../../src/compose/read/service-start';
import { readComposeSetup } from '../../../src/compose/setup';
import type { NodeEvidence } from '../../../src/core/model/observed/evidence/node-evidence';
import type { NextStartPrediction } from '../../../src/core/model/observed/next-start';
import type { Finding } from '../../../src/core/model/rules/rule';
import type { ClusterView, NodeSnapshot, PollResult } from '../../../src/core/model/snapshot';
import { render } from '../../../src/core/model/text';
import { tracedTextToString } from '../../../src/core/startup/traced';
import { config, container } from '../../fixtures/offline/broken';
import { master, observed, replica, sentinel, topology, view } from '../../fixtures/offline/observed';

export type Files = Record<string, string>;

export interface Running {
  /** `unlinked`: a replica without a link, and with a history of its own. `detached`: a master with one. */
  role: 'master' | 'replica' | 'unlinked' | 'detached' | 'sentinel' | 'stopped' | 'cluster' | 'exited';
  keys?: number;
  evidence?: Partial<NodeEvidence>;
  appendOnly?: boolean;
  processId?: number;
  parent?: string | undefined;
  /** The settings that a repair has changed. */
  repaired?: string[];
  advised?: string[];
  /** The password that it requires, empty for none. By default the one that was read from its files. */
  password?: string;
  /** Of a cluster node. */
  slotsAssigned?: number;
  downAfterMs?: number;
  quorum?: number;
}

export interface Options {
  /** The files from which the containers were created, if they have changed since. */
  createdFrom?: Files;
  variables?: Record<string, string>;
  createdWith?: Record<string, string>;
  modified?: string[];
  findings?: Partial<Finding>[];
  repaired?: Partial<Finding>[];
  doLookupsBlock?: boolean | 'unknown';
  version?: string;
  hasHostAlias?: boolean;
  mayPatch?: boolean;
}

const OFFICIAL = {
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['redis-server'],
  env: [],
  workingDir: '/data',
};

function imageOf(name: string) {
  const app = /^bitnami\/([a-z-]+)/.exec(name)?.[1];
  if (!app) return OFFICIAL;
  const scripts = `/opt/bitnami/scripts/${app}`;
  return {
    entrypoint: [`${scripts}/entrypoint.sh`],
    cmd: [`${scripts}/run.sh`],
    env: [`BITNAMI_APP_NAME=${app}`],
    workingDir: '/',
  };
}

const machineWith = (files: Files, variables = {}, modified: readonly string[] = []) => ({
  shellVariables: variables,
  resolve: (folder: string, path: string) => posix.resolve(folder, path),
  read: (file: string): string | undefined => files[posix.relative('/p', file)],
  mayWrite: (file: string) => file.startsWith('/p/'),
  modifiedAt: (file: string) => (modified.includes(posix.relative('/p', file)) ? 2000 : 0),
  displayNameOf: (file: string) => posix.relative('/p', file),
});

export function nextStart(
  files: Files,
  nodes: Record<string, Running | Running['role']>,
  options: Options = {},
): NextStartPrediction {
  const names = ['compose.yaml', 'compose.override.yaml'].filter((name) => name in files);
  const labels = {
    name: 'p',
    folder: '/p',
    files: names.map((name) => `/p/${name}`),
    envFiles: [],
    servicesWithContainers: Object.keys(nodes).map((name) => name.replace(/#.*/, '')),
  };
  const created = readComposeProject(
    labels,
    machineWith(options.createdFrom ?? files, options.createdWith ?? options.variables),
  );
  const all = Object.entries(nodes).map(([name, one]) => ({
    name,
    ...(typeof one === 'string' ? { role: one } : one),
  }));
  const servers = all.filter(({ role }) => role !== 'exited');
  const present = servers.findIndex(({ role }) => role === 'master');
  const serviceOf = (name: string) => created.services.find((one) => one.name === name.split('#')[0]);
  const snapshots = servers.map((one, i): NodeSnapshot => {
    const ip = `10.0.0.${i + 2}`;
    const { mounts = [], networks = [] } = serviceOf(one.name) ?? {};
    const { downAfterMs = 30_000, quorum = 2 } = one;
    return {
      ...observed(i, answerOf(one, i, present, options.version), { container: { publishedPort: undefined } }),
      ...{ id: `t/${one.name}`, name: one.name, port: one.role === 'sentinel' ? 26_379 : 6379 },
      ...(one.role === 'sentinel' && { intendedRole: 'sentinel', monitoredMasterNames: ['main'] }),
      evidence: {
        at: 1,
        ...(one.role === 'sentinel'
          ? { monitoredMasters: [{ name: 'main', quorum, downAfterMs, failoverTimeoutMs: 180_000 }] }
          : one.role !== 'stopped' && { config }),
        container: {
          ...container,
          networks: networks.map(({ name }) => ({
            name,
            address: one.role === 'stopped' ? '' : ip,
            isStatic: false,
          })),
          mounts: mounts.map(({ kind, source, target }) => ({
            type: kind,
            source,
            destination: target,
            writable: true,
          })),
        },
        masterDnsLookup: {
          name: 'master',
          at: 1,
          wouldBlock: options.doLookupsBlock === 'unknown' ? undefined : (options.doLookupsBlock ?? false),
        },
        ...one.evidence,
      },
    };
  });
  const containers = [...servers, ...all.filter(({ role }) => role === 'exited')].map(({ name, role }, i) => {
    const service = serviceOf(name);
    if (!service) throw new Error(`no service ${name}`);
    const image = imageOf(service.image);
    const words = (key: 'entrypoint' | 'command') => service[key]?.map(({ value }) => value);
    return {
      ...{
        id: `c${i}`,
        project: 'p',
        service: service.name,
        imageName: service.image,
        imageDefaults: image,
        startedAt: 1000,
      },
      exitCode: role === 'exited' || role === 'stopped' ? 1 : undefined,
      createdWith: {
        entrypoint: words('entrypoint') ?? image.entrypoint,
        cmd: words('command') ?? (service.entrypoint ? [] : image.cmd),
        env: [
          ...image.env,
          ...[...service.environment].map(([key, value]) => `${key}=${tracedTextToString(value)}`),
        ],
      },
    };
  });
  const machine = machineWith(options.createdFrom ?? files, options.createdWith ?? options.variables);
  const { members } = readComposeSetup({
    projects: [labels],
    containers,
    nodes: snapshots,
    fileSystem: machine,
    servicesResolvedByCompose: [],
  });
  for (const { node, start } of members) {
    if (node?.pollResult.kind !== 'data') continue;
    const written = start.kind === 'server' ? effectiveSetting(start, 'requirepass')?.text : undefined;
    const { password = written } = servers.find(({ name }) => name === node.name) ?? {};
    const passwords = password ? [{ user: 'default', fingerprint: `print of ${password}` }] : [];
    const access = {
      defaultUserAccess: password ? 'password' : 'open',
      users: ['default'],
      passwordFingerprints: passwords,
    };
    Object.assign(node.evidence ?? {}, { authRules: access, ...node.evidence });
  }
  const has = (role: string) => servers.some((one) => one.role === role);
  const shape = has('cluster') ? 'cluster' : has('sentinel') ? 'sentinel' : 'replication';
  const finding = (one: Partial<Finding>) =>
    ({ id: `${one.rule}/x`, severity: 'error', nodes: [], remedy: { kind: 'advice' }, ...one }) as Finding;
  return planNextStart(
    {
      projects: [labels],
      containers,
      nodes: snapshots,
      fileSystem: machineWith(files, options.variables, options.modified),
      servicesResolvedByCompose: [],
    },
    {
      topology: { ...topology(shape, snapshots), origin: 'discovered' },
      findings: (options.findings ?? []).map(finding),
      repairedFindings: (options.repaired ?? []).map(finding),
      networks: new Map(
        created.networks.map(({ name }) => [
          name,
          { subnet: '10.0.0.0/24', gateway: '10.0.0.1', addressesInUse: [] },
        ]),
      ),
      hostInterfaces: [{ address: '192.168.1.5', subnet: '192.168.1.5/24' }],
      runFactsByNodeId: new Map(
        servers.map(({ name, repaired = [], advised = [], parent }) => [
          `t/${name}`,
          { repairedSettings: repaired, advisedSettings: advised, parentProcess: parent, isFirstRun: true },
        ]),
      ),
      isConfirmedByCompose: true,
      hasDockerHostAlias: options.hasHostAlias ?? true,
      hashPassword: (password) => `print of ${password}`,
    },
    { mayPatch: options.mayPatch ?? true },
  );
}

function answerOf(running: Running, i: number, present: number, version = '8.0.2'): PollResult {
  const { role, keys = 10, appendOnly = false, processId, slotsAssigned = 16_384 } = running;
  if (role === 'stopped') return { kind: 'notRunning', since: 1 };
  const cluster = { ...view(`id${i}`, { [`id${i}`]: [[i, i]] }), slotsAssigned } as ClusterView;
  const masterIp = `10.0.0.${present + 2}`;
  const answer =
    role === 'sentinel'
      ? sentinel({ masterName: 'main', masterIp })
      : role === 'master' || role === 'cluster' || role === 'detached'
        ? master(100, [], role === 'cluster' ? cluster : undefined)
        : replica(present, role === 'replica' ? 'up' : 'down');
  if (answer.kind === 'sentinel') return { ...answer, server: { ...answer.server, version } };
  if (answer.kind !== 'data') return answer;
  const replication = {
    ...answer.replication,
    masterPort: 6379,
    ...((role === 'unlinked' || role === 'detached') && { replicationId: 'own' }),
  };
  return {
    ...answer,
    replication,
    server: { ...answer.server, version, keyCount: keys, processId, isAofEnabled: appendOnly },
  };
}

/** The files that the patch changes, by name. */
export const patched = ({ patch }: NextStartPrediction): Files =>
  Object.fromEntries((patch?.patchedFiles ?? []).map(({ name, after }) => [name, after]));

export const problemsOf = ({ problems }: NextStartPrediction): string[] =>
  problems.map(({ what }) => render(what));

/** A Compose file with a master, and with these lines for the other services. */
export const compose = (...lines: string[]): string =>
  ['services:', '  master:', '    image: redis:8.0', ...lines, ''].join('\n');

export const service = (name: string, ...lines: string[]): string =>
  [
    `  ${name}:`,
    ...(lines.some((line) => /^(image|build|<<):/.test(line)) ? lines : ['image: redis:8.0', ...lines]).map(
      (line) => `    ${line}`,
    ),
  ].join('\n');
