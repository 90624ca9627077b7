import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { timeLimits } from '../../core/time-limits';

/** The cluster has understood a request, and does not allow it. */
export class KubernetesForbiddenFailure extends Failure {}

/** The user has to log in, or did not finish doing so. */
export class KubernetesLoginNeededFailure extends Failure {}

const LOGIN_NEEDED_PATTERN =
  /Unauthorized|must be logged in|getting credentials|provide credentials|(token|certificate) has expired|open the following|to sign in|visit the following/i;

/** Turns the error output of kubectl or the API server into a Failure. */
export function kubernetesFailure(errorOutput: string): Failure {
  const lines = errorOutput
    .split('\n')
    .flatMap((line) => line.replace(/^[EWI]\d{4} [^\]]*\] /, '').trim() || []);
  const why = [...new Set(lines)].slice(-3).join('; ').slice(0, 500);
  if (/ENOENT|kubectl:( command)? not found/.test(errorOutput))
    return new Failure(text('kubectl was not found'), {
      next: text('Install kubectl, and make sure that it is on the PATH.'),
    });
  if (LOGIN_NEEDED_PATTERN.test(errorOutput))
    return new KubernetesLoginNeededFailure(
      text('You are not logged in to the Kubernetes cluster, or your login has expired'),
      {
        why,
        next: text('Log in again, until “{0}” works in a terminal.', 'kubectl get pods'),
      },
    );
  if (/forbidden/i.test(errorOutput))
    return new KubernetesForbiddenFailure(text('You lack a permission in Kubernetes'), {
      why,
      next: text('Ask for the Role that the manual lists (outside-docker.md#permissions).'),
    });
  if (/current-context|context was not found|cannot locate context|error loading config/.test(errorOutput))
    return new Failure(text('kubectl has no such context'), {
      why,
      next: text('Choose one of those that “{0}” lists.', 'kubectl config get-contexts'),
    });
  return new Failure(text('The request to Kubernetes failed'), {
    why,
    next: text('Check that “{0}” works in a terminal.', 'kubectl get pods'),
  });
}

export const noReplyWithinMessage = (timeoutMs: number): string => `no reply within ${timeoutMs / 1000} s`;

/**
 * Runs the user's kubectl to its end.
 * @param timeoutMs long by default: the kubectl of the Google Cloud CLI logs in before any command, even `config
 * view`
 * @throws Failure
 */
export async function runKubectl(
  args: readonly string[],
  timeoutMs = timeLimits.kubernetesLogin,
): Promise<string> {
  const kubectl = new RunningKubectl(args);
  const chunks: Buffer[] = [];
  kubectl.child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
  const signal = AbortSignal.timeout(timeoutMs);
  const exitCode = await Promise.race([kubectl.exited, once(signal, 'abort').then(() => undefined)]);
  kubectl.stop();
  if (exitCode === 0) return Buffer.concat(chunks).toString();
  throw kubernetesFailure(
    exitCode === undefined
      ? `${kubectl.errorOutput}\n${noReplyWithinMessage(timeoutMs)}`
      : kubectl.errorOutput,
  );
}

/**
 * kubectl outlives a parent that is killed, and would go on lending the user's rights. This shell ends it when the pipe
 * from us closes, and removes the folder in $0. kubectl may be a wrapper, so it ends all processes of its group that have
 * its last argument. A browser that a login plugin has opened is in that group too, and has to stay.
 */
const SUPERVISOR_SCRIPT = `exec 3<&0
for last; do :; done
kubectl "$@" </dev/null 3<&- & child=$!
{
  read -r _ <&3
  [ -z "$0" ] || rm -rf "$0"
  kill $child $(ps -A -ww -o pid= -o pgid= -o args= | while read -r pid group words; do
    [ "$group" = $$ ] && [ "\${words#/bin/sh -c exec 3}" = "$words" ] && [ "\${words%"$last"}" != "$words" ] && echo "$pid"
  done)
} >/dev/null 2>&1 &
wait $child`;

/** A kubectl that runs until it is stopped, and no longer than this process. */
export class RunningKubectl {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves with the exit code once all output has been read. */
  readonly exited: Promise<number>;
  hasExited = false;
  #errorOutput = '';

