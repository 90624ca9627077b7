import { homedir } from 'node:os';
import { addAbortSignal } from 'node:stream';
import { Cancelled, catchFailure, errorMessage, Failure, type FailureRemedy } from '../../model/failure';
import { OFFICIAL_IMAGES, serverImagesAmong } from '../../model/images/official-images';
import { joinTexts, type Text, text } from '../../model/text';
import { userActionTitle } from '../../model/user-actions';
import { isRecord } from '../../model/util/json';
import { startTimeout } from '../../time-limits';
import { type Engine, requestEngine, requestEngineStream, TimedOut } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { readNdjson } from '../ndjson';
import {
  assertNoErrorInProgressLine,
  hasImage,
  inspectImage,
  listLocalImages,
  listRegistryMirrors,
} from './images';
import { findRegistryLogin } from './registry-login';
import { dockerHubNameOf, imageNamesOnMirror, readRegistryPrefix } from './registry-prefix';

/** How long an engine may be silent during a pull. */
const IDLE_TIMEOUT_MS = 120_000;

interface PullOptions {
  readonly signal?: AbortSignal;
  /** `fraction` is between 0 and 1, or undefined while the total size is unknown. */
  readonly onProgress?: (fraction: number | undefined, message: Text) => void;
}

/**
 * Pulls an image: one of Docker Hub from the registry prefix, if there is one. It has its own name afterward, so nothing
 * that we store or export depends on the mirror.
 * @throws Failure with the cause's own words, Cancelled.
 */
export async function pullImage(engine: Engine, image: string, options: PullOptions = {}): Promise<void> {
  // No image can be given a digest as its name.
  const name = image.includes('@') ? undefined : dockerHubNameOf(withTag(image));
  if (name === undefined) return pullFromRegistry(engine, image, options);
  const prefix = readRegistryPrefix();
  try {
    if (prefix === undefined) await pullFromRegistry(engine, image, options);
    else await pullFromMirror(engine, image, imageNamesOnMirror(prefix, name), options);
  } catch (error) {
    throw error instanceof Failure ? await withPullAdvice(engine, name, error, prefix) : error;
  }
}

/** Registries answer in both ways for a repository that they do not have. */
const NO_SUCH_IMAGE =
  /not found|(?:manifest|name) unknown|repository does not exist|invalid reference format/i;

const ACCESS_DENIED = /denied|unauthorized|forbidden/i;

/** How many of the engine's own images a failure names. */
const MAX_SUGGESTED_IMAGES = 3;

/**
 * Adds advice on other ways to get an image of Docker Hub. A stale mirror denies that an image exists, or refuses it.
 */
async function withPullAdvice(
  engine: Engine,
  name: string,
  failure: Failure,
  prefix: string | undefined,
): Promise<Failure> {
  const { what, why = '', next, remedies } = failure;
  if (/no space left/i.test(why)) return failure;
  // An engine that cannot answer these requests has nothing to add, and the failure of the pull says why.
  const [mirrors, images] = await Promise.all([
    listRegistryMirrors(engine).catch(catchFailure(() => [])),
    listLocalImages(engine).catch(catchFailure(() => [])),
  ]);
  const isOfficial = OFFICIAL_IMAGES.includes(name);
  const isMirrored = prefix === undefined && mirrors.length > 0;
  if (prefix === undefined && !isMirrored && !isOfficial && NO_SUCH_IMAGE.test(why)) return failure;
  const suggestsWrongName = NO_SUCH_IMAGE.test(why) || ACCESS_DENIED.test(why);
  // An engine that has just listed its mirrors is running, so it was the mirrors that did not respond.
  const isMirrorUnresponsive = isMirrored && remedies.includes('chooseContext');
  const action = userActionTitle('registryPrefix');
  const mirrorAdvice = prefix
    ? text('The registry prefix is {0}. Use {1} to change it.', prefix, action)
    : isMirrored
      ? text(
          'The engine pulls through {0}, which may be out of date. Use {1} to pull from another mirror.',
          mirrors.join(', '),
          action,
        )
      : text('If your network blocks Docker Hub, use {0} to pull from a mirror.', action);
  const localImages = serverImagesAmong(images).slice(0, MAX_SUGGESTED_IMAGES);
  const sentences = [
    isOfficial && suggestsWrongName ? text('The name is right.') : isMirrorUnresponsive ? undefined : next,
    mirrorAdvice,
    localImages.length > 0
      ? text('Or choose an image that this engine has already: {0}.', localImages.join(', '))
      : undefined,
  ].filter((one) => one !== undefined);
  return new Failure(what, {
    why,
    next: joinTexts(sentences, ' '),
    remedies: [
      ...new Set<FailureRemedy>([
        'setRegistryPrefix',
        ...(localImages.length > 0 ? (['chooseImage'] as const) : []),
        ...remedies.filter((one) => !(isMirrorUnresponsive && one === 'chooseContext')),
      ]),
    ],
    cause: failure.cause,
  });
}

