import { existsSync } from 'node:fs';
import { findProgram } from '../../test/lab/debian';
import { projectDir } from '../../test/lab/paths';
import { run } from '../../test/lab/run';
import type { Say } from '../../test/lab/say';

/** On macOS, `code` is on the PATH only if the user has put it there. */
const MAC_CODE = '/Applications/Visual Studio Code.app/Contents/Resources/app/bin/code';

/** The user's own VS Code, if it can open a development window here: not as root, and on Linux only with a screen. */
export function desktopCode(): string | undefined {
  const code = findProgram('code') ?? (existsSync(MAC_CODE) ? MAC_CODE : undefined);
  // In the terminal of a remote window, `code` ignores --extensionDevelopmentPath.
  if (!code || code.includes('/remote-cli/') || process.getuid?.() === 0) return undefined;
  const { DISPLAY, WAYLAND_DISPLAY } = process.env;
  return process.platform !== 'linux' || DISPLAY || WAYLAND_DISPLAY ? code : undefined;
}

/** Opens a window that runs the extension from this clone, without installing it. @param opener see opener.ts */
export async function openDesktop(code: string, opener: string | undefined, say: Say): Promise<void> {
  say('opening a development window of VS Code');
  const extensions = [projectDir, ...(opener ? [opener] : [])].map(
    (path) => `--extensionDevelopmentPath=${path}`,
  );
  await run(code, ['--new-window', ...extensions], { timeoutMs: 60_000 });
}
