import type Dockerode from 'dockerode';
import { text } from '../../model/text';
import { getOrCreate } from '../../model/util/collections';
import { hasTopologyLabLabels, LABEL, withoutInheritedLabels } from '../../stored/labels';
import { withPodmanStaticAddresses } from '../connection/podman';
import { type Engine, requestEngine } from '../engine';
import { isContainerVanishedError, isNotFoundError } from '../engine-errors';
import { type ContainerSummary, parseContainerSummary, withNetworkOfNamespaceOwner } from './container-row';

const MAX_ATTEMPTS = 3;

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
      if (attempt === MAX_ATTEMPTS || !isContainerVanishedError(error)) throw error;
    }
  }
}

/** The containers that carry our topology label themselves, running or not. @throws Failure, Cancelled. */
export async function listTopologyContainers(
  engine: Engine,
  signal?: AbortSignal,
): Promise<ContainerSummary[]> {
  const rows = await listContainers(engine, { label: [LABEL.topology] }, signal);
  return rows.filter(({ rawLabels }) => LABEL.topology in rawLabels);
}

/** Every container on the engine, running or not. @throws Failure, Cancelled. */
export function listAllContainers(engine: Engine, signal?: AbortSignal): Promise<ContainerSummary[]> {
  return listContainers(engine, {}, signal);
}

/** The helper containers (helper-container.ts) that carry this label themselves. @throws Failure, Cancelled. */
export async function listHelperContainers(engine: Engine, label: string): Promise<ContainerSummary[]> {
  const rows = await listContainers(engine, { label: [LABEL.held, label] });
  return rows.filter(({ rawLabels }) => LABEL.held in rawLabels && label in rawLabels);
}

function listContainers(
  engine: Engine,
  filters: Record<string, string[]>,
  signal?: AbortSignal,
): Promise<ContainerSummary[]> {
  const what = text('The containers of "{0}" could not be listed', engine.name);
  const send = async (abortSignal: AbortSignal): Promise<ContainerSummary[]> => {
    const listEntries = await requestContainerList(engine, { filters, abortSignal });
    const rows = await Promise.all(
      listEntries.map(async (info) => {
        const row = parseContainerSummary(
          await dropInheritedLabels(engine, withPodmanStaticAddresses(info, info.Labels)),
        );
        return { ...row, createdAt: engine.toLocalTime(row.createdAt) };
      }),
    );
    return rows.map((row) => withNetworkOfNamespaceOwner(row, rows));
  };
  return requestEngine(engine, what, send, { signal });
}

type Labels = Readonly<Record<string, string>>;

/** Keyed by image id: an image's labels never change. */
const labelsByImageId = new Map<string, Promise<Labels>>();

/**
 * Containers inherit their image's labels. One that has our labels only from its image was created by someone else. It
 * must be neither shown as a node nor removed as ours.
 */
async function dropInheritedLabels(
  engine: Engine,
  info: Dockerode.ContainerInfo,
): Promise<Dockerode.ContainerInfo> {
  if (!hasTopologyLabLabels(info.Labels ?? {})) return info;
  const imageLabels = getOrCreate(labelsByImageId, info.ImageID, () => readImageLabels(engine, info.ImageID));
  return { ...info, Labels: withoutInheritedLabels(info.Labels, await imageLabels) };
}

async function readImageLabels(engine: Engine, id: string): Promise<Labels> {
  try {
    return (await engine.docker.getImage(id).inspect()).Config.Labels ?? {};
  } catch (error) {
    labelsByImageId.delete(id);
    // The image was removed by force while its container was stopped.
    if (isNotFoundError(error)) return {};
    throw error;
  }
}
