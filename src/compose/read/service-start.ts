/** What a service starts, with the origin of each of its server's settings. */
import { canonicalDirectiveName } from '../../core/model/config/directives';
import { text } from '../../core/model/text';
import { getOrCreate, memoizeByObject } from '../../core/model/util/collections';
import {
  analyzeContainerStart,
  type KnownServerStart,
  type NonServerOrUnknownStart,
} from '../../core/startup/analyze-container-start';
import { parseEnvAssignment } from '../../core/startup/container';
import type { TracedDirective } from '../../core/startup/directives';
import { findKnownImage, type ImageDefaults } from '../../core/startup/images';
import { type SourceSpan, sourceSpanOf, type TracedWord, toUntracedWord } from '../../core/startup/traced';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { isPathPersistent, ServiceContainerFiles, serviceMountAt } from './container-files';
import type { ComposeFileSystem, ComposeService, ServiceMount } from './model';

export type { TracedDirective };

export interface ComposeServerStartup extends Omit<KnownServerStart, 'configFile'> {
  readonly configFile: ServiceConfigFile | undefined;
}

export interface ServiceConfigFile {
  readonly path: string;
  /** The mount through which the server reads it; undefined if it is in the image, or if a script writes it. */
  readonly mount: ServiceMount | undefined;
  /** Whether the server saves its state there, for its next container to find. */
  readonly keepsSavedState: boolean;
}

export type ServiceStartup = ComposeServerStartup | NonServerOrUnknownStart;

/** The facts that the engine has about a service. */
export interface ServiceEngineFacts {
  /** Undefined if no container has its image, and the table of images does not know its name. */
  readonly imageDefaults: ImageDefaults | undefined;
  readonly containerId: string | undefined;
  /** The volumes that are known to be new. */
  readonly emptyVolumes?: readonly string[] | undefined;
  /** The name that the service's sentinel has for its master. */
  readonly masterName?: string | undefined;
}

export function readComposeServiceStartup(
  service: ComposeService,
  { imageDefaults: image, containerId, emptyVolumes, masterName }: ServiceEngineFacts,
  machine: ComposeFileSystem,
): ServiceStartup {
  if (!image) return { kind: 'script', why: text('its image is not known'), span: service.span };
  const files = new ServiceContainerFiles(service, containerId, machine, emptyVolumes);
  const knownImage = findKnownImage(files.baseImage, image);
  const start = analyzeContainerStart({
    command: [
      ...(service.entrypoint ?? image.entrypoint.map(toUntracedWord)),
      ...(service.command ?? (service.entrypoint ? [] : image.cmd.map(toUntracedWord))),
    ],
    environment: new Map([...image.env.map(parseEnvAssignment), ...service.environment]),
    workingDir: service.workingDir ?? (image.workingDir || '/'),
    image: knownImage,
    hasRunBefore: false,
    masterName,
    // The scripts inside other images, such as a database's, are not worth fetching.
    fileStateAt: (path) =>
      knownImage || path.endsWith('.conf') ? files.fileStateAt(path) : files.localFileStateAt(path),
    entryKindAt: (path) => files.localFileStateAt(path).kind,
    mountAt: (path) => serviceMountAt(service, path),
    isImageFileReplaced: files.isBaseImageFileReplaced,
  });
  if (start.kind !== 'server') return start;
  if (!start.configFile) return { ...start, configFile: undefined };
  const { path, isWrittenByScript } = start.configFile;
  const fileMount = isWrittenByScript ? undefined : serviceMountAt(service, path);
  const mount = fileMount?.kind === 'fresh' && !fileMount.inlineContent ? undefined : fileMount;
  const isSaved = mount !== undefined && mount.target !== path && isPathPersistent(service, path);
  // An image's own script decides what becomes of the file, so no patch may copy it elsewhere.
  return {
    ...start,
    configFile: { path, mount: start.command ? mount : undefined, keepsSavedState: isSaved },
  };
}

/** The directives that begin with these words, such as `sentinel monitor main`, under any spelling. */
export function directivesNamed({ directives }: ComposeServerStartup, name: string): TracedDirective[] {
  const nameWords = name.split(' ');
  const wordMatches = (a: string, b = '', i = 0) =>
    i === 0 || (i === 1 && nameWords[0] === 'sentinel')
      ? canonicalDirectiveName(a) === canonicalDirectiveName(b)
      : a === b;
  return directives.filter(({ words }) =>
    nameWords.every((word, i) => wordMatches(word, words[i]?.value, i)),
  );
}

/** A setting as the server takes it. */
export interface EffectiveSetting extends TracedDirective {
  readonly values: readonly TracedWord[];
  /** Its values with spaces between them. */
  readonly text: string;
  /** False if a script, or a variable that is not set, decides a part of a value. */
  readonly isKnown: boolean;
  /** The span to show for the setting. */
  readonly span: SourceSpan | undefined;
}

/** The directive that counts; undefined if there is none, or if it unsets the setting. */
export const effectiveSetting = (start: ComposeServerStartup, name: string): EffectiveSetting | undefined =>
  getOrCreate(settingCache(start), name, () => readSetting(start, name));

/** Caches the settings of a start, because each check asks about every node. */
const settingCache = memoizeByObject(
  (_: ComposeServerStartup) => new Map<string, EffectiveSetting | undefined>(),
);

function readSetting(start: ComposeServerStartup, name: string): EffectiveSetting | undefined {
  const directive = directivesNamed(start, name).at(-1);
  const values = directive?.words.slice(name.split(' ').length) ?? [];
  const text = values.map(({ value }) => value).join(' ');
  const isUnset = values.length > 0 && name !== 'save' && /^(no one)?$/i.test(text);
  if (!directive || isUnset) return undefined;
  const locatedChars = directive.words.flatMap(({ chars }) => chars).filter(({ spans }) => spans.length > 0);
  const span = sourceSpanOf(locatedChars) ?? locatedChars[0]?.spans[0];
  return { ...directive, values, text, span, isKnown: values.every(isFullyKnownWord) };
}

/** The words that identify the setting that a directive is about. */
export function settingNameOfDirective({ words }: TracedDirective): string {
  const [name = '', setting = ''] = words.map(({ value }) => canonicalDirectiveName(value));
  if (name === 'user' || name === 'loadmodule') return `${name} ${words[1]?.value}`;
  if (name !== 'sentinel') return name;
  const rest = setting.startsWith('known-') ? words.slice(2, 5) : words.slice(2, words.length > 3 ? 3 : 2);
  return [name, setting, ...rest.map(({ value }) => value)].join(' ');
}
