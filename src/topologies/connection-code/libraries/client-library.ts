import type { Text } from '../../../core/model/text';
import type { ClientFailureKind } from './failure-kinds';

/** Code for each shape in which a replica takes over. */
type CodeByShape = Readonly<Partial<Record<'sentinel' | 'cluster', string>>>;

/** A sentence about each line of a library's code that contains the keyword. */
interface CodeRemark {
  readonly keyword: string;
  readonly text: Text;
}

/** One step of the advice for a program. */
export interface ClientAdviceStep {
  /** The cause. If there is no `how`, this also says what to do. */
  readonly why?: Text | undefined;
  /** What to do, and where the code goes. */
  readonly instruction?: Text | undefined;
  readonly line?: string | undefined;
  /** The kind of failure, if the catalog may have code for it. */
  readonly failureKind?: ClientFailureKind | undefined;
  /** Whether a short report can leave this step out. */
  readonly isDetail?: boolean;
}

/** The fields that client libraries and frameworks have in common. */
export interface ClientCatalogEntry {
  readonly title: string;
  /**
   * Matches the name that the library sets with `CLIENT SETINFO lib-name`. For a framework, it matches the name of its
   * client library, which may be empty.
   */
  readonly libNamePattern: RegExp;
  /**
   * Patterns for the client name or command line, and for one of its commands. They are used where `libNamePattern` is
   * not enough to recognize the library.
   */
  readonly extraPatterns?: { readonly name?: RegExp; readonly command?: RegExp };
  /**
   * The tests in test/engine/drills/programs/catalog run the code for each of the `failuresWithTestedCode`. Reports mark all
   * other code as untested.
   */
  readonly tested?: {
    readonly version: string;
    readonly failuresWithTestedCode: readonly ClientFailureKind[];
    /** Failures that it gets through with its default settings. */
    readonly failuresSurvivedByDefault?: readonly ClientFailureKind[];
  };
}

/** The code with which programs that use a client library survive a failover. Advice and connection code both use it. */
export interface ClientLibrary extends ClientCatalogEntry {
  readonly name?: string;
  /**
   * Code that makes the client listen to the sentinels, or reload a cluster's slots regularly. It is absent if the
   * client needs neither.
   */
  readonly leaveOldMasterCode: CodeByShape;
  /** Whether `leaveOldMasterCode` is enough even for subscriptions and blocking commands. */
  readonly leaveCodeCoversAllCommands?: boolean;
  /** The option for the reply timeout that the client needs under Sentinel and in a cluster. */
  readonly timeout?: string;
  /** The name of the timeout option, if its default is short enough. Blocking commands are exempt from it. */
  readonly defaultTimeoutOption?: string;
  /** Whether the timeout fails a command, but keeps its connection. */
  readonly keepsConnectionOnTimeout?: boolean;
  readonly blockingCommands?: {
    /** The timeout for a client whose blocking commands wait this long. */
    readonly timeout?: (waitSeconds: number) => string;
    /** How long after a command's wait time the client gives up, if it has no such option. */
    readonly graceMs?: number;
    /** Code that makes a blocking command wait for one second, by command name. */
    readonly oneSecondWaitCode?: Readonly<Record<string, string>>;
  };
  /** Makes a subscriber notice that its server has stopped answering, and subscribe again. */
  readonly resubscribeAdvice?: {
    readonly how: Text;
    readonly line?: string;
    /** Whether the subscriber also needs the timeout of `endpointReconnectCode`. */
    readonly needsTimeout?: boolean;
    /**
     * Whether the library subscribes with the client that sends its commands, so that those commands show whether it
     * has a timeout.
     */
    readonly sharesClient?: boolean;
    /** Set if the code subscribes to plain channels: patterns and shard channels have methods of their own. */
    readonly isForPlainChannels?: boolean;
  };
  /** Whether the library's runtime cannot set TCP_USER_TIMEOUT. */
  readonly lacksTcpTimeout?: boolean;
  /** Code that makes the client drop an old connection to an endpoint. */
  readonly endpointReconnectCode?: {
    /** The options for a connection that is silent, and for a connection that gets READONLY. */
    readonly timeout?: string;
    readonly readOnlyErrorOption?: string;
    /** Code for the place where command errors are caught, if no option is enough. */
    readonly timeoutHandlerCode?: string;
    readonly readOnlyHandlerCode?: string;
    /** Replaces the library's usual `reconnect`. */
    readonly reconnect?: string;
  };
  /** Where a line belongs, if not in the usual place for its failure. */
  readonly placementRemarks?: readonly CodeRemark[];
  readonly caveats?: readonly CodeRemark[];
  /** Further code that is needed by each line of advice that contains a given word. */
  readonly additionalCode?: readonly {
    readonly keyword: string;
    readonly how: Text;
    readonly line: (waitSeconds: number) => string;
  }[];
  /** Ways to pass the endpoint options through another library that creates the client, the easiest first. */
  readonly indirectOptions?: readonly {
    /** The options that can take this form. */
    readonly optionPattern: RegExp;
    readonly how: Text;
    readonly line: (option: string) => string;
  }[];
  /** Creates a client that finds the current master. */
  readonly followMasterCode: CodeByShape;
  /** Calls a script on a server that may not have it. */
  readonly runScriptCode?: string;
  /** Code that keeps the client running when a connection breaks. It is absent if the client does so by default. */
  readonly reconnect?: string;
}

export const remarksForCodeLine = (line: string, remarks: readonly CodeRemark[] = []): Text[] =>
  remarks.filter(({ keyword }) => line.includes(keyword)).map((remark) => remark.text);
