import type { FilePosition } from '../file-location';
import type { Text } from '../text';

/**
 * The predicted state of a topology after `docker compose down` and `up`, and the changes to its files that would
 * improve it.
 */
export interface NextStartPrediction {
  /** The Compose files that the containers' labels name. */
  readonly files: readonly string[];
  /** False if they could not be read, so that nothing is known. */
  readonly wereFilesRead: boolean;
  /** The nodes whose settings those files decide. */
  readonly predictedNodeIds: readonly string[];
  /** Who would be master, whom the sentinels would monitor, and what would be kept. */
  readonly outlook: readonly Text[];
  /** The part of the outlook that asks for options of `up`, which even a short result has to show. */
  readonly neededUpOptions?: readonly Text[];
  readonly problems: readonly NextStartProblem[];
  readonly notChecked: readonly Text[];
  /** Why the files were not read, or are left alone. */
  readonly obstacle: Text | undefined;
  /** The place in a file at which reading stopped, if that is the obstacle. */
  readonly obstaclePosition?: FilePosition;
  readonly patch: ComposePatch | undefined;
  /** Each change in words, those of the patch included. */
  readonly edits: readonly Text[];
}

/** A `NextStartPrediction` for display, without the content of any file. */
export interface NextStartSummary
  extends Pick<NextStartPrediction, 'wereFilesRead' | 'outlook' | 'problems' | 'notChecked' | 'obstacle'> {
  readonly hasPatch: boolean;
}

export function summarizeNextStart(start: NextStartPrediction): NextStartSummary {
  const { wereFilesRead: isRead, outlook, problems, notChecked, obstacle, patch } = start;
  return { wereFilesRead: isRead, outlook, problems, notChecked, obstacle, hasPatch: patch !== undefined };
}

export interface NextStartProblem {
  readonly rule: string;
  readonly what: Text;
  readonly losesData: boolean;
  /** The lines that cause it. */
  readonly filePositions: readonly (FilePosition & Pick<PatchedFile, 'name'>)[];
  readonly nodeIds: readonly string[];
  /** The present findings that have the same cause. */
  readonly findingIds: readonly string[];
  readonly isPatched: boolean;
  /** Set if no patch would be tried for it, for example because a replica would lose its own keys. */
  readonly needsManualFix?: boolean;
  /** What the patch does about it: each edit in words. */
  readonly edits?: readonly Text[] | undefined;
  /** What the user has to do, unless the patch does it. */
  readonly manualSteps: readonly Text[];
}

export interface ComposePatch {
  /** The project's folder, to which the names in the diff are relative. */
  readonly folder: string;
  readonly patchedFiles: readonly PatchedFile[];
  /** A unified diff, without passwords. */
  readonly diff: string;
  /** The next start from the patched files. */
  readonly nextStartAfterPatch: Pick<NextStartPrediction, 'outlook' | 'problems' | 'notChecked'>;
  /** What would keep each data node's keys, once the patch is applied. */
  readonly dataRetention: readonly DataRetention[];
  /** The results of checking the patch with Compose and the engine. Every patch that is offered has them. */
  readonly review?: PatchReview | undefined;
  /** The servers whose data is backed up before it is applied. Every patch that is offered has them. */
  readonly serversToBackUp?: readonly ServerToBackUp[];
  /** Set once it is applied: a sentence for each backup that was made first, or that the user has done without. */
  readonly backupRemarks?: readonly Text[];
}

export interface PatchReview {
  /** Whether Compose has checked the patched files. A patch that fails that check is not offered. */
  readonly isCheckedByCompose: boolean;
  /** The other files that Compose reads, as they were then. Contains secrets. */
  readonly otherInputFiles: readonly Pick<PatchedFile, 'path' | 'before'>[];
  /** One for each project in which a container has to change. */
  readonly rolloutSteps: readonly PatchRolloutStep[];
}

/** The gentlest way to make a patch take effect. */
export interface PatchRolloutStep {
  /** Where the commands are to be run, one after the other. */
  readonly folder: string;
  readonly commands: readonly string[];
  /** The services that would come back without keys that no master gives them again. */
  readonly emptiedServices: readonly string[];
  /** Whether replicas that would have kept their keys would then lose them too. */
  readonly emptiesReplicasToo: boolean;
  /** The data nodes that do not answer, and whose saved data would be deleted with their containers. */
  readonly nodesAtRiskOfDataLoss: readonly string[];
  /** The masters that would be down for a moment, and that a failover could replace. */
  readonly interruptedMasters: readonly string[];
  /** Whether there are keys, and all are known to stay. */
  readonly keepsKeys: boolean;
}

/** What would carry a data node's keys into a new container. */
export interface DataRetention {
  readonly project: string;
  readonly service: string;
  readonly isMaster: boolean;
  readonly keys: number;
  /** `up` hands an anonymous volume on to the new container, but not after `down`. */
  readonly keptBy: 'mount' | 'anonymousVolume' | 'container' | 'nothing';
}

/** Contains secrets. */
export interface PatchedFile {
  readonly path: string;
  /** The file's path relative to the project's folder. */
  readonly name: string;
  readonly before: string;
  readonly after: string;
}

export interface ServerToBackUp {
  readonly project: { readonly name: string; readonly folder: string };
  readonly service: string;
  /** The images that could load its files, the best first. */
  readonly images: readonly string[];
  /** Its `loadmodule` lines. */
  readonly modules: readonly (readonly [string, ...string[]])[];
  /** Where it saves, before and after the edit. */
  readonly folders: readonly DataFolder[];
  /** Set if, going by the files, it saves all its keys when it stops, loads them in its next container, and stays a master. */
  readonly reloadsFrom?: 'aof' | 'rdb' | undefined;
}

/** With the paths that a container sees. */
export interface DataFolder {
  readonly snapshotFile: string;
  readonly appendOnlyManifest: string;
  /** The possible data files that would outlast `down`. */
  readonly kept: readonly PersistentDataFile[];
}

export interface PersistentDataFile {
  readonly path: string;
  readonly mount: {
    readonly kind: 'bind' | 'volume' | 'fresh';
    readonly source: string;
    readonly target: string;
  };
}
