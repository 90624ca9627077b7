import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import type { Shape } from '../../../core/model/spec';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { distinctBy } from '../../../core/model/util/collections';
import {
  type CatalogEntry,
  type ClientLibrary,
  type Fix,
  remarksOn,
} from '../../../topologies/connection-code/libraries/client-library';
import { isUnnamed, programTitle } from '../program-impact';
import { type Recognized, recognize } from './catalog';
import { fixesOf } from './causes';
import { type AdvisedClient, failedClients, longestWaitSeconds } from './failed-clients';
import { type Framework, frameworkFixes, withoutClientCode } from './framework';
import { withJavaImports } from './java-imports';
import { SPRING_BOOT } from './spring-boot-advice';
import { clientOnlyRemarks, indirectFixes, prefixRemarks } from './unknown-framework';

/** What to change in a program. */
export interface Advice {
  readonly what: Text;
  /** The same for a short report, in which it follows the program's other advice. Undefined for a detail. */
  readonly brief: Text | undefined;
  /** The code to copy, if the program's library is known and has some. It may have several lines. */
  readonly code: readonly { readonly library: string; readonly line: string }[];
}

/** A fix with all that has to be said about its code. */
interface Step extends Pick<Fix, 'why' | 'line' | 'isDetail'> {
  readonly sentences: readonly Text[];
  /** The title of the library or framework that the code is for. */
  readonly title?: string | undefined;
}

/** What fixes the failures of one program. */
export function adviceFor(
  program: ProgramImpact,
  shape: Shape,
  others: readonly ProgramImpact[] = [program],
): Advice[] {
  const title = programTitle(program, others);
  const all = failedClients(program).flatMap((client) => stepsFor(client, shape, recognize(client)));
  const steps = distinctBy(all, (step) => JSON.stringify(step));
  const cause = steps.find(({ why, isDetail }) => why && !isDetail);
  return steps.map((step, i) => {
    const { why, sentences, line, isDetail } = step;
    const isNew = why && !steps.slice(0, i).some((earlier) => earlier.why === why);
    const words = (...first: Text[]): Text => joinTexts([...first, ...sentences], ' ') ?? text('{0}', title);
    const whole = why && (isNew || sentences.length === 0) ? text('{0}: {1}', title, words(why)) : words();
    // Further code follows from the first cause.
    const brief = step === cause || !line ? whole : words();
    return {
      what: whole,
      brief: isDetail ? undefined : brief,
      code: step.title && line ? [{ library: step.title, line: withJavaImports(step.title, line) }] : [],
    };
  });
}

/** The advice for a program that is built with these entries of the catalog. */
export function stepsFor(
  program: ProgramImpact,
  shape: Shape,
  { library, framework, lookalikes }: Recognized,
): Step[] {
  const client = { program, library, shape };
  const fixes = fixesOf(client);
  const alternatives = lookalikes.flatMap((other) => {
    const { own } = frameworkFixes(other, fixes, client);
    // What follows its code says what that code does not cure.
    const first = own.findIndex(({ line }) => line);
    const steps = first < 0 ? [] : own.slice(first).filter(({ line, why }) => line || !why);
    const instead = text('With {0}, do this instead.', other.title);
    return steps.map((fix, i) => {
      const step = frameworkStep({ ...fix, why: undefined }, other);
      return { ...step, sentences: [...(i === 0 ? [instead] : []), ...step.sentences] };
    });
  });
  // Spring Boot creates Jedis's pool too, which leaves no place for Jedis's own code.
  if (!framework && program.builtWith === SPRING_BOOT.title && library?.title === 'Jedis')
    return clientSteps(withoutClientCode(SPRING_BOOT, fixes), client);
  if (!framework) return [...stepsWithoutFramework(fixes, client), ...alternatives];
  const { own, uncured } = frameworkFixes(framework, fixes, client);
  const { clientPlace } = framework;
  const rest = clientSteps(clientPlace ? uncured : withoutClientCode(framework, uncured), client);
  const first = rest.find(({ line }) => line);
  const placed = rest.map((step) =>
    step === first && clientPlace ? { ...step, sentences: [clientPlace, ...step.sentences] } : step,
  );
  const isCured = own.some(({ line }) => line);
  return [
    ...own.map((fix) => frameworkStep(fix, framework)),
    ...alternatives,
    ...placed.map((step) => (isCured && !step.line ? { ...step, isDetail: true } : step)),
  ];
}

