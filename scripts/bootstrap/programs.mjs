// Finds the programs of this machine. Plain JavaScript, because it runs before any dependency is installed.
import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';

/**
 * Debian's own Python, which runs only the tests of Debian's older redis-py: no other Python sees Debian's packages.
 * The libraries from PyPI run on Python 3.15, which the tests get from conda-forge.
 */
export const PYTHON = '/usr/bin/python3';

/** Whether packages can be installed: on Debian or a relative with apt, and as root. */
export function canInstallPackages() {
  return process.getuid?.() === 0 && findProgram('apt-get') !== undefined;
}

/**
 * Looks for a program on the PATH and in the system's own folders.
 * @param {string} name
 * @returns {string | undefined} its path
 */
export function findProgram(name) {
  const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/local/sbin', '/usr/sbin', '/sbin'];
  // On Windows, `code` and `npm` are shell scripts for Git Bash; the programs are the .cmd files beside them.
  const names = process.platform === 'win32' ? [`${name}.exe`, `${name}.cmd`] : [name];
  for (const file of folders.filter(Boolean).flatMap((folder) => names.map((one) => join(folder, one)))) {
    try {
      accessSync(file, constants.X_OK);
      return file;
    } catch {
      // Not in this folder.
    }
  }
  return undefined;
}

/**
 * In order of preference: the first renders headless in half the time of the others. Ubuntu's `chromium` is a snap, which
 * does not share our temporary folder, so Chrome comes before it.
 */
const BROWSERS = [
  'chromium-headless-shell',
  'google-chrome-stable',
  'google-chrome',
  'chromium',
  'chromium-browser',
  'microsoft-edge',
];

/**
 * Where macOS and Windows install browsers, which are not on the PATH there.
 * @param {NodeJS.Platform} platform
 * @param {NodeJS.ProcessEnv} env
 * @param {string} home
 * @returns {string[]}
 */
export function browserApplications(platform, env, home) {
  if (platform === 'darwin')
    return ['Google Chrome', 'Chromium', 'Microsoft Edge'].flatMap((name) =>
      ['/', home].map((root) => join(root, 'Applications', `${name}.app`, 'Contents', 'MacOS', name)),
    );
  if (platform !== 'win32') return [];
  const roots = [env.LOCALAPPDATA, env.PROGRAMFILES, env['PROGRAMFILES(X86)']].filter(
    (root) => root !== undefined,
  );
  return ['Google/Chrome/Application/chrome.exe', 'Microsoft/Edge/Application/msedge.exe'].flatMap((file) =>
    roots.map((root) => join(root, file)),
  );
}

/** The path of an installed Chromium, Chrome or Edge; the environment variable `CHROMIUM` overrides it. */
export function chromiumPath() {
  const candidates = [
    ...BROWSERS.map(findProgram),
    ...browserApplications(process.platform, process.env, homedir()),
  ];
  return process.env.CHROMIUM || candidates.find((path) => path !== undefined && existsSync(path));
}

/** On macOS, `code` is on the PATH only if the user has put it there. */
const MAC_CODE = '/Applications/Visual Studio Code.app/Contents/Resources/app/bin/code';

/** The user's own VS Code, if it can open a development window here: not as root, and on Linux only with a screen. */
export function desktopCode() {
  const code = findProgram('code') ?? (existsSync(MAC_CODE) ? MAC_CODE : undefined);
  // In the terminal of a remote window, `code` ignores --extensionDevelopmentPath.
  if (!code || code.includes('/remote-cli/') || process.getuid?.() === 0) return undefined;
  const { DISPLAY, WAYLAND_DISPLAY } = process.env;
  return process.platform !== 'linux' || DISPLAY || WAYLAND_DISPLAY ? code : undefined;
}

/** Ubuntu has no such package. */
export const canInstallChromium = () =>
  canInstallPackages() && !/^ID=ubuntu$/m.test(readFileSync('/etc/os-release', 'utf8'));
