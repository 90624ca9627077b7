import { mkdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { TAR_OWNER_FLAGS, unpackArchive } from './archives';
import { notFoundError } from './http-error';
import { type ImageConfig, imageConfigFromInstructions } from './image-config';
import { mergeLayerIntoRoot } from './layers';
import { runHostProgram } from './programs';
import { newDockerId, readRecordFiles, writeRecordFile } from './records';
import { HOST_ARCHITECTURE, type PullProgressListener, RemoteImage } from './registry';
import { addDeviceFiles } from './root-folder';
import { installServerWrappers } from './server-address';

export interface ImageRecord {
  readonly id: string;
  /** `repository:tag`. */
  readonly tags: readonly string[];
  readonly config: ImageConfig;
  /** ms since 1970. */
  readonly createdAt: number;
}

const RECORD_FILE = 'image.json';

/** All images. Each has a folder with the files of all its layers merged into one root folder. */
export class ImageManager {
  readonly #images: Map<string, ImageRecord>;
  /** Downloads in progress by image id, and who is waiting for each. Two at once would fill the same folder. */
  readonly #downloads = new Map<
    string,
    { readonly done: Promise<void>; readonly listeners: PullProgressListener[] }
  >();

  constructor(private readonly folder: string) {
    this.#images = new Map(
      readRecordFiles<ImageRecord>(folder, RECORD_FILE).map((image) => [image.id, image]),
    );
    for (const image of this.list()) installServerWrappers(this.rootFolderOf(image), image.config.Env);
  }

  list(): ImageRecord[] {
    return [...this.#images.values()];
  }

  /** @param reference a name, with or without a tag, an id or the beginning of an id. @throws HttpError */
  find(reference: string): ImageRecord {
    const id = reference.replace(/^sha256:/, '');
    const match =
      this.list().find(({ tags }) => tags.includes(normalizeReference(reference))) ??
      this.list().find((image) => id.length >= 12 && image.id.startsWith(`sha256:${id}`));
    if (!match) throw notFoundError(`No such image: ${reference}`);
    return match;
  }

  rootFolderOf = ({ id }: ImageRecord): string => join(this.#folderOf(id), 'root');

  /** Creates an image from an archive of a root folder. @param changes Dockerfile instructions */
  async import(archive: Readable, reference: string, changes: readonly string[]): Promise<ImageRecord> {
    const id = `sha256:${newDockerId()}`;
    await this.#create(id, imageConfigFromInstructions(changes), (root) => unpackArchive(archive, root));
    if (reference) this.tag(id, reference);
    return this.find(id);
  }

  /** Pulls an image from its registry. @param login `name:password` @throws HttpError */
  async pull(reference: string, login: string | undefined, onProgress: PullProgressListener): Promise<void> {
    const remoteImage = new RemoteImage(reference, login);
    const { manifest, config } = await remoteImage.fetchManifest();
    onProgress({ status: `Pulling from ${reference}` });
    const id = manifest.config.digest;
    const activeDownload = this.#downloads.get(id);
    if (activeDownload) {
      activeDownload.listeners.push(onProgress);
      await activeDownload.done;
    } else if (!this.#images.has(id)) {
      const listeners = [onProgress];
      const broadcastProgress: PullProgressListener = (line) => {
        for (const listener of listeners) listener(line);
      };
      const done = this.#create(id, { ...imageConfigFromInstructions([]), ...config }, async (root) => {
        const layerArchive = `${root}.tar`;
        const layerFolder = `${root}.layer`;
        for (const layer of manifest.layers) {
          await remoteImage.downloadLayer(layer, layerArchive, broadcastProgress);
          mkdirSync(layerFolder);
          await runHostProgram('tar', '-x', ...TAR_OWNER_FLAGS, '-C', layerFolder, '-f', layerArchive);
          mergeLayerIntoRoot(layerFolder, root);
          rmSync(layerFolder, { recursive: true });
        }
        rmSync(layerArchive, { force: true });
      }).finally(() => this.#downloads.delete(id));
      this.#downloads.set(id, { done, listeners });
      await done;
    }
    this.tag(id, reference);
    onProgress({ status: `Status: ${reference} is here` });
  }

  async #create(id: string, config: ImageConfig, fillRoot: (root: string) => Promise<void>): Promise<void> {
    const root = join(this.#folderOf(id), 'root');
    // Remove what an earlier failed attempt may have left.
    rmSync(this.#folderOf(id), { recursive: true, force: true });
    mkdirSync(root, { recursive: true });
    try {
      await fillRoot(root);
      await addDeviceFiles(root);
      installServerWrappers(root, config.Env);
    } catch (error) {
      await rm(this.#folderOf(id), { recursive: true });
      throw error;
    }
    this.#save({ id, tags: [], config, createdAt: Date.now() });
  }

  /** Gives an image another name, taking it from any image that has it. @throws HttpError */
  tag(reference: string, name: string): void {
    const { id } = this.find(reference);
    const tag = normalizeReference(name);
    for (const image of this.list()) {
      const otherTags = image.tags.filter((one) => one !== tag);
      if (image.id === id) this.#save({ ...image, tags: [...otherTags, tag] });
      else if (otherTags.length < image.tags.length) this.#save({ ...image, tags: otherTags });
    }
  }

  /** Removes a name from an image, and the image itself with its last name. @throws HttpError */
  async remove(reference: string): Promise<void> {
    const image = this.find(reference);
    const tags = image.tags.filter((tag) => tag !== normalizeReference(reference));
    if (tags.length > 0 && tags.length < image.tags.length) return this.#save({ ...image, tags });
    this.#images.delete(image.id);
    await rm(this.#folderOf(image.id), { recursive: true });
  }

  #save(image: ImageRecord): void {
    this.#images.set(image.id, image);
    writeRecordFile(join(this.#folderOf(image.id), RECORD_FILE), image);
  }

  #folderOf(id: string): string {
    return join(this.folder, id.replace('sha256:', ''));
  }
}

/** A reference as Docker displays it. */
function normalizeReference(reference: string): string {
  const shortReference = reference.replace(/^docker\.io\/(library\/)?/, '');
  return /:[^/]*$/.test(shortReference) ? shortReference : `${shortReference}:latest`;
}

/** The response to `GET /images/{name}/json`. */
export const imageInspectResponse = ({ id, tags, config, createdAt }: ImageRecord) => ({
  Id: id,
  RepoTags: tags,
  RepoDigests: [],
  Created: new Date(createdAt).toISOString(),
  Architecture: HOST_ARCHITECTURE,
  Os: 'linux',
  Config: config,
});

/** An item of the response to `GET /images/json`. */
export const imageListItem = ({ id, tags, config, createdAt }: ImageRecord) => ({
  Id: id,
  RepoTags: tags,
  Created: Math.floor(createdAt / 1000),
  Labels: config.Labels,
  Size: 0,
});
