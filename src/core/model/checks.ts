import { Failure } from './failure';
import type { Finding } from './rules/rule';
import { type Text, text } from './text';

/** One readiness check: what was checked, its outcome, and the evidence as quoted from the servers. */
export interface ReadinessCheck {
  readonly what: Text;
  readonly outcome: 'passed' | 'failed';
  readonly evidence: readonly string[];
  /** The commands and replies that decided the outcome. */
  readonly exchanges?: readonly CommandExchange[];
}

export interface CommandExchange {
  readonly node: string;
  readonly command: readonly string[];
  readonly reply: QuotedReply;
}

export type QuotedReply = string | number | null | { readonly error: string } | readonly QuotedReply[];

export const findingToFailedCheck = ({ what, evidence }: Finding): ReadinessCheck => ({
  what,
  outcome: 'failed',
  evidence: evidence.map(({ node, content: words }) => `${node}: ${words}`),
});

/** @throws Failure for the first failed check, with its evidence */
export function assertChecksPassed(checks: readonly ReadinessCheck[]): void {
  const failed = checks.find((c) => c.outcome === 'failed');
  if (failed)
    throw new Failure(text('Check failed: {0}', failed.what), {
      why: failed.evidence.join('; '),
      remedies: ['showLog'],
    });
}
