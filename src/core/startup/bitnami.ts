/** Bitnami's images write their configuration from variables (libredis.sh, libredissentinel.sh, librediscluster.sh). */
import { text } from '../model/text';
import type { ContainerDefinition, TracedEnvironment } from './container';
import { contentChars, contentLength } from './content';
import type { TracedDirective } from './directives';
import {
  type BitnamiImage,
  bitnamiDefaultMasterName,
  bitnamiVariableName,
  BITNAMI_DEFAULTS as DEFAULTS,
  isBitnamiReplicaMode,
} from './images';
import { splitFields } from './shell/expand';
import { type TracedText, type TracedWord, toTracedWord, toUntracedWord, tracedTextToString } from './traced';
import { SCRIPT_LIMITS, UnknownStartError } from './unknown';
import { hasUnknownChars, unknownWordPlaceholder } from './unknown-text';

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
  readonly #directiveTable: DirectiveTable;
  readonly #readFile: ContainerDefinition['fileStateAt'];
  readonly environment: TracedEnvironment;

  /**
   * @param hasStandardScriptPaths false if its scripts are not where the builds that were tried have them. Only the
   * plain meaning of each variable is then assumed, and none of the ways in which those builds overrule one.
   * @throws UnknownStartError
   */
  constructor(
    readonly image: BitnamiImage,
    {
      environment,
      fileStateAt: file,
      masterName = bitnamiDefaultMasterName(image.product),
    }: ContainerDefinition,
    readonly hasStandardScriptPaths: boolean,
  ) {
    this.environment = environment;
    this.#readFile = file;
    // Until late 2024, Valkey's images used these names, and later ones ignore them.
    const hasOldName = [...environment.keys()].some((name) => name.startsWith('VALKEY_MASTER_'));
    if (image.product === 'valkey' && hasOldName) throw versionDependentError();
    this.#directiveTable = this.#buildDirectiveTable(masterName);
  }

  #buildDirectiveTable(masterName: string): DirectiveTable {
    const { image } = this;
    if (image.kind === 'sentinel')
      return sentinelDirectives(image, this.#requireKnownValue('MASTER_SET') || masterName);
    if (image.kind === 'cluster') {
      if (this.#requireKnownValue('EXTRA_FLAGS') !== '') throw versionDependentError();
      return {
        ...SERVER_DIRECTIVES,
        ...CLUSTER_DIRECTIVES,
        ...(this.allowsEmptyPassword ? {} : MASTERAUTH_FROM_PASSWORD),
      };
    }
    const mode = this.#requireKnownValue('REPLICATION_MODE');
    if (mode === '') return SERVER_DIRECTIVES;
    if (mode === (image.product === 'redis' ? 'master' : 'primary'))
      return { ...SERVER_DIRECTIVES, ...REPLICATION_DIRECTIVES, ...MASTERAUTH_FROM_PASSWORD };
    if (!isBitnamiReplicaMode(mode) || (image.product === 'valkey' && mode === 'slave'))
      throw versionDependentError();
    if (this.#requireKnownValue('SENTINEL_HOST') !== '')
      throw new UnknownStartError(text('the image asks the sentinels who the master is'));
    return { ...SERVER_DIRECTIVES, ...REPLICATION_DIRECTIVES, ...REPLICA_DIRECTIVES };
  }

  get allowsEmptyPassword(): boolean {
    return isYes(tracedTextToString(this.environment.get('ALLOW_EMPTY_PASSWORD') ?? []));
  }

  /**
   * The value of a variable; empty if it is not set.
   * @param name without the prefix
   */
  value(name: string): string {
    return tracedTextToString(this.environment.get(bitnamiVariableName(this.image, name)) ?? []);
  }

  /** The value that the scripts use for a variable: the content of the file that `NAME_FILE` names, if there is one. */
  tracedValue(name: string): TracedText {
    const path = this.value(`${name}_FILE`);
    if (path === '') return this.environment.get(bitnamiVariableName(this.image, name)) ?? [];
    const file = this.#readFile(path);
    if (file.kind !== 'text' || contentLength(file.content) > SCRIPT_LIMITS.script)
      return unknownWordPlaceholder();
    const chars = contentChars(file.content);
    return chars.slice(0, chars.findLastIndex(({ char }) => char !== '\n') + 1);
  }

  /** The value of a variable that decides which directives there are. @throws UnknownStart */
  #requireKnownValue(name: string): string {
    const chars = this.tracedValue(name);
    if (hasUnknownChars(chars))
      throw new UnknownStartError(
        chars.some(({ unsetVariableName: unset }) => unset)
          ? text('a variable is not set')
          : text('a variable of the image is in a file that cannot be read'),
      );
    return tracedTextToString(chars);
  }

  #directive(variable: string, ...words: (string | TracedWord)[]): TracedDirective {
    return {
      words: words.flatMap((word) => (typeof word === 'string' ? word.split(' ').map(toUntracedWord) : word)),
      origin: { kind: 'variable', name: variable },
    };
  }

  /** The directives that the variables stand for, with the variable of each one's first value. @throws UnknownStart */
  directives(): TracedDirective[] {
    const hasAnnounceIp = !this.hasStandardScriptPaths && this.value('CLUSTER_ANNOUNCE_IP') !== '';
    const hasDynamicIp =
      this.image.kind === 'cluster' &&
      !hasAnnounceIp &&
      isYes(this.#requireKnownValue('CLUSTER_DYNAMIC_IPS') || 'yes');
    const tableDirectives = Object.entries(this.#directiveTable).flatMap(([directive, variables]) => {
      const name = variables[0]?.[0] ?? '';
      const variable = bitnamiVariableName(this.image, name);
      const values = variables.flatMap(
        ([valueName, fallback]) => this.#valueAsWord(valueName, fallback) ?? [],
      );
      if (directive === 'cluster-announce-ip' && hasDynamicIp)
        return this.#directive(variable, directive, toTracedWord(unknownWordPlaceholder()));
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
      return [this.#directive(variable, directive, toTracedWord(unknownWordPlaceholder()))];
    if (directive !== 'replica-announce-port') return [];
    const port = this.#valueAsWord('MASTER_PORT_NUMBER', DEFAULTS.masterPort);
    // The port on which it listens is what it would announce anyway.
    const isListeningPort = port?.value === (this.#requireKnownValue('PORT_NUMBER') || '6379');
    return port && !isListeningPort ? [this.#directive(variable, directive, port)] : [];
  }

  #dataNodeDirectives(): TracedDirective[] {
    const fullName = (name: string) => bitnamiVariableName(this.image, name);
    const policies = splitFields([{ chars: this.tracedValue('RDB_POLICY'), kind: 'split' }]);
    const isSnapshotOff =
      this.#requireKnownValue('RDB_POLICY').trim() === '' &&
      isYes(this.#requireKnownValue('RDB_POLICY_DISABLED'));
    const disabledCommands = this.#requireKnownValue('DISABLE_COMMANDS').split(/[\s,]/).filter(Boolean);
    const allowsRemote = isYes(this.#requireKnownValue('ALLOW_REMOTE_CONNECTIONS') || 'yes');
    return [
      // With neither, the image does not start.
      ...(this.allowsEmptyPassword || tracedTextToString(this.tracedValue('PASSWORD')) !== ''
        ? [this.#directive('ALLOW_EMPTY_PASSWORD', 'protected-mode', this.allowsEmptyPassword ? 'no' : 'yes')]
        : []),
      this.#directive(
        fullName('ALLOW_REMOTE_CONNECTIONS'),
        'bind',
        allowsRemote ? '0.0.0.0 ::' : '127.0.0.1 -::1',
      ),
      ...(isSnapshotOff ? [this.#directive(fullName('RDB_POLICY_DISABLED'), 'save', '')] : []),
      ...policies.map((policy) =>
        this.#directive(fullName('RDB_POLICY'), 'save', tracedTextToString(policy).replaceAll('#', ' ')),
      ),
      ...disabledCommands.map((command) =>
        this.#directive(fullName('DISABLE_COMMANDS'), 'rename-command', command, ''),
      ),
    ];
  }

  #tlsDirectives(): TracedDirective[] {
    const { kind } = this.image;
    const prefix = kind === 'sentinel' ? 'SENTINEL_' : '';
    if (!isYes(this.#requireKnownValue(`${prefix}TLS_ENABLED`))) return [];
    const variable = bitnamiVariableName(this.image, `${prefix}TLS_ENABLED`);
    const defaultPort = kind === 'sentinel' ? '26379' : '6379';
    const port =
      this.#requireKnownValue(`${prefix}TLS_PORT_NUMBER`) ||
      this.#requireKnownValue(`${prefix}TLS_PORT`) ||
      defaultPort;
    const isTlsOnly =
      port === defaultPort &&
      (this.#requireKnownValue(`${prefix}PORT_NUMBER`) || defaultPort) === defaultPort;
    const hasPeers = kind !== 'data' || this.#requireKnownValue('REPLICATION_MODE') !== '';
    return [
      this.#directive(variable, 'tls-port', port),
      ...(isTlsOnly ? [this.#directive(variable, 'port', '0')] : []),
      ...(hasPeers ? [this.#directive(variable, 'tls-replication', 'yes')] : []),
      ...(kind === 'cluster' ? [this.#directive(variable, 'tls-cluster', 'yes')] : []),
    ];
  }

  #valueAsWord(name: string, fallback: string | undefined): TracedWord | undefined {
    const chars = this.tracedValue(name);
    if (tracedTextToString(chars) === '')
      return fallback === undefined ? undefined : toUntracedWord(fallback);
    // Only recent versions of the scripts put quotes around a value.
    return toTracedWord(/[\s"'\\]/.test(tracedTextToString(chars)) ? unknownWordPlaceholder(chars) : chars);
  }

  /**
   * The variables to set, or to remove, so that a directive has these values or none.
   * @returns undefined if no variable stands for it
   */
  variableChangesFor<Value>(
    directive: string,
    values: readonly Value[] | undefined,
  ): (readonly [string, Value | string | undefined])[] | undefined {
    const changesRole = directive === 'replicaof' && this.image.kind === 'data';
    const variables = changesRole ? MASTER_ADDRESS_VARIABLES : this.#directiveTable[directive];
    if (!variables || (directive === 'masterauth' && variables[0]?.[0] === 'PASSWORD')) return undefined;
    const [masterMode, replicaMode] =
      this.image.product === 'redis' ? ['master', 'slave'] : ['primary', 'replica'];
    const isReplica = this.#directiveTable.replicaof !== undefined;
    const changes = [
      ...(changesRole && isReplica !== Boolean(values)
        ? [['REPLICATION_MODE', values ? replicaMode : masterMode] as const]
        : []),
      // The image announces the address in the variable only if it may not choose one, and then needs one.
      ...(directive === 'cluster-announce-ip' && this.hasStandardScriptPaths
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

const versionDependentError = (): UnknownStartError =>
  new UnknownStartError(text('what the image does with its variables depends on its version'));
