import {
  CALL_HEARTBEAT_INTERVAL_MS,
  type MessageToExtension,
  type PageCall,
  type PageCallResult,
} from '../../src/protocol';

/** How many heartbeats of a call (`working` messages) may be missed in a row before the page says so. */
const MAX_MISSED_HEARTBEATS = 3;

export type UnresponsiveListener = (isUnresponsive: boolean) => void;

interface PendingCall {
  readonly resolve: (result: PageCallResult) => void;
  readonly timer: ReturnType<typeof setInterval>;
  readonly onUnresponsive: UnresponsiveListener | undefined;
  missedHeartbeats: number;
}

/** Calls to the extension. Silence is no failure: a stalled editor may still be doing the work. */
export class ExtensionCalls {
  private readonly pendingCalls = new Map<number, PendingCall>();
  private lastId = 0;

  constructor(private readonly post: (message: MessageToExtension) => void) {}

  request(call: PageCall, onUnresponsive?: UnresponsiveListener): Promise<PageCallResult> {
    const id = ++this.lastId;
    return new Promise((resolve) => {
      // Counts missed heartbeats instead of measuring time: after an hour of sleep, the machine has missed only one.
      const timer = setInterval(() => this.countMissedHeartbeat(id), CALL_HEARTBEAT_INTERVAL_MS);
      this.pendingCalls.set(id, { resolve, timer, onUnresponsive, missedHeartbeats: 0 });
      this.post({ kind: 'call', id, call });
    });
  }

  /** The extension is still working on a call. */
  onHeartbeat(id: number): void {
    const pendingCall = this.pendingCalls.get(id);
    if (!pendingCall) return;
    if (pendingCall.missedHeartbeats >= MAX_MISSED_HEARTBEATS) pendingCall.onUnresponsive?.(false);
    pendingCall.missedHeartbeats = 0;
  }

  /** Resolves a call with the extension's reply; ignored if the call is unknown. */
  resolveCall(id: number, result: PageCallResult): void {
    const pendingCall = this.pendingCalls.get(id);
    if (!pendingCall) return;
    clearInterval(pendingCall.timer);
    this.pendingCalls.delete(id);
    pendingCall.resolve(result);
  }

  private countMissedHeartbeat(id: number): void {
    const pendingCall = this.pendingCalls.get(id);
    if (pendingCall && ++pendingCall.missedHeartbeats === MAX_MISSED_HEARTBEATS)
      pendingCall.onUnresponsive?.(true);
  }
}
