import { someNames } from '../../../core/model/node-names';
import type { PodFacts } from '../../../core/model/observed/pod-facts';
import type { NodeSnapshot } from '../../../core/model/snapshot';

export type InPod = NodeSnapshot & { readonly pod: PodFacts };

export const inPods = (nodes: readonly NodeSnapshot[]): InPod[] =>
  nodes.filter((node): node is InPod => node.pod !== undefined);

export const podNames = (nodes: readonly InPod[]): string =>
  someNames([...new Set(nodes.map(({ pod }) => pod.name))].map((name) => ({ name })));
