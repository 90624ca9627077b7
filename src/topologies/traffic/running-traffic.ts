/** A sender of sample traffic in this process. Kept apart from traffic.ts, which is loaded on first use. */
interface TrafficSender {
  /** Resolves when the sender has ended. Failures are reported to the caller that started it. */
  stop(sampleData: 'keep' | 'remove'): Promise<void>;
}

/** By topology id. */
export const trafficSenders = new Map<string, TrafficSender>();

/** Stops the sample traffic of this process and removes its keys. Call before the process ends. */
export async function stopAllTrafficAndRemoveKeys(): Promise<void> {
  await Promise.all([...trafficSenders.values()].map((sender) => sender.stop('remove')));
}
