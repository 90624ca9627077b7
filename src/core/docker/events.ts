import { setTimeout as sleep } from 'node:timers/promises';
import { LEASE_VOLUME } from '../locks/lease';
import { text } from '../model/text';
import { isRecord } from '../model/util/json';
import { keepListening } from '../wait';
import { type Engine, requestStream, TimedOut, within } from './engine';
import { LABEL } from './labels';
import { readNdjson } from './ndjson';
import { APPLIED_VOLUME } from './records/applied-records';
import { CHANGES_VOLUME } from './records/change-notes';
import { PARTITION_VOLUME } from './records/partition-records';
import { RESTORE_VOLUME } from './records/restore-records';

interface EventHandlers {
  onEvent(event: EngineEvent): void;
  /** Called after each (re)connect, and after other changes that `onEvent` does not report. List everything now. */
  onConnected(): void;
  /** Anyone has taken or renewed a lease. */
  onLease?(): void;
  /** The connection broke or could not be established. It is retried automatically. */
  onTrouble(error: unknown): void;
}

interface EventOptions {
  /** Also report containers that this extension did not create. */
  readonly foreign?: boolean;
  /** How often to ping the engine, and how soon it must reply, ms. */
  readonly pings?: Pings;
}

interface Pings {
  readonly everyMs: number;
  readonly withinMs: number;
}

/**
 * Generous: operations on the engine fail when its connections are dropped, and a busy machine takes seconds to reply.
 */
const PINGS: Pings = { everyMs: 10_000, withinMs: 20_000 };

/** How many events to remember, to recognize those that the engine repeats after a reconnect. */
const REMEMBERED = 64;

/**
 * Reports container and network events until disposed. A broken stream resumes where it stopped. The engine keeps only
 * its last 256 events for that, so the caller must still list everything in `onConnected`.
 */
export function watchEvents(
  engine: Engine,
  handlers: EventHandlers,
  options: EventOptions = {},
): { dispose(): void } {
  const ended = new AbortController();
  const away = new Set<Engine>();
  const watched = new Set<Engine>();
  const watchMember = (member: Engine): void => {
    if (watched.has(member)) return;
    watched.add(member);
    const onConnected = (): void => {
      away.delete(member);
      handlers.onConnected();
    };
    const onTrouble = (error: unknown): void => {
      const isNews = !away.has(member);
      away.add(member);
      if (away.size === engine.members.length) handlers.onTrouble(error);
      // The other machines of a Swarm go on, and the list shows which one does not respond.
      else if (isNews) handlers.onConnected();
    };
    void watchForSilence(member, options.pings ?? PINGS, ended.signal);
    void followEvents(member, { ...handlers, onConnected, onTrouble }, options, ended.signal);
  };
  engine.members.forEach(watchMember);
  const unsubscribe = engine.onMachinesChange(() => {
    engine.members.forEach(watchMember);
    handlers.onConnected();
  });
  return {
    dispose: () => {
      unsubscribe();
      ended.abort();
    },
  };
}

/** Reports the events of a single engine until the signal is aborted. */
function followEvents(
  engine: Engine,
  handlers: EventHandlers,
  { foreign }: EventOptions,
  signal: AbortSignal,
): Promise<void> {
  let since: number | undefined;
  const seen: string[] = [];
  const take = (line: unknown): void => {
    // A topology's spec, settings or data is being changed, which need not touch any container.
    if (isNewVolume(line, APPLIED_VOLUME, RESTORE_VOLUME, CHANGES_VOLUME)) handlers.onConnected();
    if (isAboutVolume(line, PARTITION_VOLUME)) handlers.onConnected();
    if (isNewVolume(line, LEASE_VOLUME)) handlers.onLease?.();
    const read = readEngineEvent(line);
    if (!read) return;
    const { event, kind, seconds, key } = read;
    // In seconds with a fraction, as the engine expects for `since`. That bound is inclusive, so recent events are
    // remembered.
    since = seconds;
    if (seen.includes(key)) return;
    seen.push(key);
    if (seen.length > REMEMBERED) seen.shift();
    if (kind === 'network' || foreign || event.topology !== undefined)
      handlers.onEvent({ ...event, at: engine.onOurClock(event.at), time: event.at });
  };
  /** Returns when the engine ends the stream, as Docker Desktop may when idle. The next attempt shows whether it is gone. */
  const listen = async (onConnected: () => void): Promise<void> => {
    const what = text('The Docker engine "{0}" stopped sending events', engine.name);
    const filters = { type: [...TYPES], event: [...ACTIONS] };
    const open = (abortSignal: AbortSignal): Promise<NodeJS.ReadableStream> =>
      engine.docker.getEvents({ filters, ...(since === undefined ? {} : { since }), abortSignal });
    const stream = await requestStream(engine, what, open, { signal });
    onConnected();
    handlers.onConnected();
    try {
      for await (const line of readNdjson(stream)) take(line);
    } catch (error) {
      throw await engine.failure(what, error);
    }
  };
  return keepListening(listen, handlers.onTrouble, signal);
}

