import { expect, test } from 'vitest';
import { Cancelled, catchFailure, Failure } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';

const messageOf = (error: Error) => Promise.reject(error).catch(catchFailure(({ message }) => message));

test('onFailure handles a failure', async () => {
  expect(await messageOf(new Failure(text('It broke')))).toBe('It broke');
});

test.each([new Cancelled(), new TypeError('a bug')])('onFailure lets %s pass', async (error) => {
  await expect(messageOf(error)).rejects.toBe(error);
});
