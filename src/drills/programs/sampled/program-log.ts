import type { ClientProgramIdentity } from '../../../core/model/observed/program-impact';
import { type ClientListEntry, isProgramClient } from '../../../core/model/parse/client-list';
import { getOrCreate } from '../../../core/model/util/collections';
import { programIdentityKey, programIdentityOf } from '../program-identity';
import { MasterReplacementTracker } from '../succession';
import {
  findServedConnectionGroups,
  type IndexedNodeSample,
  isClientActive,
  isConsumerClient,
  usualCommandRate,
} from '../workloads/connection-activity';
import {
  type CounterDelta,
  counterDeltaBetween,
  type NodeSample,
  SAMPLE_GAP_TOLERANCE_MS,
} from '../workloads/node-sample';
import { CommandStatsTrackers } from './command-stats-trackers';
import { type AttributedError, MAX_ERROR_INTERVAL_MS, RefusalAttributor } from './refusal-attributor';

/** A period without interruption in which a node served a part of a program. */
export interface ServedSpan {
  readonly node: string;
  /** The connections of a program fail in separate groups: its subscriptions, or else those with one name. */
  readonly connectionGroup: string;
  /** When a sample first showed the span; `from` is an estimate. */
  readonly firstSampledAt: number;
  readonly from: number;
  readonly to: number;
  /** Commands executed after `from`; undefined if the server does not count them for each connection. */
  readonly commandCount: number | undefined;
  /** The most connections that were in use at the same time. */
  readonly peakConnections: number;
  /** Set in a record that joins several, whose spans on one node may overlap. */
  readonly library?: string;
}

/** A period in which a node refused the commands of a program. */
export interface RefusedSpan extends Pick<ServedSpan, 'node' | 'firstSampledAt' | 'from' | 'to'> {
  readonly code: string;
  /** Refused commands of the node. Servers do not count them for each connection. */
  readonly refusalCount: number;
  /** The longest time between two refusals. */
  readonly longestGapMs: number;
  /**
   * `failing`: the program does not work, even if other commands of it are executed. `doubtful`: the same, unless the
   * errors are those of another program. `redirected`: it works as soon as any command is executed.
   */
  readonly kind: 'failing' | 'doubtful' | 'redirected';
}

export class ProgramRecord {
  /**
   * The periods in which the program sent commands that were executed, waited in one such as BLPOP, or was subscribed;
   * but not on a master that had been replaced. They are in the order of their start.
   */
  servedSpans: readonly ServedSpan[] = [];
  refusedSpans: readonly RefusedSpan[] = [];
  /** Its current connections by node. A node that does not respond has none. */
  readonly connectionCountByNode = new Map<string, number>();
  /** When each connection was first and last seen to wait for data. */
  readonly blockingPeriodByConnection = new Map<string, Pick<ServedSpan, 'from' | 'to'>>();
  /** Since when the nodes that the program used have responded without listing it, if they have. */
  disconnectedAt?: number | undefined;
  peakConnections = 0;
  /** Commands per second on each node since its connections there were opened, as of the first sample. */
  readonly baselineRateByNode = new Map<string, number>();
  /** The nodes that listed the program, but do not list client libraries. */
  readonly nodesWithoutLibraryInfo = new Set<string>();

  constructor(readonly program: ClientProgramIdentity) {}
}

/** The commands that a master executed between two samples, after it had been replaced. */
export interface StaleMasterCommands {
  readonly commands: CounterDelta['commands'];
  /** The programs that used the master. */
  readonly programs: readonly ClientProgramIdentity[];
}

/** The most periods kept for a program that works in bursts. */
const MAX_SPANS = 500;

interface LastSample extends IndexedNodeSample {
  readonly attributor: RefusalAttributor<ProgramRecord>;
}

/** Turns the samples of the nodes' clients, several a second, into the history of each program. */
export class SampledProgramLog {
  readonly masterReplacements: MasterReplacementTracker;
  readonly trackers = new CommandStatsTrackers();
  readonly #shardOf: (node: string) => number;
  readonly #programs = new Map<string, ProgramRecord>();
  readonly #lastSamples = new Map<string, LastSample>();

  /** Nodes that have not responded since the last sample. */
  readonly #unreachableNodes = new Set<string>();

  constructor(hasSentinels: boolean, shardOf: (node: string) => number = () => 0) {
    this.#shardOf = shardOf;
    this.masterReplacements = new MasterReplacementTracker(hasSentinels);
  }

