import { formatTable } from '../../test/lab/table';
import type { Sample } from './sample';

export interface Started {
  /** Undefined with `--empty`. */
  readonly sample: Sample | undefined;
  /** The URL of VS Code in the browser; undefined if a window of the user's own VS Code was opened. */
  readonly url: string | undefined;
  /** Whether the sample is kept when we exit. */
  readonly keep: boolean;
}

/** The last output of `npm start`, on one screen: what was created, where to click first, and how to end it. */
export function welcome(started: Started): string {
  const { sample, url } = started;
  const where = url ? `Open ${url} in your browser.` : 'Go to the VS Code window that has just opened.';
  const parts = [...(sample ? [describeSample(sample)] : []), where, steps(sample), howToEnd(started)];
  return `\n${parts.join('\n\n')}\n`;
}

/** Lists the sample's nodes with their addresses. */
export function describeSample({ image, nodes }: Sample): string {
  const cells = nodes.map(({ name, role, address, port, containerId }) => [
    name,
    role,
    address,
    port,
    containerId,
  ]);
  const table = formatTable(['name', 'role', 'address', 'port', 'container'], cells);
  return `The topology "sample" is running ${image} with Sentinel:\n\n${indent(table)}`;
}

function steps(sample: Sample | undefined): string {
  const master = sample?.nodes.find(({ role }) => role === 'master')?.name;
  const all = [
    ...(sample
      ? ['The dashboard of "sample" opens by itself, with sample traffic.']
      : ['Click the Redis Topologies icon on the left edge of the window.', 'Click Create Topology….']),
    ...(master
      ? [`Right-click "${master}", the master, and select Kill Node. Watch a replica take over.`]
      : []),
  ];
  return indent(all.map((step, i) => `${i + 1}. ${step}`).join('\n'));
}

function howToEnd({ sample, url, keep }: Started): string {
  const ends = [...(url ? ['stop VS Code'] : []), ...(sample && !keep ? ['remove the sample'] : [])];
  const stays = [
    ...(sample && keep ? ['The sample keeps running.'] : []),
    ...(url ? [] : ['Nothing was installed in your VS Code.']),
  ];
  return [`Press Ctrl+C here to ${ends.join(' and ') || 'finish'}.`, ...stays].join(' ');
}

const indent = (lines: string): string => lines.replace(/^/gm, '  ');
