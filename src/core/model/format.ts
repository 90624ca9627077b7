/** "0 B", "1.2 KB", "93.6 MB" (1 KB = 1024 bytes, as Redis counts). */
export function formatBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  const units = ['KB', 'MB', 'GB', 'TB'];
  let value = bytes;
  let unit = -1;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${value < 100 ? value.toFixed(1) : value.toFixed(0)} ${units[unit]}`;
}

/** Created on first use: it loads locale data, which would slow down the activation. */
let countFormat: Intl.NumberFormat | undefined;

/** "1,000,000". */
export function formatCount(n: number): string {
  countFormat ??= new Intl.NumberFormat('en');
  return countFormat.format(n);
}

/** Formats milliseconds as "240 ms", "6.4 s", "3 min" or "2 h". */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  const seconds = ms / 1000;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 90) return `${Math.round(seconds)} s`;
  const minutes = seconds / 60;
  return minutes < 90 ? `${Math.round(minutes)} min` : `${Math.round(minutes / 60)} h`;
}

/** Like {@link formatDuration}, but never rounded: for limits, and for what is compared with them. */
export function formatExactDuration(ms: number): string {
  const rounded = formatDuration(ms);
  const [amount, unit = ''] = rounded.split(' ');
  const unitMs = { s: 1000, min: 60_000, h: 3_600_000 }[unit] ?? 1;
  return Math.round(Number(amount) * unitMs) === ms ? rounded : `${ms / 1000} s`;
}

/** A container id shortened as the docker CLI does. */
export function shortId(id: string): string {
  return id.slice(0, 12);
}

/** Shortens a full container id; leaves a name unchanged. */
export function shortContainerId(id: string): string {
  return /^[0-9a-f]{64}$/.test(id) ? id.slice(0, 12) : id;
}
