import type { Application } from '../../core/application';
import { listBackups } from '../../core/docker/volumes/volumes';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { dataLoadEffects } from '../../core/model/health/effects';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { masterNameOf, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { topologyNameProblem } from '../../core/model/validate-spec';
import { copyManualSettings, readManualSettings } from '../apply/copy-manual-settings';
import { suggestedBackupName } from '../backup/backup-layout';
import { createBackup, tryDeleteBackup } from '../backup/create-backup';
import { findDataMasters } from '../backup/data-masters';
import { type RestoreOutcome, restoreBackup } from '../backup/restore-backup';
import { setUpTopology, withFreePorts } from '../create/create';
import { queryTopology } from '../find-topologies';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { movedImageTagRemarks } from '../servers/running-image';
import { proposeTopologyCreation } from '../up/propose-creation';

export interface CloneRequest {
  /** The spec that the source could not be changed to. It still has the source's name. */
  readonly wantedSpec: Spec;
  readonly name: string;
  /** The password that applications log in with; by default, that of the source, or else a generated one. */
  readonly password?: string | undefined;
  /** Identifies the topology file that describes it. */
  readonly topologyFileId?: string | undefined;
}

export interface CloneResult {
  /** The id of the new topology. */
  readonly id: string;
  readonly keyCount: number;
  readonly summary: Text;
  readonly remarks: readonly Text[];
}

/**
 * Plans a new topology with a copy of another's data. The source is only read. If running it fails or is canceled,
 * nothing is left behind.
 * @throws Failure if the name is taken, or the source cannot be backed up now
 */
export async function proposeClone(
  app: Application,
  source: TopologySnapshot,
  { wantedSpec, name, password: requestedPassword, topologyFileId: fileId }: CloneRequest,
): Promise<Proposal<CloneResult>> {
  const { monitor, activity } = app;
  if (source.origin === 'discovered')
    throw new Failure(text('{0} was not created by this extension, so it cannot be recreated', source.name), {
      next: text('Back up its data, create a topology, and restore the backup into it.'),
    });
  const takenNames = monitor.store.topologies.map((topology) => topology.name);
  const problem = topologyNameProblem(name, takenNames);
  if (problem) throw new Failure(text('{0} cannot be created', name), { next: problem });
  await findDataMasters(monitor, source.id);
  // With the same master name and password, programs only need the new ports.
  const masterName =
    wantedSpec.shape === 'sentinel' && source.shape === 'sentinel' && masterNameOf(wantedSpec);
  const spec = await withFreePorts(app, { ...wantedSpec, name, ...(masterName && { masterName }) });
  const password = requestedPassword ?? (await monitor.credentials.loginOf(source.id, 'app'))?.password;
  const { remarks, stepLines: lines } = await proposeTopologyCreation(app, spec, password);
  const imageRemarks = await movedImageTagRemarks(monitor, source, wantedSpec.image);
  const sourceKeepsRunning = text(
    '{0} keeps running. Data that programs write to it after the snapshot is not copied.',
    source.name,
  );
  return {
    title: text('Create {0} with a copy of the data of {1}?', name, source.name),
    remarks: [...remarks, ...imageRemarks, sourceKeepsRunning],
    stepLines: lines,
    async run(operation) {
      let restored: RestoreOutcome = { keyCount: 0, expiredCount: 0 };
      let settingsRemarks: Text[] = [];
      const manualSettings = await readManualSettings(monitor, source.id, wantedSpec, operation.signal);
      const id = await setUpTopology(app, spec, password, operation, undefined, {
        topologyFileId: fileId,
        async loadData(targetId) {
          await monitor.relistTopologies();
          const target = await queryTopology(app, targetId);
          restored = await copyData(app, source, target, operation);
          settingsRemarks = await copyManualSettings({ monitor, operation }, source, target, manualSettings);
        },
      });
      const { keyCount: keys, remarks: restoreRemarks = [] } = restored;
      const summary = text(
        '{0} is ready, with the data of {1} (keys: {2})',
        name,
        source.name,
        formatCount(keys),
      );
      activity.addEvent(id, {
        severity: restoreRemarks.length > 0 ? 'warning' : 'good',
        topic: 'data',
        what: summary,
        nodes: [],
      });
      const renameRemarks = fileId
        ? [text('To use the topology file with the copy, set “name” in the file to “{0}”.', name)]
        : [];
      return {
        id,
        keyCount: keys,
        summary,
        remarks: [
          ...restoreRemarks,
          ...settingsRemarks,
          ...imageRemarks,
          sourceKeepsRunning,
          ...renameRemarks,
        ],
      };
    },
  };
}

/** Copies through a backup, which stays in the list only if this process dies. */
async function copyData(
  app: Application,
  source: TopologySnapshot,
  target: TopologySnapshot,
  operation: OperationContext,
): Promise<RestoreOutcome> {
  const { monitor } = app;
  const engine = await monitor.connect();
  const { completed: existingBackups } = await listBackups(engine, operation.signal);
  const operationOptions = {
    progressTitle: text('Copying the data of {0} to {1}', source.name, target.name),
  };
  const backup = await runOperation(
    app,
    source,
    { ...operationOptions, leavesNoUserChanges: true },
    operation,
    (context) =>
      createBackup(
        { monitor, operation: context },
        source.id,
        suggestedBackupName(source.name, existingBackups),
      ),
  );
  try {
    return await runOperation(
      app,
      target,
      { ...operationOptions, intendedEffects: dataLoadEffects(target) },
      operation,
      (context) => restoreBackup({ monitor, operation: context }, backup, target.id),
    );
  } finally {
    await tryDeleteBackup(monitor, engine, backup);
  }
}
