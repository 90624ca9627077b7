import { mkdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { KEEPING_OWNERS, unpack } from './archives';
import { notFound } from './http';
import { type ImageConfig, imageConfig } from './image-config';
import { addLayer } from './layers';
import { run } from './programs';
import { newId, readRecords, writeRecord } from './records';
import { ARCHITECTURE, RemoteImage, type Tell } from './registry';
import { addDevices } from './root-folder';
import { giveServersAddresses } from './server-address';

export interface Image {
  readonly id: string;
  /** `repository:tag`. */
  readonly tags: readonly string[];
  readonly config: ImageConfig;
  /** ms since 1970. */
  readonly createdAt: number;
}

const RECORD = 'image.json';

/** All images. Each has a folder with the files of all its layers merged into one root folder. */
export class Images {
  readonly #images: Map<string, Image>;
  /** Downloads in progress by image id, and who is waiting for each. Two at once would fill the same folder. */
  readonly #downloads = new Map<string, { readonly done: Promise<void>; readonly listeners: Tell[] }>();

  constructor(private readonly folder: string) {
    this.#images = new Map(readRecords<Image>(folder, RECORD).map((image) => [image.id, image]));
    for (const image of this.list()) giveServersAddresses(this.rootOf(image), image.config.Env);
  }

  list(): Image[] {
    return [...this.#images.values()];
  }

  /** @param reference a name, with or without a tag, an id or the beginning of an id. @throws Refusal */
  find(reference: string): Image {
    const id = reference.replace(/^sha256:/, '');
    const found =
      this.list().find(({ tags }) => tags.includes(tagged(reference))) ??
      this.list().find((image) => id.length >= 12 && image.id.startsWith(`sha256:${id}`));
    if (!found) throw notFound(`No such image: ${reference}`);
    return found;
  }

  rootOf = ({ id }: Image): string => join(this.#folderOf(id), 'root');

  /** Creates an image from an archive of a root folder. @param changes Dockerfile instructions */
  async import(archive: Readable, reference: string, changes: readonly string[]): Promise<Image> {
    const id = `sha256:${newId()}`;
    await this.#make(id, imageConfig(changes), (root) => unpack(archive, root));
    if (reference) this.tag(id, reference);
    return this.find(id);
  }

  /** Pulls an image from its registry. @param login `name:password` @throws Refusal */
  async pull(reference: string, login: string | undefined, tell: Tell): Promise<void> {
    const remote = new RemoteImage(reference, login);
    const { manifest, config } = await remote.describe();
    tell({ status: `Pulling from ${reference}` });
    const id = manifest.config.digest;
    const running = this.#downloads.get(id);
    if (running) {
      running.listeners.push(tell);
      await running.done;
    } else if (!this.#images.has(id)) {
      const listeners = [tell];
      const tellAll: Tell = (line) => {
        for (const listener of listeners) listener(line);
      };
      const done = this.#make(id, { ...imageConfig([]), ...config }, async (root) => {
        const file = `${root}.tar`;
        const files = `${root}.layer`;
        for (const layer of manifest.layers) {
          await remote.download(layer, file, tellAll);
          mkdirSync(files);
          await run('tar', '-x', ...KEEPING_OWNERS, '-C', files, '-f', file);
          addLayer(files, root);
          rmSync(files, { recursive: true });
        }
        rmSync(file, { force: true });
      }).finally(() => this.#downloads.delete(id));
      this.#downloads.set(id, { done, listeners });
      await done;
    }
    this.tag(id, reference);
    tell({ status: `Status: ${reference} is here` });
  }

  async #make(id: string, config: ImageConfig, fill: (root: string) => Promise<void>): Promise<void> {
    const root = join(this.#folderOf(id), 'root');
    // Remove what an earlier failed attempt may have left.
    rmSync(this.#folderOf(id), { recursive: true, force: true });
    mkdirSync(root, { recursive: true });
    try {
      await fill(root);
      await addDevices(root);
      giveServersAddresses(root, config.Env);
    } catch (error) {
      await rm(this.#folderOf(id), { recursive: true });
      throw error;
    }
    this.#keep({ id, tags: [], config, createdAt: Date.now() });
  }

  /** Gives an image another name, taking it from any image that has it. @throws Refusal */
  tag(reference: string, name: string): void {
    const { id } = this.find(reference);
    const tag = tagged(name);
    for (const image of this.list()) {
      const others = image.tags.filter((one) => one !== tag);
      if (image.id === id) this.#keep({ ...image, tags: [...others, tag] });
      else if (others.length < image.tags.length) this.#keep({ ...image, tags: others });
    }
  }

  /** Removes a name from an image, and the image itself with its last name. @throws Refusal */
  async remove(reference: string): Promise<void> {
    const image = this.find(reference);
    const tags = image.tags.filter((tag) => tag !== tagged(reference));
    if (tags.length > 0 && tags.length < image.tags.length) return this.#keep({ ...image, tags });
    this.#images.delete(image.id);
    await rm(this.#folderOf(image.id), { recursive: true });
  }

  #keep(image: Image): void {
    this.#images.set(image.id, image);
    writeRecord(join(this.#folderOf(image.id), RECORD), image);
  }

  #folderOf(id: string): string {
    return join(this.folder, id.replace('sha256:', ''));
  }
}

/** A reference as Docker displays it. */
function tagged(reference: string): string {
  const familiar = reference.replace(/^docker\.io\/(library\/)?/, '');
  return /:[^/]*$/.test(familiar) ? familiar : `${familiar}:latest`;
}

/** The response to `GET /images/{name}/json`. */
export const inspectImage = ({ id, tags, config, createdAt }: Image) => ({
  Id: id,
  RepoTags: tags,
  RepoDigests: [],
  Created: new Date(createdAt).toISOString(),
  Architecture: ARCHITECTURE,
  Os: 'linux',
  Config: config,
});

/** An item of the response to `GET /images/json`. */
export const listedImage = ({ id, tags, config, createdAt }: Image) => ({
  Id: id,
  RepoTags: tags,
  Created: Math.floor(createdAt / 1000),
  Labels: config.Labels,
  Size: 0,
});