/**
 * A quiet engine sends no events, but neither does a connection that broke unnoticed. So the engine is pinged. If it
 * does not reply, all connections to it are closed, and their users reconnect.
 */
async function watchForSilence(engine: Engine, pings: Pings, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await sleep(pings.everyMs, undefined, { signal }).catch(() => {});
    try {
      await within(pings.withinMs, signal, (abortSignal) => engine.ping(abortSignal));
    } catch (error) {
      // Errors other than silence also reach the event stream.
      if (error instanceof TimedOut) engine.connections.abandon(error);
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
  /** The same on the clock of the engine, which is also that of its servers. */
  readonly time?: number;
}

const isNewVolume = (line: unknown, ...prefixes: string[]): boolean =>
  isRecord(line) && line.Action === 'create' && isAboutVolume(line, ...prefixes);

function isAboutVolume(line: unknown, ...prefixes: string[]): boolean {
  if (!isRecord(line) || line.Type !== 'volume') return false;
  // Docker has the volume's name in the actor's id, Podman in its attributes.
  return prefixes.some((name) => JSON.stringify(line.Actor ?? '').includes(name));
}

const TYPES = ['container', 'network', 'volume'] as const;

/** The events to subscribe to. Excludes the execs of health checks, which make up most events. */
const ACTIONS = [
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
const IN_DOCKERS_WORDS: Readonly<Record<string, string>> = { died: 'die', remove: 'destroy' };

interface ReadEvent {
  readonly event: EngineEvent;
  readonly kind: 'container' | 'network';
  /** Seconds since 1970, with a fraction. */
  readonly seconds: number;
  /** Identical if the same event is reported twice. */
  readonly key: string;
}

/** Reads a message from the event stream, or returns undefined for unknown ones. Never throws. */
export function readEngineEvent(line: unknown): ReadEvent | undefined {
  if (!isRecord(line)) return undefined;
  const actor = isRecord(line.Actor) ? line.Actor : {};
  const attributes = isRecord(actor.Attributes) ? actor.Attributes : {};
  const { Type: kind, Action: said, timeNano } = line;
  if ((kind !== 'container' && kind !== 'network') || typeof said !== 'string') return undefined;
  const action = kind === 'container' ? (IN_DOCKERS_WORDS[said] ?? said) : said;
  const containerId = kind === 'container' ? actor.ID : attributes.container;
  const nano = typeof timeNano === 'number' ? timeNano : Number(line.time) * 1e9;
  if (typeof containerId !== 'string' || !containerId || !Number.isFinite(nano)) return undefined;
  const exitCode = Number(attributes.exitCode);
  const { [LABEL.topology]: topology, [LABEL.node]: node } = attributes;
  return {
    kind,
    seconds: nano / 1e9,
    key: `${nano} ${action} ${containerId}`,
    event: {
      action: kind === 'network' ? `network ${action}` : action,
      containerId,
      containerName: kind === 'container' && typeof attributes.name === 'string' ? attributes.name : '',
      ...(typeof topology === 'string' && topology && { topology }),
      ...(typeof node === 'string' && node && { node }),
      ...(action === 'die' && Number.isInteger(exitCode) ? { exitCode } : {}),
      at: nano / 1e6,
    },
  };
}
