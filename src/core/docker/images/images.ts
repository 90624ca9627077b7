import { addAbortSignal, type Readable } from 'node:stream';
import { text } from '../../model/text';
import { isRecord } from '../../model/util/json';
import type { ImageDefaults } from '../../startup/images';
import { removeContainer, requestCreateContainer } from '../containers/containers';
import { type Engine, requestEngine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { readNdjson } from '../ndjson';

/** How an image runs. */
export interface ImageFacts extends ImageDefaults {
  readonly id: string;
  /** The name by which it was asked for. */
  readonly reference: string;
  readonly user: string;
}

/** Whether the engine has the image locally. @throws Failure, Cancelled. */
export async function hasImage(engine: Engine, ref: string, signal?: AbortSignal): Promise<boolean> {
  return (await inspectImage(engine, ref, signal).catch(ignoreNotFound)) !== undefined;
}

/** The engine's images as `repository:tag`, sorted. Untagged images are omitted. @throws Failure, Cancelled. */
export function listLocalImages(engine: Engine, signal?: AbortSignal): Promise<string[]> {
  const what = text('The images of "{0}" could not be listed', engine.name);
  const send = async (abortSignal: AbortSignal): Promise<string[]> => {
    const images = await engine.docker.listImages({ abortSignal });
    const tags = images.flatMap((image) => image.RepoTags ?? []);
    return tags.filter((tag) => !tag.includes('<none>')).sort();
  };
  return requestEngine(engine, what, send, { signal });
}

/** The hosts through which the engine pulls from Docker Hub, without any login. @throws Failure */
export function listRegistryMirrors(engine: Engine): Promise<string[]> {
  return requestEngine(engine, text('The images of "{0}" could not be listed', engine.name), async () => {
    const info: { RegistryConfig?: { Mirrors?: string[] | null } } = await engine.docker.info();
    return (info.RegistryConfig?.Mirrors ?? []).map((url) => new URL(url).host);
  });
}

/** Reads how the image runs. @throws Failure (isNotFoundError if the engine does not have it), Cancelled. */
export function inspectImage(engine: Engine, ref: string, signal?: AbortSignal): Promise<ImageFacts> {
  const what = text('Image {0} could not be inspected', ref);
  const send = async (): Promise<ImageFacts> => {
    const info = await engine.docker.getImage(ref).inspect();
    const entrypoint = info.Config.Entrypoint ?? [];
    return {
      id: info.Id,
      reference: ref,
      entrypoint: typeof entrypoint === 'string' ? [entrypoint] : entrypoint,
      cmd: info.Config.Cmd ?? [],
      user: info.Config.User ?? '',
      workingDir: info.Config.WorkingDir ?? '',
      env: info.Config.Env ?? [],
    };
  };
  return requestEngine(engine, what, send, { signal });
}

/** Where the COPY and ADD steps of an image have put their files. @throws Failure */
export function listImageCopyTargets(engine: Engine, ref: string): Promise<string[]> {
  const send = async (): Promise<string[]> => {
    const steps: { CreatedBy: string }[] = await engine.docker.getImage(ref).history();
    // BuildKit keeps the source, which names the file if the target is a folder. The older builder has only a hash.
    return steps.flatMap(({ CreatedBy }) => {
      const [, from = '', to] =
        /\b(?:COPY|ADD) .*?([^\s/]*) (?:in )?(\/\S*)\s*(?:# buildkit)?$/.exec(CreatedBy) ?? [];
      return to === undefined ? [] : to.endsWith('/') ? `${to}${from}` : to;
    });
  };
  return requestEngine(engine, text('Image {0} could not be inspected', ref), send);
}

/** When an image was built, ms since 1970. @throws Failure */
export function readImageBuildTime(engine: Engine, ref: string): Promise<number> {
  const send = async (): Promise<number> => {
    const image: { Created: string; Metadata?: { LastTagTime?: string } } = await engine.docker
      .getImage(ref)
      .inspect();
    // A build that finds all steps in its cache only tags the earlier image again.
    return engine.toLocalTime(
      Math.max(Date.parse(image.Created), Date.parse(image.Metadata?.LastTagTime ?? '') || 0),
    );
  };
  return requestEngine(engine, text('Image {0} could not be inspected', ref), send);
}

/** Allows for large images on slow connections: the image passes through this machine. */
const COPY_TIMEOUT_MS = 1_800_000;

/** Copies an image from one engine to another. @throws Failure, Cancelled */
export async function copyImage(from: Engine, to: Engine, ref: string, signal?: AbortSignal): Promise<void> {
  const what = text('Image {0} could not be copied to "{1}"', ref, to.name);
  const copy = async (abortSignal: AbortSignal): Promise<void> => {
    const archive = await from.docker.getImage(ref).get();
    addAbortSignal(abortSignal, archive as Readable);
    const response = await to.docker.loadImage(archive);
    for await (const line of readNdjson(response as Readable)) assertNoErrorInProgressLine(line);
  };
  await requestEngine(to, what, copy, { signal, timeoutMs: COPY_TIMEOUT_MS });
}

/** Errors arrive as an ordinary line, after HTTP status 200. */
export function assertNoErrorInProgressLine(line: unknown): void {
  if (!isRecord(line)) return;
  const detail = line.errorDetail;
  if (isRecord(detail) && 'message' in detail) throw new Error(String(detail.message));
  if ('error' in line) throw new Error(String(line.error));
  if (detail !== undefined) throw new Error(JSON.stringify(detail));
}

/** A container created only to look into its image. It never runs. */
interface ProbeContainerOptions {
  readonly image: string;
  /** The command it would run. */
  readonly command: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * Creates a container from an image to inspect its files, and removes it afterwards.
 * @throws Failure, Cancelled, and whatever `inspect` throws.
 */
export async function withProbeContainer<T>(
  engine: Engine,
  { image, command, labels }: ProbeContainerOptions,
  inspect: (containerId: string) => Promise<T>,
): Promise<T> {
  const what = text('Image {0} could not be inspected', image);
  const createOptions = { Image: image, Cmd: [...command], Labels: { ...labels }, NetworkDisabled: true };
  const id = await requestCreateContainer(engine, what, createOptions);
  try {
    return await inspect(id);
  } finally {
    await removeContainer(engine, id);
  }
}
