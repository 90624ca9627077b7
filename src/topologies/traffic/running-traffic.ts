/** A sender of sample traffic in this process. Kept apart from traffic.ts, which is loaded on first use. */
interface Sender {
  /** Resolves when it has ended. Failures are reported to whoever started it. */
  stop(data: 'keep' | 'remove'): Promise<void>;
}

/** By topology id. */
export const senders = new Map<string, Sender>();

/** Stops the sample traffic of this process and removes its keys. Call before the process ends. */
export async function endAllTraffic(): Promise<void> {
  await Promise.all([...senders.values()].map((sender) => sender.stop('remove')));
}
