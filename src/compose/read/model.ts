/** The parts of a Compose project, once its files are merged. */

import type { Failure } from '../../core/model/failure';
import type { SourceSpan, TracedText, TracedWord } from '../../core/startup/traced';
import type { YamlMap, YamlNode } from './yaml-tree';

/** The labels that Compose writes on a container about its project. Anyone else can write the same. */
export interface ComposeProjectLabels {
  readonly name: string;
  readonly folder: string;
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  /** The services that have containers. No label names the profiles, so these tell which were active. */
  readonly servicesWithContainers?: readonly string[];
  /** The profiles given with `--profile`, where that is known. */
  readonly chosenProfiles?: readonly string[] | undefined;
  /** Where Compose was run, and so the value of `PWD`. By default, the project's folder. */
  readonly shellFolder?: string;
  /**
   * Set if the files are read as a new checkout, which lacks what its owner supplies later. Variables that are not set are
   * then unknown, and a service that cannot be read does not keep the others from being read.
   */
  readonly isFreshCheckout?: boolean | undefined;
}

export type PathKind = 'file' | 'absent' | 'emptyFolder' | 'folderOfOne' | 'folder';

/** The machine on which Compose runs. */
export interface ComposeFileSystem {
  /** Undefined if there is no such file, or if it cannot be read. */
  readonly read: (file: string) => string | undefined;
  /** The problem with a file that exists. A file in UTF-16 can be read all the same. */
  readonly fileProblemOf?: (file: string) => 'tooLarge' | 'unreadable' | 'utf16' | undefined;
  /** The offset of a file's first byte that is not UTF-8. Undefined if there is none, or if the file is in UTF-16. */
  readonly invalidUtf8At?: (file: string) => number | undefined;
  /** Undefined if that cannot be told. Docker leaves an empty folder where a mount has named a file that was not there. */
  readonly pathKindOf?: (path: string) => PathKind | undefined;
  /**
   * Whether the user of an image could write to the path. False if it does not exist, since Docker then creates it for
   * root.
   */
  readonly isWritableByImageUser?: (path: string) => boolean;
  /** Undefined where files have no such permission, as on Windows. */
  readonly isExecutable?: (file: string) => boolean | undefined;
  readonly listFolder?: (folder: string) => readonly string[];
  readonly relative?: (folder: string, path: string) => string;
  /** The project's files that have a name, in whichever of its folders. */
  readonly filesNamed?: (name: string) => readonly string[];
  readonly resolve: (folder: string, path: string) => string;
  readonly shellVariables: Readonly<Record<string, string | undefined>>;
}

/** The machine, with the functions that it takes to show and to change the files of a project. */
export interface EditableComposeFileSystem extends ComposeFileSystem {
  /** Whether a file belongs to the project, and can be written. */
  readonly mayWrite: (file: string) => boolean;
  /** ms since 1970. */
  readonly modifiedAt: (file: string) => number;
  /** A file's path from the project's folder. */
  readonly displayNameOf: (file: string) => string;
}

export interface ComposeProject extends ComposeProjectLabels {
  /** The name that the project's variables or files give it, which `--project-name` overrides. */
  readonly declaredName: string | undefined;
  readonly yamlRoots: readonly YamlMap[];
  /** The services that `up` starts with the active profiles. */
  readonly services: readonly ComposeService[];
  /** The services of the other profiles. */
  readonly inactiveServices: readonly ComposeService[];
  /** The active profiles: those of `COMPOSE_PROFILES`, and as few more as the existing services need. */
  readonly profiles: readonly string[];
  /** The profiles in `COMPOSE_PROFILES`, which `--profile` replaces. */
  readonly defaultProfiles: readonly string[];
  readonly networks: readonly ComposeNetwork[];
  /** Its YAML files, with those that it includes or extends. */
  readonly composeFiles: readonly string[];
  /** Its `.env` files, and those of its services. */
  readonly variableFiles: readonly string[];
  /** All files that Compose opens to resolve the project, if they exist. */
  readonly inputFiles: readonly string[];
  /** The value of a variable in its own files. */
  readonly getVariable: (name: string) => string | undefined;
  /**
   * The resolved value of each top-level key except `services`, as JSON. Networks and the like have an entry each, as
   * in `networks.default`.
   */
  readonly resolvedValues: () => ReadonlyMap<string, string>;
}

export interface ComposeNetwork {
  readonly key: string;
  /** The network's name on the engine, such as `shop_default`. */
  readonly name: string;
  readonly isExternal: boolean;
  readonly subnet: string | undefined;
  readonly gateway: string | undefined;
  /** The part of the subnet from which the engine assigns addresses. */
  readonly range: string | undefined;
  /** The position of that subnet in `ipam.config`. */
  readonly pool: number;
  readonly hasOnePool: boolean;
}

