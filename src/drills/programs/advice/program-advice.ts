import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import type { Shape } from '../../../core/model/spec';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { distinctBy } from '../../../core/model/util/collections';
import {
  type AdviceStep,
  type CatalogEntry,
  type ClientLibrary,
  remarksForCode,
} from '../../../topologies/connection-code/libraries/client-library';
import { isUnnamedProgram, programTitle } from '../program-impact';
import { type RecognizedStack, recognizeStack } from './catalog';
import { findClientFixes } from './causes';
import { type AdvisedClient, longestWaitSeconds, splitByFailedClient } from './failed-clients';
import { type Framework, frameworkFixes, withoutClientCode } from './framework';
import { withJavaImports } from './java-imports';
import { SPRING_BOOT } from './spring-boot-advice';
import { clientOnlyRemarks, indirectFixes, keyPrefixRemarks } from './unknown-framework';

/** What to change in a program. */
export interface ProgramAdvice {
  readonly what: Text;
  /** The text for a short report, in which it follows the program's other advice. Undefined for a detail. */
  readonly brief: Text | undefined;
  /** The code to copy, if the program's library is known and has some. It may have several lines. */
  readonly code: readonly { readonly library: string; readonly line: string }[];
}

/** A fix with the sentences that accompany its code. */
interface ProgramAdviceStep extends Pick<AdviceStep, 'why' | 'line' | 'isDetail'> {
  readonly sentences: readonly Text[];
  /** The title of the library or framework that the code is for. */
  readonly title?: string | undefined;
}

/** Returns the advice that fixes the failures of one program. */
export function adviceForProgram(
  program: ProgramImpact,
  shape: Shape,
  allPrograms: readonly ProgramImpact[] = [program],
): ProgramAdvice[] {
  const title = programTitle(program, allPrograms);
  const allSteps = splitByFailedClient(program).flatMap((client) =>
    adviceStepsFor(client, shape, recognizeStack(client)),
  );
  const steps = distinctBy(allSteps, (step) => JSON.stringify(step));
  const mainCause = steps.find(({ why, isDetail }) => why && !isDetail);
  return steps.map((step, i) => {
    const { why, sentences, line, isDetail } = step;
    const isNewReason = why && !steps.slice(0, i).some((earlier) => earlier.why === why);
    const joinSentences = (...first: Text[]): Text =>
      joinTexts([...first, ...sentences], ' ') ?? text('{0}', title);
    const fullText =
      why && (isNewReason || sentences.length === 0)
        ? text('{0}: {1}', title, joinSentences(why))
        : joinSentences();
    // Further code follows from the first cause.
    const brief = step === mainCause || !line ? fullText : joinSentences();
    return {
      what: fullText,
      brief: isDetail ? undefined : brief,
      code: step.title && line ? [{ library: step.title, line: withJavaImports(step.title, line) }] : [],
    };
  });
}

/** The advice for a program that is built with these entries of the catalog. */
export function adviceStepsFor(
  program: ProgramImpact,
  shape: Shape,
  { library, framework, lookalikes }: RecognizedStack,
): ProgramAdviceStep[] {
  const client = { program, library, shape };
  const fixes = findClientFixes(client);
  const alternatives = lookalikes.flatMap((lookalike) => {
    const { settings } = frameworkFixes(lookalike, fixes, client);
    // The steps after the framework's code say what that code does not cure.
    const firstCodeIndex = settings.findIndex(({ line }) => line);
    const steps =
      firstCodeIndex < 0 ? [] : settings.slice(firstCodeIndex).filter(({ line, why }) => line || !why);
    const insteadSentence = text('With {0}, do this instead.', lookalike.title);
    return steps.map((fix, i) => {
      const step = frameworkStep({ ...fix, why: undefined }, lookalike);
      return { ...step, sentences: [...(i === 0 ? [insteadSentence] : []), ...step.sentences] };
    });
  });
  // Spring Boot creates Jedis's pool too, which leaves no place for Jedis's own code.
  if (!framework && program.builtWith === SPRING_BOOT.title && library?.title === 'Jedis')
    return clientSteps(withoutClientCode(SPRING_BOOT, fixes), client);
  if (!framework) return [...stepsWithoutFramework(fixes, client), ...alternatives];
  const { settings: own, uncured } = frameworkFixes(framework, fixes, client);
  const { clientInstruction } = framework;
  const uncuredSteps = clientSteps(
    clientInstruction ? uncured : withoutClientCode(framework, uncured),
    client,
  );
  const firstWithCode = uncuredSteps.find(({ line }) => line);
  const stepsWithInstruction = uncuredSteps.map((step) =>
    step === firstWithCode && clientInstruction
      ? { ...step, sentences: [clientInstruction, ...step.sentences] }
      : step,
  );
  const isCured = own.some(({ line }) => line);
  return [
    ...own.map((fix) => frameworkStep(fix, framework)),
    ...alternatives,
    ...stepsWithInstruction.map((step) => (isCured && !step.line ? { ...step, isDetail: true } : step)),
  ];
}

