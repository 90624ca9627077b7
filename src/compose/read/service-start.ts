/** What a service starts, with the origin of each of its server's settings. */
import { usualName } from '../../core/model/config/directives';
import { text } from '../../core/model/text';
import { getOrCreate, oncePer } from '../../core/model/util/collections';
import { assignmentIn } from '../../core/startup/container';
import type { Directive } from '../../core/startup/directives';
import { type ImageDefaults, imageOf } from '../../core/startup/images';
import { type KnownServer, type OtherStart, readStart } from '../../core/startup/read-start';
import { plainWord, type Span, spanOf, type Word } from '../../core/startup/traced';
import { isKnown } from '../../core/startup/unknown-text';
import { ContainerFiles, isKept, mountAt } from './container-files';
import type { Machine, Service, ServiceMount } from './model';

export type { Directive };

export interface ServerStart extends Omit<KnownServer, 'file'> {
  readonly file: ConfigFile | undefined;
}

export interface ConfigFile {
  readonly path: string;
  /** The mount through which the server reads it; undefined if it is in the image, or if a script writes it. */
  readonly mount: ServiceMount | undefined;
  /** Whether the server saves its state there, for its next container to find. */
  readonly isSaved: boolean;
}

export type ServiceStart = ServerStart | OtherStart;

/** What the engine knows about a service. */
export interface ServiceFacts {
  /** Undefined if no container has its image, and the table of images does not know its name. */
  readonly image: ImageDefaults | undefined;
  readonly containerId: string | undefined;
  /** The volumes that are known to be new. */
  readonly emptyVolumes?: readonly string[] | undefined;
  /** What its sentinel calls its master. */
  readonly masterName?: string | undefined;
}

export function readServiceStart(
  service: Service,
  { image, containerId, emptyVolumes, masterName }: ServiceFacts,
  machine: Machine,
): ServiceStart {
  if (!image) return { kind: 'script', why: text('its image is not known'), span: service.span };
  const files = new ContainerFiles(service, containerId, machine, emptyVolumes);
  const known = imageOf(files.baseImage, image);
  const start = readStart({
    command: [
      ...(service.entrypoint ?? image.entrypoint.map(plainWord)),
      ...(service.command ?? (service.entrypoint ? [] : image.cmd.map(plainWord))),
    ],
    environment: new Map([...image.env.map(assignmentIn), ...service.environment]),
    folder: service.workingDir ?? (image.workingDir || '/'),
    image: known,
    isRestart: false,
    masterName,
    // The scripts inside other images, such as a database's, are not worth fetching.
    file: (path) => (known || path.endsWith('.conf') ? files.file(path) : files.local(path)),
    kindOf: (path) => files.local(path).kind,
    mountAt: (path) => mountAt(service, path),
    isReplaced: files.isReplaced,
  });
  if (start.kind !== 'server') return start;
  if (!start.file) return { ...start, file: undefined };
  const { path, isWritten } = start.file;
  const own = isWritten ? undefined : mountAt(service, path);
  const mount = own?.kind === 'fresh' && !own.content ? undefined : own;
  const isSaved = mount !== undefined && mount.target !== path && isKept(service, path);
  // An image's own script decides what becomes of the file, so no patch may copy it elsewhere.
  return { ...start, file: { path, mount: start.command ? mount : undefined, isSaved } };
}

/** The directives that begin with these words, such as `sentinel monitor main`, under any spelling. */
export function directivesNamed({ directives }: ServerStart, name: string): Directive[] {
  const wanted = name.split(' ');
  const same = (a: string, b = '', i = 0) =>
    i === 0 || (i === 1 && wanted[0] === 'sentinel') ? usualName(a) === usualName(b) : a === b;
  return directives.filter(({ words }) => wanted.every((word, i) => same(word, words[i]?.value, i)));
}

/** A setting as the server takes it. */
export interface Setting extends Directive {
  readonly values: readonly Word[];
  /** Its values with spaces between them. */
  readonly text: string;
  /** False if a script, or a variable that is not set, decides a part of a value. */
  readonly isKnown: boolean;
  /** The place to show for it. */
  readonly span: Span | undefined;
}

/** The directive that counts; undefined if there is none, or if it unsets the setting. */
export const settingOf = (start: ServerStart, name: string): Setting | undefined =>
  getOrCreate(knownSettings(start), name, () => readSetting(start, name));

/** Caches the settings of a start, because each check asks about every node. */
const knownSettings = oncePer((_: ServerStart) => new Map<string, Setting | undefined>());

function readSetting(start: ServerStart, name: string): Setting | undefined {
  const directive = directivesNamed(start, name).at(-1);
  const values = directive?.words.slice(name.split(' ').length) ?? [];
  const text = values.map(({ value }) => value).join(' ');
  const isUnset = values.length > 0 && name !== 'save' && /^(no one)?$/i.test(text);
  if (!directive || isUnset) return undefined;
  const written = directive.words.flatMap(({ chars }) => chars).filter(({ spans }) => spans.length > 0);
  const span = spanOf(written) ?? written[0]?.spans[0];
  return { ...directive, values, text, span, isKnown: values.every(isKnown) };
}

/** What identifies the setting that a directive is about. */
export function settingName({ words }: Directive): string {
  const [name = '', setting = ''] = words.map(({ value }) => usualName(value));
  if (name === 'user' || name === 'loadmodule') return `${name} ${words[1]?.value}`;
  if (name !== 'sentinel') return name;
  const rest = setting.startsWith('known-') ? words.slice(2, 5) : words.slice(2, words.length > 3 ? 3 : 2);
  return [name, setting, ...rest.map(({ value }) => value)].join(' ');
}