async function pullFromMirror(
  engine: Engine,
  image: string,
  [mirroredName = '', ...otherNames]: readonly string[],
  options: PullOptions,
): Promise<void> {
  const { signal } = options;
  const wasPresent = await hasImage(engine, mirroredName, signal);
  try {
    await pullFromRegistry(engine, mirroredName, options);
  } catch (error) {
    const why = error instanceof Failure ? (error.why ?? '') : '';
    if (otherNames.length === 0 || !(NO_SUCH_IMAGE.test(why) || ACCESS_DENIED.test(why))) throw error;
    // The first name is the usual one, so its failure says more.
    return pullFromMirror(engine, image, otherNames, options).catch((secondError: unknown) => {
      throw secondError instanceof Failure && NO_SUCH_IMAGE.test(secondError.why ?? '') ? error : secondError;
    });
  }
  const [, repo = '', tag = ''] = /^(.*):([^:]*)$/.exec(withTag(image)) ?? [];
  const what = text('Image {0} could not be renamed to {1}', mirroredName, image);
  const pulledImage = engine.docker.getImage(mirroredName);
  // Another process may have renamed it already.
  await requestEngine(engine, what, () => pulledImage.tag({ repo, tag }), { signal }).catch(ignoreNotFound);
  await inspectImage(engine, image, signal);
  // The mirror's name would be offered for new topologies, and get into their files.
  if (!wasPresent)
    await requestEngine(engine, what, () => pulledImage.remove(), { signal }).catch(ignoreNotFound);
}

/**
 * Pulls an image, logged in to its registry as the docker CLI is. Succeeds only if the engine's output ended normally and
 * reported no error; a broken or aborted transfer is not a success.
 * @throws Failure with the cause's own words, Cancelled.
 */
async function pullFromRegistry(engine: Engine, ref: string, options: PullOptions): Promise<void> {
  let what = text('Image {0} could not be pulled', ref);
  const { signal, onProgress } = options;
  const authconfig = await findRegistryLogin(ref, process.env, homedir(), signal).catch((error: unknown) => {
    // Most images need no login.
    what = text('Image {0} could not be pulled without logging in ({1})', ref, errorMessage(error));
    return undefined;
  });
  const idleController = new AbortController();
  let stopTimeout = (): void => {};
  const resetIdleTimer = (): void => {
    stopTimeout();
    stopTimeout = startTimeout(IDLE_TIMEOUT_MS, () => idleController.abort(new TimedOut(IDLE_TIMEOUT_MS)));
  };
  try {
    const open = (abortSignal: AbortSignal): Promise<NodeJS.ReadableStream> =>
      engine.docker.pull(withTag(ref), { abortSignal, ...(authconfig && { authconfig }) });
    const stream = await requestEngineStream(engine, what, open, { signal, timeoutMs: IDLE_TIMEOUT_MS });
    addAbortSignal(idleController.signal, stream);
    const progress = new PullProgress();
    resetIdleTimer();
    for await (const line of readNdjson(stream)) {
      resetIdleTimer();
      assertNoErrorInProgressLine(line);
      progress.update(line);
      onProgress?.(...progress.report());
    }
  } catch (error) {
    if (signal?.aborted) throw new Cancelled();
    throw await engine.toFailure(what, idleController.signal.aborted ? idleController.signal.reason : error);
  } finally {
    stopTimeout();
  }
}

/** Without a tag or digest, the engine would pull every tag. */
function withTag(ref: string): string {
  return /[:@][^/]*$/.test(ref) ? ref : `${ref}:latest`;
}

interface LayerProgress {
  readonly downloadedBytes: number;
  readonly totalBytes: number;
}

/** Adds up an engine's progress reports for the layers of an image. */
class PullProgress {
  private readonly layers = new Map<string, LayerProgress>();
  private status = '';

  update(line: unknown): void {
    if (!isRecord(line)) return;
    const status = typeof line.status === 'string' ? line.status : '';
    const id = typeof line.id === 'string' ? line.id : undefined;
    if (id === undefined || /^Pulling from/.test(status)) {
      this.status = status || this.status;
      return;
    }
    const layer = this.layers.get(id) ?? { downloadedBytes: 0, totalBytes: 0 };
    if (/^(Download complete|Pull complete|Already exists)$/.test(status)) {
      this.layers.set(id, { downloadedBytes: layer.totalBytes, totalBytes: layer.totalBytes });
    } else if (status === 'Downloading' && isRecord(line.progressDetail)) {
      const current = bytesIn(line.progressDetail.current);
      const total = bytesIn(line.progressDetail.total);
      this.layers.set(id, { downloadedBytes: current, totalBytes: Math.max(total, current) });
    }
  }

  /** The share downloaded, from 0 to 1, and the same in words. There is no share until a layer has reported its size. */
  report(): [fraction: number | undefined, what: Text] {
    const sum = (field: keyof LayerProgress): number =>
      this.layers.values().reduce((all, layer) => all + layer[field], 0);
    const done = sum('downloadedBytes');
    const total = sum('totalBytes');
    if (total > 0)
      return [done / total, text('{0} of {1} MB', formatMegabytes(done), formatMegabytes(total))];
    return [undefined, this.status ? text('{0}', this.status) : text('Waiting for the registry')];
  }
}

function formatMegabytes(bytes: number): string {
  return (bytes / 1_000_000).toFixed(1);
}

const bytesIn = (value: unknown): number => (typeof value === 'number' && value > 0 ? value : 0);