  /** @param tempFolder is removed afterwards */
  constructor(args: readonly string[], tempFolder = '') {
    this.child =
      process.platform === 'win32'
        ? spawn('kubectl', args, { windowsHide: true })
        : // Ctrl-C would end the shell before it has cleaned up.
          spawn('/bin/sh', ['-c', SUPERVISOR_SCRIPT, tempFolder, ...args], { detached: true });
    // A plugin that asks for a login would wait for an answer that nobody can give.
    if (process.platform === 'win32') this.child.stdin.end();
    this.child.stderr.on('data', (chunk: Buffer) => {
      this.#errorOutput = `${this.#errorOutput}${chunk}`.slice(-2000);
    });
    this.exited = new Promise<number>((resolve) => {
      this.child.on('error', (error) => {
        this.#errorOutput += error.message;
        resolve(1);
      });
      this.child.once('close', (code) => resolve(code ?? 1));
    }).finally(() => {
      this.hasExited = true;
    });
  }

  /** The end of its error output. */
  get errorOutput(): string {
    return this.#errorOutput;
  }

  /**
   * Waits for the first line of output, with which kubectl reports that it listens. Later output is dropped.
   * @throws Failure
   */
  async waitForFirstLine(timeoutMs: number): Promise<string> {
    const signal = AbortSignal.timeout(timeoutMs);
    const line = await Promise.race([
      once(createInterface(this.child.stdout), 'line', { signal }).then(String, () => undefined),
      this.exited.then(() => undefined),
    ]);
    if (line !== undefined) return line;
    this.stop();
    throw kubernetesFailure(
      signal.aborted ? `${this.errorOutput}\n${noReplyWithinMessage(timeoutMs)}` : this.errorOutput,
    );
  }

  stop(): void {
    // A shim such as Chocolatey's would leave the real kubectl running.
    if (process.platform === 'win32' && !this.hasExited)
      execFile('taskkill', ['/pid', String(this.child.pid), '/t', '/f'], { windowsHide: true }, (error) => {
        if (error) this.child.kill();
      });
    // A login plugin that is still running has the other ends of these pipes.
    for (const pipe of [this.child.stdin, this.child.stdout, this.child.stderr]) pipe.destroy();
  }
}

/** The names of the user's contexts, the current one first. Contacts no cluster. @throws Failure */
export async function listKubeContexts(): Promise<string[]> {
  const names = await runKubectl([
    'config',
    'view',
    '-o',
    'jsonpath={.current-context}{range .contexts[*]}{"\\n"}{.name}{end}',
  ]);
  const [current = '', ...contexts] = names.split(/\r?\n/);
  return contexts.filter(Boolean).sort((a, b) => Number(b === current) - Number(a === current));
}

/** @throws Failure, also if the user may not list them */
export async function listKubeNamespaces(context: string): Promise<string[]> {
  const names = await runKubectl([
    `--context=${context}`,
    'get',
    'namespaces',
    `--request-timeout=${timeLimits.kubernetes}ms`,
    '-o',
    'jsonpath={.items[*].metadata.name}',
  ]);
  return names.split(' ').filter(Boolean);
}

export interface KubeTarget {
  /** Undefined in a pod, where kubectl needs none. */
  readonly context: string | undefined;
  readonly namespace: string;
}

/** Fills in kubectl's defaults, so that a later change of the current context changes nothing. @throws Failure */
export async function resolveKubeTarget({ context, namespace }: Partial<KubeTarget>): Promise<KubeTarget> {
  if (namespace !== undefined && !/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(namespace))
    throw new Failure(text('“{0}” is not the name of a namespace', namespace));
  const contextArgs = context === undefined ? [] : [`--context=${context}`];
  const fields = 'jsonpath={.current-context}{"\\n"}{..namespace}';
  const config = await runKubectl(['config', 'view', '--minify', ...contextArgs, '-o', fields]).catch(
    (error: unknown) => {
      if (process.env.KUBERNETES_SERVICE_HOST && context === undefined && namespace !== undefined) return '';
      throw error;
    },
  );
  const [currentContext, defaultNamespace] = config.split(/\r?\n/);
  return {
    context: context ?? (currentContext || undefined),
    namespace: namespace ?? (defaultNamespace || 'default'),
  };
}

/** The pods to watch, as the user entered them. The editor stores this, so it holds no secret. */
export interface WatchedNamespaceEntry extends KubeTarget {
  readonly selector?: string | undefined;
  /** Whether the user has agreed to the use of the passwords and certificates that pods refer to. */
  readonly readsSecrets: boolean;
}

export const namespaceId = ({ context = '', namespace }: KubeTarget): string =>
  `kubernetes:${encodeURIComponent(context)}:${namespace}`;
