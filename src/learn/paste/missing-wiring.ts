import { WIRING } from './line-patterns';
import type { LeftOutLine } from './paste';
import type { PastedCommand } from './pasted-command';

/** The way in which a line connects servers: by itself, and with each port and address that the line has. */
function linksIn(line: string): string[] {
  const found = WIRING.exec(line)?.[0].toLowerCase();
  if (!found) return [];
  const way = /^(?:cluster +)?(meet|addslots|replicate|sentinel)|(create|add-node)$/.exec(found);
  const places = line.match(/\b(?!127\.)(?:\d{1,3}\.){3}\d{1,3}|(?<!\d)[2-9]\d{3,4}(?!\d)/g) ?? [];
  return ['', ...places].map((place) => `${way?.[1] ?? way?.[2] ?? 'replicaof'} ${place}`);
}

/** Marks the lines that connect servers in a way that none of the commands does. */
export function withMissingWiring(
  leftOut: readonly Omit<LeftOutLine, 'matters'>[],
  commands: readonly PastedCommand[],
): LeftOutLine[] {
  const links = new Set(commands.flatMap(({ line, server = '' }) => linksIn(`${line} ${server}`)));
  const sentences = new Set(commands.map(({ quotedIn }) => quotedIn));
  // `--cluster create` meets, assigns slots and replicates.
  const isMade = (link: string): boolean =>
    links.has(link) || links.has(link.replace(/^(?:meet|addslots|replicate) /, 'create '));
  return leftOut.map(({ line, why }) => {
    if (why === 'comment' || why === 'reply' || sentences.has(line)) return { line, why, matters: false };
    // Prose and forms with placeholders mostly explain a command that the text also has.
    const mayExplain = why === 'text' || !/[$%`]/.test(line);
    return { line, why, matters: linksIn(line).some((link) => !mayExplain || !isMade(link)) };
  });
}
