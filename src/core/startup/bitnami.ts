/** Bitnami's images write their configuration from variables (libredis.sh, libredissentinel.sh, librediscluster.sh). */
import { text } from '../model/text';
import type { ContainerDefinition, Environment } from './container';
import { contentChars, contentLength } from './content';
import type { TracedDirective } from './directives';
import {
  type BitnamiImage,
  bitnamiVariableName,
  BITNAMI_DEFAULTS as DEFAULTS,
  defaultMasterName,
  isReplicaMode,
} from './images';
import { splitFields } from './shell/expand';
import { plainWord, type TracedText, textOf, type Word, wordOf } from './traced';
import { SCRIPT_LIMITS, UnknownStart } from './unknown';
import { hasUnknownChars, unknownValue } from './unknown-text';

/** For each value of a directive: its variable, and its default. Without a value, there is no directive. */
type DirectiveVariables = readonly (readonly [name: string, fallback?: string])[];

type DirectiveTable = Readonly<Record<string, DirectiveVariables>>;

const SERVER_DIRECTIVES: DirectiveTable = {
  port: [['PORT_NUMBER']],
  requirepass: [['PASSWORD']],
  appendonly: [['AOF_ENABLED', 'yes']],
  aclfile: [['ACLFILE']],
  'io-threads': [['IO_THREADS']],
};

const REPLICATION_DIRECTIVES: DirectiveTable = {
  'replica-announce-ip': [['REPLICA_IP']],
  'replica-announce-port': [['REPLICA_PORT']],
};

const MASTER_ADDRESS_VARIABLES: DirectiveVariables = [
  ['MASTER_HOST'],
  ['MASTER_PORT_NUMBER', DEFAULTS.masterPort],
];

const REPLICA_DIRECTIVES: DirectiveTable = {
  replicaof: MASTER_ADDRESS_VARIABLES,
  masterauth: [['MASTER_PASSWORD']],
};

const MASTERAUTH_FROM_PASSWORD: DirectiveTable = { masterauth: [['PASSWORD']] };

const CLUSTER_DIRECTIVES: DirectiveTable = {
  'cluster-announce-ip': [['CLUSTER_ANNOUNCE_IP']],
  'cluster-announce-port': [['CLUSTER_ANNOUNCE_PORT']],
  'cluster-announce-bus-port': [['CLUSTER_ANNOUNCE_BUS_PORT']],
  'cluster-announce-hostname': [['CLUSTER_ANNOUNCE_HOSTNAME']],
  'cluster-preferred-endpoint-type': [['CLUSTER_PREFERRED_ENDPOINT_TYPE']],
};

const sentinelDirectives = ({ product }: BitnamiImage, masterName: string): DirectiveTable => ({
  port: [['SENTINEL_PORT_NUMBER']],
  requirepass: [['SENTINEL_PASSWORD']],
  [`sentinel monitor ${masterName}`]: [
    ['MASTER_HOST', product],
    ['MASTER_PORT_NUMBER', DEFAULTS.masterPort],
    ['SENTINEL_QUORUM', DEFAULTS.quorum],
  ],
  [`sentinel down-after-milliseconds ${masterName}`]: [['SENTINEL_DOWN_AFTER_MILLISECONDS', '60000']],
  [`sentinel failover-timeout ${masterName}`]: [['SENTINEL_FAILOVER_TIMEOUT']],
  [`sentinel auth-pass ${masterName}`]: [['MASTER_PASSWORD']],
  [`sentinel auth-user ${masterName}`]: [['MASTER_USER']],
  'sentinel announce-ip': [['SENTINEL_ANNOUNCE_IP']],
  'sentinel announce-port': [['SENTINEL_ANNOUNCE_PORT']],
  'sentinel resolve-hostnames': [['SENTINEL_RESOLVE_HOSTNAMES', 'yes']],
  'sentinel announce-hostnames': [['SENTINEL_ANNOUNCE_HOSTNAMES']],
});

const isYes = (value: string): boolean => /^(?:1|yes|true)$/i.test(value);

export class BitnamiVariables {
  readonly #table: DirectiveTable;
  readonly #readFile: ContainerDefinition['file'];
  readonly environment: Environment;

  /**
   * @param isUsualBuild false if its scripts are not where the builds that were tried have them. Only the plain meaning of
   * each variable is then assumed, and none of the ways in which those builds overrule one.
   * @throws UnknownStart
   */
  constructor(
    readonly image: BitnamiImage,
    { environment, file, masterName = defaultMasterName(image.product) }: ContainerDefinition,
    readonly isUsualBuild: boolean,
  ) {
    this.environment = environment;
    this.#readFile = file;
    // Until late 2024, Valkey's images used these names, and later ones ignore them.
    const hasOldName = [...environment.keys()].some((name) => name.startsWith('VALKEY_MASTER_'));
    if (image.product === 'valkey' && hasOldName) throw versionDependentError();
    this.#table = this.#tableOfImage(masterName);
  }

