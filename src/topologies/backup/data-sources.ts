/** Finds the data in what people bring: a snapshot, an append-only file, or the whole data folder of a server. */

import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { causeOptionsOf, Failure } from '../../core/model/failure';
import {
  DEFAULT_IMAGE,
  NEWEST_REDIS_IMAGE,
  OFFICIAL_IMAGES,
  officialImage,
} from '../../core/model/images/official-images';
import { isVersionAtLeast, serverVersionOf } from '../../core/model/images/server-version';
import { NEWEST_TESTED_RELEASES } from '../../core/model/images/untested-version';
import { splitConfigLine } from '../../core/model/quoting';
import { readRdbAuxField } from '../../core/model/rdb/snapshot-fields';
import { type Text, text } from '../../core/model/text';
import { distinctBy } from '../../core/model/util/collections';
import { parseDirectives } from '../../core/startup/configuration';
import { sum } from '../nodes/keyspace';
import { inspectDataFile, type LocalDataFile, RDB_VERSION_HEADER_BYTES, readFileStart } from './data-file';
import { areDataFilesEmpty } from './restore/empty-data';

/** The data of one server. */
export interface ImportSource {
  /** The path of its file, or of the folder of an append-only file that has several parts. */
  readonly path: string;
  readonly name: string;
  /** In the order in which a server loads them. */
  readonly parts: readonly LocalDataFile[];
  /** The size of all parts on disk. */
  readonly bytes: number;
}

export interface ImportData {
  readonly sources: readonly ImportSource[];
  /** Whether a folder held several sources, so that taking them for shards is only a guess. */
  readonly areShardsGuessed: boolean;
  /** Remarks on the files that were left out or added, in whole sentences. */
  readonly remarks: readonly Text[];
}

/**
 * Finds the data to import. Only the beginnings of files are read: whether they are intact is up to a server.
 * @param paths files or folders
 * @throws Failure if one is missing or holds no data
 */
export async function findImportData(paths: readonly string[]): Promise<ImportData> {
  if (paths.length === 0) throw new Failure(text('Choose at least one RDB file.'));
  const results: ImportData[] = [];
  for (const path of paths) {
    try {
      results.push(
        await ((await stat(path)).isDirectory() ? findDataInFolder : findDataInFile)(resolve(path)),
      );
    } catch (error) {
      if (error instanceof Failure) throw error;
      throw new Failure(text('{0} could not be read', path), causeOptionsOf(error));
    }
  }
  return mergeImportData(results);
}

/** Merges results. Sources of the same name are told apart by their folders. */
function mergeImportData(results: readonly ImportData[]): ImportData {
  const allSources = results.flatMap((one) => one.sources);
  const sources = distinctBy(allSources, ({ path }) => path);
  const isAmbiguous = ({ name }: ImportSource) => sources.filter((other) => other.name === name).length > 1;
  const remarks = results.flatMap((one) => one.remarks);
  return {
    sources: sources.map((source) =>
      isAmbiguous(source) ? { ...source, name: `${basename(dirname(source.path))}/${source.name}` } : source,
    ),
    areShardsGuessed: results.some(({ areShardsGuessed }) => areShardsGuessed),
    remarks: distinctBy(remarks, (remark) => JSON.stringify(remark)),
  };
}

const sourceOf = (path: string, parts: readonly LocalDataFile[]): ImportSource => ({
  path,
  name: basename(path),
  parts,
  bytes: sum(parts.map(({ bytes }) => bytes)),
});

const holdsData = ({ contentKind: content }: LocalDataFile): boolean =>
  content === 'snapshot' || content === 'commands';

const nameWithoutGz = ({ path }: LocalDataFile): string => basename(path).replace(/\.gz$/i, '');

function toDataSource(file: LocalDataFile): ImportSource {
  if (holdsData(file)) return sourceOf(file.path, [file]);
  if (file.contentKind === 'archive')
    throw new Failure(text('{0} is an archive', file.path), {
      next: text('Unpack it, then choose its folder.'),
    });
  throw new Failure(text('{0} is not an RDB file or an append-only file', file.path), {
    next: text('Choose the dump.rdb, the appendonlydir or the whole data folder of a server.'),
  });
}

/** How servers name the parts of an append-only file. */
const AOF_PART_PATTERN = /\.\d+\.(base|incr)\.(rdb|aof)$/;

async function findDataInFile(path: string): Promise<ImportData> {
  const file = await inspectDataFile(path);
  const singleSource = (source: ImportSource, ...remarks: Text[]) => ({
    sources: [source],
    areShardsGuessed: false,
    remarks,
  });
  if (file.contentKind === 'manifest') return singleSource(await sourceFromManifest(file));
  const manifests = AOF_PART_PATTERN.test(nameWithoutGz(file)) ? await manifestsIn(dirname(path)) : [];
  for (const aofSource of await Promise.all(manifests.map(sourceFromManifest))) {
    if (!aofSource.parts.some((part) => part.path === path)) continue;
    return singleSource(
      aofSource,
      text('All parts of the append-only file in {0} are loaded.', aofSource.name),
    );
  }
  const source = toDataSource(file);
  const aofName = await findSiblingAppendOnlyFile(path);
  return aofName
    ? singleSource(source, text('{0} in the same folder may be newer, but is not loaded.', aofName))
    : singleSource(source);
}

