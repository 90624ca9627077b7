/**
 * The checks of Compose files, which docs/lint.md explains. Users write their ids in comments and in CI, so none is ever
 * renamed or removed.
 */

import { type Text, text } from '../core/model/text';

/** A key of a service in which a variable may be used. */
export type InterpolatedServiceKey = 'image' | 'ports' | 'networks' | 'scale' | 'depends_on';

/** The values that a rule needs. It cannot reach a conclusion while a variable in one of them is not set. */
export interface LintRuleRequirements {
  /** Without these keys, the rule reports nothing. */
  readonly set?: readonly InterpolatedServiceKey[];
  /** Without these keys, the rule gives no warning and no fix. */
  readonly toFix?: readonly InterpolatedServiceKey[];
  /** Set if the variables of other services make no difference. */
  readonly ofOneServer?: true;
  /** Set if the rule compares an address with those of all services, and with their ports. */
  readonly addresses?: true;
}

export interface LintRuleInfo {
  /** The rule's highest severity. An error is only a warning where the files leave a doubt (`isUncertain`). */
  readonly severity: 'error' | 'warning';
  readonly needs: LintRuleRequirements;
  /**
   * The possible side effect of the rule's fix. A fix is only offered, unless it is one of the safe edits in
   * lint/fix-risk.ts.
   */
  readonly fix: Text | 'none';
  readonly safeFor?: 'plainCreation';
}

const REPLICATION_RISK = text(
  'A server that begins to replicate loses the keys that only it has, also in an anonymous volume.',
);
const EXPOSURE_RISK = text(
  'This fix changes who can reach the server. Without a password, all of them can use it.',
);
const SERVER_START_RISK = text(
  'The server then starts: its port opens, and its replicas replace their keys with its own.',
);
export const SENTINEL_FAILOVER_RISK = text('Sentinels that work may change which server is master.');
const CLUSTER_CREATION_RISK = text(
  'The command that creates the cluster then succeeds, so nodes may become replicas, and what follows it runs.',
);
const ADDRESS_CHANGE_RISK = text('Clients that use the present address may no longer connect.');
const SETTINGS_CHANGE_RISK = text(
  'The server then has other settings, which may change its role, its login or where it keeps its data.',
);
const REST_OF_COMMAND_RISK = text(
  'The rest of the command then runs too, and behind a shell it runs as root.',
);
export const RUN_AS_ROOT_RISK = text(
  'Behind a shell, the image no longer switches to its own user, so the program runs as root.',
);
const PLAINTEXT_BUS_RISK = text(
  'This fix allows a cluster bus without TLS, and an old image may reject the setting.',
);
const ARCHIVED_IMAGE_RISK = text(
  'The frozen copy gets no security updates, and the service gets a new container.',
);

/** Each risk in a few words, for the title of a Quick Fix. The gravest comes first. */
export const RISK_SUMMARIES: readonly (readonly [risk: Text, summary: Text])[] = [
  [REPLICATION_RISK, text('may overwrite a replica’s keys')],
  [SERVER_START_RISK, text('may overwrite a replica’s keys')],
  [EXPOSURE_RISK, text('changes who can connect')],
  [RUN_AS_ROOT_RISK, text('runs as root')],
  [REST_OF_COMMAND_RISK, text('runs the rest of the command')],
  [PLAINTEXT_BUS_RISK, text('allows a cluster bus without TLS')],
  [SENTINEL_FAILOVER_RISK, text('may cause a failover')],
  [CLUSTER_CREATION_RISK, text('may turn nodes into replicas')],
  [SETTINGS_CHANGE_RISK, text('changes the server’s settings')],
  [ADDRESS_CHANGE_RISK, text('may affect clients')],
  [ARCHIVED_IMAGE_RISK, text('gets no security updates')],
];

