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
  /** A fix is only offered, with what it can cost, unless it is one of the safe edits in lint/fix-risk.ts. */
  readonly fix: 'none' | { readonly cost: Text; readonly safeFor?: 'plainCreation' };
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
  'master-address': { severity: 'error', needs: { addresses: true }, fix: { cost: REPLICATES } },
  'missing-replicaof': { severity: 'error', needs: {}, fix: { cost: REPLICATES } },
  'conflicting-master': { severity: 'error', needs: {}, fix: { cost: REPLICATES } },
  'no-shared-network': { severity: 'error', needs: { set: ['networks'] }, fix: { cost: REPLICATES } },
  'unstable-address': {
    severity: 'error',
    needs: { set: ['networks'], toFix: ['scale'] },
    fix: { cost: ADDRESS },
  },
  'address-conflict': { severity: 'error', needs: {}, fix: 'none' },
  'host-alias': { severity: 'warning', needs: { toFix: ['ports'] }, fix: { cost: REPLICATES } },
  'hostname-lookup': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['networks', 'scale'] },
    fix: { cost: ADDRESS },
  },
  'announce-address': { severity: 'error', needs: { set: ['ports'] }, fix: { cost: ADDRESS } },
  bind: { severity: 'error', needs: { toFix: ['ports'], ofOneServer: true }, fix: { cost: OPENS } },
  'protected-mode': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['ports'], ofOneServer: true },
    fix: { cost: OPENS },
  },
  'open-port': { severity: 'error', needs: {}, fix: { cost: ADDRESS } },
  masterauth: { severity: 'error', needs: {}, fix: { cost: REPLICATES } },
  'different-passwords': { severity: 'error', needs: {}, fix: 'none' },
  'sentinel-auth-pass': { severity: 'error', needs: {}, fix: { cost: WATCHES } },
  'sentinel-quorum': {
    severity: 'error',
    needs: { set: ['scale'], toFix: ['ports'] },
    fix: { cost: WATCHES },
  },
  'sentinel-resolve-hostnames': {
    severity: 'error',
    needs: { set: ['image'], ofOneServer: true },
    fix: { cost: WATCHES },
  },
  'sentinel-master-name': { severity: 'error', needs: {}, fix: { cost: WATCHES } },
  'sentinel-file': { severity: 'error', needs: {}, fix: { cost: WATCHES } },
  'sentinel-myid': { severity: 'error', needs: {}, fix: { cost: WATCHES } },
  'sentinel-known-nodes': { severity: 'warning', needs: { toFix: ['ports'] }, fix: { cost: WATCHES } },
  'cluster-not-created': { severity: 'warning', needs: { set: ['scale'] }, fix: { cost: FORMS } },
  'cluster-create-nodes': {
    severity: 'error',
    needs: { toFix: ['scale'], addresses: true },
    fix: { cost: FORMS },
  },
  'cluster-create-prompt': { severity: 'error', needs: {}, fix: { cost: FORMS, safeFor: 'plainCreation' } },
  'cluster-create-login': { severity: 'error', needs: {}, fix: { cost: FORMS, safeFor: 'plainCreation' } },
  'cluster-create-early': { severity: 'warning', needs: {}, fix: { cost: FORMS } },
  'cluster-create-again': { severity: 'error', needs: {}, fix: { cost: AS_ROOT } },
  'cluster-create-failed': { severity: 'warning', needs: {}, fix: 'none' },
  'cluster-state-lost': { severity: 'error', needs: {}, fix: 'none' },
  'cluster-bus-protection': {
    severity: 'error',
    needs: { set: ['image'], toFix: ['ports'], ofOneServer: true },
    fix: { cost: PLAIN_BUS },
  },
  'missing-file': { severity: 'error', needs: { toFix: ['depends_on'] }, fix: { cost: SETTINGS } },
  'unused-config': { severity: 'error', needs: {}, fix: { cost: SETTINGS } },
  'missing-value': { severity: 'error', needs: {}, fix: 'none' },
  'invalid-setting': { severity: 'error', needs: {}, fix: { cost: STARTS } },
  'unknown-setting': { severity: 'warning', needs: {}, fix: 'none' },
  'line-break': { severity: 'error', needs: {}, fix: { cost: RUNS_REST } },
  'invisible-character': { severity: 'error', needs: {}, fix: { cost: SETTINGS } },
  'missing-shell': { severity: 'error', needs: {}, fix: { cost: RUNS_REST } },
  'undefined-reference': { severity: 'warning', needs: {}, fix: 'none' },
  'file-permissions': {
    severity: 'warning',
    needs: { toFix: ['image'], ofOneServer: true },
    fix: { cost: AS_ROOT },
  },
  daemonize: { severity: 'error', needs: {}, fix: { cost: STARTS } },
  'shared-data': { severity: 'error', needs: {}, fix: { cost: AS_ROOT } },
  'duplicate-module': { severity: 'error', needs: {}, fix: { cost: STARTS } },
  'withdrawn-image': { severity: 'warning', needs: {}, fix: { cost: FROZEN } },
  'dependency-cycle': { severity: 'error', needs: {}, fix: 'none' },
  'data-loss': { severity: 'error', needs: {}, fix: { cost: REPLICATES } },
  'stop-signal': { severity: 'error', needs: {}, fix: 'none' },
  'runtime-change': { severity: 'error', needs: {}, fix: { cost: SETTINGS } },
} as const satisfies Record<string, RuleRecord>;

export type LintRule = keyof typeof TABLE;

export const RULES: Readonly<Record<LintRule, RuleRecord>> = TABLE;

export const LINT_RULES = Object.keys(TABLE) as readonly LintRule[];

export const isLintRule = (id: string): id is LintRule => Object.hasOwn(TABLE, id);
