import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import type { TopologyShape } from '../../../core/model/spec';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { distinctBy } from '../../../core/model/util/collections';
import {
  type ClientAdviceStep,
  type ClientCatalogEntry,
  type ClientLibrary,
  remarksForCodeLine,
} from '../../../topologies/connection-code/libraries/client-library';
import { isUnnamedProgram, programSentenceSubject } from '../program-impact';
import { type RecognizedClientStack, recognizeClientStack } from './catalog';
import { findClientFixes } from './causes';
import { type ClientAdviceContext, longestBlockingSeconds, splitByFailedClient } from './failed-clients';
import { type ClientFramework, frameworkFixes, withoutClientCode } from './framework';
import { withJavaImports } from './java-imports';
import { SPRING_BOOT } from './spring-boot-advice';
import { indirectOptionFixes, keyPrefixRemarks, wrappedClientCaveats } from './unknown-framework';

/** What to change in a program. */
export interface ProgramAdvice {
  readonly message: Text;
  /** The text for a short report, in which it follows the program's other advice. Undefined for a detail. */
  readonly shortMessage: Text | undefined;
  /** The code to copy, if the program's library is known and has some. It may have several lines. */
  readonly snippets: readonly { readonly library: string; readonly line: string }[];
}

/** A fix with the sentences that accompany its code. */
interface WordedAdviceStep extends Pick<ClientAdviceStep, 'why' | 'line' | 'isDetail'> {
  readonly sentences: readonly Text[];
  /** The title of the library or framework that the code is for. */
  readonly title?: string | undefined;
}

/** Returns the advice that fixes the failures of one program. */
export function adviceForProgram(
  program: ClientProgramImpact,
  shape: TopologyShape,
  allPrograms: readonly ClientProgramImpact[] = [program],
): ProgramAdvice[] {
  const programLabel = programSentenceSubject(program, allPrograms);
  const allSteps = splitByFailedClient(program).flatMap((client) =>
    adviceStepsFor(client, shape, recognizeClientStack(client)),
  );
  const steps = distinctBy(allSteps, (step) => JSON.stringify(step));
  const mainCause = steps.find(({ why, isDetail }) => why && !isDetail);
  return steps.map((step, i) => {
    const { why, sentences, line, isDetail } = step;
    const isNewReason = why && !steps.slice(0, i).some((earlier) => earlier.why === why);
    const joinSentences = (...leadingSentences: Text[]): Text =>
      joinTexts([...leadingSentences, ...sentences], ' ') ?? text('{0}', programLabel);
    const fullText =
      why && (isNewReason || sentences.length === 0)
        ? text('{0}: {1}', programLabel, joinSentences(why))
        : joinSentences();
    // Further code follows from the first cause.
    const brief = step === mainCause || !line ? fullText : joinSentences();
    return {
      message: fullText,
      shortMessage: isDetail ? undefined : brief,
      snippets: step.title && line ? [{ library: step.title, line: withJavaImports(step.title, line) }] : [],
    };
  });
}

/** The advice for a program that is built with these entries of the catalog. */
export function adviceStepsFor(
  program: ClientProgramImpact,
  shape: TopologyShape,
  { library, framework, lookalikeFrameworks }: RecognizedClientStack,
): WordedAdviceStep[] {
  const client = { program, library, shape };
  const fixes = findClientFixes(client);
  const lookalikeSteps = lookalikeFrameworks.flatMap((lookalike) => {
    const { settings } = frameworkFixes(lookalike, fixes, client);
    // The steps after the framework's code say what that code does not cure.
    const firstCodeIndex = settings.findIndex(({ line }) => line);
    const steps =
      firstCodeIndex < 0 ? [] : settings.slice(firstCodeIndex).filter(({ line, why }) => line || !why);
    const insteadSentence = text('With {0}, do this instead.', lookalike.title);
    return steps.map((fix, i) => {
      const step = toFrameworkStep({ ...fix, why: undefined }, lookalike);
      return { ...step, sentences: [...(i === 0 ? [insteadSentence] : []), ...step.sentences] };
    });
  });
  // Spring Boot creates Jedis's pool too, which leaves no place for Jedis's own code.
  if (!framework && program.builtWith === SPRING_BOOT.title && library?.title === 'Jedis')
    return toClientSteps(withoutClientCode(SPRING_BOOT, fixes), client);
  if (!framework) return [...stepsWithoutFramework(fixes, client), ...lookalikeSteps];
  const { settings: frameworkSettings, remainingClientFixes } = frameworkFixes(framework, fixes, client);
  const { clientInstruction } = framework;
  const remainingClientSteps = toClientSteps(
    clientInstruction ? remainingClientFixes : withoutClientCode(framework, remainingClientFixes),
    client,
  );
  const firstWithCode = remainingClientSteps.find(({ line }) => line);
  const stepsWithInstruction = remainingClientSteps.map((step) =>
    step === firstWithCode && clientInstruction
      ? { ...step, sentences: [clientInstruction, ...step.sentences] }
      : step,
  );
  const hasFrameworkCode = frameworkSettings.some(({ line }) => line);
  return [
    ...frameworkSettings.map((fix) => toFrameworkStep(fix, framework)),
    ...lookalikeSteps,
    ...stepsWithInstruction.map((step) =>
      hasFrameworkCode && !step.line ? { ...step, isDetail: true } : step,
    ),
  ];
}

