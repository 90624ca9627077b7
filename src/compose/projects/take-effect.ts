/** Works out the commands that make a patch take effect. */

import { type Engine, request } from '../../core/docker/engine';
import { inspectImage } from '../../core/docker/images/images';
import { errorMessage, onFailure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { NextStep, Patch } from '../../core/model/observed/next-start';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { getOrCreate } from '../../core/model/util/collections';
import { engineOf } from '../../diagnosis/repair/plans/by-hand';
import { type ProjectState, planNextStep } from '../next-step';
import type { Project } from '../read/model';
import type { Setup } from '../setup';
import { commandLine } from './compose-command';
import { type Compose, namedProfiles } from './compose-config';
import { CONFIG_HASH, type LabeledContainer, type Projects } from './project-containers';

/** A topology, and the projects that have started it. */
export interface Started {
  readonly engine: Engine;
  readonly found: Projects;
  readonly topology: TopologySnapshot;
  readonly log: Log;
}

/** The commands to run after a patch: one step for each project that it changes. */
export async function nextSteps(
  patch: Patch,
  setups: { readonly before: Setup; readonly after: Setup },
  started: Started,
  compose: Compose,
): Promise<NextStep[]> {
  const { found, topology } = started;
  const { machine } = setups.after;
  const engineOptions = engineOf(topology).docker?.slice(1);
  const steps: NextStep[] = [];
  for (const [i, project] of setups.before.projects.entries()) {
    const planned = planNextStep(project.name, setups, patch, await stateOf(project, started, compose));
    if (!planned) continue;
    const { invocations, ...effect } = planned;
    const patched = setups.after.projects[i] ?? project;
    steps.push({
      ...effect,
      folder: found.startedIn.get(project.name) ?? project.shellFolder ?? project.folder,
      commands: invocations.map((one) => commandLine(one, compose.program, patched, machine, engineOptions)),
    });
  }
  return steps;
}

async function stateOf(project: Project, started: Started, compose: Compose): Promise<ProjectState> {
  const { engine, found, topology, log } = started;
  /** Without an answer, the commands name their services, and remove a network themselves. */
  const orUnknown = onFailure((failure) => void log.debug(errorMessage(failure)));
  const containers = found.containers.filter((one) => one.project === project.name);
  const hashes = await compose.hashes({ ...project, profiles: namedProfiles(project) }).catch(orUnknown);
  const imageIds = new Map<string, Promise<string | undefined>>();
  // Image ids are compared too: after a pull or a build, `redis:8` may be another image than the container runs.
  const isUpToDate = async ({ service, configHash, imageName, imageId }: LabeledContainer) =>
    configHash !== undefined &&
    hashes?.get(service) === configHash &&
    imageId ===
      (await getOrCreate(imageIds, imageName, () =>
        inspectImage(engine, imageName).then(({ id }) => id, orUnknown),
      ));
  const upToDate = new Set(containers.map(({ service }) => service));
  for (const container of containers) if (!(await isUpToDate(container))) upToDate.delete(container.service);
  const replaceable = new Set<string>();
  for (const { name } of project.networks) {
    const what = text('Network {0} could not be inspected', name);
    const network = await request(engine, what, () => engine.docker.getNetwork(name).inspect()).catch(
      orUnknown,
    );
    if (network?.Labels?.[CONFIG_HASH]) replaceable.add(name);
  }
  const { shape } = topology;
  return {
    containers,
    upToDate,
    replaceable,
    shape: shape === 'cluster' || shape === 'sentinel' ? shape : 'other',
  };
}
