import { canInstallChromium, chromiumPath } from '../../../scripts/bootstrap/programs.mjs';
import { installPackages } from '../debian';
import type { Say } from '../say';
import { Unavailable } from '../unavailable';

/** Finds a Chromium, or installs Debian's if we are root. @returns its path */
export async function ensureChromium(say: Say): Promise<string> {
  const present = chromiumPath();
  if (present) return present;
  if (!canInstallChromium())
    throw new Unavailable('Chrome, Edge or Chromium; set CHROMIUM if yours is in an unusual place');
  await installPackages(['chromium-headless-shell'], say);
  const installed = chromiumPath();
  if (!installed) throw new Error('chromium: no such program, although its package is installed');
  return installed;
}
