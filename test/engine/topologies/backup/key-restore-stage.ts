import { onTestFinished } from 'vitest';
import type { Backup } from '../../../../src/core/model/backup';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { createHeadlessApplication } from '../../../../src/features';
import { createBackup } from '../../../../src/topologies/backup/create-backup';
import { diffBackup } from '../../../../src/topologies/backup/diff/diff';
import type { BackupDiff } from '../../../../src/topologies/backup/diff/find-differences';
import type { KeySelection } from '../../../../src/topologies/backup/partial-restore/find-keys-to-restore';
import {
  type KeyRestoreResult,
  proposeKeyRestore,
} from '../../../../src/topologies/backup/partial-restore/propose-key-restore';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { Fixture, pollTopology, work } from '../../../fixtures/fixture';
import { send } from './every-kind';

/** A topology for one test, with the steps that tests of `diff` and of partial restores share. */
export class KeyRestoreStage {
  readonly app;

  private constructor(
    readonly fixture: Fixture,
    private readonly id: string,
  ) {
    this.app = createHeadlessApplication(fixture.monitor, 'test', '0.0.0');
  }

  static async create(
    shape: TopologyShape,
    image: string,
    changes: Partial<Spec> = {},
  ): Promise<KeyRestoreStage> {
    const fixture = new Fixture();
    const secrets = changes.auth === 'password' ? { password: 'pw-of-the-test' } : {};
    const topology = await fixture.create(await fixture.spec(shape, image, changes), secrets);
    const stage = new KeyRestoreStage(fixture, topology.id);
    onTestFinished(async () => {
      await deleteBackupsOf(stage.app, topology);
      await fixture.dispose();
      await stage.app.close();
    }, 60_000);
    return stage;
  }

  get topology(): TopologySnapshot {
    return this.fixture.get(this.id);
  }

  async send(...commands: (readonly (string | Buffer)[])[]): Promise<void> {
    await pollTopology(this.fixture.monitor, this.id);
    await send(this.fixture, this.topology, commands);
  }

  backUp(): Promise<Backup> {
    return createBackup({ monitor: this.fixture.monitor, operation: work() }, this.id, this.topology.name);
  }

  diff(backup: Backup, limit = 100, operation: OperationContext = work()): Promise<BackupDiff> {
    return diffBackup(this.app, this.topology, backup, limit, operation);
  }

  async restore(
    backup: Backup,
    selection: KeySelection,
    operation: OperationContext = work(),
  ): Promise<KeyRestoreResult> {
    return (await proposeKeyRestore(this.app, this.topology, backup, selection)).run(operation);
  }
}

/** Such as `different plain:1`. */
export const listed = ({ keys }: BackupDiff): string[] =>
  keys.map(({ kind, db, key }) => `${kind} ${db === 0 ? '' : `db${db} `}${key}`);
