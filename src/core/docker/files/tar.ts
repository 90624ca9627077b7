export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface TarFolder extends Owner {
  /** Relative, with forward slashes; at most 100 bytes. */
  readonly path: string;
  /** Such as 0o600. */
  readonly mode: number;
}

export interface TarFile extends TarFolder {
  readonly content: string | Buffer;
}

export interface UnpackedFile extends TarFile {
  readonly content: Buffer;
}

const BLOCK = 512;

/**
 * Packs small files into a ustar archive. Implemented here because tar-stream would add 60 KB of mostly unused code.
 * @throws RangeError if a path is longer than 100 bytes or a number does not fit.
 */
export function packFiles(files: readonly TarFile[], folders: readonly TarFolder[] = []): Buffer {
  const blocks = folders.map((folder) =>
    header({ ...folder, path: `${folder.path.replace(/\/+$/, '')}/` }, 0, '5'),
  );
  for (const file of files) {
    const content = Buffer.from(file.content);
    blocks.push(header(file, content.length, '0'), content, Buffer.alloc(padding(content.length)));
  }
  return Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK)]);
}

/**
 * The regular files in an archive. Links, folders, and extended headers are skipped.
 * @throws Error if the archive is truncated.
 */
export function unpackFiles(archive: Buffer): UnpackedFile[] {
  const files: UnpackedFile[] = [];
  for (let at = 0; at !== archive.length;) {
    const head = archive.subarray(at, at + BLOCK);
    if (head.length < BLOCK) throw new Error('the archive is truncated');
    if (head.every((byte) => byte === 0)) break;
    const size = octal(head, 124, 12);
    const content = archive.subarray(at + BLOCK, at + BLOCK + size);
    if (content.length < size) throw new Error('the archive is truncated');
    const kind = head[156];
    if (kind === 0 || kind === 0x30) {
      const prefix = string(head, 345, 155);
      const path = prefix ? `${prefix}/${string(head, 0, 100)}` : string(head, 0, 100);
      files.push({ path, content, mode: octal(head, 100, 8), ...ownerInHeader(head) });
    }
    at += BLOCK + size + padding(size);
  }
  return files;
}

/** The content of the first regular file in an archive of which only the beginning was read. */
export function beginningOfFile(archive: Buffer): Buffer | undefined {
  for (let at = 0; at + BLOCK < archive.length;) {
    const head = archive.subarray(at, at + BLOCK);
    const size = octal(head, 124, 12);
    if (head[156] === 0 || head[156] === 0x30) return archive.subarray(at + BLOCK, at + BLOCK + size);
    at += BLOCK + size + padding(size);
  }
  return undefined;
}

/** When an archive's first file or folder was last written, in ms since 1970. Undefined if it has none. */
export function timeInHeader(archive: Buffer): number | undefined {
  for (let at = 0; at + BLOCK <= archive.length;) {
    const head = archive.subarray(at, at + BLOCK);
    // An extended header, which has a time of its own, may come first.
    if (head[156] !== 0x78) return octal(head, 136, 12) * 1000;
    const size = octal(head, 124, 12);
    at += BLOCK + size + padding(size);
  }
  return undefined;
}

/** Whether an archive's first entry is a folder, as opposed to a link to one. */
export const beginsWithFolder = (archive: Buffer): boolean => archive.toString('latin1', 156, 157) === '5';

/** The owner of an archive's first entry. @throws Error if the archive is truncated */
export function ownerInHeader(archive: Buffer): Owner {
  const head = archive.subarray(0, BLOCK);
  if (head.length < BLOCK) throw new Error('the archive is truncated');
  return { uid: octal(head, 108, 8), gid: octal(head, 116, 8) };
}

function header(entry: TarFolder, size: number, kind: '0' | '5'): Buffer {
  const block = Buffer.alloc(BLOCK);
  const path = Buffer.from(entry.path);
  if (path.length > 100) throw new RangeError(`the path is too long for an archive: ${entry.path}`);
  path.copy(block);
  writeOctal(block, entry.mode, 100, 8);
  writeOctal(block, entry.uid, 108, 8);
  writeOctal(block, entry.gid, 116, 8);
  writeOctal(block, size, 124, 12);
  writeOctal(block, Math.floor(Date.now() / 1000), 136, 12);
  block.write(' '.repeat(8), 148);
  block.write(kind, 156);
  block.write('ustar\x0000', 257);
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(`${sum.toString(8).padStart(6, '0')}\x00 `, 148);
  return block;
}

function writeOctal(block: Buffer, value: number, at: number, width: number): void {
  const digits = value.toString(8);
  if (!Number.isInteger(value) || value < 0 || digits.length >= width) {
    throw new RangeError(`does not fit into an archive: ${value}`);
  }
  block.write(`${digits.padStart(width - 1, '0')}\x00`, at);
}

function octal(block: Buffer, at: number, width: number): number {
  return Number.parseInt(string(block, at, width).trim() || '0', 8);
}

function string(block: Buffer, at: number, width: number): string {
  const field = block.subarray(at, at + width);
  const end = field.indexOf(0);
  return field.subarray(0, end < 0 ? width : end).toString();
}

function padding(size: number): number {
  return (BLOCK - (size % BLOCK)) % BLOCK;
}
