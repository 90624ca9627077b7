/** Finds the data in what people bring: a snapshot, an append-only file, or the whole data folder of a server. */

import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { causedBy, Failure } from '../../core/model/failure';
import {
  DEFAULT_IMAGE,
  NEWEST_REDIS,
  NEWEST_TESTED,
  OFFICIAL_IMAGES,
  officialImage,
} from '../../core/model/images/official-images';
import { atLeast, versionOf } from '../../core/model/images/server-version';
import { configWords } from '../../core/model/quoting';
import { snapshotField } from '../../core/model/rdb/snapshot-fields';
import { type Text, text } from '../../core/model/text';
import { distinctBy } from '../../core/model/util/collections';
import { directivesIn } from '../../core/startup/configuration';
import { sum } from '../compare-data/keyspace';
import { type DataFile, inspectFile, readText, VERSION_WITHIN_BYTES } from './data-file';
import { hasNoKeys } from './restore/empty-data';

/** The data of one server. */
export interface DataSource {
  /** Of its file, or of the folder of an append-only file that has several parts. */
  readonly path: string;
  readonly name: string;
  /** In the order in which a server loads them. */
  readonly parts: readonly DataFile[];
  /** Their size on disk. */
  readonly bytes: number;
}

export interface FoundData {
  readonly sources: readonly DataSource[];
  /** Whether a folder held several, so that taking them for shards is only a guess. */
  readonly isGuess: boolean;
  /** What was left out or added, in whole sentences. */
  readonly remarks: readonly Text[];
}

/**
 * Finds what to import. Only the beginnings of files are read: whether they are intact is up to a server.
 * @param paths files or folders
 * @throws Failure if one is missing or holds no data
 */
export async function findData(paths: readonly string[]): Promise<FoundData> {
  if (paths.length === 0) throw new Failure(text('Choose at least one RDB file.'));
  const all: FoundData[] = [];
  for (const path of paths) {
    try {
      all.push(await ((await stat(path)).isDirectory() ? findDataInFolder : inFile)(resolve(path)));
    } catch (error) {
      if (error instanceof Failure) throw error;
      throw new Failure(text('{0} could not be read', path), causedBy(error));
    }
  }
  return together(all);
}

/** Sources of the same name are told apart by their folders. */
function together(all: readonly FoundData[]): FoundData {
  const found = all.flatMap((one) => one.sources);
  const sources = distinctBy(found, ({ path }) => path);
  const isAmbiguous = ({ name }: DataSource) => sources.filter((other) => other.name === name).length > 1;
  const remarks = all.flatMap((one) => one.remarks);
  return {
    sources: sources.map((one) =>
      isAmbiguous(one) ? { ...one, name: `${basename(dirname(one.path))}/${one.name}` } : one,
    ),
    isGuess: all.some(({ isGuess }) => isGuess),
    remarks: distinctBy(remarks, (remark) => JSON.stringify(remark)),
  };
}

const sourceOf = (path: string, parts: readonly DataFile[]): DataSource => ({
  path,
  name: basename(path),
  parts,
  bytes: sum(parts.map(({ bytes }) => bytes)),
});

const holdsData = ({ content }: DataFile): boolean => content === 'snapshot' || content === 'commands';

const plainName = ({ path }: DataFile): string => basename(path).replace(/\.gz$/i, '');

function toDataSource(file: DataFile): DataSource {
  if (holdsData(file)) return sourceOf(file.path, [file]);
  if (file.content === 'archive')
    throw new Failure(text('{0} is an archive', file.path), {
      next: text('Unpack it, then choose its folder.'),
    });
  throw new Failure(text('{0} is not an RDB file or an append-only file', file.path), {
    next: text('Choose the dump.rdb, the appendonlydir or the whole data folder of a server.'),
  });
}

/** How servers name the parts of an append-only file. */
const PART = /\.\d+\.(base|incr)\.(rdb|aof)$/;

async function inFile(path: string): Promise<FoundData> {
  const file = await inspectFile(path);
  const only = (source: DataSource, ...remarks: Text[]) => ({ sources: [source], isGuess: false, remarks });
  if (file.content === 'manifest') return only(await fromManifest(file));
  const logs = PART.test(plainName(file)) ? await manifestsIn(dirname(path)) : [];
  for (const whole of await Promise.all(logs.map(fromManifest))) {
    if (!whole.parts.some((part) => part.path === path)) continue;
    return only(whole, text('All parts of the append-only file in {0} are loaded.', whole.name));
  }
  const source = toDataSource(file);
  const log = await appendOnlyBeside(path);
  return log
    ? only(source, text('{0} in the same folder may be newer, but is not loaded.', log))
    : only(source);
}

