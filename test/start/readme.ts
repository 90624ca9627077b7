import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDir } from '../lab/paths';

/** The shell blocks under a heading of a page, each as its commands without their comments. */
export function commandsOf(heading: string, page = 'README.md'): string[][] {
  const sections = readFileSync(join(projectDir, page), 'utf8').split(/^## /m);
  const section = sections.find((one) => one.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no section “${heading}”`);
  return [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].map(([, block = '']) =>
    block.split('\n').map((line) => line.replace(/ +#.*/, '')),
  );
}
