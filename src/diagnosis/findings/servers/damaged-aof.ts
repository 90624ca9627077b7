// Nobody can open a shell in a container that does not stay up, so a second pod mounts its volume.

import type { PodFacts } from '../../../core/model/observed/pod-facts';
import { shellLine, shellWord } from '../../../core/model/quoting';
import { replicasOf } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { keysOf } from '../../../core/model/topology';
import { execLine } from '../../kubernetes/kubectl-lines';
import { commandsOf, send } from '../../repair/plans/by-hand';
import type { Cure } from '../define-rule';

const rescueName = ({ name }: PodFacts): string => `${name.slice(0, 56)}-rescue`;

const toolOf = ({ image }: PodFacts, format: 'aof' | 'rdb'): string =>
  `${/valkey/i.test(image) ? 'valkey' : 'redis'}-check-${format}`;

/** Runs a script in the second pod, with the path of the file in $f. */
function withFile(pod: PodFacts, file: string, script: string, ...options: string[]): string {
  const places = pod.lastingFolders.flatMap((folder) =>
    ['/', '/*/'].map((between) => `${shellWord(folder)}${between}${file}`),
  );
  const find = `for f in ${places.join(' ')}; do [ -f "$f" ] && break; done`;
  const shell = ['sh', '-c', `${find}; ${script}`];
  return shellLine(...pod.kubectl, 'exec', ...options, rescueName(pod), '--', ...shell);
}

/**
 * Makes the snapshot on its input the server's data. The server may start at any moment, and would empty its replicas if it
 * found no file, so the last step is one rename. The old parts stay where they are.
 */
function replaceScript(pod: PodFacts, file: string): string {
  const stem = /^(.+)\.\d+\.(?:incr|base)\.aof$/.exec(file)?.[1];
  const receive = (path: string): string => `cat > ${path} && ${toolOf(pod, 'rdb')} ${path} >/dev/null`;
  if (stem === undefined) return `${receive('"$f.new"')} && mv "$f.new" "$f"`;
  const base = `${stem}.$n.base.rdb`;
  const increment = `${stem}.$n.incr.aof`;
  const manifest = `printf 'file %s seq %s type %s\\n' ${base} $n b ${increment} $n i > new.manifest`;
  return `n=$(date +%s); cd "\${f%/*}" && ${receive(base)} && : > ${increment} && ${manifest} && mv new.manifest ${stem}.manifest`;
}

/** The commands that save a replica's data and send it to the second pod; undefined if its file is not known. */
function fromReplica(
  replica: NodeSnapshot,
  pod: PodFacts,
  file: string,
  snapshot: TopologySnapshot,
): string[] | undefined {
  const { dir, dbfilename } = replica.evidence?.settings ?? {};
  const save = commandsOf({ byHand: [send(replica, 'SAVE')] }, snapshot);
  if (!replica.pod || !dir || !dbfilename || save.length === 0) return undefined;
  const read = `${execLine(replica.pod)} ${shellLine('cat', `${dir}/${dbfilename}`)}`;
  return [...save, `${read} | ${withFile(pod, file, replaceScript(pod, file), '-i')}`];
}

/** How to mend the append-only file of a pod, beginning with a copy of it; undefined if no commands can be given. */
export function mendInPod(node: NodeSnapshot, snapshot: TopologySnapshot): Cure | undefined {
  const { pod, evidence } = node;
  if (!pod?.rescueSpec) return undefined;
  // Before Redis 7, the message names no file.
  const file = /append only file ([\w.-]+\.aof)/.exec(evidence?.fatalLine ?? '')?.[1] ?? 'appendonly.aof';
  // Cutting the file would also cut the data of its replicas, once they connect again.
  const [replica] = replicasOf([node], snapshot)
    .filter((one) => keysOf(one) > 0)
    .sort((a, b) => keysOf(b) - keysOf(a));
  const mend = replica
    ? fromReplica(replica, pod, file, snapshot)
    : [withFile(pod, file, `echo y | ${toolOf(pod, 'aof')} --fix "$f"`)];
  if (!mend) return undefined;
  const { kubectl, name, image, rescueSpec } = pod;
  const rescue = rescueName(pod);
  const overrides = JSON.stringify({ spec: rescueSpec });
  const steps = [
    shellLine(...kubectl, 'run', rescue, '--image', image, '--restart', 'Never', '--overrides', overrides),
    shellLine(...kubectl, 'wait', '--for', 'condition=Ready', `pod/${rescue}`, '--timeout', '2m'),
    `${withFile(pod, file, 'cat "$f"')} > ./${name}-${file}."$(date +%s)"`,
    ...mend,
    shellLine(...kubectl, 'delete', 'pod', rescue, name),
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
    commands: [steps.join(' &&\n')],
  };
}
