/** A user who does what the advice says, and nothing else. Advice that is not understood fails the test. */
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';

/** What a container is started from. */
export interface Definition {
  options: string;
  /** The source of its configuration file, unless that is on this machine. */
  file: string | undefined;
  networks: string[];
  address?: string | undefined;
  volumeAt?: string | undefined;
  /** The volume that a repair has filled. Without it, the container gets a new one. */
  volume?: string | undefined;
  needsBuild?: boolean;
  /** The values of `-p`. */
  published: string[];
  /** The program that replaces the image's entry point, and the words before the command. */
  entryPoint?: string[];
  /** A file of this machine whose copy it is started with, in a folder that is mounted at `folder`. */
  copy?: { of: string; folder: string; path: string };
  /** Whether `repair` is to be used after its next start. */
  needsRepair?: boolean;
}

/** @param separator between two settings */
export function edited(content: string, action: string, separator: string): string {
  const [, verb, first = '', second = ''] = /^(change|add|remove) “(.*?)”(?: to “(.*)”)?$/.exec(action) ?? [];
  if (verb === 'add') return `${content.trimEnd()}${separator}${first}${separator}`;
  if (!verb || !content.includes(first)) throw new Error(`cannot ${action} in: ${content}`);
  return content.replace(first, second);
}

const wordsOf = (line: string): string[] =>
  execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' })
    .trimEnd()
    .split('\n');

/** @param commands gets the commands that are to be run while no container exists */
export async function follow(advice: string, definition: Definition, commands: Set<string>): Promise<void> {
  const [, place, action = ''] = /^in (.*?), ((?:change|add|remove) “.*)$/.exec(advice) ?? [];
  const [, options] = /^start its container with “(.*)”$/.exec(advice) ?? [];
  const [, creation] = /“(docker network create .*)”/.exec(advice) ?? [];
  const [, joined] = /^add (\S+) to its networks$/.exec(advice) ?? [];
  const [, volume, folder] = /^mount (?:a volume|the volume (\S+), .*,) at (\S+)$/.exec(advice) ?? [];
  const [, port] = /^add “(.*)” to its ports$/.exec(advice) ?? [];
  const [, program, words] =
    /give it the entry point “(.*?)”, and put “(.*)” before its command$/.exec(advice) ?? [];
  const [, of, at = '', path = ''] =
    /^copy (\S+) into a new folder .* mount that folder at (\S+), and start the sentinel with (\S+)$/.exec(
      advice,
    ) ?? [];
  if (place === 'the command') definition.options = edited(definition.options, action, ' ');
  else if (place?.startsWith('the file or script'))
    definition.file = edited(definition.file ?? '', action, '\n');
  else if (place) {
    const path = place.replace(/:\d+$/, '');
    await writeFile(path, edited(await readFile(path, 'utf8'), action, '\n'));
  } else if (options) {
    const network = /--network (\S+)/.exec(options)?.[1];
    if (network) definition.networks = [network];
    definition.address = /--ip (\S+)/.exec(options)?.[1];
  } else if (creation) commands.add(creation);
  else if (joined) definition.networks.push(joined);
  else if (folder) Object.assign(definition, { volumeAt: folder, volume });
  else if (port) definition.published.push(port);
  else if (program) definition.entryPoint = [program, ...wordsOf(words ?? '')];
  else if (of) definition.copy = { of, folder: at, path };
  else if (/after their next start, use .*repair.* once/i.test(advice)) definition.needsRepair = true;
  else if (/“docker build -t \S+ \.”$/.test(advice)) definition.needsBuild = true;
  else throw new Error(`not understood: ${advice}`);
}
