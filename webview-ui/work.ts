import type { CallResult, CommandCall, PageCall } from '../src/protocol';

/** The latest action on a node, the topology or a report, while it is running or if it failed. */
export type RunningAction =
  | { readonly kind: 'running'; readonly action: CommandCall['action'] }
  | {
      readonly kind: 'failed';
      readonly action: CommandCall['action'];
      readonly message: string;
      readonly remedies: readonly { readonly title: string; readonly run: () => void }[];
    };

/** Actions that take no lock, so they need not wait for others. */
const UNLOCKED: ReadonlySet<CommandCall['action']> = new Set([
  'copyDiagnosis',
  'copyConnectionCode',
  'copyAddress',
  'openCli',
  'showLogs',
  'howBuilt',
  'startTraffic',
  'chooseTraffic',
  'removeTraffic',
]);

/** Tracks one action for each node, one for the topology and one for reports. */
export class RunningActions {
  private readonly actions = new Map<string, RunningAction>();

  constructor(
    private readonly ask: (call: PageCall) => Promise<CallResult>,
    private readonly changed: () => void,
  ) {}

  /** @param whose a node's id, 'report' for reports, or empty for the topology */
  of(whose = ''): RunningAction | undefined {
    return this.actions.get(whose);
  }

  async start(call: CommandCall): Promise<void> {
    const key = call.name === 'node' ? call.node : call.name === 'report' ? 'report' : '';
    const isFree = this.actions.get(key)?.kind !== 'running';
    if (!isFree && !UNLOCKED.has(call.action)) return;
    if (isFree) this.actions.set(key, { kind: 'running', action: call.action });
    this.changed();
    const result = await this.ask(call);
    if (!result.ok) {
      const remedies = (result.remedies ?? []).map(({ id, title }) => ({
        title,
        run: () => this.remedy(key, id),
      }));
      const message = String(result.message);
      this.actions.set(key, { kind: 'failed', action: call.action, message, remedies });
    } else if (isFree) this.actions.delete(key);
    this.changed();
  }

  /** Runs a remedy of a failed action, which is then no longer shown. */
  private remedy(key: string, id: number): void {
    this.actions.delete(key);
    this.changed();
    void this.ask({ name: 'remedy', id });
  }
}