/** The name of the append-only file beside a dump.rdb, if both have their usual names. */
export async function appendOnlyBeside(path: string): Promise<string | undefined> {
  if (basename(path) !== 'dump.rdb') return undefined;
  const names = await readdir(dirname(path));
  return ['appendonlydir', 'appendonly.aof'].find((name) => names.includes(name));
}

/** More than any manifest or configuration file has. */
const TEXT_BYTES = 1024 * 1024;

/** A server loads the base, then the increments. Parts of type `h` are history. */
async function fromManifest(manifest: DataFile): Promise<DataSource> {
  const folder = dirname(manifest.path);
  const content = Buffer.from(await readText(manifest, TEXT_BYTES), 'latin1').toString();
  const lines = content
    .split('\n')
    .map(configWords)
    .filter(([first]) => first === 'file');
  const ofType = (type: string) => lines.filter((words) => words[words.lastIndexOf('type') + 1] === type);
  const present = await readdir(folder);
  const parts: DataFile[] = [];
  for (const [, name = ''] of [...ofType('b'), ...ofType('i')]) {
    const found = [name, `${name}.gz`].find((one) => present.includes(one));
    if (found === undefined)
      throw new Failure(text('{0} lists {1}, which is missing', manifest.path, name), {
        next: text('Copy the whole folder again, while its server is stopped.'),
      });
    parts.push(await inspectFile(join(folder, found)));
  }
  return sourceOf(folder, parts);
}

/** Hidden files do not count: macOS puts a `._dump.rdb` beside a file on some drives. Nor do a server's temporary ones. */
async function entriesOf(folder: string): Promise<string[]> {
  const names = (await readdir(folder)).filter(
    (name) => !/^\.|^temp-(\d|rewriteaof|.*\.manifest$)/.test(name),
  );
  return names.sort().map((name) => join(folder, name));
}

/** Other things in a folder may be unreadable, such as `lost+found` or a private key. */
function unlessUnrelated<T>(path: string, reading: Promise<T>): Promise<T | []> {
  const isRelated = /\.(rdb|aof|manifest)(\.gz)?$|appendonly/i.test(basename(path));
  return isRelated ? reading : reading.catch(() => []);
}

async function filesIn(folder: string): Promise<DataFile[]> {
  const files: DataFile[] = [];
  for (const path of await entriesOf(folder))
    files.push(...[await unlessUnrelated(path, inspectFile(path))].flat());
  return files;
}

async function foldersIn(folder: string): Promise<string[]> {
  const paths = await entriesOf(folder);
  const found = paths.map((path) =>
    unlessUnrelated(
      path,
      stat(path).then(async (stats) => (stats.isDirectory() && (await readdir(path)) ? [path] : [])),
    ),
  );
  return (await Promise.all(found)).flat();
}

async function manifestsIn(folder: string): Promise<DataFile[]> {
  const files = await filesIn(folder);
  const manifests = files.filter(
    (file) => file.content === 'manifest' && plainName(file).endsWith('.manifest'),
  );
  if (manifests.length > 1)
    throw new Failure(text('{0} has more than one manifest', folder), { next: text('Choose one of them.') });
  const increment = files.find((file) => PART.exec(plainName(file))?.[1] === 'incr');
  if (increment && manifests.length === 0 && files.some((file) => PART.exec(plainName(file))?.[1] === 'base'))
    throw new Failure(text('{0} has parts of an append-only file, but not their manifest', folder), {
      next: text('Copy the whole folder again, while its server is stopped.'),
    });
  return manifests;
}

async function findDataInFolder(folder: string): Promise<FoundData> {
  const own = await inFolder(folder);
  if (own.sources.length > 0) return own;
  // One data folder for each node.
  const below = together(await Promise.all((await foldersIn(folder)).map(inFolder)));
  if (below.sources.length > 0) return { ...below, isGuess: below.sources.length > 1 };
  throw new Failure(text('The folder {0} contains no .rdb file and no append-only file', folder));
}

/**
 * What a server would load from a folder: its append-only file, unless its configuration turns that off. If that has no
 * keys and the other form does, the other form.
 */
