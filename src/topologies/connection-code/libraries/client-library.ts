import type { Text } from '../../../core/model/text';
import type { FailureKind } from './failure-kinds';

/** Code for each shape in which a replica takes over. */
type CodeByShape = Readonly<Partial<Record<'sentinel' | 'cluster', string>>>;

/** A sentence about those lines of a library that contain this word. */
interface CodeRemark {
  readonly keyword: string;
  readonly text: Text;
}

/** One step of the advice for a program. */
export interface AdviceStep {
  /** The cause. Where there is no `how`, it also says what to do. */
  readonly why?: Text | undefined;
  /** What to do, and where the code goes. */
  readonly how?: Text | undefined;
  readonly line?: string | undefined;
  /** Set if the catalog may have code for it. */
  readonly failure?: FailureKind | undefined;
  /** Set if a short report can do without it. */
  readonly isDetail?: boolean;
}

/** What client libraries and frameworks have in common. */
export interface CatalogEntry {
  readonly title: string;
  /** How it introduces itself (`CLIENT SETINFO lib-name`). For a framework, how its client does, which may be not at all. */
  readonly libNamePattern: RegExp;
  /**
   * Where `reportsAs` is not enough to recognize it: patterns for its client name or command line, and for one of its
   * commands.
   */
  readonly extraPatterns?: { readonly name?: RegExp; readonly command?: RegExp };
  /** The tests in test/engine/drills/programs/catalog run each of these cures. Reports mark all other code as untested. */
  readonly tested?: {
    readonly version: string;
    readonly cures: readonly FailureKind[];
    /** Failures that it gets through with its default settings. */
    readonly survives?: readonly FailureKind[];
  };
}

/** The code with which programs that use a client library survive a failover. Advice and connection code both use it. */
export interface ClientLibrary extends CatalogEntry {
  /** The option that sets the client's name. */
  readonly name?: string;
  /** Makes it listen to the sentinels, or reload a cluster's slots regularly; none if it needs neither. */
  readonly leaveOldMaster: CodeByShape;
  /** Whether that code is enough for all its work, even for subscriptions and blocking commands. */
  readonly leaveCoversAllCommands?: boolean;
  /** The timeout for replies that it needs under sentinels and in a cluster. */
  readonly timeout?: string;
  /** The name of that option, if its default is short enough. Blocking commands are exempt from it. */
  readonly defaultTimeoutOption?: string;
  /** Set if that timeout fails a command, but keeps its connection. */
  readonly keepsConnectionOnTimeout?: boolean;
  readonly blocking?: {
    /** The timeout for a client whose blocking commands wait this long. */
    readonly timeout?: (waitSeconds: number) => string;
    /** If it has no such option: how long after the wait time it gives up. ms */
    readonly graceMs?: number;
    /** By command: how to let it wait for one second. */
    readonly shortWait?: Readonly<Record<string, string>>;
  };
  /** Makes a subscriber notice that its server has stopped answering, and subscribe again. */
  readonly subscription?: {
    readonly how: Text;
    readonly line?: string;
    /** Set if it needs the timeout of `endpoint` too. */
    readonly needsTimeout?: boolean;
    /** Set if it subscribes with the client that sends its commands, which shows whether that has a timeout. */
    readonly sharesClient?: boolean;
    /** Set if the code subscribes to plain channels: patterns and shard channels have methods of their own. */
    readonly isForChannels?: boolean;
  };
  /** Set if its runtime cannot set TCP_USER_TIMEOUT. */
  readonly lacksTcpTimeout?: boolean;
  /** How it leaves an old connection to an endpoint. */
  readonly endpoint?: {
    /** Options for one that is silent, and for one that gets READONLY. */
    readonly timeout?: string;
    readonly readOnly?: string;
    /** If no option is enough: what to do where the errors of commands are caught. */
    readonly onTimeout?: string;
    readonly onReadOnly?: string;
    /** Replaces the library's usual `reconnect`. */
    readonly reconnect?: string;
  };
  /** Where a line belongs, if not in the usual place for its failure. */
  readonly placements?: readonly CodeRemark[];
  readonly caveats?: readonly CodeRemark[];
  /** Further code that is needed by each line of advice that contains a given word. */
  readonly supplements?: readonly {
    readonly keyword: string;
    readonly how: Text;
    readonly line: (waitSeconds: number) => string;
  }[];
  /** How its options for an endpoint get past a library that creates the client, the easiest way first. */
  readonly indirectOptions?: readonly {
    /** The options that can take this form. */
    readonly optionPattern: RegExp;
    readonly how: Text;
    readonly line: (option: string) => string;
  }[];
  /** Creates a client that finds the current master. */
  readonly followMaster: CodeByShape;
  /** Calls a script on a server that may not have it. */
  readonly script?: string;
  /** Keeps it going when a connection breaks; none if it does so by default. */
  readonly reconnect?: string;
}

export const remarksForCode = (line: string, remarks: readonly CodeRemark[] = []): Text[] =>
  remarks.filter(({ keyword }) => line.includes(keyword)).map((remark) => remark.text);