  #tableOfImage(masterName: string): DirectiveTable {
    const { image } = this;
    if (image.kind === 'sentinel')
      return sentinelDirectives(image, this.#knownValue('MASTER_SET') || masterName);
    if (image.kind === 'cluster') {
      if (this.#knownValue('EXTRA_FLAGS') !== '') throw versionDependentError();
      return {
        ...SERVER_DIRECTIVES,
        ...CLUSTER_DIRECTIVES,
        ...(this.allowsEmptyPassword ? {} : MASTERAUTH_FROM_PASSWORD),
      };
    }
    const mode = this.#knownValue('REPLICATION_MODE');
    if (mode === '') return SERVER_DIRECTIVES;
    if (mode === (image.product === 'redis' ? 'master' : 'primary'))
      return { ...SERVER_DIRECTIVES, ...REPLICATION_DIRECTIVES, ...MASTERAUTH_FROM_PASSWORD };
    if (!isReplicaMode(mode) || (image.product === 'valkey' && mode === 'slave'))
      throw versionDependentError();
    if (this.#knownValue('SENTINEL_HOST') !== '')
      throw new UnknownStart(text('the image asks the sentinels who the master is'));
    return { ...SERVER_DIRECTIVES, ...REPLICATION_DIRECTIVES, ...REPLICA_DIRECTIVES };
  }

  get allowsEmptyPassword(): boolean {
    return isYes(textOf(this.environment.get('ALLOW_EMPTY_PASSWORD') ?? []));
  }

  /**
   * The value of a variable; empty if it is not set.
   * @param name without the prefix
   */
  value(name: string): string {
    return textOf(this.environment.get(bitnamiVariableName(this.image, name)) ?? []);
  }

  /** The value that the scripts use for a variable: the content of the file that `NAME_FILE` names, if there is one. */
  tracedValue(name: string): TracedText {
    const path = this.value(`${name}_FILE`);
    if (path === '') return this.environment.get(bitnamiVariableName(this.image, name)) ?? [];
    const file = this.#readFile(path);
    if (file.kind !== 'text' || contentLength(file.content) > SCRIPT_LIMITS.script) return unknownValue();
    const chars = contentChars(file.content);
    return chars.slice(0, chars.findLastIndex(({ char }) => char !== '\n') + 1);
  }

  /** The value of a variable that decides which directives there are. @throws UnknownStart */
  #knownValue(name: string): string {
    const chars = this.tracedValue(name);
    if (hasUnknownChars(chars))
      throw new UnknownStart(
        chars.some(({ unset }) => unset)
          ? text('a variable is not set')
          : text('a variable of the image is in a file that cannot be read'),
      );
    return textOf(chars);
  }

  #directive(variable: string, ...words: (string | Word)[]): TracedDirective {
    return {
      words: words.flatMap((word) => (typeof word === 'string' ? word.split(' ').map(plainWord) : word)),
      origin: { kind: 'variable', name: variable },
    };
  }

