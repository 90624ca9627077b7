/** Bitnami's images write their configuration from variables (libredis.sh, libredissentinel.sh, librediscluster.sh). */
import { text } from '../model/text';
import type { Container, Environment } from './container';
import { charsOf, lengthOf } from './content';
import type { Directive } from './directives';
import {
  type Bitnami,
  BITNAMI_DEFAULTS as DEFAULTS,
  defaultMasterName,
  isReplicaMode,
  variableName,
} from './images';
import { splitFields } from './shell/expand';
import { plainWord, type Traced, textOf, type Word, wordOf } from './traced';
import { LIMITS, Unknown } from './unknown';
import { hasUnknown, unknownValue } from './unknown-text';

/** For each value of a directive: its variable, and its default. Without a value, there is no directive. */
type Variables = readonly (readonly [name: string, fallback?: string])[];

type Table = Readonly<Record<string, Variables>>;

const SERVER: Table = {
  port: [['PORT_NUMBER']],
  requirepass: [['PASSWORD']],
  appendonly: [['AOF_ENABLED', 'yes']],
  aclfile: [['ACLFILE']],
  'io-threads': [['IO_THREADS']],
};

const REPLICATION: Table = {
  'replica-announce-ip': [['REPLICA_IP']],
  'replica-announce-port': [['REPLICA_PORT']],
};

const MASTER_ADDRESS: Variables = [['MASTER_HOST'], ['MASTER_PORT_NUMBER', DEFAULTS.masterPort]];

const REPLICA: Table = { replicaof: MASTER_ADDRESS, masterauth: [['MASTER_PASSWORD']] };

const OWN_LOGIN: Table = { masterauth: [['PASSWORD']] };

const CLUSTER: Table = {
  'cluster-announce-ip': [['CLUSTER_ANNOUNCE_IP']],
  'cluster-announce-port': [['CLUSTER_ANNOUNCE_PORT']],
  'cluster-announce-bus-port': [['CLUSTER_ANNOUNCE_BUS_PORT']],
  'cluster-announce-hostname': [['CLUSTER_ANNOUNCE_HOSTNAME']],
  'cluster-preferred-endpoint-type': [['CLUSTER_PREFERRED_ENDPOINT_TYPE']],
};

