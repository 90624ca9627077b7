import type { Text } from '../core/model/text';
import type { SourceSpan, TracedText } from '../core/startup/traced';
import type { ComposeService, ServicePort } from './read/model';
import type { PlainYaml } from './read/yaml-tree';
import type { ComposeMember } from './setup';

/** A password, with the ways in which the user's files can refer to it. It is never shown. */
export interface ComposeSecret {
  readonly value: string;
  /** How the files can spell the password, such as `${REDIS_PASSWORD}`, the best form first. */
  readonly spellings: readonly string[];
  /** The variable that holds it. */
  readonly variable: string | undefined;
}

export type ComposeSettingValue = string | ComposeSecret;

export const revealSettingValue = (value: ComposeSettingValue): string =>
  typeof value === 'string' ? value : value.value;

/** A change to a service, independent of where and how the service's files express it. */
export type ServiceChange = {
  readonly service: ComposeService;
  /** Set if the change is only described and not patched. It says what else the user has to do. */
  readonly manualInstruction?: Text | undefined;
  /**
   * Set if the change makes the service run a command that its owner has written, which may change any of its settings.
   */
  readonly replacesStartCommand?: true;
} & (
  | /** Without values, the setting is removed. */
  {
      readonly kind: 'setting';
      readonly name: string;
      readonly values: readonly ComposeSettingValue[] | undefined;
      /**
       * The present first value, if it is a host name that no service can resolve. All uses of that name may then
       * change with it.
       */
      readonly unresolvableHost?: string | undefined;
    }
  | { readonly kind: 'variable'; readonly name: string; readonly value: ComposeSettingValue | undefined }
  /** A key of the service or, if `isTopLevel`, of its project. */
  | {
      readonly kind: 'key';
      readonly path: readonly string[];
      readonly value: PlainYaml;
      readonly isTopLevel?: true;
    }
  /** Adds an item to its volumes, networks or ports. */
  | { readonly kind: 'item'; readonly key: string; readonly value: string }
  /** Publishes a port on 127.0.0.1 only. */
  | { readonly kind: 'localPort'; readonly port: ServicePort }
  /** Adds a word to `redis-cli --cluster create`, or replaces one. */
  | { readonly kind: 'argument'; readonly value: string; readonly replacedArgument?: string }
  /**
   * Gives the service the image `value`, by replacing a part of the present name with `text`. The rest keeps its
   * variables.
   */
  | { readonly kind: 'image'; readonly value: string; readonly chars: TracedText; readonly text: string }
  /** Lets a sentinel run on a copy of its file. */
  | { readonly kind: 'copyFile' }
  /** Replaces text. The change is kept only if its problem is gone afterwards. */
  | { readonly kind: 'rewrite'; readonly span: SourceSpan; readonly text: string; readonly description: Text }
);

export type ServiceSettingChange = Extract<ServiceChange, { kind: 'setting' }>;

export const createSettingChange = (
  { service }: ComposeMember,
  name: string,
  values?: readonly ComposeSettingValue[],
): ServiceChange => ({
  kind: 'setting',
  service,
  name,
  values,
});

/** Replaces text in a file. That may change all that the service starts. */
export const createRewriteChange = (
  { service }: ComposeMember,
  span: SourceSpan,
  text: string,
  description: Text,
): ServiceChange => ({
  kind: 'rewrite',
  service,
  span,
  text,
  description,
  replacesStartCommand: true,
});