const frameworkStep = (fix: AdviceStep, framework: Framework): ProgramAdviceStep => ({
  why: fix.why,
  line: fix.line,
  title: framework.title,
  sentences: [...(fix.how ? [fix.how] : []), ...(fix.line ? untestedRemarks(fix, framework) : [])],
});

function stepsWithoutFramework(fixes: readonly AdviceStep[], client: AdvisedClient): ProgramAdviceStep[] {
  const { program, library } = client;
  const indirect = indirectFixes(fixes, client);
  // The indirect fixes replace only the option, which comes first. Further code is needed either way.
  const [, secondCodeFix] = fixes.filter(({ line }) => line);
  const insertIndex = secondCodeFix ? fixes.indexOf(secondCodeFix) : fixes.length;
  const steps = clientSteps(
    [...fixes.slice(0, insertIndex), ...indirect, ...fixes.slice(insertIndex)],
    client,
  );
  const leadStep = steps.find(({ line }) => line) ?? steps.find(({ sentences }) => sentences.length > 0);
  const remarks = [
    ...(library && leadStep?.line ? clientOnlyRemarks(library, indirect) : []),
    ...keyPrefixRemarks(program),
  ];
  return steps.map((step) =>
    step === leadStep ? { ...step, sentences: [...step.sentences, ...remarks] } : step,
  );
}

function clientSteps(fixes: readonly AdviceStep[], { program, library }: AdvisedClient): ProgramAdviceStep[] {
  const firstWithCode = fixes.find(({ line }) => line);
  return fixes.flatMap((fix): ProgramAdviceStep[] => {
    const { why, how, line, failure, isDetail } = fix;
    if (!library || !line) {
      const hasNoCode =
        library && how && failure && !fixes.some((one) => one.failure === failure && one.line);
      const noCodeSentences = hasNoCode && why ? [text('No code for {0} is known.', library.title)] : [];
      return [{ why, isDetail, sentences: [...(how ? [how] : []), ...noCodeSentences] }];
    }
    const { title, extraPatterns, placements, caveats, supplements = [] } = library;
    const sentences = [
      // An entry that was recognized only by names or commands may be the wrong one.
      ...(extraPatterns && fix === firstWithCode ? [text('It seems to use {0}.', title)] : []),
      remarksForCode(line, placements)[0] ?? how ?? defaultInstruction(fix, library),
      ...remarksForCode(line, caveats),
      ...untestedRemarks(fix, library),
    ];
    const supplementSteps = supplements
      .filter(({ keyword }) => line.includes(keyword) && failure !== 'subscription')
      .map((one) => ({ title, line: one.line(longestWaitSeconds(program)), sentences: [one.how] }));
    return [{ why, line, title, sentences }, ...supplementSteps];
  });
}

function defaultInstruction({ line, failure }: AdviceStep, { endpoint }: ClientLibrary): Text {
  if (line === endpoint?.onTimeout || line === endpoint?.onReadOnly)
    return text('Add this where the program catches errors from commands.');
  if (failure === 'script') return text('Call the script like this.');
  return line?.startsWith('client.')
    ? text('Add this after creating its client.')
    : text('Add this to the options of its client.');
}

const untestedRemarks = ({ failure }: AdviceStep, { title, tested }: CatalogEntry): Text[] =>
  failure && tested?.cures.includes(failure) ? [] : [text('This was not tested with {0}.', title)];

const compareDetailsLast = (a: ProgramAdvice, b: ProgramAdvice): number =>
  Number(!a.brief) - Number(!b.brief);

/** Returns the advice that fixes the failures of all programs, and says how to tell the programs apart. */
export function adviceForPrograms(programs: readonly ProgramImpact[], shape: Shape): ProgramAdvice[] {
  const unnamed = programs.filter(isUnnamedProgram);
  const nameOptions = new Set(unnamed.map((one) => recognizeStack(one).library?.name ?? 'CLIENT SETNAME'));
  const namingAdvice = text(
    'Give your programs a name, so that you can tell them apart here and in CLIENT LIST. Set it with: {0}',
    [...nameOptions].join(', '),
  );
  const advicePerProgram = programs.map((program) =>
    adviceForProgram(program, shape, programs).sort(compareDetailsLast),
  );
  const codeOf = (advice: readonly ProgramAdvice[]): string => advice.flatMap(adviceCodeLines).join('\n');
  return [
    ...programs.flatMap((program, i) => {
      const advice = advicePerProgram[i] ?? [];
      const isRepeated =
        codeOf(advice) !== '' && advicePerProgram.slice(0, i).some((one) => codeOf(one) === codeOf(advice));
      if (!isRepeated) return advice;
      const sameChangeMessage = text('{0}: it needs the same change.', programTitle(program, programs));
      return [
        { what: sameChangeMessage, brief: sameChangeMessage, code: [] },
        ...advice.filter(({ code }) => code.length === 0),
      ];
    }),
    ...(unnamed.length > 0 ? [{ what: namingAdvice, brief: undefined, code: [] }] : []),
  ];
}

/** The code of a piece of advice, as lines of plain text. */
export const adviceCodeLines = ({ code }: ProgramAdvice): string[] =>
  code.flatMap(({ line }) => line.split('\n'));
