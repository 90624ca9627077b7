import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { identifyProcess, isProcessAlive, type ProcessIdentity, signalSession } from './processes';
import { hasRootPrivileges, IMAGE_SERVER_UID, requireHostProgramPath } from './programs';
import type { ContainerUser } from './root-folder';

/** A program to run in a container, and the user it runs as. */
export interface ContainerProgram {
  readonly rootFolder: string;
  readonly workingDir: string;
  readonly user: ContainerUser;
  readonly environment: readonly string[];
  readonly command: readonly string[];
}

/**
 * Builds the command that runs a program with the container's folder as its root and no way to gain privileges. Without
 * root, proot does this by intercepting system calls; the program then always believes that it runs as the servers'
 * user, whichever user was asked for.
 */
function chrootCommand({
  rootFolder: root,
  workingDir: folder,
  user: { uid, gid },
  command,
}: ContainerProgram): string[] {
  if (!hasRootPrivileges) {
    const prootOptions = [
      '-b',
      '/dev',
      '-b',
      '/proc',
      '-w',
      folder,
      '-i',
      `${IMAGE_SERVER_UID}:${IMAGE_SERVER_UID}`,
    ];
    const proot = [requireHostProgramPath('proot', 'proot'), '-r', root, ...prootOptions, ...command];
    return [requireHostProgramPath('perl', 'perl'), '-e', DISABLE_FACCESSAT2_SCRIPT, '--', ...proot];
  }
  const unshareOptions = [`--root=${root}`, `--wd=${folder}`, `--setgid=${gid}`, `--setuid=${uid}`, '--'];
  const unshare = [requireHostProgramPath('unshare', 'util-linux'), ...unshareOptions];
  return [requireHostProgramPath('setpriv', 'util-linux'), '--no-new-privs', ...unshare, ...command];
}

/** The number of prctl(2) on x86-64, and on ARM64. */
const PRCTL_SYSCALL = process.arch === 'x64' ? 157 : 167;

/**
 * Runs a command with faccessat2(2) disabled, so that the C library falls back on older calls. Debian's proot 5.1 does
 * not translate the paths of that call: `test -x` then fails in the container, and the entry point of redis:8 loads no
 * modules. This is Perl because Node cannot install a seccomp(2) filter, and every Debian system has Perl.
 */
const DISABLE_FACCESSAT2_SCRIPT = `
my ($load, $if_equal, $return, $faccessat2, $enosys, $allow) = (0x20, 0x15, 0x06, 439, 0x50026, 0x7fff0000);
my $filter = pack '(SCCL)*', $load, 0, 0, 0, $if_equal, 0, 1, $faccessat2, $return, 0, 0, $enosys, $return, 0, 0, $allow;
my ($no_new_privs, $seccomp, $program) = (38, 22, pack 'S x![P] P', 4, $filter);
syscall(${PRCTL_SYSCALL}, $no_new_privs, 1, 0, 0, 0) == 0 && syscall(${PRCTL_SYSCALL}, $seccomp, 2, $program) == 0 or warn "seccomp: $!\\n";
exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\\n";`;

/** Checks that the programs this engine needs are installed. @throws HttpError that says what to install */
export function assertHostProgramsInstalled(): void {
  if (hasRootPrivileges)
    for (const name of ['unshare', 'setpriv']) requireHostProgramPath(name, 'util-linux');
  else for (const name of ['proot', 'perl']) requireHostProgramPath(name, name);
}

function spawnDetached(
  program: ContainerProgram,
  command: readonly string[],
  stdio: StdioOptions,
): ChildProcess {
  const [file = '', ...args] = command;
  const env = Object.fromEntries(program.environment.map((entry) => entry.split(/=(.*)/s, 2)));
  return spawn(file, args, { cwd: '/', env, stdio, detached: true });
}

