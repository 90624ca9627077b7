import { setTimeout as sleep } from 'node:timers/promises';
import { text } from '../model/text';
import { isRecord } from '../model/util/json';
import { LABEL, LEASE_VOLUME_PREFIX } from '../stored/labels';
import { listenWithReconnect } from '../wait';
import { type Engine, requestEngineStream, runWithTimeout, TimedOut } from './engine';
import { readNdjson } from './ndjson';
import { APPLIED_SPEC_VOLUME_PREFIX } from './records/applied-records';
import { CHANGE_NOTE_VOLUME_PREFIX } from './records/change-notes';
import { PARTITION_VOLUME_PREFIX } from './records/partition-records';
import { RESTORE_VOLUME_PREFIX } from './records/restore-records';

interface EngineEventHandlers {
  onEvent(event: EngineEvent): void;
  /** Called after each (re)connect, and after other changes that `onEvent` does not report. List everything now. */
  onConnected(): void;
  /** Anyone has taken or renewed a lease. */
  onLeaseVolumeCreated?(): void;
  /** The connection broke or could not be established. It is retried automatically. */
  onError(error: unknown): void;
}

interface EventOptions {
  /** Also report containers that this extension did not create. */
  readonly includeForeignContainers?: boolean;
  /** How often to ping the engine, and how soon it must reply, ms. */
  readonly pings?: PingOptions;
}

interface PingOptions {
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/**
 * Generous: operations on the engine fail when its connections are dropped, and a busy machine takes seconds to reply.
 */
const DEFAULT_PINGS: PingOptions = { intervalMs: 10_000, timeoutMs: 20_000 };

/** How many events to remember, to recognize those that the engine repeats after a reconnect. */
const MAX_RECENT_EVENTS = 64;

/**
 * Reports container and network events until disposed. A broken stream resumes where it stopped. The engine keeps only
 * its last 256 events for that, so the caller must still list everything in `onConnected`.
 */
export function watchEngineEvents(
  engine: Engine,
  handlers: EngineEventHandlers,
  options: EventOptions = {},
): { dispose(): void } {
  const abortController = new AbortController();
  const disconnectedMembers = new Set<Engine>();
  const watchedMembers = new Set<Engine>();
  const watchMember = (member: Engine): void => {
    if (watchedMembers.has(member)) return;
    watchedMembers.add(member);
    const onConnected = (): void => {
      disconnectedMembers.delete(member);
      handlers.onConnected();
    };
    const onError = (error: unknown): void => {
      const wasConnected = !disconnectedMembers.has(member);
      disconnectedMembers.add(member);
      if (disconnectedMembers.size === engine.memberEngines.length) handlers.onError(error);
      // The other machines of a Swarm go on, and the list shows which one does not respond.
      else if (wasConnected) handlers.onConnected();
    };
    void pingPeriodically(member, options.pings ?? DEFAULT_PINGS, abortController.signal);
    void followEvents(member, { ...handlers, onConnected, onError }, options, abortController.signal);
  };
  engine.memberEngines.forEach(watchMember);
  const unsubscribe = engine.onMachinesChange(() => {
    engine.memberEngines.forEach(watchMember);
    handlers.onConnected();
  });
  return {
    dispose: () => {
      unsubscribe();
      abortController.abort();
    },
  };
}

/** Reports the events of a single engine until the signal is aborted. */
function followEvents(
  engine: Engine,
  handlers: EngineEventHandlers,
  { includeForeignContainers }: EventOptions,
  signal: AbortSignal,
): Promise<void> {
  let since: number | undefined;
  const recentKeys: string[] = [];
  const onLine = (line: unknown): void => {
    // A topology's spec, settings or data is being changed, which need not touch any container.
    if (
      isVolumeCreateEvent(line, APPLIED_SPEC_VOLUME_PREFIX, RESTORE_VOLUME_PREFIX, CHANGE_NOTE_VOLUME_PREFIX)
    )
      handlers.onConnected();
    if (isEventOfVolume(line, PARTITION_VOLUME_PREFIX)) handlers.onConnected();
    if (isVolumeCreateEvent(line, LEASE_VOLUME_PREFIX)) handlers.onLeaseVolumeCreated?.();
    const parsed = parseEngineEvent(line);
    if (!parsed) return;
    const { event, kind, unixSeconds: seconds, deduplicationKey: key } = parsed;
    // In seconds with a fraction, as the engine expects for `since`. That bound is inclusive, so recent events are
    // remembered.
    since = seconds;
    if (recentKeys.includes(key)) return;
    recentKeys.push(key);
    if (recentKeys.length > MAX_RECENT_EVENTS) recentKeys.shift();
    if (kind === 'network' || includeForeignContainers || event.topology !== undefined)
      handlers.onEvent({ ...event, at: engine.toLocalTime(event.at), engineTime: event.at });
  };
  /** Returns when the engine ends the stream, as Docker Desktop may when idle. The next attempt shows whether it is gone. */
  const listen = async (onConnected: () => void): Promise<void> => {
    const what = text('The Docker engine "{0}" stopped sending events', engine.name);
    const filters = { type: [...EVENT_TYPES], event: [...EVENT_ACTIONS] };
    const open = (abortSignal: AbortSignal): Promise<NodeJS.ReadableStream> =>
      engine.docker.getEvents({ filters, ...(since === undefined ? {} : { since }), abortSignal });
    const stream = await requestEngineStream(engine, what, open, { signal });
    onConnected();
    handlers.onConnected();
    try {
      for await (const line of readNdjson(stream)) onLine(line);
    } catch (error) {
      throw await engine.toFailure(what, error);
    }
  };
  return listenWithReconnect(listen, handlers.onError, signal);
}

/**
 * A quiet engine sends no events, but neither does a connection that broke unnoticed. So the engine is pinged. If it
 * does not reply, all connections to it are closed, and their users reconnect.
 */
async function pingPeriodically(engine: Engine, pings: PingOptions, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await sleep(pings.intervalMs, undefined, { signal }).catch(() => {});
    try {
      await runWithTimeout(pings.timeoutMs, signal, (abortSignal) => engine.ping(abortSignal));
    } catch (error) {
      // Errors other than silence also reach the event stream.
      if (error instanceof TimedOut) engine.connections.closeAllConnections(error);
    }
  }
}

