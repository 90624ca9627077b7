import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { expect, vi } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { countSlots } from '../../../../src/core/model/slot-ranges';
import { openSlots } from '../../../../src/core/model/slots/slot-owners';
import { nodeCount, type TopologyShape } from '../../../../src/core/model/spec';
import { observedRole } from '../../../../src/core/model/topology';
import { totalBackupKeys } from '../../../../src/topologies/backup/backup-layout';
import { parseSpecFromFile } from '../../../../src/topologies/topology-file/topology-file';
import { projectDir } from '../../../lab/paths';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';
import { mustRun, type Result } from './in-process';
import { BACKUP_KEYS, type Stage } from './stage';
import { IMAGE, keysNamed, type Subject } from './subject';

/** One use of a command. */
export interface Use {
  /** Its arguments, or what runs it in another way. */
  readonly run: readonly string[] | (() => Promise<Result>);
  /** Checks, without believing what it says, that the command has worked. */
  effect(result: Result): unknown;
}

export interface Command {
  /** What it changes if it works, so that the next cell needs a new topology. `data` also consents to losing keys. */
  readonly changes?: 'nodes' | 'data';
  readonly shape?: TopologyShape;
  /** The built-in engine refuses it. */
  readonly needsDocker?: true;
  use(subject: Subject, stage: Stage): Use | Promise<Use>;
}

const stateOf = async (subject: Subject, node: string) =>
  (await subject.nodes()).find(({ name }) => name === node)?.container?.state;

const namesOf = async (nodes: Promise<readonly { name: string }[]>) => (await nodes).map(({ name }) => name);

/** The number of nodes that it is meant to have: a node whose volume was removed has been given up. */
async function plannedNodes(subject: Subject): Promise<number> {
  const { state, nodes = [], missingParts: missing } = (await subject.look()) ?? {};
  return state === 'complete' ? nodes.length + (missing?.nodes.length ?? 0) : nodeCount(subject.spec);
}

async function expectAllUp(subject: Subject, count: number): Promise<void> {
  await expect.poll(async () => (await subject.nodes()).filter(observedRole)).toHaveLength(count);
}

async function expectServing(subject: Subject): Promise<void> {
  const keys = keysNamed('new');
  await subject.write(keys);
  await subject.expectKeys(keys);
}

const savedBackups = async ({ fixture }: Stage) => (await listBackups(await fixture.engine())).completed;

/** A command that prints something about a topology. */
const printing = (
  expected: (subject: Subject) => string | RegExp,
  name: string,
  ...args: string[]
): Command => ({
  use: (subject) => ({
    run: [name, subject.argument, ...args],
    effect: ({ stdout }) => expect(stdout).toMatch(expected(subject)),
  }),
});

const itsName = ({ name, argument }: Subject): string => (argument === name ? name : '127.0.0.1');

/** A document must describe the topology as it was meant to be, whatever is left of it. */
const describing = (name: string): Command => ({
  async use(subject) {
    const nodes = await subject.nodes();
    return {
      run: [name, subject.argument],
      effect({ stdout }) {
        for (const part of [IMAGE, ...nodes.map((node) => node.name)]) expect(stdout).toContain(part);
      },
    };
  },
});

const leaving = (action: string, state: string): Command => ({
  changes: 'nodes',
  use: (subject) => ({
    run: [action, subject.argument, subject.replica(0)],
    effect: () => expect.poll(() => stateOf(subject, subject.replica(0))).toBe(state),
  }),
});

const starting = (name: string, ...options: string[]): Command => ({
  changes: 'nodes',
  async use(subject) {
    const count = await plannedNodes(subject);
    return {
      run: [name, subject.argument, ...options],
      async effect() {
        await expectAllUp(subject, count);
        if (name === 'up' || options.includes('--wait')) await expectServing(subject);
      },
    };
  },
});

