import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { HttpError, notFoundError } from './http-error';
import { readRecordFiles, writeRecordFile } from './records';

export interface VolumeRecord {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly createdAt: number;
  /** The path in a container's root folder where the content is; undefined: next to its record. */
  readonly at?: string | undefined;
  /** Where the content is being moved from. Recorded so that nothing is lost if the engine dies during the move. */
  readonly movingFrom?: string | undefined;
}

const RECORD_FILE = 'volume.json';

/**
 * Without the right to mount, the content of a volume is in the root folder of the container that uses it and moves on
 * to the next one, which costs nothing within a disk. A running container therefore has a writable volume to itself.
 */
export class VolumeManager {
  readonly #volumes: Map<string, VolumeRecord>;

  constructor(private readonly folder: string) {
    this.#volumes = new Map(
      readRecordFiles<VolumeRecord>(folder, RECORD_FILE).map((volume) => [volume.name, volume]),
    );
    for (const volume of this.list()) if (volume.movingFrom) this.#finishMove(volume);
  }

  list(): VolumeRecord[] {
    return [...this.#volumes.values()];
  }

  /** @throws HttpError */
  find(name: string): VolumeRecord {
    const existing = this.#volumes.get(name);
    if (!existing) throw notFoundError(`get ${name}: no such volume`);
    return existing;
  }

  /** Creates a volume, or returns the existing one of that name. @throws HttpError */
  create(name: string, labels: Record<string, string>): VolumeRecord {
    const existing = this.#volumes.get(name);
    if (existing) return existing;
    if (!/^[a-zA-Z0-9][\w.-]*$/.test(name)) throw new HttpError(400, `"${name}" is no name for a volume`);
    mkdirSync(join(this.folder, name));
    return this.#save({ name, labels, createdAt: Date.now() });
  }

  /**
   * Moves a volume to its mount path in a container. A new volume takes over the files that the image has there, unless
   * `keepEmpty` is set.
   */
  moveTo(name: string, mountPath: string, keepEmpty: boolean): void {
    const volume = this.find(name);
    if (volume.at === mountPath) return;
    const isNew = !existsSync(this.#contentPathOf(volume));
    mkdirSync(mountPath, { recursive: true });
    if (isNew) {
      if (keepEmpty) rmSync(mountPath, { recursive: true });
      mkdirSync(mountPath, { recursive: true });
      this.#save({ ...volume, at: mountPath });
    } else {
      this.#move(volume, mountPath);
    }
    // Leave an empty folder in the container that had the volume.
    if (volume.at) mkdirSync(volume.at, { recursive: true });
  }

  /** Gives a container that only reads the volume a copy made of hard links, which costs nothing either. */
  copyTo(name: string, mountPath: string): void {
    const contentPath = this.#contentPathOf(this.find(name));
    rmSync(mountPath, { recursive: true, force: true });
    if (existsSync(contentPath)) execFileSync('cp', ['-al', contentPath, mountPath]);
    else mkdirSync(mountPath, { recursive: true });
  }

  /** Moves volumes out of the root folder of a container that is about to be removed. */
  moveOutOf(root: string): void {
    for (const volume of this.list().filter(({ at }) => at?.startsWith(`${root}/`)))
      this.#move(volume, undefined);
  }

  /** @throws HttpError */
  async remove(name: string): Promise<void> {
    const volume = this.find(name);
    this.#volumes.delete(name);
    if (volume.at) await rm(volume.at, { recursive: true });
    await rm(join(this.folder, name), { recursive: true });
  }

  #move(volume: VolumeRecord, destination: string | undefined): void {
    this.#finishMove(this.#save({ ...volume, at: destination, movingFrom: this.#contentPathOf(volume) }));
  }

  /** The last step of a move. It may already have been done by an engine that died before recording it. */
  #finishMove({ movingFrom, ...volume }: VolumeRecord): void {
    if (movingFrom && existsSync(movingFrom)) {
      rmSync(this.#contentPathOf(volume), { recursive: true, force: true });
      renameSync(movingFrom, this.#contentPathOf(volume));
    }
    this.#save(volume);
  }

  #contentPathOf({ name, at }: VolumeRecord): string {
    return at ?? join(this.folder, name, 'content');
  }

  #save(volume: VolumeRecord): VolumeRecord {
    this.#volumes.set(volume.name, volume);
    writeRecordFile(join(this.folder, volume.name, RECORD_FILE), volume);
    return volume;
  }
}

/** The response to `GET /volumes/{name}`. */
export const volumeInspectResponse = ({ name, labels, createdAt }: VolumeRecord) => ({
  Name: name,
  Driver: 'local',
  Mountpoint: '',
  Labels: labels,
  Scope: 'local',
  Options: null,
  CreatedAt: new Date(createdAt).toISOString(),
});
