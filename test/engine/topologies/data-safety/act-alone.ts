import { spawn } from 'node:child_process';
import { errorMessage, Failure } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { createHeadlessApplication } from '../../../../src/features';
import { Fixture, pollTopology } from '../../../fixtures/fixture';
import { ACTS } from './acts';
import { type Moment, withFaultAt } from './moments';

/**
 * A window that stops or stands still while it acts. Arguments: the act, the topology's id, what befalls the window, at
 * which moment, and for how long (s); without that, it stands still until it is woken.
 */
async function main(): Promise<void> {
  const [, , act = '', id = '', befalls, moment, forSeconds] = process.argv;
  const app = createHeadlessApplication(new Fixture().monitor, 'a window that is harmed', '1.0.0');
  const topology = await pollTopology(app.monitor, id);
  if (!topology) throw new Error('no topology');
  const harm = async (): Promise<void> => {
    if (befalls === 'stops') process.kill(process.pid, 'SIGKILL');
    const wake = `sleep ${forSeconds}; kill -CONT ${process.pid}`;
    if (forSeconds) spawn('sh', ['-c', wake], { detached: true, stdio: 'ignore' }).unref();
    process.kill(process.pid, 'SIGSTOP');
  };
  const say = (line: string): void => void process.stdout.write(`${line}\n`);
  const ended = await withFaultAt(
    moment as Moment,
    harm,
    (operation) => ACTS[act as keyof typeof ACTS](app, topology, operation),
    say,
  );
  if (ended instanceof Failure)
    say([errorMessage(ended), ...(ended.next ? [render(ended.next)] : [])].join('. '));
  else if (ended instanceof Error) throw ended;
  process.exit();
}

void main();