/** An event of a container, or of a container and a network. */
export interface EngineEvent {
  /** The engine's name for it: `start`, `die`, `pause` …; for networks, `network connect` and `network disconnect`. */
  readonly action: string;
  readonly containerId: string;
  /** Empty if the engine does not report it (network events). */
  readonly containerName: string;
  readonly topology?: string;
  readonly node?: string;
  readonly exitCode?: number;
  /** ms since 1970. If the engine is on another machine, it may be off by a second or two. */
  readonly at: number;
  /** The event's time on the clock of the engine, which is also that of its servers. */
  readonly engineTime?: number;
}

const isVolumeCreateEvent = (line: unknown, ...prefixes: string[]): boolean =>
  isRecord(line) && line.Action === 'create' && isEventOfVolume(line, ...prefixes);

function isEventOfVolume(line: unknown, ...prefixes: string[]): boolean {
  if (!isRecord(line) || line.Type !== 'volume') return false;
  // Docker has the volume's name in the actor's id, Podman in its attributes.
  return prefixes.some((name) => JSON.stringify(line.Actor ?? '').includes(name));
}

const EVENT_TYPES = ['container', 'network', 'volume'] as const;

/** The events to subscribe to. Excludes the execs of health checks, which make up most events. */
const EVENT_ACTIONS = [
  'create',
  'start',
  'die',
  'stop',
  'kill',
  'restart',
  'pause',
  'unpause',
  'oom',
  'rename',
  'destroy',
  'health_status',
  'connect',
  'disconnect',
  // Podman filters by its own names, and reports `died` under Docker's name.
  'died',
  'remove',
] as const;

/** Podman's event names and their Docker equivalents. */
const DOCKER_ACTION_NAMES: Readonly<Record<string, string>> = { died: 'die', remove: 'destroy' };

interface ParsedEvent {
  readonly event: EngineEvent;
  readonly kind: 'container' | 'network';
  /** Seconds since 1970, with a fraction. */
  readonly unixSeconds: number;
  /** Identical if the same event is reported twice. */
  readonly deduplicationKey: string;
}

/** Reads a message from the event stream, or returns undefined for unknown ones. Never throws. */
export function parseEngineEvent(line: unknown): ParsedEvent | undefined {
  if (!isRecord(line)) return undefined;
  const actor = isRecord(line.Actor) ? line.Actor : {};
  const attributes = isRecord(actor.Attributes) ? actor.Attributes : {};
  const { Type: kind, Action: rawAction, timeNano } = line;
  if ((kind !== 'container' && kind !== 'network') || typeof rawAction !== 'string') return undefined;
  const action = kind === 'container' ? (DOCKER_ACTION_NAMES[rawAction] ?? rawAction) : rawAction;
  const containerId = kind === 'container' ? actor.ID : attributes.container;
  const nanoseconds = typeof timeNano === 'number' ? timeNano : Number(line.time) * 1e9;
  if (typeof containerId !== 'string' || !containerId || !Number.isFinite(nanoseconds)) return undefined;
  const exitCode = Number(attributes.exitCode);
  const { [LABEL.topology]: topology, [LABEL.node]: node } = attributes;
  return {
    kind,
    unixSeconds: nanoseconds / 1e9,
    deduplicationKey: `${nanoseconds} ${action} ${containerId}`,
    event: {
      action: kind === 'network' ? `network ${action}` : action,
      containerId,
      containerName: kind === 'container' && typeof attributes.name === 'string' ? attributes.name : '',
      ...(typeof topology === 'string' && topology && { topology }),
      ...(typeof node === 'string' && node && { node }),
      ...(action === 'die' && Number.isInteger(exitCode) ? { exitCode } : {}),
      at: nanoseconds / 1e6,
    },
  };
}
