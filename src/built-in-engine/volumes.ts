import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { notFound, Refusal } from './http';
import { readRecords, writeRecord } from './records';

export interface Volume {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly createdAt: number;
  /** The path in a container's root folder where the content is; undefined: next to its record. */
  readonly at?: string | undefined;
  /** Where the content is being moved from. Recorded so that nothing is lost if the engine dies during the move. */
  readonly movingFrom?: string | undefined;
}

const RECORD = 'volume.json';

/**
 * Without the right to mount, the content of a volume is in the root folder of the container that uses it and moves on
 * to the next one, which costs nothing within a disk. A running container therefore has a writable volume to itself.
 */
export class Volumes {
  readonly #volumes: Map<string, Volume>;

  constructor(private readonly folder: string) {
    this.#volumes = new Map(readRecords<Volume>(folder, RECORD).map((volume) => [volume.name, volume]));
    for (const volume of this.list()) if (volume.movingFrom) this.#arrive(volume);
  }

  list(): Volume[] {
    return [...this.#volumes.values()];
  }

  /** @throws Refusal */
  find(name: string): Volume {
    const found = this.#volumes.get(name);
    if (!found) throw notFound(`get ${name}: no such volume`);
    return found;
  }

  /** Creates a volume, or returns the existing one of that name. @throws Refusal */
  create(name: string, labels: Record<string, string>): Volume {
    const found = this.#volumes.get(name);
    if (found) return found;
    if (!/^[a-zA-Z0-9][\w.-]*$/.test(name)) throw new Refusal(400, `"${name}" is no name for a volume`);
    mkdirSync(join(this.folder, name));
    return this.#keep({ name, labels, createdAt: Date.now() });
  }

  /**
   * Moves a volume to its place in a container. A new one takes over what the image has there, unless `keepEmpty` is
   * set.
   */
  moveTo(name: string, place: string, keepEmpty: boolean): void {
    const volume = this.find(name);
    if (volume.at === place) return;
    const isNew = !existsSync(this.#contentOf(volume));
    mkdirSync(place, { recursive: true });
    if (isNew) {
      if (keepEmpty) rmSync(place, { recursive: true });
      mkdirSync(place, { recursive: true });
      this.#keep({ ...volume, at: place });
    } else {
      this.#move(volume, place);
    }
    // Leave an empty folder in the container that had the volume.
    if (volume.at) mkdirSync(volume.at, { recursive: true });
  }

  /** Gives a container that only reads a snapshot of the volume, made of hard links, which costs nothing either. */
  copyTo(name: string, place: string): void {
    const content = this.#contentOf(this.find(name));
    rmSync(place, { recursive: true, force: true });
    if (existsSync(content)) execFileSync('cp', ['-al', content, place]);
    else mkdirSync(place, { recursive: true });
  }

  /** Moves volumes out of the root folder of a container that is about to be removed. */
  rescueFrom(root: string): void {
    for (const volume of this.list().filter(({ at }) => at?.startsWith(`${root}/`)))
      this.#move(volume, undefined);
  }

  /** @throws Refusal */
  async remove(name: string): Promise<void> {
    const volume = this.find(name);
    this.#volumes.delete(name);
    if (volume.at) await rm(volume.at, { recursive: true });
    await rm(join(this.folder, name), { recursive: true });
  }

  #move(volume: Volume, at: string | undefined): void {
    this.#arrive(this.#keep({ ...volume, at, movingFrom: this.#contentOf(volume) }));
  }

  /** The last step of a move. It may already have been done by an engine that died before recording it. */
  #arrive({ movingFrom, ...volume }: Volume): void {
    if (movingFrom && existsSync(movingFrom)) {
      rmSync(this.#contentOf(volume), { recursive: true, force: true });
      renameSync(movingFrom, this.#contentOf(volume));
    }
    this.#keep(volume);
  }

  #contentOf({ name, at }: Volume): string {
    return at ?? join(this.folder, name, 'content');
  }

  #keep(volume: Volume): Volume {
    this.#volumes.set(volume.name, volume);
    writeRecord(join(this.folder, volume.name, RECORD), volume);
    return volume;
  }
}

/** The response to `GET /volumes/{name}`. */
export const inspectVolume = ({ name, labels, createdAt }: Volume) => ({
  Name: name,
  Driver: 'local',
  Mountpoint: '',
  Labels: labels,
  Scope: 'local',
  Options: null,
  CreatedAt: new Date(createdAt).toISOString(),
});
