// Where a pod keeps what is needed to log in to its server. Only the Secrets that it refers to are considered.
import { quoteShellArg } from '../../core/model/quoting';
import type { KubernetesContainer, KubernetesPod, KubernetesSecretItems } from './api-types';

/** The decoded data of Secrets, by their name. */
export type SecretDataByName = ReadonlyMap<string, Readonly<Record<string, string>>>;

export interface PodPassword {
  readonly password: string;
  /** A shell word that expands to it in the server's container; undefined if that container does not have it. */
  readonly shellWordInPod?: string | undefined;
}

export interface PodCertificates {
  readonly caCertificate: string;
  readonly clientCertificate?: { readonly certificate: string; readonly key: string } | undefined;
  /** The options with which redis-cli uses them in the server's container. */
  readonly redisCliOptions: readonly string[];
}

interface SecretMount {
  readonly secret: string;
  readonly items: KubernetesSecretItems | undefined;
  readonly mountPath: string;
  readonly subPath?: string | undefined;
}

export const containerCommandOf = ({ command = [], args = [] }: KubernetesContainer): string =>
  [...command, ...args].join(' ');

const PASSWORD_NAME_PATTERN = /pass|auth|^default$/i;

/** Names of other services' secrets. The server does not accept these, and must not be sent them. */
const FOREIGN_SECRET_PATTERN = /postgres|mysql|maria|mongo|smtp|aws|s3|tls|key_?file|ldap|oauth/i;

const TLS_NAME_PATTERN = /tls|cert|ssl/i;

/** Each wrong password leaves an entry in the server's ACL LOG. */
const MAX_PASSWORDS = 4;

const isPasswordName = (name: string): boolean =>
  PASSWORD_NAME_PATTERN.test(name) && !FOREIGN_SECRET_PATTERN.test(name);

function secretMountsOf({ spec }: KubernetesPod, { volumeMounts = [] }: KubernetesContainer): SecretMount[] {
  return volumeMounts.flatMap(({ name, ...location }) => {
    const { secret, projected } = spec.volumes?.find((volume) => volume.name === name) ?? {};
    return [
      ...(secret ? [{ name: secret.secretName, items: secret.items }] : []),
      ...(projected?.sources ?? []).flatMap((source) => source.secret ?? []),
    ].map((source) => ({ secret: source.name, items: source.items, ...location }));
  });
}

const isForTls = ({ secret, mountPath }: SecretMount): boolean =>
  TLS_NAME_PATTERN.test(`${secret} ${mountPath}`);

/** An init container may write the server's configuration from a Secret that the server's container does not have. */
const withInitContainers = (
  pod: KubernetesPod,
  serverContainer: KubernetesContainer,
): KubernetesContainer[] => [serverContainer, ...(pod.spec.initContainers ?? [])];

export const tlsSecretNamesOf = (pod: KubernetesPod, serverContainer: KubernetesContainer): string[] =>
  secretMountsOf(pod, serverContainer)
    .filter(isForTls)
    .map(({ secret }) => secret);

export const passwordSecretNamesOf = (pod: KubernetesPod, serverContainer: KubernetesContainer): string[] => [
  ...new Set(
    withInitContainers(pod, serverContainer).flatMap((container) => [
      ...(container.env ?? []).flatMap(({ name, valueFrom }) =>
        isPasswordName(name) ? (valueFrom?.secretKeyRef?.name ?? []) : [],
      ),
      ...(container.envFrom ?? []).flatMap(({ secretRef }) => secretRef?.name ?? []),
      ...secretMountsOf(pod, container).flatMap((mount) => (isForTls(mount) ? [] : mount.secret)),
    ]),
  ),
];

interface MountedSecretFile {
  readonly key: string;
  readonly path: string;
  readonly content: string;
}

function filesIn(
  { secret, items, mountPath, subPath }: SecretMount,
  secrets: SecretDataByName,
): MountedSecretFile[] {
  const data = secrets.get(secret) ?? {};
  return (items ?? Object.keys(data).map((key) => ({ key, path: key }))).flatMap(({ key, path }) => {
    const content = data[key];
    if (content === undefined || (subPath && subPath !== path)) return [];
    return { key, content, path: subPath ? mountPath : `${mountPath.replace(/\/$/, '')}/${path}` };
  });
}

