import type { Section, SectionPart } from '../../core/document';
import { type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { ConsoleEntry } from '../console/entry';
import { isSameCommand, quoted } from './exercise-steps';

/** The replies that are too long for their steps, and that the report has nowhere else. */
export class Appendix {
  readonly #entries: ConsoleEntry[] = [];

  /**
   * Says where to find a long reply, and adds it if necessary.
   * @param transcript that of the entry's exercise
   */
  refer(entry: ConsoleEntry, transcript: readonly ConsoleEntry[]): Text {
    if (transcript.some((one) => one.evidence && isSameCommand(one, entry)))
      return text('The long reply is left out. The verification below repeats this command.');
    const known = this.#entries.findIndex(
      (one) => isSameCommand(one, entry) && deepEqual(one.reply, entry.reply),
    );
    const number = known < 0 ? this.#entries.push(entry) : known + 1;
    return text('The reply is in the appendix of this report, under {0}', `A${number}`);
  }

  sections(): Section[] {
    const parts = this.#entries.map((entry, i): SectionPart => {
      const [command = '', ...lines] = quoted(entry);
      return {
        kind: 'folded',
        summary: text('{0}  {1}', `A${i + 1}`, command),
        parts: [{ kind: 'lines', lines }],
      };
    });
    return parts.length > 0 ? [{ title: text('Appendix: long replies'), parts }] : [];
  }
}