/** Restarts one replica where nodes are running, because all of them would take long. */
const restarting = (...options: string[]): Command => ({
  changes: 'nodes',
  async use(subject) {
    const replica = subject.replica(0);
    const runId = async () => {
      const node = (await subject.nodes()).find(({ name }) => name === replica);
      const info = node && observedRole(node) && (await subject.send(node, 'INFO', 'server'));
      return /run_id:\w+/.exec(String(info))?.[0];
    };
    const before = await runId();
    return {
      run: ['restart', subject.argument, ...(before ? [replica] : []), ...options],
      async effect() {
        await expect.poll(runId).toBeDefined();
        expect(await runId()).not.toBe(before);
        if (options.length > 0) await expectServing(subject);
      },
    };
  },
});

const replacingData = (name: string, source: 'name' | 'files'): Command => ({
  changes: 'data',
  use: async (subject, stage) => ({
    run: [name, subject.argument, (await stage.backup())[source], '--yes'],
    effect: async () => expect((await subject.readKeys()).sort()).toEqual(BACKUP_KEYS.toSorted()),
  }),
});

const unchanging = (name: string, ...options: string[]): Command => ({
  use: (subject) => ({
    run: [name, subject.argument, ...options],
    effect: () => expect.unreachable(`${name} has nothing to do in any of the states`),
  }),
});

async function callReadTool(topology: string): Promise<Result> {
  const client = new Client({ name: 'test', version: '1' });
  const env = process.env as Record<string, string>;
  const args = ['dist/command-line.js', 'mcp'];
  await client.connect(new StdioClientTransport({ command: process.execPath, args, cwd: projectDir, env }));
  try {
    const { content, isError } = await client.callTool({
      name: 'redisTopology_read',
      arguments: { topology },
    });
    const output = (content as { text: string }[]).map(({ text }) => text).join('\n');
    return { code: isError ? 1 : 0, stdout: output, output };
  } finally {
    await client.close();
  }
}