const toFrameworkStep = (fix: ClientAdviceStep, framework: ClientFramework): WordedAdviceStep => ({
  why: fix.why,
  line: fix.line,
  title: framework.title,
  sentences: [
    ...(fix.instruction ? [fix.instruction] : []),
    ...(fix.line ? untestedRemarks(fix, framework) : []),
  ],
});

function stepsWithoutFramework(
  fixes: readonly ClientAdviceStep[],
  client: ClientAdviceContext,
): WordedAdviceStep[] {
  const { program, library } = client;
  const indirectOptions = indirectOptionFixes(fixes, client);
  // The indirect fixes replace only the option, which comes first. Further code is needed either way.
  const [, secondCodeFix] = fixes.filter(({ line }) => line);
  const insertIndex = secondCodeFix ? fixes.indexOf(secondCodeFix) : fixes.length;
  const steps = toClientSteps(
    [...fixes.slice(0, insertIndex), ...indirectOptions, ...fixes.slice(insertIndex)],
    client,
  );
  const leadStep = steps.find(({ line }) => line) ?? steps.find(({ sentences }) => sentences.length > 0);
  const remarks = [
    ...(library && leadStep?.line ? wrappedClientCaveats(library, indirectOptions) : []),
    ...keyPrefixRemarks(program),
  ];
  return steps.map((step) =>
    step === leadStep ? { ...step, sentences: [...step.sentences, ...remarks] } : step,
  );
}

function toClientSteps(
  fixes: readonly ClientAdviceStep[],
  { program, library }: ClientAdviceContext,
): WordedAdviceStep[] {
  const firstWithCode = fixes.find(({ line }) => line);
  return fixes.flatMap((fix): WordedAdviceStep[] => {
    const { why, instruction: how, line, failureKind: failure, isDetail } = fix;
    if (!library || !line) {
      const hasNoCode =
        library && how && failure && !fixes.some((one) => one.failureKind === failure && one.line);
      const noCodeSentences = hasNoCode && why ? [text('No code for {0} is known.', library.title)] : [];
      return [{ why, isDetail, sentences: [...(how ? [how] : []), ...noCodeSentences] }];
    }
    const { title, extraPatterns, placementRemarks, caveats, additionalCode = [] } = library;
    const sentences = [
      // An entry that was recognized only by names or commands may be the wrong one.
      ...(extraPatterns && fix === firstWithCode ? [text('It seems to use {0}.', title)] : []),
      remarksForCodeLine(line, placementRemarks)[0] ?? how ?? defaultInstruction(fix, library),
      ...remarksForCodeLine(line, caveats),
      ...untestedRemarks(fix, library),
    ];
    const supplementSteps = additionalCode
      .filter(({ keyword }) => line.includes(keyword) && failure !== 'subscription')
      .map((one) => ({ title, line: one.line(longestBlockingSeconds(program)), sentences: [one.how] }));
    return [{ why, line, title, sentences }, ...supplementSteps];
  });
}

function defaultInstruction(
  { line, failureKind: failure }: ClientAdviceStep,
  { endpointReconnectCode: endpoint }: ClientLibrary,
): Text {
  if (line === endpoint?.timeoutHandlerCode || line === endpoint?.readOnlyHandlerCode)
    return text('Add this where the program catches errors from commands.');
  if (failure === 'script') return text('Call the script like this.');
  return line?.startsWith('client.')
    ? text('Add this after creating its client.')
    : text('Add this to the options of its client.');
}

const untestedRemarks = (
  { failureKind: failure }: ClientAdviceStep,
  { title, tested }: ClientCatalogEntry,
): Text[] =>
  failure && tested?.failuresWithTestedCode.includes(failure)
    ? []
    : [text('This was not tested with {0}.', title)];

const compareDetailsLast = (a: ProgramAdvice, b: ProgramAdvice): number =>
  Number(!a.shortMessage) - Number(!b.shortMessage);

/** Returns the advice that fixes the failures of all programs, and says how to tell the programs apart. */
export function adviceForPrograms(
  programs: readonly ClientProgramImpact[],
  shape: TopologyShape,
): ProgramAdvice[] {
  const unnamedPrograms = programs.filter(isUnnamedProgram);
  const nameOptions = new Set(
    unnamedPrograms.map((one) => recognizeClientStack(one).library?.name ?? 'CLIENT SETNAME'),
  );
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
      const sameChangeMessage = text(
        '{0}: it needs the same change.',
        programSentenceSubject(program, programs),
      );
      return [
        { message: sameChangeMessage, shortMessage: sameChangeMessage, snippets: [] },
        ...advice.filter(({ snippets: code }) => code.length === 0),
      ];
    }),
    ...(unnamedPrograms.length > 0 ? [{ message: namingAdvice, shortMessage: undefined, snippets: [] }] : []),
  ];
}

/** The code of a piece of advice, as lines of plain text. */
export const adviceCodeLines = ({ snippets: code }: ProgramAdvice): string[] =>
  code.flatMap(({ line }) => line.split('\n'));
