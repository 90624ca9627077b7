import { window } from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import { LossRefused } from '../../../core/model/loss';
import { failureSentence, t } from '../localize';

/**
 * Runs an operation. If it refuses because of a loss, shows that loss, and runs it again if the user accepts it.
 * @throws Cancelled if the user declines; what `run` throws
 */
export async function askingAboutLoss<T>(run: (acceptLoss: boolean) => Promise<T>): Promise<T> {
  try {
    return await run(false);
  } catch (error) {
    if (!(error instanceof LossRefused)) throw error;
    // Enter chooses the first button other than Cancel, and must not accept the loss.
    const decline = t('Do Not Continue');
    const accept = t('Accept the Loss');
    const options = { modal: true, detail: failureSentence(error) };
    const answer = await window.showWarningMessage(
      t('Continue and accept this loss?'),
      options,
      decline,
      accept,
    );
    if (answer !== accept) throw new Cancelled();
    return run(true);
  }
}
