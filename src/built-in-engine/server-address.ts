import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { arch } from 'node:os';
import { basename, join } from 'node:path';
import { hostPathOf } from './root-folder';

/** Folder, next to the script, that the real server programs are moved to. */
const REAL_PROGRAMS_FOLDER = 'address-given';

const ADDRESS_FILE = '/etc/server-address';

/** The servers of a container with this label leave their ports on 127.0.0.1 to a program of the host. */
const NO_LOOPBACK_BIND_LABEL = 'built-in-engine.off-loopback';

const NO_LOOPBACK_BIND_FILE = '/etc/server-off-loopback';

/**
 * This engine cannot cut a container off its network. So to keep clients from writing to a server that is about to start,
 * the product puts this file into its container, and for that one start the server is a replica of nobody.
 */
const NEXT_START_READ_ONLY_FILE = '/etc/server-read-only-next';

const READ_ONLY_FILE = '/etc/server-read-only';

/**
 * On ARM64, a server tests the kernel for a bug by reading /proc/self/smaps, and exits if it cannot. Servers before 6.2
 * may not know the option that prevents this.
 */
const SKIP_KERNEL_CHECK_SCRIPT = `[ -r /proc/self/smaps ] || case $("$own" --version) in
      *v=[0-5].* | *v=6.0.*) ;;
      *) set -- "$@" --ignore-warnings ARM64-COW-BUG ;;
    esac`;

/**
 * All containers share the host's network and are told apart by their addresses in 127.0.0.0/8. A server listens on its
 * own address and on 127.0.0.1, as it would in a container, and connects from its own address, so that this is what its
 * peers see. This script takes the server's place in the image and adds the options for that. They override the
 * configuration file, which keeps every server off addresses that other machines can reach. Because 127.0.0.1 is
 * shared, servers need different ports, published or not. Servers before 7.0 cannot choose the address they connect
 * from; Redis before 7.0 is untested here.
 */
const WRAPPER_SCRIPT = `#!/bin/sh
own=\${0%/*}/${REAL_PROGRAMS_FOLDER}/\${0##*/}
case \${0##*/}:\${1-} in
  *-server:-v | *-server:--version | *-server:-h | *-server:--help | *-server:--test-memory | *-server:--check-system) ;;
  *-server:* | *-sentinel:*)
    read -r address <${ADDRESS_FILE}
    if [ "$address" = 127.0.0.1 ] || [ -e ${NO_LOOPBACK_BIND_FILE} ]; then set -- "$@" --bind "$address"; else set -- "$@" --bind "$address" 127.0.0.1; fi
    [ ! -e ${READ_ONLY_FILE} ] || set -- "$@" --replicaof 127.0.0.1 0
    # The option came with 7.0; an older server would end at a word that it does not know.
    case $("$own" --version) in *v=[0-6].*) ;; *) set -- "$@" --bind-source-addr "$address" ;; esac
    ${arch() === 'arm64' ? SKIP_KERNEL_CHECK_SCRIPT : ''}
    ;;
esac
exec "$own" "$@"
`;

/** Installs or updates the script in an image for each server on its PATH. */
export function installServerWrappers(root: string, environment: readonly string[]): void {
  const path = environment.find((entry) => entry.startsWith('PATH='))?.slice('PATH='.length) ?? '';
  for (const name of ['redis-server', 'valkey-server']) {
    const folder = path
      .split(':')
      .find((pathEntry) => isPlainFile(hostPathOf(root, `${pathEntry}/${name}`, false)));
    if (folder) installWrapper(hostPathOf(root, folder), name);
  }
}

function installWrapper(folder: string, name: string): void {
  const realProgramsFolder = join(folder, REAL_PROGRAMS_FOLDER);
  if (isPlainFile(join(realProgramsFolder, name))) {
    // Written in place, so that the containers, which have hard links to it, get the new one too.
    if (readFileSync(join(folder, name), 'utf8') !== WRAPPER_SCRIPT)
      writeFileSync(join(folder, name), WRAPPER_SCRIPT);
    return;
  }
  mkdirSync(realProgramsFolder, { recursive: true });
  // Servers behave according to the name they are called by, so the links to them (such as redis-sentinel) are
  // recreated.
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isSymbolicLink() && basename(hostPathOf(folder, entry.name)) === name)
      symlinkSync(name, join(realProgramsFolder, entry.name));
  }
  renameSync(join(folder, name), join(realProgramsFolder, name));
  writeFileSync(join(folder, name), WRAPPER_SCRIPT);
  chmodSync(join(folder, name), 0o755);
}

const isPlainFile = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false })?.isFile() === true;

/** Tells the script in a container which address its servers have, and how they start. */
export function writeServerAddress(
  root: string,
  address: string,
  labels: Readonly<Record<string, string>> = {},
): void {
  const write = (path: string, content: string): void => {
    const file = hostPathOf(root, path);
    rmSync(file, { force: true });
    writeFileSync(file, content, { mode: 0o644 });
  };
  write(ADDRESS_FILE, `${address}\n`);
  if (NO_LOOPBACK_BIND_LABEL in labels) write(NO_LOOPBACK_BIND_FILE, '');
  const nextStartMarker = hostPathOf(root, NEXT_START_READ_ONLY_FILE);
  const readOnlyMarker = hostPathOf(root, READ_ONLY_FILE);
  rmSync(readOnlyMarker, { force: true });
  if (isPlainFile(nextStartMarker)) renameSync(nextStartMarker, readOnlyMarker);
}
