import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { Testbed } from '../journey/testbed';
import { type Editor, type EditorOptions, withEditor } from '../lab/editor/open-editor';
import { extensionVsix } from '../lab/extension-package';
import { projectDir } from '../lab/paths';
import { withPalette } from './recorder';

/** Where README finds its pictures. */
const folder = join(projectDir, 'docs', 'pictures');

export interface Scene extends Editor {
  readonly testbed: Testbed;
  /** Puts the window as it is now into docs/pictures. */
  take(name: string): Promise<void>;
  /** Puts a file into docs/pictures. */
  keep(name: string, content: Buffer): void;
}

/**
 * Takes pictures of the whole editor with the packed extension in it, on an engine of its own.
 * @param elsewhere what makes the editor use other engines, or another language or size
 */
export function scene(
  what: string,
  theme: string,
  act: (scene: Scene) => Promise<void>,
  elsewhere: Pick<EditorOptions, 'env' | 'settings' | 'locale' | 'viewport'> = {},
): void {
  test(what, async () => {
    const testbed = new Testbed();
    mkdirSync(folder, { recursive: true });
    const keep = (name: string, content: Buffer) => writeFileSync(join(folder, name), content);
    const options = {
      vsix: [await extensionVsix()],
      viewport: { width: 1480, height: 980 },
      waitMs: 60_000,
      ...elsewhere,
      settings: {
        ...elsewhere.settings,
        'workbench.colorTheme': theme,
        'window.commandCenter': false,
        'window.title': `\${activeEditorShort}`,
      },
    };
    try {
      await withEditor('pictures', options, async (editor) => {
        const { page } = editor.workbench;
        await editor.workbench.openContainer(elsewhere.locale ? 'Redis 拓扑' : 'Redis Topologies');
        const take = async (name: string) => {
          // Where the mouse rests something may be lit up.
          await page.mouse.move(740, 975);
          keep(`${name}.png`, withPalette(await page.screenshot({ animations: 'disabled' })));
        };
        await act({ ...editor, testbed, take, keep });
      });
    } finally {
      await testbed.dispose();
    }
  });
}
