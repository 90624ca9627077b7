import type { PageCall, PageCallResult, PageCommandCall } from '../../src/protocol';
import type { UnresponsiveListener } from './extension-calls';

/** The latest action on a node, the topology or a report, while it is running or if it failed. */
export type RunningAction =
  | {
      readonly kind: 'running';
      readonly action: PageCommandCall['action'];
      readonly isExtensionUnresponsive?: boolean;
      /** Whether the editor is waiting for the user, who may not have agreed to the action yet. */
      readonly isAsking?: boolean;
    }
  | {
      readonly kind: 'failed';
      readonly action: PageCommandCall['action'];
      readonly message: string;
      /** Identifies the report that was open when the action began. */
      readonly reportTime: number | undefined;
      readonly dismiss: () => void;
      readonly remedies: readonly { readonly title: string; readonly run: () => void }[];
    };

/** Actions that take no lock, so they need not wait for others. */
const LOCK_FREE_ACTIONS: ReadonlySet<PageCommandCall['action']> = new Set([
  'copyDiagnosis',
  'copyConnectionCode',
  'copyAddress',
  'copyPassword',
  'openCli',
  'showLogs',
  'showLostWrites',
  'startTraffic',
  'chooseTraffic',
  'removeTraffic',
]);

/** How long a failure is shown at most, ms. Its notification and the log keep it. */
const FAILURE_DISPLAY_DURATION_MS = 120_000;

/** Tracks one action for each node, one for the topology and one for reports. */
export class RunningActions {
  private readonly actionsByOwner = new Map<string, RunningAction>();
  private isAsking = false;

  constructor(
    private readonly callHost: (
      call: PageCall,
      onUnresponsive?: UnresponsiveListener,
    ) => Promise<PageCallResult>,
    private readonly onChange: () => void,
  ) {}

  /**
   * @param owner a node's id, 'report' for reports, or empty for the topology
   * @param reportTime identifies the open report, on which a failure from elsewhere would read as its own
   */
  actionOf(owner = '', reportTime?: number): RunningAction | undefined {
    const action = this.actionsByOwner.get(owner);
    if (action?.kind === 'running') return { ...action, isAsking: this.isAsking };
    const hasFailedElsewhere =
      reportTime !== undefined && action?.kind === 'failed' && action.reportTime !== reportTime;
    return hasFailedElsewhere ? undefined : action;
  }

  setAsking(isAsking: boolean): void {
    this.isAsking = isAsking;
    this.onChange();
  }

  /** @param reportTime identifies the open report */
  async start(call: PageCommandCall, reportTime?: number): Promise<void> {
    const key = call.name === 'node' ? call.node : call.name === 'report' ? 'report' : '';
    const isOwnerIdle = this.actionsByOwner.get(key)?.kind !== 'running';
    if (!isOwnerIdle && !LOCK_FREE_ACTIONS.has(call.action)) return;
    if (isOwnerIdle) this.actionsByOwner.set(key, { kind: 'running', action: call.action });
    this.onChange();
    const result = await this.callHost(call, (isUnresponsive) => {
      if (isOwnerIdle)
        this.actionsByOwner.set(key, {
          kind: 'running',
          action: call.action,
          isExtensionUnresponsive: isUnresponsive,
        });
      this.onChange();
    });
    if (!result.ok) {
      const remedies = (result.remedies ?? []).map(({ id, title }) => ({
        title,
        run: () => this.runRemedy(key, id),
      }));
      const message = String(result.message);
      const close = (): void => {
        if (this.actionsByOwner.get(key) === failedAction) this.actionsByOwner.delete(key);
        this.onChange();
      };
      const failedAction: RunningAction = {
        kind: 'failed',
        action: call.action,
        message,
        reportTime,
        remedies,
        dismiss: close,
      };
      this.actionsByOwner.set(key, failedAction);
      setTimeout(close, FAILURE_DISPLAY_DURATION_MS);
    } else {
      if (isOwnerIdle) this.actionsByOwner.delete(key);
      this.forgetFailures();
    }
    this.onChange();
  }

  /** Call when something has succeeded, here or elsewhere. */
  forgetFailures(): void {
    for (const [key, { kind }] of this.actionsByOwner) if (kind === 'failed') this.actionsByOwner.delete(key);
  }

  /** Runs a remedy of a failed action, which is then no longer shown. */
  private runRemedy(key: string, id: number): void {
    this.actionsByOwner.delete(key);
    this.onChange();
    void this.callHost({ name: 'remedy', id });
  }
}