/** Runs a program next to a container's first one. If it needs a terminal, `script` provides it. */
export function launchExec(
  program: ContainerProgram,
  stdio: StdioOptions,
  needsTerminal: boolean,
): ChildProcess {
  const command = chrootCommand(program);
  if (!needsTerminal) return spawnDetached(program, command, stdio);
  const quoted = command.map((arg) => `'${arg.replaceAll("'", `'\\''`)}'`).join(' ');
  return spawnDetached(
    program,
    [requireHostProgramPath('script', 'bsdutils'), '-qefc', quoted, '/dev/null'],
    stdio,
  );
}

/**
 * The supervisor: a shell that stays with a container's first process, reports its PID and writes down its exit code, so
 * that the code is known even if no engine was running at the time. The shell's own messages about killed programs are
 * kept out of the log.
 */
const SUPERVISOR_SCRIPT = `exec 5>&2 2>/dev/null
(exec /bin/sh -c 'echo $$ >&3; exec "$@" 3>&- 4>&-' sh "$@" 2>&5 5>&-)
echo $? >&4`;

/** A container's first process and its supervisor, as recorded on disk. */
export interface ContainerProcesses {
  readonly main: ProcessIdentity;
  readonly keeper: ProcessIdentity;
}

/** Files that a container's processes write outside its root folder. */
export interface ContainerOutputFiles {
  readonly logFile: string;
  readonly exitCodeFile: string;
}

/** Starts a container's first program, which keeps running if the engine dies. */
export async function launchContainer(
  program: ContainerProgram,
  outputFiles: ContainerOutputFiles,
  opensStdin: boolean,
): Promise<{ running: ContainerProcesses; input: Writable | undefined; ended: Promise<number> }> {
  const logFd = openSync(outputFiles.logFile, 'a');
  const exitCodeFd = openSync(outputFiles.exitCodeFile, 'w', 0o600);
  const command = chrootCommand({
    ...program,
    command: ['/bin/sh', '-c', SUPERVISOR_SCRIPT, 'sh', ...program.command],
  });
  const child = spawnDetached(program, command, [
    opensStdin ? 'pipe' : 'ignore',
    logFd,
    logFd,
    'pipe',
    exitCodeFd,
  ]);
  for (const file of [logFd, exitCodeFd]) closeSync(file);
  const supervisorExit = once(child, 'exit');
  const pidPipe = child.stdio[3] as Readable;
  const [mainPid] = await Promise.race([once(pidPipe, 'data'), supervisorExit.then(() => [])]);
  pidPipe.destroy();
  const processes = { main: identifyProcess(Number(mainPid)), keeper: identifyProcess(child.pid ?? 0) };
  // Under proot, the supervisor exits only after everything it started has.
  const ended = (hasRootPrivileges ? supervisorExit : waitForMainProcessExit(processes, outputFiles)).then(
    () => killRestAndReadExitCode(processes, outputFiles),
  );
  return { running: processes, input: child.stdin ?? undefined, ended };
}

/** Waits until a container that an earlier engine started exits. @returns its exit code */
export async function waitForAdoptedContainer(
  processes: ContainerProcesses,
  outputFiles: ContainerOutputFiles,
): Promise<number> {
  // Nobody saw the supervisor exit, so its session number may belong to other processes by now: signal nothing.
  if (!isProcessAlive(processes.keeper)) return readExitCode(outputFiles);
  await waitForMainProcessExit(processes, outputFiles);
  return killRestAndReadExitCode(processes, outputFiles);
}

async function waitForMainProcessExit(
  { keeper: supervisor }: ContainerProcesses,
  { exitCodeFile: exitCode }: ContainerOutputFiles,
): Promise<void> {
  while (isProcessAlive(supervisor) && statSync(exitCode).size === 0) await sleep(100);
}

/** As in Docker, a container ends with its first process: the others are killed. */
function killRestAndReadExitCode(
  { keeper: supervisor }: ContainerProcesses,
  outputFiles: ContainerOutputFiles,
): number {
  signalSession(supervisor.pid, 'SIGKILL');
  return readExitCode(outputFiles);
}

/**
 * The first process's exit code. If the supervisor could not write it down, it was killed, and so was the process: 137.
 */
const readExitCode = ({ exitCodeFile: exitCode }: ContainerOutputFiles): number =>
  Number(readFileSync(exitCode, 'utf8') || 137);
