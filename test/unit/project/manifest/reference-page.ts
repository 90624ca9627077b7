import { SECTIONS, type Section } from './what-commands-do';

/** The parts of package.json that the reference describes: what users meet by name. */
export interface Manifest {
  readonly contributes: {
    readonly commands: readonly { readonly command: string; readonly title: string }[];
    readonly configuration: readonly {
      readonly properties: Readonly<Record<string, Setting>>;
    }[];
    readonly taskDefinitions: readonly {
      readonly type: string;
      readonly required?: readonly string[];
      readonly properties: Readonly<Record<string, TaskProperty>>;
    }[];
    readonly languageModelTools: readonly {
      readonly toolReferenceName: string;
      readonly userDescription: string;
    }[];
  };
}

interface Setting {
  readonly type: string;
  readonly default: unknown;
  readonly scope: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly markdownDescription: string;
}

interface TaskProperty {
  readonly description: string;
}

/** The texts of package.nls.json, by key. */
export type Texts = Readonly<Record<string, string>>;

/**
 * The reference of commands, settings, tasks and tools, as Markdown.
 * @throws Error naming a command that is in the manifest but in no section, or the reverse
 */
export function referencePage(manifest: Manifest, texts: Texts): string {
  assertAllListed(manifest);
  const blocks = [
    '# Commands and settings',
    '<!-- Generated from package.json: `npx vitest run --project unit manifest/reference -u` -->',
    '## Commands',
    'The Command Palette lists the common commands that are possible now under **Redis Topologies**. For the others, right-click a topology, a node or a backup in the tree, or open the … menu in the title of the view. The ids are for key bindings.',
    ...SECTIONS.flatMap((section) => commandBlocks(section, manifest, texts)),
    '## Settings',
    'VS Code’s Settings editor describes each setting in full. A workspace cannot change those marked with ¹.',
    table(
      ['Setting', 'Default', 'Meaning'],
      manifest.contributes.configuration
        .flatMap(({ properties }) => Object.entries(properties))
        .map((one) => settingRow(one, texts)),
    ),
    '## Tasks',
    ...manifest.contributes.taskDefinitions.flatMap(({ type, required = [], properties }) => [
      `A task of type \`${type}\` in \`tasks.json\` has these properties:`,
      list(
        Object.entries(properties).map(
          ([name, { description }]) =>
            `\`${name}\`${required.includes(name) ? '' : ' (optional)'}: ${inWords(texts, description)}`,
        ),
      ),
    ]),
    '## Tools for AI assistants',
    'In VS Code’s chat, refer to a tool with `#`.',
    list(
      manifest.contributes.languageModelTools.map(
        (tool) => `\`#${tool.toolReferenceName}\`: ${inWords(texts, tool.userDescription)}`,
      ),
    ),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function assertAllListed({ contributes }: Manifest): void {
  const listed = SECTIONS.flatMap(({ commands }) => Object.keys(commands));
  const there = contributes.commands.map(({ command }) => command);
  const differing = [
    ...there.filter((id) => !listed.includes(id)),
    ...listed.filter((id) => !there.includes(id)),
  ];
  if (differing.length > 0) {
    throw new Error(
      `test/unit/project/manifest/what-commands-do.ts must list every command, and no other: ${differing.join(', ')}`,
    );
  }
}

function commandBlocks({ title, commands }: Section, { contributes }: Manifest, texts: Texts): string[] {
  const rows = Object.entries(commands).map(([id, does]) => {
    const titled = contributes.commands.find(({ command }) => command === id);
    return `**${inWords(texts, titled?.title ?? '')}** (\`${id}\`)${does === null ? '' : `: ${does}`}`;
  });
  return [`### ${title}`, list(rows)];
}

function settingRow([name, setting]: readonly [string, Setting], texts: Texts): string[] {
  const { minimum, maximum, scope } = setting;
  const [meaning] = inWords(texts, setting.markdownDescription).split(/(?<=\.) /);
  const range = minimum === undefined || maximum === undefined ? '' : ` From ${minimum} to ${maximum}.`;
  const own = scope === 'machine' ? '¹' : '';
  return [`\`${name}\`${own}`, `\`${JSON.stringify(setting.default)}\``, `${meaning}${range}`];
}

function list(items: readonly string[]): string {
  return items.map((item) => `- ${item}`).join('\n');
}

function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(headings), `|${'---|'.repeat(headings.length)}`, ...rows.map(line)].join('\n');
}

/** The text of a `%key%` in the manifest. @throws Error if there is none */
function inWords(texts: Texts, placeholder: string): string {
  const words = texts[placeholder.slice(1, -1)];
  if (words === undefined) throw new Error(`package.nls.json has no text for ${placeholder}`);
  return words;
}
