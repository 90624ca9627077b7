import type { ServerResponse } from 'node:http';

export interface EventMessage {
  readonly Type: 'container' | 'network' | 'volume';
  readonly Action: string;
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
  readonly scope: 'local';
  readonly time: number;
  readonly timeNano: number;
}

/** Number of events kept for clients that reconnect; Docker keeps as many. */
const MAX_RECENT_EVENTS = 256;

/** Sends events to listeners in the order in which they happened. */
export class EventBus {
  readonly #recentEvents: EventMessage[] = [];
  readonly #listeners = new Set<(message: EventMessage) => void>();
  #lastTimeNano = 0;

  emit(Type: EventMessage['Type'], Action: string, ID: string, Attributes: Record<string, string>): void {
    // The clock has milliseconds only, so two events could have the same time. A client asking for events since the
    // first would then receive both again.
    this.#lastTimeNano = Math.max(this.#lastTimeNano + 1000, Date.now() * 1e6);
    const time = Math.floor(this.#lastTimeNano / 1e9);
    const message: EventMessage = {
      Type,
      Action,
      Actor: { ID, Attributes },
      scope: 'local',
      time,
      timeNano: this.#lastTimeNano,
    };
    this.#recentEvents.push(message);
    if (this.#recentEvents.length > MAX_RECENT_EVENTS) this.#recentEvents.shift();
    for (const listener of this.#listeners) listener(message);
  }

  /**
   * Sends events to a client until it disconnects. @param since seconds with a fraction; earlier events are left out
   */
  stream(response: ServerResponse, since: string | null, filters: Record<string, string[]>): void {
    const sendEvent = (message: EventMessage): void => {
      const { type = [message.Type], event = [message.Action] } = filters;
      if (type.includes(message.Type) && event.includes(message.Action))
        response.write(`${JSON.stringify(message)}\n`);
    };
    response.writeHead(200, { 'Content-Type': 'application/json' }).flushHeaders();
    // 500 ns of tolerance: `since` is a floating-point number of seconds and loses that much precision.
    if (since)
      this.#recentEvents.filter(({ timeNano }) => timeNano >= Number(since) * 1e9 - 500).forEach(sendEvent);
    this.#listeners.add(sendEvent);
    response.once('close', () => this.#listeners.delete(sendEvent));
  }
}
