/** What the owner of a project has to know before it starts with a fix. */

import { isAddress, isLocalhost } from '../../core/model/addresses/addresses';
import { versionInTag } from '../../core/model/images/server-version';
import type { Patch } from '../../core/model/observed/next-start';
import { render, type Text, type TextArg, text } from '../../core/model/text';
import { firstOfEach } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { plainValue } from '../change';
import { keyOf, type Problem } from '../checks/check-context';
import type { StartCheck } from '../checks/check-start';
import type { Cured } from '../cure';
import { BACKED_UP_FIRST } from '../describe-start';
import { settingOf } from '../read/service-start';
import { isServer, memberOf, namesOf, type Setup } from '../setup';
import { endangeredBy, keysRisk, SUBNET_RISK } from './fix-risk';
import type { LintFix } from './lint-result';

const lossOfKeys = (names: TextArg): Text =>
  text(
    'If {0} has saved keys of its own, it loses them once it replicates its master. Back them up before the next start.',
    names,
  );
const ONE_COPY = text('With its fixed subnet, only one copy of the project can run at a time.');
const DOWN = text(
  'If the project has containers, the new subnet needs “docker compose down”. Only keys in a named volume or a mounted folder survive that.',
);

export const needsDown = ({ key }: Text): boolean => key === DOWN.key;
export const losesKeys = ({ key }: Text): boolean => key === lossOfKeys('').key || key === keysRisk('').key;

/** The cautions of a fix and the risks of its problems, each said once. */
export function costsOf({ fixed, cautions }: LintFix): Text[] {
  const isSaid = (risk: Text): boolean =>
    losesKeys(risk) ? cautions.some(losesKeys) : risk.key === SUBNET_RISK.key && cautions.some(needsDown);
  const risks = fixed.flatMap(({ risk }) => (risk && !isSaid(risk) ? [risk] : []));
  return firstOfEach([...cautions, ...risks], (one) => render(one));
}

/** The costs of a fix that we are about to apply ourselves, so that its owner need not make the backup. */
export function withOurBackup(costs: readonly Text[]): Text[] {
  const own = costs.map((one) => (one.key === lossOfKeys('').key ? { ...one, key: keysRisk('').key } : one));
  return costs.some(losesKeys) ? [...own, BACKED_UP_FIRST] : own;
}

/** Whether a fix costs keys that we know of, or a `down`. The user is asked before such a fix. */
export const needsConsent = (fix: LintFix): boolean =>
  costsOf(fix).some((one) => losesKeys(one) || needsDown(one));

/** The greatest cost of a fix in a few words. Undefined if there is none that the user has to agree to. */
export function briefCost(fix: LintFix): Text | undefined {
  const costs = costsOf(fix);
  if (costs.some(losesKeys)) return text('may delete keys');
  if (costs.some(needsDown)) return text('adds a subnet');
  return fix.fixed.some(({ risk }) => risk) ? text('needs your review') : undefined;
}

/** The same for the patch of a running project. */
export function briefPatchCost({ review, diff }: Patch): Text | undefined {
  if (review?.steps.some(({ emptied, atRisk }) => emptied.length + atRisk.length > 0))
    return text('may delete keys');
  return /^\+.*\bsubnet"?:/m.test(diff) ? text('adds a subnet') : undefined;
}

/** An address that sentinels hand to clients, and that the author may have meant as that of a machine. */
function replacedAddress(setup: Setup, solved: readonly Problem[]): string | undefined {
  return solved
    .flatMap(({ changes }) => changes)
    .flatMap((change) => {
      const member = memberOf(setup, change.service);
      if (change.kind !== 'setting' || !/^sentinel monitor |announce-ip$/.test(change.name)) return [];
      const host =
        member && isServer(member) ? settingOf(member.start, change.name)?.values[0]?.value : undefined;
      return host && host !== plainValue(change.values?.[0] ?? '') ? host : [];
    })
    .find((host) => isAddress(host) || isLocalhost(host));
}

export function cautionsOf(before: StartCheck, original: Setup, { draft, check, solved }: Cured): Text[] {
  const { members, projects } = draft.setup;
  const left = new Set(check.problems.map(keyOf));
  const connected = before.problems
    .filter((one) => !left.has(keyOf(one)))
    .flatMap((one) => endangeredBy(one, before.groups))
    .flatMap(({ service }) => memberOf(draft.setup, service) ?? [])
    .filter((one) => isServer(one) && settingOf(one.start, 'replicaof'));
  const changed = [...draft.files.keys()].filter((file) => !projects[0]?.inputFiles.includes(file));
  const isBuiltIn = changed.some((file) =>
    members.some(
      ({ service }) => service.build && !service.mounts.some(({ source }) => file.startsWith(source)),
    ),
  );
  const cautions: Text[] = [];
  if (connected.length > 0) cautions.push(lossOfKeys(namesOf(connected)));
  const replaced = replacedAddress(original, solved);
  if (replaced)
    cautions.push(
      text(
        'This replaces {0}. If clients outside Docker use these servers, put the address of your machine there instead.',
        replaced,
      ),
    );
  if (isBuiltIn)
    cautions.push(text('If an image contains a changed file, start with “docker compose up --build”.'));
  if (
    solved.some(
      ({ rule, member }) => rule === 'cluster-bus-protection' && versionInTag(member.baseImage)?.isFloating,
    )
  )
    cautions.push(
      text('Run “docker compose pull” first. An old image with the same tag may reject the new setting.'),
    );
  if (!deepEqual(projects[0]?.networks, original.projects[0]?.networks)) cautions.push(ONE_COPY, DOWN);
  return cautions;
}