const RULE_TABLE = {
  'master-address': { severity: 'error', needs: { addresses: true }, fix: REPLICATION_RISK },
  'missing-replicaof': { severity: 'error', needs: {}, fix: REPLICATION_RISK },
  'conflicting-master': { severity: 'error', needs: {}, fix: REPLICATION_RISK },
  'no-shared-network': { severity: 'error', needs: { set: ['networks'] }, fix: REPLICATION_RISK },
  'unstable-address': {
    severity: 'error',
    needs: { set: ['networks'], toFix: ['scale'] },
    fix: ADDRESS_CHANGE_RISK,
  },
  'address-conflict': { severity: 'error', needs: {}, fix: 'none' },
  'host-alias': { severity: 'warning', needs: { toFix: ['ports'] }, fix: REPLICATION_RISK },
  'hostname-lookup': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['networks', 'scale'] },
    fix: ADDRESS_CHANGE_RISK,
  },
  'announce-address': { severity: 'error', needs: { set: ['ports'] }, fix: ADDRESS_CHANGE_RISK },
  bind: { severity: 'error', needs: { toFix: ['ports'], ofOneServer: true }, fix: EXPOSURE_RISK },
  'protected-mode': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['ports'], ofOneServer: true },
    fix: EXPOSURE_RISK,
  },
  'open-port': { severity: 'error', needs: {}, fix: ADDRESS_CHANGE_RISK },
  masterauth: { severity: 'error', needs: {}, fix: REPLICATION_RISK },
  'different-passwords': { severity: 'error', needs: {}, fix: 'none' },
  'sentinel-auth-pass': { severity: 'error', needs: {}, fix: SENTINEL_FAILOVER_RISK },
  'sentinel-quorum': {
    severity: 'error',
    needs: { set: ['scale'], toFix: ['ports'] },
    fix: SENTINEL_FAILOVER_RISK,
  },
  'sentinel-resolve-hostnames': {
    severity: 'error',
    needs: { set: ['image'], ofOneServer: true },
    fix: SENTINEL_FAILOVER_RISK,
  },
  'sentinel-master-name': { severity: 'error', needs: {}, fix: SENTINEL_FAILOVER_RISK },
  'sentinel-file': { severity: 'error', needs: {}, fix: SENTINEL_FAILOVER_RISK },
  'sentinel-myid': { severity: 'error', needs: {}, fix: SENTINEL_FAILOVER_RISK },
  'sentinel-known-nodes': { severity: 'warning', needs: { toFix: ['ports'] }, fix: SENTINEL_FAILOVER_RISK },
  'cluster-not-created': { severity: 'warning', needs: { set: ['scale'] }, fix: CLUSTER_CREATION_RISK },
  'cluster-create-nodes': {
    severity: 'error',
    needs: { toFix: ['scale'], addresses: true },
    fix: CLUSTER_CREATION_RISK,
  },
  'cluster-create-prompt': {
    severity: 'error',
    needs: {},
    fix: CLUSTER_CREATION_RISK,
    safeFor: 'plainCreation',
  },
  'cluster-create-login': {
    severity: 'error',
    needs: {},
    fix: CLUSTER_CREATION_RISK,
    safeFor: 'plainCreation',
  },
  'cluster-create-early': { severity: 'warning', needs: {}, fix: CLUSTER_CREATION_RISK },
  'cluster-create-again': { severity: 'error', needs: {}, fix: RUN_AS_ROOT_RISK },
  'cluster-create-failed': { severity: 'warning', needs: {}, fix: 'none' },
  'cluster-state-lost': { severity: 'error', needs: {}, fix: 'none' },
  'cluster-bus-protection': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['ports'], ofOneServer: true },
    fix: PLAINTEXT_BUS_RISK,
  },
  'missing-file': { severity: 'error', needs: { toFix: ['depends_on'] }, fix: SETTINGS_CHANGE_RISK },
  'unused-config': { severity: 'error', needs: {}, fix: SETTINGS_CHANGE_RISK },
  'missing-value': { severity: 'error', needs: {}, fix: 'none' },
  'invalid-setting': { severity: 'error', needs: {}, fix: SERVER_START_RISK },
  'unknown-setting': { severity: 'warning', needs: {}, fix: 'none' },
  'line-break': { severity: 'error', needs: {}, fix: REST_OF_COMMAND_RISK },
  'invisible-character': { severity: 'error', needs: {}, fix: SETTINGS_CHANGE_RISK },
  'missing-shell': { severity: 'error', needs: {}, fix: REST_OF_COMMAND_RISK },
  'undefined-reference': { severity: 'warning', needs: {}, fix: 'none' },
  'file-permissions': {
    severity: 'warning',
    needs: { toFix: ['image'], ofOneServer: true },
    fix: RUN_AS_ROOT_RISK,
  },
  daemonize: { severity: 'error', needs: {}, fix: SERVER_START_RISK },
  'shared-data': { severity: 'error', needs: {}, fix: RUN_AS_ROOT_RISK },
  'duplicate-module': { severity: 'error', needs: {}, fix: SERVER_START_RISK },
  'withdrawn-image': { severity: 'warning', needs: {}, fix: ARCHIVED_IMAGE_RISK },
  'dependency-cycle': { severity: 'error', needs: {}, fix: 'none' },
  'data-loss': { severity: 'error', needs: {}, fix: REPLICATION_RISK },
  'stop-signal': { severity: 'error', needs: {}, fix: 'none' },
  'runtime-change': { severity: 'error', needs: {}, fix: SETTINGS_CHANGE_RISK },
} as const satisfies Record<string, LintRuleInfo>;

export type LintRule = keyof typeof RULE_TABLE;

export const LINT_RULE_INFO: Readonly<Record<LintRule, LintRuleInfo>> = RULE_TABLE;

export const LINT_RULES = Object.keys(RULE_TABLE) as readonly LintRule[];

export const isLintRule = (id: string): id is LintRule => Object.hasOwn(RULE_TABLE, id);