export interface ServiceMount {
  /** `fresh`: an anonymous volume or a tmpfs, which is empty after `down` and `up`. */
  readonly kind: 'bind' | 'volume' | 'fresh';
  /** A path on the machine, or the volume's name on the engine. */
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
  /** Set for a config or a secret that is written in the Compose file, or comes from a variable. */
  readonly inlineContent?: TracedText | undefined;
  /** The name of that variable. */
  readonly contentVariable?: string | undefined;
  /** Set if the mount comes from `secrets`. */
  readonly isSecret?: boolean;
  /** Where the source of a bind mount is written, and the folder from which that path starts. */
  readonly bindSourceOrigin?: { readonly span: SourceSpan; readonly folder: string } | undefined;
  readonly span: SourceSpan;
}

export interface ServiceNetwork extends Pick<ComposeNetwork, 'key' | 'name'> {
  readonly address: string | undefined;
  readonly aliases: readonly string[];
}

export interface ServicePort {
  /** Empty for all addresses. IPv6 addresses, such as `::` and `::1`, have no brackets. */
  readonly hostIp: string;
  /** Undefined if the engine chooses one. */
  readonly published: number | undefined;
  readonly target: number;
  readonly node: YamlNode;
}

export interface ServiceDependency {
  readonly condition: string;
  readonly span: SourceSpan;
  /** Whether Compose restarts the service together with the one that it depends on. */
  readonly restartsWithDependency: boolean;
}

export interface ServiceBuild {
  readonly context: string;
  readonly dockerfile: string;
  readonly args: ReadonlyMap<string, string>;
  /** False with `target` or `dockerfile_inline`, where the image is not the last stage of that file. */
  readonly isLastStage: boolean;
}

/** A variable that is used without a default, and that neither a file nor this shell sets. */
export interface UnsetVariable {
  readonly name: string;
  /** The key of the service, such as `command`, or the name of the container's variable in which it is used. */
  readonly usedIn: string;
  readonly isInEnvironment: boolean;
  /** The whole value that contains the variable. */
  readonly containingValue: string;
  readonly span: SourceSpan;
}

export interface ComposeService {
  readonly projectName: string;
  readonly name: string;
  /** Its definitions in the project's files. Later ones override earlier ones. */
  readonly definitions: readonly YamlMap[];
  /** Where each of those definitions is, including the service's name. */
  readonly definitionSpans: readonly SourceSpan[];
  /** Where the service's name is in its first definition. */
  readonly span: SourceSpan;
  readonly image: string;
  readonly imageChars: TracedText;
  readonly build: ServiceBuild | undefined;
  readonly entrypoint: readonly TracedWord[] | undefined;
  readonly command: readonly TracedWord[] | undefined;
  readonly environment: ReadonlyMap<string, TracedText>;
  /** The part of the command that Compose drops: everything from the first shell operator on. */
  readonly droppedCommandPart:
    | { readonly key: 'entrypoint' | 'command'; readonly chars: TracedText }
    | undefined;
  readonly unsetVariables: readonly UnsetVariable[];
  /** The first of its env files that a checkout lacks. */
  readonly missingEnvFile: { readonly path: string; readonly span: SourceSpan } | undefined;
  /** Why a part of it could not be read in a checkout. That matters only if it belongs to a topology. */
  readonly readFailure: Failure | undefined;
  readonly workingDir: string | undefined;
  readonly mounts: readonly ServiceMount[];
  /** Its `network_mode`, such as `host`; empty if it has networks of its own. */
  readonly networkMode: string;
  readonly networks: readonly ServiceNetwork[];
  /** The names by which the others on its networks find it. */
  readonly hostnames: readonly string[];
  /** The services that it knows through `links`, by the names that it has for them. */
  readonly links: ReadonlyMap<string, string>;
  readonly extraHosts: ReadonlyMap<string, string>;
  readonly ports: readonly ServicePort[];
  /** Empty if it starts whichever profiles are active. */
  readonly profiles: readonly string[];
  readonly dependsOn: ReadonlyMap<string, ServiceDependency>;
  /** How many containers a plain `up` starts. */
  readonly scale: number;
  /** As written: services, whose mounts are among its own, and `container:NAME`, whose mounts no file tells. */
  readonly volumesFrom: readonly string[];
  /** The resolved value of each of the service's keys, as JSON, to tell whether an edit has changed it. */
  readonly resolvedValues: ReadonlyMap<string, string>;
}
