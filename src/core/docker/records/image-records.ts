/**
 * Looking into an image takes a container, and what an image id contains never changes. So each answer is kept in the label
 * of an empty volume. It is only a cache, which anyone may delete.
 */

import { parseJson } from '../../model/util/json';
import { LABEL } from '../../stored/labels';
import { listTopologyContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { hasImage, inspectImage } from '../images/images';
import { createVolume, hasVolume, listVolumesWithLabel, removeVolume } from '../volumes/volumes';

interface CachedImageProbe<T> {
  /** Ends the volume's name. Change it whenever the same image would get another answer. */
  readonly name: string;
  /** Validates a stored answer, since anyone can write labels. */
  isValidResult(value: unknown): value is T;
  run(): Promise<T>;
}

/** By the name of their volumes. */
const resultsByVolume = new Map<string, unknown>();

/** The stored answer for an image, or else a new one, which is then stored. @throws Failure, Cancelled */
export async function probeOncePerImage<T>(
  engine: Engine,
  { id, reference }: { readonly id: string; readonly reference: string },
  probe: CachedImageProbe<T>,
  signal: AbortSignal,
): Promise<T> {
  const name = `redis-topology-lab-image-${id.replace('sha256:', '').slice(0, 12)}-${probe.name}`;
  const cached = resultsByVolume.get(name);
  if (probe.isValidResult(cached)) return cached;
  const records = await listVolumesWithLabel(engine, LABEL.image, signal);
  const record = records.find((one) => one.name === name && one.labels[LABEL.image] === id);
  const storedResult = parseJson(record?.labels[LABEL.imageFacts]);
  if (probe.isValidResult(storedResult)) {
    resultsByVolume.set(name, storedResult);
    return storedResult;
  }

  const result = await probe.run();
  // A pull may have moved the tag meanwhile.
  if ((await inspectImage(engine, reference, signal)).id !== id) return result;
  resultsByVolume.set(name, result);
  for (const volume of records) {
    const image = volume.labels[LABEL.image] ?? '';
    const isGone = /^sha256:[\da-f]+$/.test(image) && !(await hasImage(engine, image, signal));
    if (volume === record || isGone) await removeVolume(engine, volume.name);
  }
  const labels = { [LABEL.image]: id, [LABEL.imageFacts]: JSON.stringify(result) };
  await createVolume(engine, { name, labels }).catch(async (error: unknown) => {
    // Another process may have been creating it at the same moment.
    if (!(await hasVolume(engine, name))) throw error;
  });
  return result;
}

/**
 * Deletes the answers about images that no topology uses. A creation that has no container yet may lose its answer, which
 * it has read by then.
 * @throws Failure
 */
export async function removeUnusedImageRecords(engine: Engine): Promise<void> {
  const [records, containers] = await Promise.all([
    listVolumesWithLabel(engine, LABEL.image),
    listTopologyContainers(engine),
  ]);
  const digestOf = (id = ''): string => id.replace('sha256:', '');
  const usedDigests = new Set(containers.map(({ imageId }) => digestOf(imageId)));
  for (const { name, labels } of records)
    if (!usedDigests.has(digestOf(labels[LABEL.image]))) await removeVolume(engine, name);
}
