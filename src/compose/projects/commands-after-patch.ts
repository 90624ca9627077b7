/** Works out the commands that make a patch take effect. */

import { type Engine, requestEngine } from '../../core/docker/engine';
import { inspectImage } from '../../core/docker/images/images';
import { catchFailure, errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { ComposePatch, PatchRolloutStep } from '../../core/model/observed/next-start';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { getOrCreate } from '../../core/model/util/collections';
import { cliAccessEvidenceOf } from '../../diagnosis/repair-plans/manual-steps';
import { type ComposeProjectState, planRolloutStep } from '../plan-rollout';
import type { ComposeProject } from '../read/model';
import type { ComposeSetup } from '../setup';
import { formatProjectCommand } from './compose-command';
import { type ComposeCli, explicitProfilesOf } from './compose-config';
import {
  CONFIG_HASH_LABEL,
  type ComposeProjectsOnEngine,
  type InspectedProjectContainer,
} from './project-containers';

/** A topology, and the projects that have started it. */
export interface RunningComposeTopology {
  readonly engine: Engine;
  readonly engineProjects: ComposeProjectsOnEngine;
  readonly topology: TopologySnapshot;
  readonly log: Log;
}

/** The commands to run after a patch: one step for each project that it changes. */
export async function planPatchRolloutSteps(
  patch: ComposePatch,
  setups: { readonly before: ComposeSetup; readonly after: ComposeSetup },
  runningProject: RunningComposeTopology,
  compose: ComposeCli,
): Promise<PatchRolloutStep[]> {
  const { engineProjects, topology } = runningProject;
  const { fileSystem: machine } = setups.after;
  const engineOptions = cliAccessEvidenceOf(topology).docker?.slice(1);
  const steps: PatchRolloutStep[] = [];
  for (const [index, project] of setups.before.projects.entries()) {
    const plannedStep = planRolloutStep(
      project.name,
      setups,
      patch,
      await readProjectState(project, runningProject, compose),
    );
    if (!plannedStep) continue;
    const { projectCommands: invocations, ...effect } = plannedStep;
    const patchedProject = setups.after.projects[index] ?? project;
    steps.push({
      ...effect,
      folder: engineProjects.originalFolders.get(project.name) ?? project.shellFolder ?? project.folder,
      commands: invocations.map((one) =>
        formatProjectCommand(one, compose.command, patchedProject, machine, engineOptions),
      ),
    });
  }
  return steps;
}

async function readProjectState(
  project: ComposeProject,
  runningProject: RunningComposeTopology,
  compose: ComposeCli,
): Promise<ComposeProjectState> {
  const { engine, engineProjects, topology, log } = runningProject;
  /** Without an answer, the commands name their services, and remove a network themselves. */
  const logAndIgnore = catchFailure((failure) => void log.debug(errorMessage(failure)));
  const containers = engineProjects.containers.filter((one) => one.project === project.name);
  const hashes = await compose
    .readConfigHashes({ ...project, profiles: explicitProfilesOf(project) })
    .catch(logAndIgnore);
  const imageIds = new Map<string, Promise<string | undefined>>();
  // Image ids are compared too: after a pull or a build, `redis:8` may be another image than the container runs.
  const isUpToDate = async ({ service, configHash, imageName, imageId }: InspectedProjectContainer) =>
    configHash !== undefined &&
    hashes?.get(service) === configHash &&
    imageId ===
      (await getOrCreate(imageIds, imageName, () =>
        inspectImage(engine, imageName).then(({ id }) => id, logAndIgnore),
      ));
  const upToDateServices = new Set(containers.map(({ service }) => service));
  for (const container of containers)
    if (!(await isUpToDate(container))) upToDateServices.delete(container.service);
  const replaceableNetworks = new Set<string>();
  for (const { name } of project.networks) {
    const what = text('Network {0} could not be inspected', name);
    const network = await requestEngine(engine, what, () => engine.docker.getNetwork(name).inspect()).catch(
      logAndIgnore,
    );
    if (network?.Labels?.[CONFIG_HASH_LABEL]) replaceableNetworks.add(name);
  }
  const { shape } = topology;
  return {
    containers,
    upToDateServices,
    replaceableNetworks,
    shape: shape === 'cluster' || shape === 'sentinel' ? shape : 'other',
  };
}
