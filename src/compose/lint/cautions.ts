/** The cautions that the owner of a project has to know before starting it with a fix. */

import { isIpAddress, isLocalhost } from '../../core/model/addresses/addresses';
import { versionInImageTag } from '../../core/model/images/server-version';
import type { ComposePatch } from '../../core/model/observed/next-start';
import { render, type Text, type TextArg, text } from '../../core/model/text';
import { firstOfEach } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { revealSettingValue } from '../change';
import { composeProblemKey } from '../checks/check-context';
import type { StartCheckResult } from '../checks/check-start';
import { BACKUP_BEFORE_PATCH_MESSAGE } from '../describe-start';
import type { ComposeFixResult } from '../fix-problems';
import type { ComposeProblem } from '../problem';
import { effectiveSetting } from '../read/service-start';
import { RISK_SUMMARIES } from '../rules';
import { type ComposeSetup, findMemberOfService, isServerMember, joinServiceNames } from '../setup';
import { keyLossRisk, membersLosingKeysByFix, SUBNET_RISK } from './fix-risk';
import type { LintFix } from './lint-result';

const keyLossCaution = (names: TextArg): Text =>
  text(
    'If {0} has saved keys of its own, it loses them once it replicates its master. Back them up before the next start.',
    names,
  );
const SINGLE_COPY_CAUTION = text('With its fixed subnet, only one copy of the project can run at a time.');
const COMPOSE_DOWN_CAUTION = text(
  'If the project has containers, the new subnet needs “docker compose down”. Only keys in a named volume or a mounted folder survive that.',
);

export const isComposeDownCaution = ({ key }: Text): boolean => key === COMPOSE_DOWN_CAUTION.key;
export const isKeyLossCaution = ({ key }: Text): boolean =>
  key === keyLossCaution('').key || key === keyLossRisk('').key;

/** The cautions of a fix and the risks of its problems, each said once. */
export function cautionsAndRisksOfFix({ fixedProblems: fixed, cautions }: LintFix): Text[] {
  const isCoveredByCaution = (risk: Text): boolean =>
    isKeyLossCaution(risk)
      ? cautions.some(isKeyLossCaution)
      : risk.key === SUBNET_RISK.key && cautions.some(isComposeDownCaution);
  const risks = fixed.flatMap(({ fixRisk: risk }) => (risk && !isCoveredByCaution(risk) ? [risk] : []));
  return firstOfEach([...cautions, ...risks], (one) => render(one));
}

/** The side effects of a fix that we are about to apply ourselves, so that its owner need not make the backup. */
export function rewordSideEffectsForBackup(sideEffects: readonly Text[]): Text[] {
  const reworded = sideEffects.map((one) =>
    one.key === keyLossCaution('').key ? { ...one, key: keyLossRisk('').key } : one,
  );
  return sideEffects.some(isKeyLossCaution) ? [...reworded, BACKUP_BEFORE_PATCH_MESSAGE] : reworded;
}

/** Whether a fix costs keys that we know of, or a `down`. The user is asked before such a fix. */
export const fixNeedsConsent = (fix: LintFix): boolean =>
  cautionsAndRisksOfFix(fix).some((one) => isKeyLossCaution(one) || isComposeDownCaution(one));

/** The worst side effect of a fix in a few words. Undefined if there is none that the user has to agree to. */
export function summarizeFixSideEffects(fix: LintFix): Text | undefined {
  const sideEffects = cautionsAndRisksOfFix(fix);
  if (sideEffects.some(isKeyLossCaution)) return text('may delete keys');
  if (sideEffects.some(isComposeDownCaution)) return text('adds a subnet');
  const risks = fix.fixedProblems.flatMap(({ fixRisk }) => (fixRisk ? render(fixRisk) : []));
  if (risks.length === 0) return undefined;
  // A problem may add a sentence of its own to the risk of its rule.
  const gravest = RISK_SUMMARIES.find(([risk]) => risks.some((one) => one.includes(render(risk))));
  return gravest?.[1] ?? text('may have side effects');
}

/** The worst side effect of a running project's patch, in a few words. */
export function summarizePatchSideEffects({ review, diff }: ComposePatch): Text | undefined {
  if (
    review?.rolloutSteps.some(
      ({ emptiedServices, nodesAtRiskOfDataLoss }) =>
        emptiedServices.length + nodesAtRiskOfDataLoss.length > 0,
    )
  )
    return text('may delete keys');
  return /^\+.*\bsubnet"?:/m.test(diff) ? text('adds a subnet') : undefined;
}

/** An address that sentinels hand to clients, and that the author may have meant as that of a machine. */
function findReplacedClientAddress(
  setup: ComposeSetup,
  fixedProblems: readonly ComposeProblem[],
): string | undefined {
  return fixedProblems
    .flatMap(({ changes }) => changes)
    .flatMap((change) => {
      const member = findMemberOfService(setup, change.service);
      if (change.kind !== 'setting' || !/^sentinel monitor |announce-ip$/.test(change.name)) return [];
      const host =
        member && isServerMember(member)
          ? effectiveSetting(member.start, change.name)?.values[0]?.value
          : undefined;
      return host && host !== revealSettingValue(change.values?.[0] ?? '') ? host : [];
    })
    .find((host) => isIpAddress(host) || isLocalhost(host));
}

export function cautionsOfFix(
  initialCheck: StartCheckResult,
  originalSetup: ComposeSetup,
  { draft, checkResult: check, fixedProblems }: ComposeFixResult,
): Text[] {
  const { members, projects } = draft.setup;
  const remainingKeys = new Set(check.problems.map(composeProblemKey));
  const newlyReplicating = initialCheck.problems
    .filter((one) => !remainingKeys.has(composeProblemKey(one)))
    .flatMap((one) => membersLosingKeysByFix(one, initialCheck.groups))
    .flatMap(({ service }) => findMemberOfService(draft.setup, service) ?? [])
    .filter((one) => isServerMember(one) && effectiveSetting(one.start, 'replicaof'));
  const changedFiles = [...draft.changedFiles.keys()].filter(
    (file) => !projects[0]?.inputFiles.includes(file),
  );
  const mayBeInImage = changedFiles.some((file) =>
    members.some(
      ({ service }) => service.build && !service.mounts.some(({ source }) => file.startsWith(source)),
    ),
  );
  const cautions: Text[] = [];
  if (newlyReplicating.length > 0) cautions.push(keyLossCaution(joinServiceNames(newlyReplicating)));
  const replacedHost = findReplacedClientAddress(originalSetup, fixedProblems);
  if (replacedHost)
    cautions.push(
      text(
        'This replaces {0}. If clients outside Docker use these servers, put the address of your machine there instead.',
        replacedHost,
      ),
    );
  if (mayBeInImage)
    cautions.push(text('If an image contains a changed file, start with “docker compose up --build”.'));
  if (
    fixedProblems.some(
      ({ rule, member }) =>
        rule === 'cluster-bus-protection' && versionInImageTag(member.baseImage)?.isFloating,
    )
  )
    cautions.push(
      text('Run “docker compose pull” first. An old image with the same tag may reject the new setting.'),
    );
  if (!deepEqual(projects[0]?.networks, originalSetup.projects[0]?.networks))
    cautions.push(SINGLE_COPY_CAUTION, COMPOSE_DOWN_CAUTION);
  return cautions;
}
