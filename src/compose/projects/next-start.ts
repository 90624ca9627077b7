import { existsSync } from 'node:fs';
import type { Application } from '../../core/application';
import { describeWithCause, Failure, requireTopologyExists } from '../../core/model/failure';
import type { NextStartPrediction } from '../../core/model/observed/next-start';
import type { TopologyExamination } from '../../core/model/rules/examination';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { UnreadableFileFailure } from '../read/limits';
import { readComposeProjectsOnEngine } from './project-containers';

/**
 * Predicts the result of `docker compose down` and `up` for a topology; undefined unless Compose has started it.
 * Changes nothing. If that cannot be found out, the result says why.
 * @param repairedFindings the findings that a repair has just removed
 * @param ignoredRules the rules whose problems the user accepts
 */
export async function predictNextStart(
  {
    monitor,
    log,
    isWorkspaceTrusted: isTrusted,
  }: Pick<Application, 'monitor' | 'log' | 'isWorkspaceTrusted'>,
  { topology, findings }: TopologyExamination,
  repairedFindings: readonly Finding[] = [],
  ignoredRules: readonly string[] = [],
): Promise<NextStartPrediction | undefined> {
  if (topology.origin !== 'discovered') return undefined;
  let files: readonly string[] = [];
  try {
    const engine = await monitor.connect();
    const engineProjects = await readComposeProjectsOnEngine(engine, topology);
    files = engineProjects.projects.flatMap((project) => project.files);
    if (files.length === 0) return undefined;
    if (!engine.isLocal)
      return uncheckedNextStart(
        files,
        text('The engine is on another machine, and its Compose files may be too'),
      );
    if (isTrusted?.() === false)
      return uncheckedNextStart(files, text('Compose files are read only in a trusted workspace'));
    const absentProject = engineProjects.projects.find((one) => ![one.folder, ...one.files].some(existsSync));
    if (absentProject)
      return uncheckedNextStart(
        files,
        describeMissingFolder(engineProjects.originalFolders.get(absentProject.name) ?? absentProject.folder),
      );
    // Loaded on demand: with the YAML parser, it is a third of what `status` would load.
    const { readNextStart } = await import('./read-next-start');
    return await readNextStart(
      { engine, engineProjects, topology, log },
      { findings, repairedFindings, ignoredRules },
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const nextStart = uncheckedNextStart(files, describeWithCause(error));
    return error instanceof UnreadableFileFailure
      ? { ...nextStart, obstaclePosition: error.position }
      : nextStart;
  }
}

/**
 * Like `predictNextStart`, right after an operation has changed a topology's roles. It does not wait for the nodes to
 * become stable.
 */
export async function predictNextStartAfterOperation(
  app: Application,
  { id, origin }: TopologySnapshot,
): Promise<NextStartPrediction | undefined> {
  if (origin !== 'discovered') return undefined;
  try {
    await app.monitor.queryNodes(id);
    const findings = await app.diagnostics.examine(id);
    return await predictNextStart(app, {
      topology: requireTopologyExists(app.diagnostics.topologyWithEvidence(id)),
      findings,
    });
  } catch (error) {
    // The operation has succeeded all the same.
    if (!(error instanceof Failure)) throw error;
    return uncheckedNextStart([], describeWithCause(error));
  }
}

const describeMissingFolder = (folder: string): Text =>
  text(
    'The project’s folder {0} is missing here. If Compose was run in WSL, in Windows or outside this container, run Topology Lab there too',
    folder,
  );

const uncheckedNextStart = (files: readonly string[], obstacle: Text): NextStartPrediction => ({
  files,
  obstacle,
  wereFilesRead: false,
  patch: undefined,
  predictedNodeIds: [],
  outlook: [],
  problems: [],
  notChecked: [],
  edits: [],
});
