import { type CallResult, type MessageToHost, type PageCall, WORKING_INTERVAL_MS } from '../../src/protocol';

/** How many reports of a call's progress may be missed in a row before the page says so. */
const MAX_MISSED_REPORTS = 3;

export type OnSilence = (isSilent: boolean) => void;

interface WaitingCall {
  readonly resolve: (result: CallResult) => void;
  readonly timer: ReturnType<typeof setInterval>;
  readonly onSilence: OnSilence | undefined;
  missedReports: number;
}

/** Calls to the extension. Silence is no failure: a stalled editor may still be doing the work. */
export class HostCalls {
  private readonly waiting = new Map<number, WaitingCall>();
  private lastId = 0;

  constructor(private readonly post: (message: MessageToHost) => void) {}

  ask(call: PageCall, onSilence?: OnSilence): Promise<CallResult> {
    const id = ++this.lastId;
    return new Promise((resolve) => {
      // Counts missed reports instead of measuring time: after an hour of sleep, the machine has missed only one.
      const timer = setInterval(() => this.countSilence(id), WORKING_INTERVAL_MS);
      this.waiting.set(id, { resolve, timer, onSilence, missedReports: 0 });
      this.post({ kind: 'call', id, call });
    });
  }

  /** The extension is still working on a call. */
  keepWaiting(id: number): void {
    const waiting = this.waiting.get(id);
    if (!waiting) return;
    if (waiting.missedReports >= MAX_MISSED_REPORTS) waiting.onSilence?.(false);
    waiting.missedReports = 0;
  }

  /** Resolves a call with the extension's reply; ignored if the call is unknown. */
  resolveCall(id: number, result: CallResult): void {
    const waiting = this.waiting.get(id);
    if (!waiting) return;
    clearInterval(waiting.timer);
    this.waiting.delete(id);
    waiting.resolve(result);
  }

  private countSilence(id: number): void {
    const waiting = this.waiting.get(id);
    if (waiting && ++waiting.missedReports === MAX_MISSED_REPORTS) waiting.onSilence?.(true);
  }
}