const frameworkStep = (fix: Fix, framework: Framework): Step => ({
  why: fix.why,
  line: fix.line,
  title: framework.title,
  sentences: [...(fix.how ? [fix.how] : []), ...(fix.line ? untested(fix, framework) : [])],
});

function stepsWithoutFramework(fixes: readonly Fix[], client: AdvisedClient): Step[] {
  const { program, library } = client;
  const indirect = indirectFixes(fixes, client);
  // They replace only the option, which comes first. Further code is needed either way.
  const [, further] = fixes.filter(({ line }) => line);
  const at = further ? fixes.indexOf(further) : fixes.length;
  const steps = clientSteps([...fixes.slice(0, at), ...indirect, ...fixes.slice(at)], client);
  const first = steps.find(({ line }) => line) ?? steps.find(({ sentences }) => sentences.length > 0);
  const remarks = [
    ...(library && first?.line ? clientOnlyRemarks(library, indirect) : []),
    ...prefixRemarks(program),
  ];
  return steps.map((step) =>
    step === first ? { ...step, sentences: [...step.sentences, ...remarks] } : step,
  );
}

function clientSteps(fixes: readonly Fix[], { program, library }: AdvisedClient): Step[] {
  const first = fixes.find(({ line }) => line);
  return fixes.flatMap((fix): Step[] => {
    const { why, how, line, failure, isDetail } = fix;
    if (!library || !line) {
      const hasNoCode =
        library && how && failure && !fixes.some((one) => one.failure === failure && one.line);
      const unknown = hasNoCode && why ? [text('No code for {0} is known.', library.title)] : [];
      return [{ why, isDetail, sentences: [...(how ? [how] : []), ...unknown] }];
    }
    const { title, signs, places, caveats, supplements = [] } = library;
    const sentences = [
      // An entry that was recognized only by names or commands may be the wrong one.
      ...(signs && fix === first ? [text('It seems to use {0}.', title)] : []),
      remarksOn(line, places)[0] ?? how ?? usualPlace(fix, library),
      ...remarksOn(line, caveats),
      ...untested(fix, library),
    ];
    const more = supplements
      .filter(({ word }) => line.includes(word) && failure !== 'subscription')
      .map((one) => ({ title, line: one.line(longestWaitSeconds(program)), sentences: [one.how] }));
    return [{ why, line, title, sentences }, ...more];
  });
}

function usualPlace({ line, failure }: Fix, { endpoint }: ClientLibrary): Text {
  if (line === endpoint?.onTimeout || line === endpoint?.onReadOnly)
    return text('Add this where the program catches errors from commands.');
  if (failure === 'script') return text('Call the script like this.');
  return line?.startsWith('client.')
    ? text('Add this after creating its client.')
    : text('Add this to the options of its client.');
}

const untested = ({ failure }: Fix, { title, tested }: CatalogEntry): Text[] =>
  failure && tested?.cures.includes(failure) ? [] : [text('This was not tested with {0}.', title)];

const detailsLast = (a: Advice, b: Advice): number => Number(!a.brief) - Number(!b.brief);

/** What fixes the failures of all programs, and how to tell the programs apart. */
export function programAdvice(programs: readonly ProgramImpact[], shape: Shape): Advice[] {
  const unnamed = programs.filter(isUnnamed);
  const options = new Set(unnamed.map((one) => recognize(one).library?.name ?? 'CLIENT SETNAME'));
  const naming = text(
    'Give your programs a name, so that you can tell them apart here and in CLIENT LIST. Set it with: {0}',
    [...options].join(', '),
  );
  const all = programs.map((program) => adviceFor(program, shape, programs).sort(detailsLast));
  const codeOf = (advice: readonly Advice[]): string => advice.flatMap(codeLines).join('\n');
  return [
    ...programs.flatMap((program, i) => {
      const advice = all[i] ?? [];
      const isRepeated =
        codeOf(advice) !== '' && all.slice(0, i).some((one) => codeOf(one) === codeOf(advice));
      if (!isRepeated) return advice;
      const same = text('{0}: it needs the same change.', programTitle(program, programs));
      return [{ what: same, brief: same, code: [] }, ...advice.filter(({ code }) => code.length === 0)];
    }),
    ...(unnamed.length > 0 ? [{ what: naming, brief: undefined, code: [] }] : []),
  ];
}

/** Advice as lines of plain text. */
export const codeLines = ({ code }: Advice): string[] => code.flatMap(({ line }) => line.split('\n'));
