// Nobody can open a shell in a container that does not stay up, so a second pod mounts its volume.

import type { PodFacts } from '../../../core/model/observed/pod-facts';
import { quoteShellArg, shellCommandLine } from '../../../core/model/quoting';
import { replicasOfMasters } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { keyCountOf } from '../../../core/model/topology';
import { kubectlExecLine } from '../../kubernetes/kubectl-lines';
import { manualCommandStep, manualShellCommandsOf } from '../../repair-plans/manual-steps';
import type { RuleMatchRemedy } from '../define-rule';

const rescuePodNameOf = ({ name }: PodFacts): string => `${name.slice(0, 56)}-rescue`;

const checkToolOf = ({ image }: PodFacts, format: 'aof' | 'rdb'): string =>
  `${/valkey/i.test(image) ? 'valkey' : 'redis'}-check-${format}`;

/** A shell line that runs a script in the rescue pod, with the path of the file in $f. */
function rescueScriptLine(pod: PodFacts, file: string, script: string, ...options: string[]): string {
  const candidatePaths = pod.lastingFolders.flatMap((folder) =>
    ['/', '/*/'].map((separator) => `${quoteShellArg(folder)}${separator}${file}`),
  );
  const findScript = `for f in ${candidatePaths.join(' ')}; do [ -f "$f" ] && break; done`;
  const shellArgs = ['sh', '-c', `${findScript}; ${script}`];
  return shellCommandLine(...pod.kubectl, 'exec', ...options, rescuePodNameOf(pod), '--', ...shellArgs);
}

/**
 * Makes the snapshot on its input the server's data. The server may start at any moment, and would empty its replicas if it
 * found no file, so the last step is one rename. The old parts stay where they are.
 */
function replaceAofScript(pod: PodFacts, file: string): string {
  const stem = /^(.+)\.\d+\.(?:incr|base)\.aof$/.exec(file)?.[1];
  const receiveScript = (path: string): string =>
    `cat > ${path} && ${checkToolOf(pod, 'rdb')} ${path} >/dev/null`;
  if (stem === undefined) return `${receiveScript('"$f.new"')} && mv "$f.new" "$f"`;
  const baseFile = `${stem}.$n.base.rdb`;
  const incrementFile = `${stem}.$n.incr.aof`;
  const writeManifest = `printf 'file %s seq %s type %s\\n' ${baseFile} $n b ${incrementFile} $n i > new.manifest`;
  return `n=$(date +%s); cd "\${f%/*}" && ${receiveScript(baseFile)} && : > ${incrementFile} && ${writeManifest} && mv new.manifest ${stem}.manifest`;
}

/**
 * The commands that save a replica's data and send it to the rescue pod; undefined if the replica's file is not known.
 */
function restoreFromReplicaCommands(
  replica: NodeSnapshot,
  pod: PodFacts,
  file: string,
  snapshot: TopologySnapshot,
): string[] | undefined {
  const { dir, dbfilename } = replica.evidence?.settings ?? {};
  const saveCommands = manualShellCommandsOf({ manualSteps: [manualCommandStep(replica, 'SAVE')] }, snapshot);
  if (!replica.pod || !dir || !dbfilename || saveCommands.length === 0) return undefined;
  const readCommand = `${kubectlExecLine(replica.pod)} ${shellCommandLine('cat', `${dir}/${dbfilename}`)}`;
  return [
    ...saveCommands,
    `${readCommand} | ${rescueScriptLine(pod, file, replaceAofScript(pod, file), '-i')}`,
  ];
}

/** How to repair the append-only file of a pod, beginning with a copy of it; undefined if no commands can be given. */
export function repairAofInPodRemedy(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): RuleMatchRemedy | undefined {
  const { pod, evidence } = node;
  if (!pod?.rescueSpec) return undefined;
  // Before Redis 7, the message names no file.
  const file = /append only file ([\w.-]+\.aof)/.exec(evidence?.fatalLine ?? '')?.[1] ?? 'appendonly.aof';
  // Cutting the file would also cut the data of its replicas, once they connect again.
  const [replica] = replicasOfMasters([node], snapshot)
    .filter((one) => keyCountOf(one) > 0)
    .sort((a, b) => keyCountOf(b) - keyCountOf(a));
  const repairCommands = replica
    ? restoreFromReplicaCommands(replica, pod, file, snapshot)
    : [rescueScriptLine(pod, file, `echo y | ${checkToolOf(pod, 'aof')} --fix "$f"`)];
  if (!repairCommands) return undefined;
  const { kubectl, name, image, rescueSpec } = pod;
  const rescuePodName = rescuePodNameOf(pod);
  const overrides = JSON.stringify({ spec: rescueSpec });
  const steps = [
    shellCommandLine(
      ...kubectl,
      'run',
      rescuePodName,
      '--image',
      image,
      '--restart',
      'Never',
      '--overrides',
      overrides,
    ),
    shellCommandLine(
      ...kubectl,
      'wait',
      '--for',
      'condition=Ready',
      `pod/${rescuePodName}`,
      '--timeout',
      '2m',
    ),
    `${rescueScriptLine(pod, file, 'cat "$f"')} > ./${name}-${file}."$(date +%s)"`,
    ...repairCommands,
    shellCommandLine(...kubectl, 'delete', 'pod', rescuePodName, name),
  ];
  return {
    remedy: replica
      ? text(
          'Replace the file with the data of {0}, from a second pod on the same volume. These commands first copy the damaged file to the current folder.',
          replica.name,
        )
      : text(
          'Mend the file from a second pod on the same volume. These commands first copy it to the current folder, because the repair discards everything after the damage.',
        ),
    shellCommands: [steps.join(' &&\n')],
  };
}