/** By the names in the table. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  // A run of its own, beside the topology.
  run: {
    use(_, stage) {
      const file = stage.newPath();
      const program = 'require("node:fs").writeFileSync(process.argv[1], process.env.REDIS_URL)';
      return {
        run: ['run', '--replicas', '0', '--image', IMAGE, '--', process.execPath, '-e', program, file],
        effect: () => expect(readFileSync(file, 'utf8')).toMatch(/^redis:/),
      };
    },
  },
  up: {
    changes: 'nodes',
    use(subject, stage) {
      // Servers that were created elsewhere do not take their name: `up` creates a topology beside them.
      const options = ['--replicas', '0', '--image', IMAGE, '--port', String(nextPorts().firstPort)];
      return starting('up', ...(subject.created.spec ? [] : options)).use(subject, stage);
    },
  },
  down: {
    changes: 'data',
    use: (subject, { fixture }) => ({
      run: ['down', subject.argument],
      effect: async () => expect(await fixture.leftovers(subject.name)).toEqual([]),
    }),
  },
  // Of a user who has no built-in engine: a topology on another engine is not its business.
  'remove-engine': {
    use(_, stage) {
      vi.stubEnv('XDG_DATA_HOME', stage.newPath());
      return { run: ['remove-engine', '--yes'], effect: ({ stdout }) => expect(stdout).toMatch(/removed/) };
    },
  },
  apply: {
    changes: 'nodes',
    use: (subject) => ({
      run: ['apply', subject.argument, '--set', 'maxmemoryMb=64'],
      async effect() {
        for (const node of [...(await subject.withRole('master')), ...(await subject.withRole('replica'))])
          expect(await subject.send(node, 'INFO', 'memory')).toContain(`maxmemory:${64 * 2 ** 20}`);
      },
    }),
  },
  ls: {
    use: ({ name }) => ({ run: ['ls'], effect: ({ stdout }) => expect(stdout).toContain(name) }),
  },
  status: printing(itsName, 'status'),
  diagnose: printing(itsName, 'diagnose'),
  verify: printing(() => /^[✔✖] /m, 'verify'),
  // It only prints a script. test/engine/cli/completion.test.ts runs that.
  completion: {
    use: () => ({
      run: ['completion', 'bash'],
      effect: ({ stdout }) => expect(stdout).toContain('complete -o'),
    }),
  },
  // It has a topology of its own, so no state matters.
  'exercise test': {
    use(_, stage) {
      const file = stage.newPath();
      const steps = [{ title: 'Ping', text: 'Ping.', actions: { on: 'master', run: 'PING', is: 'PONG' } }];
      writeFileSync(
        file,
        JSON.stringify({ title: 'Ping', topology: { shape: 'replication', replicas: 0 }, steps }),
      );
      return {
        run: ['exercise', 'test', file, '--image', IMAGE],
        effect: ({ stdout }) => expect(stdout).toContain('✔ 1. Ping'),
      };
    },
  },
  // It reads only files, so no state matters.
  lint: {
    use(_, stage) {
      const file = stage.newPath();
      writeFileSync(
        file,
        `services: {a: {image: '${IMAGE}'}, b: {image: '${IMAGE}', command: --replicaof a 6379}}`,
      );
      return { run: ['lint', file], effect: ({ stdout }) => expect(stdout).toContain('found in 1 project') };
    },
  },
  repair: {
    changes: 'nodes',
    async use(subject) {
      const count = await plannedNodes(subject);
      const now = await subject.look();
      const strategy = now && openSlots(now).length > 0 ? ['--strategy', 'finish'] : [];
      return {
        run: ['repair', subject.argument, '--yes', ...strategy],
        async effect() {
          await expectAllUp(subject, count);
          expect(openSlots(requireTopologyExists(await subject.look()))).toEqual([]);
        },
      };
    },
  },
  env: printing(() => /REDIS_URL=.*redis:\/\//, 'env'),
  code: printing(() => /port: \d+/, 'code'),
  cli: printing(() => /^PONG$/m, 'cli', 'PING'),
  logs: {
    use: (subject) => ({
      run: ['logs', subject.argument],
      async effect({ stdout }) {
        expect(stdout.match(/Redis is starting/g) ?? []).toHaveLength((await subject.nodes()).length);
      },
    }),
  },
  start: starting('start'),
  stop: leaving('stop', 'exited'),
  restart: restarting(),
  'restart --wait': restarting('--wait'),
  kill: leaving('kill', 'exited'),
  pause: leaving('pause', 'paused'),
  unpause: unchanging('unpause'),
  'unpause --wait': unchanging('unpause', '--wait'),
  partition: {
    changes: 'nodes',
    needsDocker: true,
    use: (subject) => ({
      run: ['partition', subject.argument, subject.replica(0)],
      effect: async () => expect((await subject.look())?.partition?.cutOffNodeIds).toHaveLength(1),
    }),
  },
  heal: {
    changes: 'nodes',
    use: (subject) => ({
      run: ['heal', subject.argument],
      effect: () => mustRun('verify', subject.name),
    }),
  },
  'lost-writes': printing(() => /the servers know of no lost writes|has no write that/, 'lost-writes'),
  failover: {
    changes: 'nodes',
    use: (subject) => ({
      run: ['failover', subject.argument, subject.replica(0)],
      effect: async () => expect(await namesOf(subject.withRole('master'))).toContain(subject.replica(0)),
    }),
  },
  reshard: {
    changes: 'nodes',
    shape: 'cluster',
    use(subject) {
      const [first] = subject.created.nodes;
      const to = first?.name ?? `${subject.name}-${subject.spec.firstPort}`;
      return {
        run: ['reshard', subject.argument, '--to', to, '--slots', '2'],
        async effect() {
          const now = requireTopologyExists((await subject.nodes()).find(({ name }) => name === to));
          expect(countSlots(claimedSlotsOf(now))).toBe(
            countSlots(claimedSlotsOf(requireTopologyExists(first))) + 2,
          );
        },
      };
    },
  },
  rebalance: { ...unchanging('rebalance'), shape: 'cluster' },
  add: {
    changes: 'nodes',
    async use(subject) {
      const before = await subject.withRole('replica');
      return {
        run: ['add', subject.argument, 'replica', '--of', 'master'],
        effect: async () => expect(await subject.withRole('replica')).toHaveLength(before.length + 1),
      };
    },
  },
  'remove-node': {
    changes: 'nodes',
    use: (subject) => ({
      run: ['remove-node', subject.argument, subject.replica(0), '--yes'],
      effect: async () => expect(await namesOf(subject.nodes())).not.toContain(subject.replica(0)),
    }),
  },
  traffic: printing(() => /Commands: [1-9][\d,]* succeeded, 0 failed/, 'traffic', '--for', '500ms', '--yes'),
  drill: {
    changes: 'nodes',
    use: (subject) => ({
      run: ['drill', subject.argument, subject.replica(0), '--hold', '0'],
      async effect({ stdout }) {
        expect(stdout).toContain(subject.replica(0));
        expect(await stateOf(subject, subject.replica(0))).toBe('running');
      },
    }),
  },
  backup: {
    use(subject, stage) {
      const name = uniqueName('t-cell');
      return {
        run: ['backup', subject.argument, name],
        async effect() {
          const backup = requireTopologyExists((await savedBackups(stage)).find((one) => one.name === name));
          expect(totalBackupKeys(backup)).toBe((await subject.readKeys()).length);
        },
      };
    },
  },
  backups: {
    async use(_, stage) {
      const { name } = await stage.backup();
      return { run: ['backups'], effect: ({ stdout }) => expect(stdout).toContain(name) };
    },
  },
  diff: {
    async use(subject, stage) {
      const { name } = await stage.backup();
      return {
        run: ['diff', subject.argument, name],
        effect: ({ stdout }) => expect(stdout).toContain(`Keys only in the backup: ${BACKUP_KEYS.length};`),
      };
    },
  },
  restore: replacingData('restore', 'name'),
  import: replacingData('import', 'files'),
  'export-backup': {
    async use(_, stage) {
      const folder = stage.newPath();
      return {
        run: ['export-backup', (await stage.backup()).name, folder],
        effect: () =>
          expect(readFileSync(join(folder, `${readdirSync(folder)}`), 'latin1')).toMatch(/^REDIS/),
      };
    },
  },
  'remove-backup': {
    async use(_, stage) {
      const { spare: name } = await stage.backup();
      return {
        run: ['remove-backup', name],
        effect: async () => expect(await namesOf(savedBackups(stage))).not.toContain(name),
      };
    },
  },
  export: {
    async use(subject, stage) {
      const [folder, count] = [stage.newPath(), await plannedNodes(subject)];
      return {
        run: ['export', subject.argument, '--output', folder],
        effect() {
          expect(
            readFileSync(join(folder, 'compose.yaml'), 'utf8').match(/^ +- "?127\.0\.0\.1:\d+:\d+/gm),
          ).toHaveLength(count);
        },
      };
    },
  },
  'export --format': {
    async use(subject) {
      const count = await plannedNodes(subject);
      return {
        run: ['export', subject.argument, '--format', 'topology'],
        effect({ stdout }) {
          const spec = parseSpecFromFile(stdout, 'exported.redis-topology.json');
          expect([spec.shape, spec.image, nodeCount(spec)]).toEqual([subject.spec.shape, IMAGE, count]);
        },
      };
    },
  },
  explain: describing('explain'),
  report: describing('report'),
  mcp: {
    use: ({ name }) => ({
      run: () => callReadTool(name),
      effect: ({ stdout }) => expect(stdout).toContain(name),
    }),
  },
};
