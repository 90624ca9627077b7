import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { Cancelled, errorMessage, Failure } from '../../src/core/model/failure';
import type { Log } from '../../src/core/model/log';
import { render } from '../../src/core/model/text';
import { createEngineMonitor, createHeadlessApplication } from '../../src/features';
import { randomNumbers } from '../lab/random';
import { OPERATIONS } from './operations';
import type { OperationKind } from './plan-round';

/** What a window is asked for. */
export type Order =
  | {
      readonly kind: 'operate';
      readonly operation: OperationKind;
      readonly topologyId: string;
      readonly seed: number;
    }
  | { readonly kind: 'cancel' };

/** How an operation ended. `defect`: neither done nor refused in words for a user. */
export type Outcome = 'done' | 'refused' | 'cancelled' | 'defect';

/** What it tells meanwhile. */
export type WindowMessage =
  | { readonly kind: 'ready' }
  | { readonly kind: 'step' | 'chose' | 'log'; readonly words: string }
  /** The nodes whose data goes with the operation. */
  | { readonly kind: 'takes'; readonly nodes: readonly string[] }
  | { readonly kind: 'ended'; readonly outcome: Outcome; readonly words: string };

const tell = (told: WindowMessage): void => void process.send?.(told);

const note = (words: string) => tell({ kind: 'log', words });
const log: Log = { trace() {}, debug() {}, info: note, warn: note, error: note };

const monitor = createEngineMonitor({
  endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
  log,
});
const app = createHeadlessApplication(monitor, 'a window of the search', '1.1.0');
let cancel = new AbortController();

async function operate({ operation, topologyId, seed }: Extract<Order, { kind: 'operate' }>): Promise<void> {
  cancel = new AbortController();
  await monitor.relistTopologies();
  const topology = await monitor.queryNodes(topologyId);
  if (!topology) throw new Error('there is no such topology');
  const window = {
    app,
    operation: {
      signal: cancel.signal,
      reportStep: (what: Parameters<typeof render>[0]) => tell({ kind: 'step', words: render(what) }),
    },
    random: randomNumbers(seed),
    chose: (words: string) => tell({ kind: 'chose', words }),
    takes: (nodes: readonly { readonly id: string }[]) =>
      tell({ kind: 'takes', nodes: nodes.map(({ id }) => id) }),
  };
  const words = await OPERATIONS[operation](window, topology);
  tell({ kind: 'ended', outcome: 'done', words: words ?? '' });
}

function ended(error: unknown): WindowMessage {
  if (error instanceof Cancelled) return { kind: 'ended', outcome: 'cancelled', words: '' };
  if (error instanceof Failure) return { kind: 'ended', outcome: 'refused', words: errorMessage(error) };
  const words = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { kind: 'ended', outcome: 'defect', words };
}

process.on('message', (order: Order) => {
  if (order.kind === 'cancel') cancel.abort();
  else operate(order).catch((error: unknown) => tell(ended(error)));
});
// Whoever wanted something of us is gone.
process.on('disconnect', () => process.exit());
tell({ kind: 'ready' });
