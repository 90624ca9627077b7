import type { ProgramLaunch } from '../../core/startup/read-start';
import { type SourceSpan, spanOf, type Word } from '../../core/startup/traced';
import type { ServiceStart } from '../read/service-start';
import type { ComposeMember } from '../setup';
import type { CheckContext } from './check-context';

export interface ClusterCreator extends ComposeMember {
  readonly start: Extract<ServiceStart, { kind: 'creator' }>;
}

export const isClusterCreator = (member: ComposeMember): member is ClusterCreator =>
  member.start.kind === 'creator';

const ADDRESS_PATTERN = /^([^-].*):(\d+)$/;

export const OPTION_WITH_VALUE = /^(?:-[ahpu]|--(?:pass|user|cacert|cacertdir|cert|key|sni))$/;

export const nodeAddressWords = ({ words }: ProgramLaunch): Word[] =>
  words.filter(
    ({ value }, i) => ADDRESS_PATTERN.test(value) && !OPTION_WITH_VALUE.test(words[i - 1]?.value ?? ''),
  );

export function parseNodeAddress({ value }: Word): { readonly host: string; readonly port: number } {
  const [, host = '', port] = ADDRESS_PATTERN.exec(value) ?? [];
  return { host, port: Number(port) };
}

export function clusterReplicasOption({ words }: ProgramLaunch): number {
  const optionIndex = words.findIndex(({ value }) => value === '--cluster-replicas');
  return optionIndex < 0 ? 0 : Number(words[optionIndex + 1]?.value);
}

/** Whether the project is known to give the masters of its cluster replicas. */
export const createsClusterReplicas = ({ group }: CheckContext): boolean =>
  group.helpers.filter(isClusterCreator).some(({ start }) => clusterReplicasOption(start.launch) > 0);

export const createCommandSpan = ({ start }: ClusterCreator): SourceSpan | undefined =>
  spanOf(start.launch.words.find(({ value }) => value === 'create')?.chars ?? []);

export const isInScript = ({ service, start }: ClusterCreator): boolean =>
  ![...(service.entrypoint ?? []), ...(service.command ?? [])].includes(start.launch.words[0] as Word);
