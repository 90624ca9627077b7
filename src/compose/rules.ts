/**
 * The checks of Compose files, which docs/lint.md explains. Users write their ids in comments and in CI, so none is ever
 * renamed or removed.
 */

import { type Text, text } from '../core/model/text';

/** A key of a service in which a variable may be used. */
export type ServiceKey = 'image' | 'ports' | 'networks' | 'scale' | 'depends_on';

/** What a rule has to know, and so cannot conclude while a variable in it is not set. */
export interface RuleNeeds {
  /** Without these, the rule says nothing. */
  readonly set?: readonly ServiceKey[];
  /** Without these, it gives no warning and no fix. */
  readonly toFix?: readonly ServiceKey[];
  /** Set if the variables of other services make no difference. */
  readonly ofOneServer?: true;
  /** Set if it compares an address with those of all services, and with their ports. */
  readonly addresses?: true;
}

export interface RuleRecord {
  /** The highest that it has. An error is only a warning where the files leave a doubt (`isUncertain`). */
  readonly severity: 'error' | 'warning';
  readonly needs: RuleNeeds;
  /** What its fix can cost. A fix is only offered, unless it is one of the safe edits in lint/fix-risk.ts. */
  readonly fix: Text | 'none';
  readonly safeFor?: 'plainCreation';
}

const REPLICATES = text(
  'A server that begins to replicate loses the keys that only it has, also in an anonymous volume.',
);
const OPENS = text('This fix changes who can reach the server. Without a password, all of them can use it.');
const STARTS = text(
  'The server then starts: its port opens, and its replicas replace their keys with its own.',
);
export const WATCHES = text('Sentinels that work may change which server is master.');
const FORMS = text(
  'The command that creates the cluster then succeeds, so nodes may become replicas, and what follows it runs.',
);
const ADDRESS = text('Clients that use the present address may no longer connect.');
const SETTINGS = text(
  'The server then has other settings, which may change its role, its login or where it keeps its data.',
);
const RUNS_REST = text('The rest of the command then runs too, and behind a shell it runs as root.');
export const AS_ROOT = text(
  'Behind a shell, the image no longer switches to its own user, so the program runs as root.',
);
const PLAIN_BUS = text('This fix allows a cluster bus without TLS, and an old image may reject the setting.');
const FROZEN = text('The frozen copy gets no security updates, and the service gets a new container.');

const TABLE = {
  'master-address': { severity: 'error', needs: { addresses: true }, fix: REPLICATES },
  'missing-replicaof': { severity: 'error', needs: {}, fix: REPLICATES },
  'conflicting-master': { severity: 'error', needs: {}, fix: REPLICATES },
  'no-shared-network': { severity: 'error', needs: { set: ['networks'] }, fix: REPLICATES },
  'unstable-address': { severity: 'error', needs: { set: ['networks'], toFix: ['scale'] }, fix: ADDRESS },
  'address-conflict': { severity: 'error', needs: {}, fix: 'none' },
  'host-alias': { severity: 'warning', needs: { toFix: ['ports'] }, fix: REPLICATES },
  'hostname-lookup': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['networks', 'scale'] },
    fix: ADDRESS,
  },
  'announce-address': { severity: 'error', needs: { set: ['ports'] }, fix: ADDRESS },
  bind: { severity: 'error', needs: { toFix: ['ports'], ofOneServer: true }, fix: OPENS },
  'protected-mode': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['ports'], ofOneServer: true },
    fix: OPENS,
  },
  'open-port': { severity: 'error', needs: {}, fix: ADDRESS },
  masterauth: { severity: 'error', needs: {}, fix: REPLICATES },
  'different-passwords': { severity: 'error', needs: {}, fix: 'none' },
  'sentinel-auth-pass': { severity: 'error', needs: {}, fix: WATCHES },
  'sentinel-quorum': { severity: 'error', needs: { set: ['scale'], toFix: ['ports'] }, fix: WATCHES },
  'sentinel-resolve-hostnames': {
    severity: 'error',
    needs: { set: ['image'], ofOneServer: true },
    fix: WATCHES,
  },
  'sentinel-master-name': { severity: 'error', needs: {}, fix: WATCHES },
  'sentinel-file': { severity: 'error', needs: {}, fix: WATCHES },
  'sentinel-myid': { severity: 'error', needs: {}, fix: WATCHES },
  'sentinel-known-nodes': { severity: 'warning', needs: { toFix: ['ports'] }, fix: WATCHES },
  'cluster-not-created': { severity: 'warning', needs: { set: ['scale'] }, fix: FORMS },
  'cluster-create-nodes': { severity: 'error', needs: { toFix: ['scale'], addresses: true }, fix: FORMS },
  'cluster-create-prompt': { severity: 'error', needs: {}, fix: FORMS, safeFor: 'plainCreation' },
  'cluster-create-login': { severity: 'error', needs: {}, fix: FORMS, safeFor: 'plainCreation' },
  'cluster-create-early': { severity: 'warning', needs: {}, fix: FORMS },
  'cluster-create-again': { severity: 'error', needs: {}, fix: AS_ROOT },
  'cluster-create-failed': { severity: 'warning', needs: {}, fix: 'none' },
  'cluster-state-lost': { severity: 'error', needs: {}, fix: 'none' },
  'cluster-bus-protection': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['ports'], ofOneServer: true },
    fix: PLAIN_BUS,
  },
  'missing-file': { severity: 'error', needs: { toFix: ['depends_on'] }, fix: SETTINGS },
  'unused-config': { severity: 'error', needs: {}, fix: SETTINGS },
  'missing-value': { severity: 'error', needs: {}, fix: 'none' },
  'invalid-setting': { severity: 'error', needs: {}, fix: STARTS },
  'unknown-setting': { severity: 'warning', needs: {}, fix: 'none' },
  'line-break': { severity: 'error', needs: {}, fix: RUNS_REST },
  'invisible-character': { severity: 'error', needs: {}, fix: SETTINGS },
  'missing-shell': { severity: 'error', needs: {}, fix: RUNS_REST },
  'undefined-reference': { severity: 'warning', needs: {}, fix: 'none' },
  'file-permissions': { severity: 'warning', needs: { toFix: ['image'], ofOneServer: true }, fix: AS_ROOT },
  daemonize: { severity: 'error', needs: {}, fix: STARTS },
  'shared-data': { severity: 'error', needs: {}, fix: AS_ROOT },
  'duplicate-module': { severity: 'error', needs: {}, fix: STARTS },
  'withdrawn-image': { severity: 'warning', needs: {}, fix: FROZEN },
  'dependency-cycle': { severity: 'error', needs: {}, fix: 'none' },
  'data-loss': { severity: 'error', needs: {}, fix: REPLICATES },
  'stop-signal': { severity: 'error', needs: {}, fix: 'none' },
  'runtime-change': { severity: 'error', needs: {}, fix: SETTINGS },
} as const satisfies Record<string, RuleRecord>;

export type LintRule = keyof typeof TABLE;

export const RULES: Readonly<Record<LintRule, RuleRecord>> = TABLE;

export const LINT_RULES = Object.keys(TABLE) as readonly LintRule[];

export const isLintRule = (id: string): id is LintRule => Object.hasOwn(TABLE, id);
