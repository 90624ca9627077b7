import type Dockerode from 'dockerode';
import { text } from '../../model/text';
import { getOrCreate } from '../../model/util/collections';
import { withFixedAddresses } from '../connection/podman';
import { type Engine, request } from '../engine';
import { hasContainerVanished, isNotFound } from '../engine-errors';
import { hasOurLabels, LABEL, ownLabels } from '../labels';
import { type ContainerRow, readContainerRow, withSharedNetwork } from './container-row';

const ATTEMPTS = 3;

/**
 * Lists running and stopped containers. Podman fails the whole list if one of them is removed meanwhile, so it is then asked
 * again. Call it within a request.
 */
export async function requestContainerList(
  engine: Engine,
  options: Pick<Dockerode.ContainerListOptions, 'filters' | 'abortSignal'>,
): Promise<Dockerode.ContainerInfo[]> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await engine.docker.listContainers({ ...options, all: true });
    } catch (error) {
      if (attempt === ATTEMPTS || !hasContainerVanished(error)) throw error;
    }
  }
}

/** The containers that carry our topology label themselves, running or not. @throws Failure, Cancelled. */
export async function listTopologyContainers(engine: Engine, signal?: AbortSignal): Promise<ContainerRow[]> {
  const rows = await list(engine, { label: [LABEL.topology] }, signal);
  return rows.filter(({ rawLabels }) => LABEL.topology in rawLabels);
}

/** Every container on the engine, running or not. @throws Failure, Cancelled. */
export function listAllContainers(engine: Engine, signal?: AbortSignal): Promise<ContainerRow[]> {
  return list(engine, {}, signal);
}

/** The helper containers (helper-container.ts) that carry this label themselves. @throws Failure, Cancelled. */
export async function listHelperContainers(engine: Engine, label: string): Promise<ContainerRow[]> {
  const rows = await list(engine, { label: [LABEL.held, label] });
  return rows.filter(({ rawLabels }) => LABEL.held in rawLabels && label in rawLabels);
}

function list(
  engine: Engine,
  filters: Record<string, string[]>,
  signal?: AbortSignal,
): Promise<ContainerRow[]> {
  const what = text('The containers of "{0}" could not be listed', engine.name);
  const ask = async (abortSignal: AbortSignal): Promise<ContainerRow[]> => {
    const listed = await requestContainerList(engine, { filters, abortSignal });
    const rows = await Promise.all(
      listed.map(async (info) => {
        const row = readContainerRow(await withOwnLabels(engine, withFixedAddresses(info, info.Labels)));
        return { ...row, createdAt: engine.onOurClock(row.createdAt) };
      }),
    );
    return rows.map((row) => withSharedNetwork(row, rows));
  };
  return request(engine, what, ask, { signal });
}

type Labels = Readonly<Record<string, string>>;

/** Keyed by image id: an image's labels never change. */
const labelsOfImages = new Map<string, Promise<Labels>>();

/**
 * Containers inherit their image's labels. One that has our labels only from its image was created by someone else. It
 * must be neither shown as a node nor removed as ours.
 */
async function withOwnLabels(
  engine: Engine,
  info: Dockerode.ContainerInfo,
): Promise<Dockerode.ContainerInfo> {
  if (!hasOurLabels(info.Labels ?? {})) return info;
  const known = getOrCreate(labelsOfImages, info.ImageID, () => labelsOfImage(engine, info.ImageID));
  return { ...info, Labels: ownLabels(info.Labels, await known) };
}

async function labelsOfImage(engine: Engine, id: string): Promise<Labels> {
  try {
    return (await engine.docker.getImage(id).inspect()).Config.Labels ?? {};
  } catch (error) {
    labelsOfImages.delete(id);
    // The image was removed by force while its container was stopped.
    if (isNotFound(error)) return {};
    throw error;
  }
}
