import { projectDir } from '../../test/lab/paths';
import { run } from '../../test/lab/run';
import type { Say } from '../../test/lab/say';

/** Opens a window that runs the extension from this clone, without installing it. @param opener see opener.ts */
export async function openDesktop(code: string, opener: string | undefined, say: Say): Promise<void> {
  say('opening a development window of VS Code');
  const extensions = [projectDir, ...(opener ? [opener] : [])].map(
    (path) => `--extensionDevelopmentPath=${path}`,
  );
  await run(code, ['--new-window', ...extensions], { timeoutMs: 60_000 });
}
