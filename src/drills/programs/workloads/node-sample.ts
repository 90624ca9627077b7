import type { ClientListEntry, CommandCount } from '../../../core/model/parse/client-list';
import type { ForwardedCommand } from '../../forwarder/exchange';

/** A command that MONITOR has shown, with the address of its connection. */
export interface ExecutedCommand {
  readonly command: ForwardedCommand;
  readonly clientAddress: string;
  readonly database: number;
}

/** The clients and counters of one data node at one moment. */
export interface NodeSample {
  /** Name of the node. */
  readonly node: string;
  /** When the node was asked and when it answered, ms since 1970. */
  readonly requestedAt: number;
  readonly at: number;
  readonly isMaster: boolean;
  /** The replication id, which a master and its replicas share. */
  readonly replicationId: string;
  readonly clients: readonly ClientListEntry[];
  /** The commands that can wait for data, once a node has been asked for them. */
  readonly blockingCommands?: ReadonlySet<string> | undefined;
  readonly commandStats: ReadonlyMap<string, CommandCount>;
  /** How often the node has refused commands so far, by code. */
  readonly refusalCountByCode: ReadonlyMap<string, number>;
  /** How often the node has returned any other error so far, by code. */
  readonly errorCountByCode?: ReadonlyMap<string, number>;
  /** The commands that the node has executed since the last sample; undefined if they are not recorded. */
  readonly monitoredCommands?: readonly ExecutedCommand[] | undefined;
  /** How many reads have found no key so far. */
  readonly keyspaceMisses?: number;
  /** The addresses of the connections that call scripts which the node lacks; undefined if it does not show that. */
  readonly missingScriptCallers: ReadonlySet<string> | undefined;
}

/** Shorter breaks between two samples mean nothing: samples are up to this far apart on a busy machine. */
export const SAMPLE_GAP_TOLERANCE_MS = 600;

/** Commands with which libraries set up and check connections. They are no sign that a program works. */
export const isSetupOrHealthCommand = (command: string): boolean =>
  /^(?:NULL|hello|auth|ping|echo|select|info|role|command|readonly|quit|reset|client|config|cluster|acl|memory|latency|slowlog|module)(?:\||$)/.test(
    command,
  );

/** The growth of a node's counters between two samples. */
export interface CounterDelta {
  readonly hasRestarted: boolean;
  readonly commands: ReadonlyMap<string, CommandCount>;
  /** Only the codes that occurred. */
  readonly refusalCountByCode: ReadonlyMap<string, number>;
  readonly keyspaceMisses: number;
  readonly errorCountByCode: ReadonlyMap<string, number>;
}

export function counterDeltaBetween(previousSample: NodeSample, sample: NodeSample): CounterDelta {
  // Each sample sends INFO, so its count only falls if the node has restarted and counts anew.
  const infoCallCount = ({ commandStats: commands }: NodeSample): number =>
    commands.get('info')?.executed ?? 0;
  const baseSample = infoCallCount(sample) < infoCallCount(previousSample) ? undefined : previousSample;
  const increaseOf = (current: number, previous = 0): number =>
    current >= previous ? current - previous : current;
  const increasesByCode = (counterName: 'refusalCountByCode' | 'errorCountByCode'): Map<string, number> =>
    new Map(
      [...(sample[counterName] ?? [])]
        .map(([code, count]) => [code, increaseOf(count, baseSample?.[counterName]?.get(code))] as const)
        .filter(([, times]) => times > 0),
    );
  return {
    hasRestarted: baseSample === undefined,
    commands: new Map(
      [...sample.commandStats].map(([name, { executed: done, refusedOrFailed: refused }]) => {
        const previousCount = baseSample?.commandStats.get(name);
        return [
          name,
          {
            executed: increaseOf(done, previousCount?.executed),
            refusedOrFailed: increaseOf(refused, previousCount?.refusedOrFailed),
          },
        ];
      }),
    ),
    refusalCountByCode: increasesByCode('refusalCountByCode'),
    keyspaceMisses: increaseOf(sample.keyspaceMisses ?? 0, baseSample?.keyspaceMisses),
    errorCountByCode: increasesByCode('errorCountByCode'),
  };
}
