import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../src/core/model/spec';
import { findCreatedTopology } from '../../../src/core/monitor/known-topologies';
import { Fixture } from '../../fixtures/fixture';
import { dataPorts } from '../../fixtures/generated-data/round-trip';
import { type Contents, readData } from '../../fixtures/generated-data/servers';

export interface ProjectFile {
  readonly name: string;
  readonly path: string;
  /** Writes the file again, with these fields in addition to its first ones. */
  edit(fields: object): void;
}

/** A user's folder with topology files. The topologies that are looked at are removed at the end. */
export class ProjectFolder {
  readonly fixture = new Fixture();
  readonly path = mkdtempSync(join(tmpdir(), 'my project '));

  async file(shape: TopologyShape, fields: object): Promise<ProjectFile> {
    const { name, image, firstPort } = await this.fixture.spec(shape, 'redis:8.0');
    const path = join(this.path, `${name}.redis-topology.json`);
    const edit = (more: object): void =>
      writeFileSync(path, JSON.stringify({ shape, image, firstPort, ...fields, ...more }));
    edit({});
    return { name, path, edit };
  }

  async look(name: string): Promise<TopologySnapshot> {
    await this.fixture.monitor.relistTopologies();
    const topology = findCreatedTopology(this.fixture.monitor, name);
    if (!topology) throw new Error(`no topology ${name}`);
    this.fixture.adopt(topology.id);
    return topology;
  }

  async contents(name: string): Promise<Contents> {
    return readData(dataPorts(await this.look(name)));
  }

  async dispose(): Promise<void> {
    rmSync(this.path, { recursive: true });
    await this.fixture.dispose();
  }
}