const sentinelTable = ({ product }: Bitnami, masterName: string): Table => ({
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
  readonly #table: Table;
  readonly #file: Container['file'];
  readonly environment: Environment;

  /**
   * @param isUsualBuild false if its scripts are not where the builds that were tried have them. Only the plain meaning of
   * each variable is then assumed, and none of the ways in which those builds overrule one.
   * @throws Unknown
   */
  constructor(
    readonly image: Bitnami,
    { environment, file, masterName = defaultMasterName(image.product) }: Container,
    readonly isUsualBuild: boolean,
  ) {
    this.environment = environment;
    this.#file = file;
    // Until late 2024, Valkey's images used these names, and later ones ignore them.
    const hasOldName = [...environment.keys()].some((name) => name.startsWith('VALKEY_MASTER_'));
    if (image.product === 'valkey' && hasOldName) throw dependsOnVersion();
    this.#table = this.#tableOfImage(masterName);
  }

  #tableOfImage(masterName: string): Table {
    const { image } = this;
    if (image.kind === 'sentinel') return sentinelTable(image, this.#certain('MASTER_SET') || masterName);
    if (image.kind === 'cluster') {
      if (this.#certain('EXTRA_FLAGS') !== '') throw dependsOnVersion();
      return { ...SERVER, ...CLUSTER, ...(this.allowsEmptyPassword ? {} : OWN_LOGIN) };
    }
    const mode = this.#certain('REPLICATION_MODE');
    if (mode === '') return SERVER;
    if (mode === (image.product === 'redis' ? 'master' : 'primary'))
      return { ...SERVER, ...REPLICATION, ...OWN_LOGIN };
    if (!isReplicaMode(mode) || (image.product === 'valkey' && mode === 'slave')) throw dependsOnVersion();
    if (this.#certain('SENTINEL_HOST') !== '')
      throw new Unknown(text('the image asks the sentinels who the master is'));
    return { ...SERVER, ...REPLICATION, ...REPLICA };
  }

  get allowsEmptyPassword(): boolean {
    return isYes(textOf(this.environment.get('ALLOW_EMPTY_PASSWORD') ?? []));
  }

  /** Empty if it is not set. @param name without the prefix */
  value(name: string): string {
    return textOf(this.environment.get(variableName(this.image, name)) ?? []);
  }

  /** What the scripts take for a variable: the content of the file that `NAME_FILE` names, if there is one. */
  chars(name: string): Traced {
    const path = this.value(`${name}_FILE`);
    if (path === '') return this.environment.get(variableName(this.image, name)) ?? [];
    const file = this.#file(path);
    if (file.kind !== 'text' || lengthOf(file.content) > LIMITS.script) return unknownValue();
    const chars = charsOf(file.content);
    return chars.slice(0, chars.findLastIndex(({ char }) => char !== '\n') + 1);
  }

  /** The value of a variable that decides which directives there are. @throws Unknown */
  #certain(name: string): string {
    const chars = this.chars(name);
    if (hasUnknown(chars))
      throw new Unknown(
        chars.some(({ unset }) => unset)
          ? text('a variable is not set')
          : text('a variable of the image is in a file that cannot be read'),
      );
    return textOf(chars);
  }

  #directive(variable: string, ...words: (string | Word)[]): Directive {
    return {
      words: words.flatMap((word) => (typeof word === 'string' ? word.split(' ').map(plainWord) : word)),
      origin: { kind: 'variable', name: variable },
    };
  }

  /** The directives that the variables stand for, with the variable of each one's first value. @throws Unknown */
  directives(): Directive[] {
    const isGiven = !this.isUsualBuild && this.value('CLUSTER_ANNOUNCE_IP') !== '';
    const isDynamic =
      this.image.kind === 'cluster' && !isGiven && isYes(this.#certain('CLUSTER_DYNAMIC_IPS') || 'yes');
    const listed = Object.entries(this.#table).flatMap(([directive, variables]) => {
      const name = variables[0]?.[0] ?? '';
      const variable = variableName(this.image, name);
      const values = variables.flatMap(([own, fallback]) => this.#word(own, fallback) ?? []);
      if (directive === 'cluster-announce-ip' && isDynamic)
        return this.#directive(variable, directive, wordOf(unknownValue()));
      return values.length > 0
        ? this.#directive(variable, directive, ...values)
        : this.#fallback(directive, variable);
    });
    return [...listed, ...(this.image.kind === 'sentinel' ? [] : this.#ofDataNode()), ...this.#ofTls()];
  }

  /** Without these variables, a node announces its own address, and the port of its master. */
  #fallback(directive: string, variable: string): Directive[] {
    if (directive === 'replica-announce-ip')
      return [this.#directive(variable, directive, wordOf(unknownValue()))];
    if (directive !== 'replica-announce-port') return [];
    const port = this.#word('MASTER_PORT_NUMBER', DEFAULTS.masterPort);
    // The port on which it listens is what it would announce anyway.
    const isOwn = port?.value === (this.#certain('PORT_NUMBER') || '6379');
    return port && !isOwn ? [this.#directive(variable, directive, port)] : [];
  }

  #ofDataNode(): Directive[] {
    const named = (name: string) => variableName(this.image, name);
    const policies = splitFields([{ chars: this.chars('RDB_POLICY'), kind: 'split' }]);
    const isSnapshotOff =
      this.#certain('RDB_POLICY').trim() === '' && isYes(this.#certain('RDB_POLICY_DISABLED'));
    const disabled = this.#certain('DISABLE_COMMANDS').split(/[\s,]/).filter(Boolean);
    const isRemote = isYes(this.#certain('ALLOW_REMOTE_CONNECTIONS') || 'yes');
    return [
      // With neither, the image does not start.
      ...(this.allowsEmptyPassword || textOf(this.chars('PASSWORD')) !== ''
        ? [this.#directive('ALLOW_EMPTY_PASSWORD', 'protected-mode', this.allowsEmptyPassword ? 'no' : 'yes')]
        : []),
      this.#directive(named('ALLOW_REMOTE_CONNECTIONS'), 'bind', isRemote ? '0.0.0.0 ::' : '127.0.0.1 -::1'),
      ...(isSnapshotOff ? [this.#directive(named('RDB_POLICY_DISABLED'), 'save', '')] : []),
      ...policies.map((policy) =>
        this.#directive(named('RDB_POLICY'), 'save', textOf(policy).replaceAll('#', ' ')),
      ),
      ...disabled.map((command) => this.#directive(named('DISABLE_COMMANDS'), 'rename-command', command, '')),
    ];
  }

  #ofTls(): Directive[] {
    const { kind } = this.image;
    const prefix = kind === 'sentinel' ? 'SENTINEL_' : '';
    if (!isYes(this.#certain(`${prefix}TLS_ENABLED`))) return [];
    const variable = variableName(this.image, `${prefix}TLS_ENABLED`);
    const usual = kind === 'sentinel' ? '26379' : '6379';
    const port = this.#certain(`${prefix}TLS_PORT_NUMBER`) || this.#certain(`${prefix}TLS_PORT`) || usual;
    const isAlone = port === usual && (this.#certain(`${prefix}PORT_NUMBER`) || usual) === usual;
    const hasPeers = kind !== 'data' || this.#certain('REPLICATION_MODE') !== '';
    return [
      this.#directive(variable, 'tls-port', port),
      ...(isAlone ? [this.#directive(variable, 'port', '0')] : []),
      ...(hasPeers ? [this.#directive(variable, 'tls-replication', 'yes')] : []),
      ...(kind === 'cluster' ? [this.#directive(variable, 'tls-cluster', 'yes')] : []),
    ];
  }

  #word(name: string, fallback: string | undefined): Word | undefined {
    const chars = this.chars(name);
    if (textOf(chars) === '') return fallback === undefined ? undefined : plainWord(fallback);
    // Only recent versions of the scripts put quotes around a value.
    return wordOf(/[\s"'\\]/.test(textOf(chars)) ? unknownValue(chars) : chars);
  }

  /**
   * The variables to set, or to remove, so that a directive has these values or none.
   * @returns undefined if no variable stands for it
   */
  toSet<Value>(
    directive: string,
    values: readonly Value[] | undefined,
  ): (readonly [string, Value | string | undefined])[] | undefined {
    const isRole = directive === 'replicaof' && this.image.kind === 'data';
    const variables = isRole ? MASTER_ADDRESS : this.#table[directive];
    if (!variables || (directive === 'masterauth' && variables[0]?.[0] === 'PASSWORD')) return undefined;
    const [master, replica] = this.image.product === 'redis' ? ['master', 'slave'] : ['primary', 'replica'];
    const isReplica = this.#table.replicaof !== undefined;
    const wanted = [
      ...(isRole && isReplica !== Boolean(values)
        ? [['REPLICATION_MODE', values ? replica : master] as const]
        : []),
      // The image announces the address in the variable only if it may not choose one, and then needs one.
      ...(directive === 'cluster-announce-ip' && this.isUsualBuild
        ? [['CLUSTER_DYNAMIC_IPS', values && 'no'] as const]
        : []),
      ...variables.map(([name], i) => [name, values?.[i]] as const),
    ];
    const fallbackOf = (name: string) => variables.find(([own]) => own === name)?.[1];
    return wanted
      .filter(([name, value]) => value !== (this.value(name) || fallbackOf(name)))
      .filter(([name, value]) => value !== undefined || this.value(name) !== '')
      .map(([name, value]) => [variableName(this.image, name), value]);
  }
}

const dependsOnVersion = (): Unknown =>
  new Unknown(text('what the image does with its variables depends on its version'));
