import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { listTopologyNetworks } from '../../../../src/core/docker/networks/networks';
import { listAllLeaseVolumes, listBackups, removeVolume } from '../../../../src/core/docker/volumes/volumes';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { findCreatedTopology } from '../../../../src/core/monitor/known-topologies';
import { LABEL } from '../../../../src/core/stored/labels';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { ByHand } from '../../../fixtures/by-hand';
import { Fixture, pollTopology } from '../../../fixtures/fixture';
import { projectDir } from '../../../lab/paths';
import { uniqueName } from '../../../lab/run-record';
import { mustRun } from './in-process';
import { IMAGE, keysNamed, Subject } from './subject';

export const BACKUP_KEYS = keysNamed('saved');

/** {@link BACKUP_KEYS}, saved from another topology. */
interface OtherData {
  /** Of a backup. */
  readonly name: string;
  /** Of a second one, which may be deleted. */
  readonly spare: string;
  /** A folder with an RDB file. */
  readonly files: string;
}

/** What the cells of one state work with. It removes all that they leave. */
export class Stage {
  readonly fixture = new Fixture();
  readonly folder = mkdtempSync(join(tmpdir(), 'states-'));
  /** Whether {@link afterKill} saves the time that a lease takes to lapse. */
  skipsLapse = false;
  readonly #names = new Set<string>();
  #present: string[] = [];
  #hand: ByHand | undefined;
  #backup: Promise<OtherData> | undefined;

  /** A path at which nothing exists yet. */
  newPath(): string {
    return join(mkdtempSync(join(this.folder, 'cell-')), 'new');
  }

  /** With an append-only file, so that no key is only in memory. */
  async spec(shape: TopologyShape, changes: Partial<Spec> = {}): Promise<Spec> {
    const spec = await this.fixture.spec(shape, IMAGE, {
      persistence: 'aof',
      ...(shape === 'sentinel' && { sentinels: 2 }),
      ...changes,
    });
    this.own(spec.name);
    // Only fields of its shape can be given on the command line.
    const { firstSentinelPort: _, ...others } = spec as Spec & { firstSentinelPort?: number };
    return shape === 'sentinel' ? spec : (others as Spec);
  }

  /** Has the topology of this name removed, with its backups. */
  own(name: string): void {
    this.#names.add(name);
    this.#present.push(name);
  }

  /** The topology that something has created for a spec. */
  async find(spec: Spec): Promise<Subject> {
    const { monitor } = this.fixture;
    await monitor.refresh();
    const { id } = requireTopologyExists(findCreatedTopology(monitor, spec.name));
    return new Subject(monitor, spec, requireTopologyExists(await pollTopology(monitor, id)));
  }

  /** Call when a process that was working on a topology has been killed. */
  async afterKill(name: string): Promise<void> {
    if (!this.skipsLapse) return;
    const engine = await this.fixture.engine();
    const network = (await listTopologyNetworks(engine)).find((one) => one.name === name);
    const id = requireTopologyExists(network?.labels[LABEL.topology]);
    for (const volume of await listAllLeaseVolumes(engine))
      if (volume.labels[LABEL.lease]?.includes(id)) await removeVolume(engine, volume.name);
  }

  /** For containers that are created with the docker command. */
  get hand(): ByHand {
    this.#hand ??= new ByHand();
    return this.#hand;
  }

  /** Made when it is first needed. */
  backup(): Promise<OtherData> {
    this.#backup ??= this.#saveOtherData();
    return this.#backup;
  }

  async #saveOtherData(): Promise<OtherData> {
    const spec = await this.spec('replication', { replicas: 0 });
    await new Subject(this.fixture.monitor, spec, await this.fixture.create(spec)).write(BACKUP_KEYS);
    const [name, spare, files] = [uniqueName('t-saved'), uniqueName('t-spare'), this.newPath()];
    for (const backup of [name, spare]) await mustRun('backup', spec.name, backup);
    await mustRun('export-backup', name, files);
    await mustRun('down', spec.name);
    return { name, spare, files };
  }

  /** Starts stand-still.ts. It is bundled first, because loading the sources takes seconds each time. */
  async startOther(...args: readonly string[]): Promise<ChildProcess> {
    const program = join(this.folder, 'stand-still.js');
    if (!existsSync(program))
      await build({
        entryPoints: [join(__dirname, 'stand-still.ts')],
        outfile: program,
        bundle: true,
        platform: 'node',
        mainFields: ['module', 'main'],
        // NODE_PATH does not apply to import().
        supported: { 'dynamic-import': false },
        external: ['dockerode', 'ioredis'],
      });
    const env = { ...process.env, NODE_PATH: join(projectDir, 'node_modules') };
    return spawn(process.execPath, [program, ...args], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  }

  /** Removes all topologies. */
  async clear(): Promise<void> {
    const { monitor } = this.fixture;
    await this.#hand?.dispose();
    this.#hand = undefined;
    await monitor.relistTopologies();
    for (const { id, name } of monitor.store.topologies)
      if (this.#present.includes(name)) await removeTopologyResources(await this.fixture.engine(), id);
    this.#present = [];
  }

  async dispose(): Promise<void> {
    await this.clear();
    const engine = await this.fixture.engine();
    for (const { id, topology } of (await listBackups(engine)).completed)
      if (this.#names.has(topology.name)) await deleteBackup(engine, id);
    await this.fixture.dispose();
    rmSync(this.folder, { recursive: true });
  }
}
