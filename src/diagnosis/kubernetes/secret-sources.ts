// Where a pod keeps what is needed to log in to its server. Only the Secrets that it refers to are considered.
import { shellWord } from '../../core/model/quoting';
import type { ApiContainer, ApiItems, ApiPod } from './api-types';

/** The decoded data of Secrets, by their name. */
export type Secrets = ReadonlyMap<string, Readonly<Record<string, string>>>;

export interface PodPassword {
  readonly password: string;
  /** A shell word that expands to it in the server's container; undefined if that container does not have it. */
  readonly inPod?: string | undefined;
}

export interface PodCertificates {
  readonly authority: string;
  readonly own?: { readonly certificate: string; readonly key: string } | undefined;
  /** The options with which redis-cli uses them in the server's container. */
  readonly options: readonly string[];
}

interface SecretMount {
  readonly secret: string;
  readonly items: ApiItems | undefined;
  readonly mountPath: string;
  readonly subPath?: string | undefined;
}

export const commandOf = ({ command = [], args = [] }: ApiContainer): string =>
  [...command, ...args].join(' ');

const PASSWORD = /pass|auth|^default$/i;

/** The server does not accept these, and must not be sent them. */
const OF_OTHERS = /postgres|mysql|maria|mongo|smtp|aws|s3|tls|key_?file|ldap|oauth/i;

const CERTIFICATES = /tls|cert|ssl/i;

/** Each wrong one leaves an entry in the server's ACL LOG. */
const MAX_PASSWORDS = 4;

const isPassword = (name: string): boolean => PASSWORD.test(name) && !OF_OTHERS.test(name);

function mountsOf({ spec }: ApiPod, { volumeMounts = [] }: ApiContainer): SecretMount[] {
  return volumeMounts.flatMap(({ name, ...where }) => {
    const { secret, projected } = spec.volumes?.find((volume) => volume.name === name) ?? {};
    return [
      ...(secret ? [{ name: secret.secretName, items: secret.items }] : []),
      ...(projected?.sources ?? []).flatMap((source) => source.secret ?? []),
    ].map((source) => ({ secret: source.name, items: source.items, ...where }));
  });
}

const isForTls = ({ secret, mountPath }: SecretMount): boolean => CERTIFICATES.test(`${secret} ${mountPath}`);

/** An init container may write the server's configuration from a Secret that the server's container does not have. */
const containersFor = (pod: ApiPod, own: ApiContainer): ApiContainer[] => [
  own,
  ...(pod.spec.initContainers ?? []),
];

export const certificateSecrets = (pod: ApiPod, own: ApiContainer): string[] =>
  mountsOf(pod, own)
    .filter(isForTls)
    .map(({ secret }) => secret);

export const passwordSecrets = (pod: ApiPod, own: ApiContainer): string[] => [
  ...new Set(
    containersFor(pod, own).flatMap((container) => [
      ...(container.env ?? []).flatMap(({ name, valueFrom }) =>
        isPassword(name) ? (valueFrom?.secretKeyRef?.name ?? []) : [],
      ),
      ...(container.envFrom ?? []).flatMap(({ secretRef }) => secretRef?.name ?? []),
      ...mountsOf(pod, container).flatMap((mount) => (isForTls(mount) ? [] : mount.secret)),
    ]),
  ),
];

interface MountedFile {
  readonly key: string;
  readonly path: string;
  readonly content: string;
}

function filesIn({ secret, items, mountPath, subPath }: SecretMount, secrets: Secrets): MountedFile[] {
  const data = secrets.get(secret) ?? {};
  return (items ?? Object.keys(data).map((key) => ({ key, path: key }))).flatMap(({ key, path }) => {
    const content = data[key];
    if (content === undefined || (subPath && subPath !== path)) return [];
    return { key, content, path: subPath ? mountPath : `${mountPath.replace(/\/$/, '')}/${path}` };
  });
}

function variablesOf({ env = [], envFrom = [] }: ApiContainer, secrets: Secrets): [string, string][] {
  return [
    ...env.map(({ name, value = '', valueFrom: { secretKeyRef: from } = {} }): [string, string] => [
      name,
      from ? (secrets.get(from.name)?.[from.key] ?? '') : value,
    ]),
    ...envFrom.flatMap(({ prefix = '', secretRef }) =>
      Object.entries(secrets.get(secretRef?.name ?? '') ?? {}).map(([key, value]): [string, string] => [
        prefix + key,
        value,
      ]),
    ),
  ];
}

const REQUIREPASS = /(?:^|--)requirepass\s+(["']?)([^\s"'$]+)\1(?:\s|$)/m;

function passwordsOf(pod: ApiPod, container: ApiContainer, secrets: Secrets): PodPassword[] {
  const isMeant = ([name, value]: readonly [string, string]): boolean =>
    /^[A-Za-z_]\w*$/.test(name) &&
    isPassword(name) &&
    !/_FILE$/i.test(name) &&
    !/^(yes|no|true|false|)$/.test(value);
  const files = mountsOf(pod, container).flatMap((mount) => (isForTls(mount) ? [] : filesIn(mount, secrets)));
  return [
    ...variablesOf(container, secrets)
      .filter(isMeant)
      .map(([name, password]) => ({ password, inPod: `"$${name}"` })),
    ...files
      .filter(({ key }) => isPassword(key))
      .map(({ path, content }) => ({
        password: content.replace(/\n+$/, ''),
        inPod: `"$(cat ${shellWord(path)})"`,
      })),
    ...[commandOf(container), ...files.map(({ content }) => content)].flatMap((written) => {
      const password = REQUIREPASS.exec(written)?.[2];
      return password === undefined ? [] : { password };
    }),
  ];
}

/** The passwords to try, the likeliest first. */
export function passwordsIn(pod: ApiPod, own: ApiContainer, secrets: Secrets): PodPassword[] {
  return containersFor(pod, own)
    .flatMap((container) =>
      passwordsOf(pod, container, secrets).map((one) =>
        container === own ? one : { password: one.password },
      ),
    )
    .flatMap((one) =>
      // `echo password | base64` adds a line end, which a start script drops and an argument keeps.
      one.password.endsWith('\n') ? [one, { password: one.password.trimEnd() }] : one,
    )
    .filter(
      ({ password }, i, all) => password !== '' && all.findIndex((one) => one.password === password) === i,
    )
    .slice(0, MAX_PASSWORDS);
}

export function certificatesIn(
  pod: ApiPod,
  own: ApiContainer,
  secrets: Secrets,
): PodCertificates | undefined {
  const files = mountsOf(pod, own).flatMap((mount) => (isForTls(mount) ? filesIn(mount, secrets) : []));
  const key = files.find(({ content }) => content.includes('PRIVATE KEY-----'));
  const certificates = files.filter(({ content }) => content.includes('BEGIN CERTIFICATE'));
  const issuer = certificates.find((file) => /(^|[^a-z])ca([^a-z]|cert|$)/i.test(file.key));
  const certificate = certificates.find((file) => file !== issuer);
  const authority = issuer ?? certificate;
  if (!authority) return undefined;
  const hasOwn = certificate && key;
  return {
    authority: authority.content,
    own: hasOwn && { certificate: certificate.content, key: key.content },
    options: [
      '--tls',
      '--cacert',
      authority.path,
      ...(hasOwn ? ['--cert', certificate.path, '--key', key.path] : []),
    ],
  };
}