  get records(): readonly ProgramRecord[] {
    return [...this.#programs.values()];
  }

  /** @returns the node's work since the last sample, if it did that as a master that had been replaced */
  addSample(sample: NodeSample): StaleMasterCommands | undefined {
    const { node, at, requestedAt, clients } = sample;
    const previousSample = this.#lastSamples.get(node);
    const wasUnreachable = this.#unreachableNodes.delete(node);
    const replacedAt = this.masterReplacements.isStaleMaster(node)
      ? this.masterReplacements.replacedAt(node)
      : undefined;
    this.masterReplacements.addSample(sample);
    const indexedSample: LastSample = {
      ...sample,
      clientsById: new Map(clients.map((client) => [client.id, client])),
      everServedClientIds: new Set(
        clients.map(({ id }) => id).filter((id) => previousSample?.everServedClientIds.has(id)),
      ),
      attributor: previousSample?.attributor ?? new RefusalAttributor(),
    };
    this.#lastSamples.set(node, indexedSample);
    const clientsByProgram = this.#updateConnections(sample);
    const activeClients = new Map(
      [...clientsByProgram]
        .map(([program, programClients]) => [program, programClients.filter(isClientActive)] as const)
        .filter(([, programClients]) => programClients.length > 0),
    );
    const delta = previousSample && counterDeltaBetween(previousSample, sample);
    if (replacedAt !== undefined && requestedAt >= replacedAt) {
      // Otherwise the counts include commands that the node executed in time, or has received from its new master.
      const isActiveAfterReplacement = sample.isMaster
        ? wasUnreachable || (previousSample?.requestedAt ?? 0) >= replacedAt
        : wasUnreachable && !delta?.hasRestarted;
      const programs = [...activeClients.keys()].map(({ program }) => program);
      return delta && isActiveAfterReplacement ? { commands: delta.commands, programs } : undefined;
    }
    if (previousSample && delta) {
      if (sample.isMaster && !previousSample.isMaster) this.trackers.recoveredAt = at;
      const clientsByProgramKey = new Map(
        [...clientsByProgram].map(([{ program }, programClients]) => [
          programIdentityKey(program),
          programClients,
        ]),
      );
      this.trackers.add(
        this.#shardOf(node),
        sample,
        delta,
        sample.isMaster && previousSample.isMaster,
        clientsByProgramKey,
      );
    }
    const errorsByProgram =
      previousSample && delta && indexedSample.attributor.add(previousSample, sample, delta, activeClients);
    // Whatever began since the last sample did so half way between the two, on average.
    const from = at - Math.min(at - (previousSample?.at ?? at), SAMPLE_GAP_TOLERANCE_MS) / 2;
    // A late sample is no sign of a break. But if the node did not respond in between, it served nobody.
    const continuousSince = wasUnreachable ? undefined : previousSample?.at;
    for (const [program, programClients] of clientsByProgram) {
      if (!previousSample) program.baselineRateByNode.set(node, usualCommandRate(programClients, sample));
      for (const { id } of programClients.filter((client) => isConsumerClient(client, sample))) {
        const key = `${node} ${id}`;
        program.blockingPeriodByConnection.set(key, {
          from: program.blockingPeriodByConnection.get(key)?.from ?? at,
          to: at,
        });
      }
      const { parts, isRefused } = findServedConnectionGroups(
        programClients,
        indexedSample,
        previousSample,
        delta,
      );
      for (const [part, counts] of parts)
        program.servedSpans = extendSpans(
          program.servedSpans,
          { node, connectionGroup: part, firstSampledAt: at, from, to: at, ...counts },
          continuousSince,
        );
      const attributedErrors = errorsByProgram?.get(program) ?? [];
      if (previousSample && delta)
        program.refusedSpans = withRefusals(
          program.refusedSpans,
          previousSample,
          sample,
          delta,
          attributedErrors,
          isRefused,
        );
    }
    return undefined;
  }

  /** Notes that a node did not respond, so that its connections are of no use to any program. */
  markUnreachable(node: string): void {
    this.#unreachableNodes.add(node);
    this.masterReplacements.markUnreachable(node);
    for (const { connectionCountByNode: connections } of this.#programs.values()) connections.delete(node);
  }

  /** Drops the spans that ended before a time (ms since 1970), and programs that have not been seen since. */
  forgetBefore(cutoffAt: number): void {
    for (const [key, program] of this.#programs) {
      const endsAfterCutoff = ({ to }: { readonly to: number }) => to >= cutoffAt;
      program.servedSpans = program.servedSpans.filter(endsAfterCutoff);
      program.refusedSpans = program.refusedSpans.filter(endsAfterCutoff);
      for (const [id, period] of program.blockingPeriodByConnection)
        if (!endsAfterCutoff(period)) program.blockingPeriodByConnection.delete(id);
      if (program.servedSpans.length + program.connectionCountByNode.size === 0) this.#programs.delete(key);
    }
  }

  /** Updates who is connected to a node. @returns the connections of each program */
  #updateConnections({ node, at, clients }: NodeSample): Map<ProgramRecord, ClientListEntry[]> {
    const clientsByProgram = Map.groupBy(clients.filter(isProgramClient), (client) =>
      this.#getOrAddRecord(programIdentityOf(client)),
    );
    for (const [program, programClients] of clientsByProgram)
      if (programClients.some((client) => client.isLibraryUnknown)) program.nodesWithoutLibraryInfo.add(node);
    for (const program of this.#programs.values()) {
      const count = clientsByProgram.get(program)?.length;
      if (count !== undefined) {
        program.connectionCountByNode.set(node, count);
        program.disconnectedAt = undefined;
      } else if (program.connectionCountByNode.delete(node) && program.connectionCountByNode.size === 0)
        program.disconnectedAt = at;
      const totalConnections = [...program.connectionCountByNode.values()].reduce((sum, one) => sum + one, 0);
      program.peakConnections = Math.max(program.peakConnections, totalConnections);
    }
    return clientsByProgram;
  }

  #getOrAddRecord(program: ClientProgramIdentity): ProgramRecord {
    return getOrCreate(this.#programs, programIdentityKey(program), () => new ProgramRecord(program));
  }
}

/**
 * Prolongs the last period of the same part on the same node if there was no break since, or begins another.
 * @param previousSampleAt undefined if the node did not respond since
 */
function extendSpans(
  spans: readonly ServedSpan[],
  newSpan: ServedSpan,
  previousSampleAt: number | undefined,
): ServedSpan[] {
  const lastIndex = spans.findLastIndex(
    ({ node, connectionGroup }) => node === newSpan.node && connectionGroup === newSpan.connectionGroup,
  );
  const last = spans[lastIndex];
  if (!last || (previousSampleAt ?? newSpan.from) - last.to > SAMPLE_GAP_TOLERANCE_MS)
    return [...spans, { ...newSpan, commandCount: newSpan.commandCount && 0 }].slice(-MAX_SPANS);
  const commands =
    last.commandCount === undefined || newSpan.commandCount === undefined
      ? undefined
      : last.commandCount + newSpan.commandCount;
  const connections = Math.max(last.peakConnections, newSpan.peakConnections);
  return spans.with(lastIndex, {
    ...last,
    to: newSpan.to,
    commandCount: commands,
    peakConnections: connections,
  });
}

/** @param isRefused whether a connection of the program sent a command that was refused, and none that was executed */
function withRefusals(
  spans: readonly RefusedSpan[],
  previousSample: NodeSample,
  { node, at }: NodeSample,
  { refusalCountByCode: refusals }: CounterDelta,
  attributedErrors: readonly AttributedError[],
  isRefused: boolean,
): readonly RefusedSpan[] {
  let updatedSpans = spans;
  for (const [code, times] of refusals) {
    const attributed = attributedErrors.find((one) => one.code === code);
    if (!attributed && (!isRefused || code === 'NOSCRIPT')) continue;
    const kind = attributed ? (attributed.mayBelongToOtherProgram ? 'doubtful' : 'failing') : 'redirected';
    const lastIndex = updatedSpans.findLastIndex(
      (span) => span.code === code && span.node === node && span.kind === kind,
    );
    const last = updatedSpans[lastIndex];
    updatedSpans =
      last && previousSample.at - last.to <= MAX_ERROR_INTERVAL_MS
        ? updatedSpans.with(lastIndex, {
            ...last,
            to: at,
            refusalCount: last.refusalCount + times,
            longestGapMs: Math.max(last.longestGapMs, at - last.to),
          })
        : [
            ...updatedSpans,
            {
              node,
              code,
              kind,
              firstSampledAt: at,
              from: attributed?.since ?? previousSample.at,
              to: at,
              refusalCount: times,
              longestGapMs: 0,
            },
          ];
  }
  return updatedSpans.length > MAX_SPANS ? updatedSpans.slice(-MAX_SPANS) : updatedSpans;
}