function variablesOf(
  { env = [], envFrom = [] }: KubernetesContainer,
  secrets: SecretDataByName,
): [string, string][] {
  return [
    ...env.map(({ name, value = '', valueFrom: { secretKeyRef: keyRef } = {} }): [string, string] => [
      name,
      keyRef ? (secrets.get(keyRef.name)?.[keyRef.key] ?? '') : value,
    ]),
    ...envFrom.flatMap(({ prefix = '', secretRef }) =>
      Object.entries(secrets.get(secretRef?.name ?? '') ?? {}).map(([key, value]): [string, string] => [
        prefix + key,
        value,
      ]),
    ),
  ];
}

const REQUIREPASS_PATTERN = /(?:^|--)requirepass\s+(["']?)([^\s"'$]+)\1(?:\s|$)/m;

function passwordsOf(
  pod: KubernetesPod,
  container: KubernetesContainer,
  secrets: SecretDataByName,
): PodPassword[] {
  const isPasswordVariable = ([name, value]: readonly [string, string]): boolean =>
    /^[A-Za-z_]\w*$/.test(name) &&
    isPasswordName(name) &&
    !/_FILE$/i.test(name) &&
    !/^(yes|no|true|false|)$/.test(value);
  const files = secretMountsOf(pod, container).flatMap((mount) =>
    isForTls(mount) ? [] : filesIn(mount, secrets),
  );
  return [
    ...variablesOf(container, secrets)
      .filter(isPasswordVariable)
      .map(([name, password]) => ({ password, shellWordInPod: `"$${name}"` })),
    ...files
      .filter(({ key }) => isPasswordName(key))
      .map(({ path, content }) => ({
        password: content.replace(/\n+$/, ''),
        shellWordInPod: `"$(cat ${quoteShellArg(path)})"`,
      })),
    ...[containerCommandOf(container), ...files.map(({ content }) => content)].flatMap((source) => {
      const password = REQUIREPASS_PATTERN.exec(source)?.[2];
      return password === undefined ? [] : { password };
    }),
  ];
}

/** The passwords to try, the likeliest first. */
export function findPodPasswords(
  pod: KubernetesPod,
  serverContainer: KubernetesContainer,
  secrets: SecretDataByName,
): PodPassword[] {
  return withInitContainers(pod, serverContainer)
    .flatMap((container) =>
      passwordsOf(pod, container, secrets).map((one) =>
        container === serverContainer ? one : { password: one.password },
      ),
    )
    .flatMap((candidate) =>
      // `echo password | base64` adds a line end, which a start script drops and an argument keeps.
      candidate.password.endsWith('\n') ? [candidate, { password: candidate.password.trimEnd() }] : candidate,
    )
    .filter(
      ({ password }, i, all) => password !== '' && all.findIndex((one) => one.password === password) === i,
    )
    .slice(0, MAX_PASSWORDS);
}

export function findPodCertificates(
  pod: KubernetesPod,
  serverContainer: KubernetesContainer,
  secrets: SecretDataByName,
): PodCertificates | undefined {
  const files = secretMountsOf(pod, serverContainer).flatMap((mount) =>
    isForTls(mount) ? filesIn(mount, secrets) : [],
  );
  const key = files.find(({ content }) => content.includes('PRIVATE KEY-----'));
  const certificates = files.filter(({ content }) => content.includes('BEGIN CERTIFICATE'));
  const issuer = certificates.find((file) => /(^|[^a-z])ca([^a-z]|cert|$)/i.test(file.key));
  const certificate = certificates.find((file) => file !== issuer);
  const authority = issuer ?? certificate;
  if (!authority) return undefined;
  const hasClientCertificate = certificate && key;
  return {
    caCertificate: authority.content,
    clientCertificate: hasClientCertificate && { certificate: certificate.content, key: key.content },
    redisCliOptions: [
      '--tls',
      '--cacert',
      authority.path,
      ...(hasClientCertificate ? ['--cert', certificate.path, '--key', key.path] : []),
    ],
  };
}
