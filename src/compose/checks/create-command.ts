import type { ProgramLaunch } from '../../core/startup/analyze-container-start';
import { type SourceSpan, sourceSpanOf, type TracedWord } from '../../core/startup/traced';
import type { ServiceStartup } from '../read/service-start';
import type { ComposeMember } from '../setup';
import type { StartCheckContext } from './check-context';

export interface ClusterCreator extends ComposeMember {
  readonly start: Extract<ServiceStartup, { kind: 'creator' }>;
}

export const isClusterCreator = (member: ComposeMember): member is ClusterCreator =>
  member.start.kind === 'creator';

const ADDRESS_PATTERN = /^([^-].*):(\d+)$/;

export const CLI_OPTION_WITH_VALUE_PATTERN = /^(?:-[ahpu]|--(?:pass|user|cacert|cacertdir|cert|key|sni))$/;

export const nodeAddressWords = ({ words }: ProgramLaunch): TracedWord[] =>
  words.filter(
    ({ value }, i) =>
      ADDRESS_PATTERN.test(value) && !CLI_OPTION_WITH_VALUE_PATTERN.test(words[i - 1]?.value ?? ''),
  );

export function parseNodeAddress({ value }: TracedWord): { readonly host: string; readonly port: number } {
  const [, host = '', port] = ADDRESS_PATTERN.exec(value) ?? [];
  return { host, port: Number(port) };
}

export function clusterReplicasOption({ words }: ProgramLaunch): number {
  const optionIndex = words.findIndex(({ value }) => value === '--cluster-replicas');
  return optionIndex < 0 ? 0 : Number(words[optionIndex + 1]?.value);
}

/** Whether the project is known to give the masters of its cluster replicas. */
export const createsClusterReplicas = ({ group }: StartCheckContext): boolean =>
  group.setupHelpers.filter(isClusterCreator).some(({ start }) => clusterReplicasOption(start.launch) > 0);

export const clusterCreateWordSpan = ({ start }: ClusterCreator): SourceSpan | undefined =>
  sourceSpanOf(start.launch.words.find(({ value }) => value === 'create')?.chars ?? []);

export const isClusterCreateInScript = ({ service, start }: ClusterCreator): boolean =>
  ![...(service.entrypoint ?? []), ...(service.command ?? [])].includes(start.launch.words[0] as TracedWord);