/** The name of the append-only file beside a dump.rdb, if both have their usual names. */
export async function findSiblingAppendOnlyFile(path: string): Promise<string | undefined> {
  if (basename(path) !== 'dump.rdb') return undefined;
  const names = await readdir(dirname(path));
  return ['appendonlydir', 'appendonly.aof'].find((name) => names.includes(name));
}

/** More than any manifest or configuration file has. */
const MAX_TEXT_BYTES = 1024 * 1024;

/** A server loads the base, then the increments. Parts of type `h` are history. */
async function sourceFromManifest(manifest: LocalDataFile): Promise<ImportSource> {
  const folder = dirname(manifest.path);
  const content = Buffer.from(await readFileStart(manifest, MAX_TEXT_BYTES), 'latin1').toString();
  const lines = content
    .split('\n')
    .map(splitConfigLine)
    .filter(([first]) => first === 'file');
  const ofType = (type: string) => lines.filter((fields) => fields[fields.lastIndexOf('type') + 1] === type);
  const fileNames = await readdir(folder);
  const parts: LocalDataFile[] = [];
  for (const [, name = ''] of [...ofType('b'), ...ofType('i')]) {
    const fileName = [name, `${name}.gz`].find((one) => fileNames.includes(one));
    if (fileName === undefined)
      throw new Failure(text('{0} lists {1}, which is missing', manifest.path, name), {
        next: text('Copy the whole folder again, while its server is stopped.'),
      });
    parts.push(await inspectDataFile(join(folder, fileName)));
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
function ignoreErrorIfUnrelated<T>(path: string, reading: Promise<T>): Promise<T | []> {
  const isRelated = /\.(rdb|aof|manifest)(\.gz)?$|appendonly/i.test(basename(path));
  return isRelated ? reading : reading.catch(() => []);
}

async function filesIn(folder: string): Promise<LocalDataFile[]> {
  const files: LocalDataFile[] = [];
  for (const path of await entriesOf(folder))
    files.push(...[await ignoreErrorIfUnrelated(path, inspectDataFile(path))].flat());
  return files;
}

async function foldersIn(folder: string): Promise<string[]> {
  const paths = await entriesOf(folder);
  const folderChecks = paths.map((path) =>
    ignoreErrorIfUnrelated(
      path,
      stat(path).then(async (stats) => (stats.isDirectory() && (await readdir(path)) ? [path] : [])),
    ),
  );
  return (await Promise.all(folderChecks)).flat();
}

async function manifestsIn(folder: string): Promise<LocalDataFile[]> {
  const files = await filesIn(folder);
  const manifests = files.filter(
    (file) => file.contentKind === 'manifest' && nameWithoutGz(file).endsWith('.manifest'),
  );
  if (manifests.length > 1)
    throw new Failure(text('{0} has more than one manifest', folder), { next: text('Choose one of them.') });
  const increment = files.find((file) => AOF_PART_PATTERN.exec(nameWithoutGz(file))?.[1] === 'incr');
  if (
    increment &&
    manifests.length === 0 &&
    files.some((file) => AOF_PART_PATTERN.exec(nameWithoutGz(file))?.[1] === 'base')
  )
    throw new Failure(text('{0} has parts of an append-only file, but not their manifest', folder), {
      next: text('Copy the whole folder again, while its server is stopped.'),
    });
  return manifests;
}

async function findDataInFolder(folder: string): Promise<ImportData> {
  const topLevel = await findServerData(folder);
  if (topLevel.sources.length > 0) return topLevel;
  // One data folder for each node.
  const inSubfolders = mergeImportData(await Promise.all((await foldersIn(folder)).map(findServerData)));
  if (inSubfolders.sources.length > 0)
    return { ...inSubfolders, areShardsGuessed: inSubfolders.sources.length > 1 };
  throw new Failure(text('The folder {0} contains no .rdb file and no append-only file', folder));
}

/**
 * The data that a server would load from a folder: its append-only file, unless its configuration turns that off. If
 * the preferred form has no keys and the other form does, the other form is chosen.
 */
async function findServerData(folder: string): Promise<ImportData> {
  const [manifest] = await manifestsIn(folder);
  const manifestParts = manifest && (await sourceFromManifest(manifest)).parts.map(({ path }) => path);
  const isPart = (file: LocalDataFile) =>
    manifestParts && (manifestParts.includes(file.path) || AOF_PART_PATTERN.test(nameWithoutGz(file)));
  const files = (await filesIn(folder)).filter((file) => !isPart(file));
  const filesMatching = (pattern: RegExp) => files.filter(({ path }) => pattern.test(path));
  const manifests = manifest
    ? [manifest]
    : (await Promise.all((await foldersIn(folder)).map(manifestsIn))).flat();
  const configuration = await readDataSettings(filesMatching(/(redis|valkey)[^/\\]*\.conf$/));
  const isAppendOnly = manifest !== undefined || configuration.isAppendOnly;
  const dataFiles = files.filter(holdsData);
  const aofPaths = [
    manifests.map((one) => dirname(one.path)),
    dataFiles.filter((file) => /\.aof$/i.test(nameWithoutGz(file))).map(({ path }) => path),
  ];
  const snapshotPaths = [filesMatching(/\.rdb$/i), filesMatching(/\.rdb\.gz$/i)].map((matches) =>
    matches.map(({ path }) => path),
  );
  const rankedPaths = isAppendOnly ? [...aofPaths, ...snapshotPaths] : [...snapshotPaths, ...aofPaths];
  const otherPaths = dataFiles.map(({ path }) => path).filter((path) => !rankedPaths.flat().includes(path));
  const firstNonEmptyGroup = (ranked: readonly string[][]): string[] => {
    const candidates = ranked.find((paths) => paths.length > 0) ?? [];
    const configured = candidates.filter((path) => configuration.names.includes(basename(path)));
    return configured.length > 0 ? configured : candidates;
  };
  const toSources = (paths: readonly string[]): Promise<ImportSource[]> =>
    Promise.all(
      paths.map(async (path) => {
        const matchingManifest = manifests.find((one) => dirname(one.path) === path);
        return matchingManifest
          ? sourceFromManifest(matchingManifest)
          : sourceOf(path, [await inspectDataFile(path)]);
      }),
    );

  const preferredPaths = firstNonEmptyGroup([...rankedPaths, otherPaths]);
  const prefersAof = aofPaths.flat().some((path) => preferredPaths.includes(path));
  const alternativePaths = firstNonEmptyGroup(prefersAof ? [...snapshotPaths, otherPaths] : aofPaths);
  const takesAlternative =
    alternativePaths.length > 0 &&
    (await areEmpty(await toSources(preferredPaths))) &&
    !(await areEmpty(await toSources(alternativePaths)));
  const chosenPaths = takesAlternative ? alternativePaths : preferredPaths;
  const sources = await toSources(chosenPaths);
  for (const { path, parts } of sources) if (parts[0]?.path === path) toDataSource(parts[0]);

  const namesIn = (paths: readonly string[]): string => paths.map((path) => basename(path)).join(', ');
  const skippedPaths = [...rankedPaths.flat(), ...otherPaths].filter(
    (path) => ![...preferredPaths, ...chosenPaths].includes(path),
  );
  const skippedRemark =
    prefersAof && isAppendOnly && !takesAlternative
      ? text(
          'Left out: {0}. A server that uses an append-only file loads its data only from that file.',
          namesIn(skippedPaths),
        )
      : text('Left out: {0}.', namesIn(skippedPaths));
  const remarks = [
    ...(takesAlternative
      ? [
          text(
            'There are no keys in {0}, so {1} is loaded instead.',
            namesIn(preferredPaths),
            namesIn(alternativePaths),
          ),
        ]
      : []),
    ...(skippedPaths.length > 0 ? [skippedRemark] : []),
  ];
  return { sources, areShardsGuessed: sources.length > 1, remarks };
}

async function areEmpty(sources: readonly ImportSource[]): Promise<boolean> {
  for (const { parts } of sources) if (!(await areDataFilesEmpty(parts))) return false;
  return true;
}

/** Reads which files to load from the configuration file in a data folder, if there is exactly one. */
async function readDataSettings([file, ...others]: readonly LocalDataFile[]): Promise<{
  isAppendOnly: boolean;
  names: string[];
}> {
  const lines = parseDirectives(file && others.length === 0 ? await readFileStart(file, MAX_TEXT_BYTES) : '');
  const lastValue = (name: string) => lines.findLast(([first]) => first === name)?.[1];
  return {
    // Without the line, it may have been an option on the command line.
    isAppendOnly: lastValue('appendonly')?.toLowerCase() !== 'no',
    names: ['dbfilename', 'appendfilename', 'appenddirname'].flatMap((name) => lastValue(name) ?? []),
  };
}

/** The default image, unless a newer Redis wrote one of the snapshots: a server cannot load a newer format than its own. */
export async function imageForImportSources(sources: readonly ImportSource[]): Promise<string> {
  const snapshots = sources
    .flatMap(({ parts }) => parts)
    .filter(({ contentKind: content }) => content === 'snapshot');
  const headers = await Promise.all(snapshots.map((file) => readFileStart(file, RDB_VERSION_HEADER_BYTES)));
  const [newest] = headers
    .flatMap((header) => readRdbAuxField(Buffer.from(header, 'latin1'), 'redis-ver') ?? [])
    .flatMap((version) => serverVersionOf({ product: 'redis', version }) ?? [])
    .sort((a, b) => b.major - a.major || b.minor - a.minor);
  const { major, minor } = NEWEST_TESTED_RELEASES.redis;
  if (!newest || !isVersionAtLeast(newest, major, minor + 1)) return DEFAULT_IMAGE;
  // Release candidates and builds from the sources have versions of which there is no image.
  return OFFICIAL_IMAGES.find((image) => image === officialImage(newest)) ?? NEWEST_REDIS_IMAGE;
}