async function inFolder(folder: string): Promise<FoundData> {
  const [manifest] = await manifestsIn(folder);
  const listed = manifest && (await fromManifest(manifest)).parts.map(({ path }) => path);
  const isPart = (file: DataFile) => listed && (listed.includes(file.path) || PART.test(plainName(file)));
  const files = (await filesIn(folder)).filter((file) => !isPart(file));
  const named = (pattern: RegExp) => files.filter(({ path }) => pattern.test(path));
  const manifests = manifest
    ? [manifest]
    : (await Promise.all((await foldersIn(folder)).map(manifestsIn))).flat();
  const configuration = await configurationIn(named(/(redis|valkey)[^/\\]*\.conf$/));
  const isAppendOnly = manifest !== undefined || configuration.isAppendOnly;
  const data = files.filter(holdsData);
  const logs = [
    manifests.map((one) => dirname(one.path)),
    data.filter((file) => /\.aof$/i.test(plainName(file))).map(({ path }) => path),
  ];
  const snapshots = [named(/\.rdb$/i), named(/\.rdb\.gz$/i)].map((some) => some.map(({ path }) => path));
  const usual = isAppendOnly ? [...logs, ...snapshots] : [...snapshots, ...logs];
  const unusual = data.map(({ path }) => path).filter((path) => !usual.flat().includes(path));
  const firstOf = (ranked: readonly string[][]): string[] => {
    const candidates = ranked.find((paths) => paths.length > 0) ?? [];
    const configured = candidates.filter((path) => configuration.names.includes(basename(path)));
    return configured.length > 0 ? configured : candidates;
  };
  const open = (paths: readonly string[]): Promise<DataSource[]> =>
    Promise.all(
      paths.map(async (path) => {
        const log = manifests.find((one) => dirname(one.path) === path);
        return log ? fromManifest(log) : sourceOf(path, [await inspectFile(path)]);
      }),
    );

  const preferred = firstOf([...usual, unusual]);
  const isLog = logs.flat().some((path) => preferred.includes(path));
  const other = firstOf(isLog ? [...snapshots, unusual] : logs);
  const takesOther =
    other.length > 0 && (await areEmpty(await open(preferred))) && !(await areEmpty(await open(other)));
  const chosen = takesOther ? other : preferred;
  const sources = await open(chosen);
  for (const { path, parts } of sources) if (parts[0]?.path === path) toDataSource(parts[0]);

  const namesIn = (paths: readonly string[]): string => paths.map((path) => basename(path)).join(', ');
  const left = [...usual.flat(), ...unusual].filter((path) => ![...preferred, ...chosen].includes(path));
  const leftOut =
    isLog && isAppendOnly && !takesOther
      ? text(
          'Left out: {0}. A server that uses an append-only file loads its data only from that file.',
          namesIn(left),
        )
      : text('Left out: {0}.', namesIn(left));
  const remarks = [
    ...(takesOther
      ? [text('There are no keys in {0}, so {1} is loaded instead.', namesIn(preferred), namesIn(other))]
      : []),
    ...(left.length > 0 ? [leftOut] : []),
  ];
  return { sources, isGuess: sources.length > 1, remarks };
}

async function areEmpty(sources: readonly DataSource[]): Promise<boolean> {
  for (const { parts } of sources) if (!(await hasNoKeys(parts))) return false;
  return true;
}

/** What the configuration file in a data folder says about the files to load, if there is exactly one. */
async function configurationIn([file, ...others]: readonly DataFile[]): Promise<{
  isAppendOnly: boolean;
  names: string[];
}> {
  const lines = directivesIn(file && others.length === 0 ? await readText(file, TEXT_BYTES) : '');
  const last = (name: string) => lines.findLast(([first]) => first === name)?.[1];
  return {
    // Without the line, it may have been an option on the command line.
    isAppendOnly: last('appendonly')?.toLowerCase() !== 'no',
    names: ['dbfilename', 'appendfilename', 'appenddirname'].flatMap((name) => last(name) ?? []),
  };
}

/** The default image, unless a newer Redis wrote one of the snapshots: a server cannot load a newer format than its own. */
export async function imageForSources(sources: readonly DataSource[]): Promise<string> {
  const snapshots = sources.flatMap(({ parts }) => parts).filter(({ content }) => content === 'snapshot');
  const beginnings = await Promise.all(snapshots.map((file) => readText(file, VERSION_WITHIN_BYTES)));
  const [newest] = beginnings
    .flatMap((beginning) => snapshotField(Buffer.from(beginning, 'latin1'), 'redis-ver') ?? [])
    .flatMap((version) => versionOf({ product: 'redis', version }) ?? [])
    .sort((a, b) => b.major - a.major || b.minor - a.minor);
  const { major, minor } = NEWEST_TESTED.redis;
  if (!newest || !atLeast(newest, major, minor + 1)) return DEFAULT_IMAGE;
  // Release candidates and builds from the sources have versions of which there is no image.
  return OFFICIAL_IMAGES.find((image) => image === officialImage(newest)) ?? NEWEST_REDIS;
}
