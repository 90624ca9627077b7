import type { Text } from '../core/model/text';
import type { Span, Traced } from '../core/startup/traced';
import type { Service, ServicePort } from './read/model';
import type { Plain } from './read/yaml-tree';
import type { Member } from './setup';

/** A password, with the ways in which the user's files can refer to it. It is never shown. */
export interface Secret {
  readonly value: string;
  /** How the files can spell the password, such as `${REDIS_PASSWORD}`, the best form first. */
  readonly forms: readonly string[];
  /** The variable that holds it. */
  readonly variable: string | undefined;
}

export type Value = string | Secret;

export const plainValue = (value: Value): string => (typeof value === 'string' ? value : value.value);

/** What to change about a service, wherever and however that is written. */
export type Change = {
  readonly service: Service;
  /** Set if the change is only described, with what else the user has to do. */
  readonly isForUser?: Text | undefined;
  /** Set if the service then starts what its owner has written for it, which may change any of its settings. */
  readonly replacesStart?: true;
} & (
  | /** Without values, the setting is removed. */
  {
      readonly kind: 'setting';
      readonly name: string;
      readonly values: readonly Value[] | undefined;
      /** The present first value, if it is a host name that no service can find. All its uses may then change with it. */
      readonly deadHost?: string | undefined;
    }
  | { readonly kind: 'variable'; readonly name: string; readonly value: Value | undefined }
  /** A key of the service or, if `isTop`, of its project. */
  | { readonly kind: 'key'; readonly path: readonly string[]; readonly value: Plain; readonly isTop?: true }
  /** Adds an item to its volumes, networks or ports. */
  | { readonly kind: 'item'; readonly key: string; readonly value: string }
  /** Publishes a port on 127.0.0.1 only. */
  | { readonly kind: 'localPort'; readonly port: ServicePort }
  /** Adds a word to `redis-cli --cluster create`, or replaces one. */
  | { readonly kind: 'argument'; readonly value: string; readonly replaces?: string }
  /** Gives it the image `value`, by replacing a part of the present name with `text`. The rest keeps its variables. */
  | { readonly kind: 'image'; readonly value: string; readonly chars: Traced; readonly text: string }
  /** Lets a sentinel run on a copy of its file. */
  | { readonly kind: 'copyFile' }
  /** Replaces text. It is kept only if its problem is gone afterwards. */
  | { readonly kind: 'rewrite'; readonly span: Span; readonly text: string; readonly said: Text }
);

export type SettingChange = Extract<Change, { kind: 'setting' }>;

export const changeSetting = ({ service }: Member, name: string, values?: readonly Value[]): Change => ({
  kind: 'setting',
  service,
  name,
  values,
});

/** Replaces text in a file. That may change all that the service starts. */
export const rewrite = ({ service }: Member, span: Span, text: string, said: Text): Change => ({
  kind: 'rewrite',
  service,
  span,
  text,
  said,
  replacesStart: true,
});