  /** The directives that the variables stand for, with the variable of each one's first value. @throws UnknownStart */
  directives(): TracedDirective[] {
    const hasAnnounceIp = !this.isUsualBuild && this.value('CLUSTER_ANNOUNCE_IP') !== '';
    const isDynamic =
      this.image.kind === 'cluster' &&
      !hasAnnounceIp &&
      isYes(this.#knownValue('CLUSTER_DYNAMIC_IPS') || 'yes');
    const tableDirectives = Object.entries(this.#table).flatMap(([directive, variables]) => {
      const name = variables[0]?.[0] ?? '';
      const variable = bitnamiVariableName(this.image, name);
      const values = variables.flatMap(
        ([valueName, fallback]) => this.#valueAsWord(valueName, fallback) ?? [],
      );
      if (directive === 'cluster-announce-ip' && isDynamic)
        return this.#directive(variable, directive, wordOf(unknownValue()));
      return values.length > 0
        ? this.#directive(variable, directive, ...values)
        : this.#defaultDirectives(directive, variable);
    });
    return [
      ...tableDirectives,
      ...(this.image.kind === 'sentinel' ? [] : this.#dataNodeDirectives()),
      ...this.#tlsDirectives(),
    ];
  }

  /** Without these variables, a node announces its own address, and the port of its master. */
  #defaultDirectives(directive: string, variable: string): TracedDirective[] {
    if (directive === 'replica-announce-ip')
      return [this.#directive(variable, directive, wordOf(unknownValue()))];
    if (directive !== 'replica-announce-port') return [];
    const port = this.#valueAsWord('MASTER_PORT_NUMBER', DEFAULTS.masterPort);
    // The port on which it listens is what it would announce anyway.
    const isListeningPort = port?.value === (this.#knownValue('PORT_NUMBER') || '6379');
    return port && !isListeningPort ? [this.#directive(variable, directive, port)] : [];
  }

  #dataNodeDirectives(): TracedDirective[] {
    const fullName = (name: string) => bitnamiVariableName(this.image, name);
    const policies = splitFields([{ chars: this.tracedValue('RDB_POLICY'), kind: 'split' }]);
    const isSnapshotOff =
      this.#knownValue('RDB_POLICY').trim() === '' && isYes(this.#knownValue('RDB_POLICY_DISABLED'));
    const disabled = this.#knownValue('DISABLE_COMMANDS').split(/[\s,]/).filter(Boolean);
    const allowsRemote = isYes(this.#knownValue('ALLOW_REMOTE_CONNECTIONS') || 'yes');
    return [
      // With neither, the image does not start.
      ...(this.allowsEmptyPassword || textOf(this.tracedValue('PASSWORD')) !== ''
        ? [this.#directive('ALLOW_EMPTY_PASSWORD', 'protected-mode', this.allowsEmptyPassword ? 'no' : 'yes')]
        : []),
      this.#directive(
        fullName('ALLOW_REMOTE_CONNECTIONS'),
        'bind',
        allowsRemote ? '0.0.0.0 ::' : '127.0.0.1 -::1',
      ),
      ...(isSnapshotOff ? [this.#directive(fullName('RDB_POLICY_DISABLED'), 'save', '')] : []),
      ...policies.map((policy) =>
        this.#directive(fullName('RDB_POLICY'), 'save', textOf(policy).replaceAll('#', ' ')),
      ),
      ...disabled.map((command) =>
        this.#directive(fullName('DISABLE_COMMANDS'), 'rename-command', command, ''),
      ),
    ];
  }

  #tlsDirectives(): TracedDirective[] {
    const { kind } = this.image;
    const prefix = kind === 'sentinel' ? 'SENTINEL_' : '';
    if (!isYes(this.#knownValue(`${prefix}TLS_ENABLED`))) return [];
    const variable = bitnamiVariableName(this.image, `${prefix}TLS_ENABLED`);
    const defaultPort = kind === 'sentinel' ? '26379' : '6379';
    const port =
      this.#knownValue(`${prefix}TLS_PORT_NUMBER`) || this.#knownValue(`${prefix}TLS_PORT`) || defaultPort;
    const isTlsOnly =
      port === defaultPort && (this.#knownValue(`${prefix}PORT_NUMBER`) || defaultPort) === defaultPort;
    const hasPeers = kind !== 'data' || this.#knownValue('REPLICATION_MODE') !== '';
    return [
      this.#directive(variable, 'tls-port', port),
      ...(isTlsOnly ? [this.#directive(variable, 'port', '0')] : []),
      ...(hasPeers ? [this.#directive(variable, 'tls-replication', 'yes')] : []),
      ...(kind === 'cluster' ? [this.#directive(variable, 'tls-cluster', 'yes')] : []),
    ];
  }

  #valueAsWord(name: string, fallback: string | undefined): Word | undefined {
    const chars = this.tracedValue(name);
    if (textOf(chars) === '') return fallback === undefined ? undefined : plainWord(fallback);
    // Only recent versions of the scripts put quotes around a value.
    return wordOf(/[\s"'\\]/.test(textOf(chars)) ? unknownValue(chars) : chars);
  }

  /**
   * The variables to set, or to remove, so that a directive has these values or none.
   * @returns undefined if no variable stands for it
   */
  variableChangesFor<Value>(
    directive: string,
    values: readonly Value[] | undefined,
  ): (readonly [string, Value | string | undefined])[] | undefined {
    const isRole = directive === 'replicaof' && this.image.kind === 'data';
    const variables = isRole ? MASTER_ADDRESS_VARIABLES : this.#table[directive];
    if (!variables || (directive === 'masterauth' && variables[0]?.[0] === 'PASSWORD')) return undefined;
    const [master, replica] = this.image.product === 'redis' ? ['master', 'slave'] : ['primary', 'replica'];
    const isReplica = this.#table.replicaof !== undefined;
    const changes = [
      ...(isRole && isReplica !== Boolean(values)
        ? [['REPLICATION_MODE', values ? replica : master] as const]
        : []),
      // The image announces the address in the variable only if it may not choose one, and then needs one.
      ...(directive === 'cluster-announce-ip' && this.isUsualBuild
        ? [['CLUSTER_DYNAMIC_IPS', values && 'no'] as const]
        : []),
      ...variables.map(([name], i) => [name, values?.[i]] as const),
    ];
    const fallbackOf = (name: string) => variables.find(([candidate]) => candidate === name)?.[1];
    return changes
      .filter(([name, value]) => value !== (this.value(name) || fallbackOf(name)))
      .filter(([name, value]) => value !== undefined || this.value(name) !== '')
      .map(([name, value]) => [bitnamiVariableName(this.image, name), value]);
  }
}

const versionDependentError = (): UnknownStart =>
  new UnknownStart(text('what the image does with its variables depends on its version'));
