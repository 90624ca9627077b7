import { afterAll, beforeAll } from 'vitest';
import { ensureStockClients, Scratch } from '../../../fixtures/client-programs';
import { Fixture } from '../../../fixtures/fixture';

/** What one test file needs to test stock clients: servers, the clients, and a folder for the code that they run. */
export interface ClientFixture {
  readonly fixture: Fixture;
  readonly scratch: Scratch;
}

/** Set up before the file's tests and removed after them. */
export function clientFixture(): ClientFixture {
  const fixture = new Fixture();
  const scratch = new Scratch();
  beforeAll(ensureStockClients, 300_000);
  afterAll(async () => {
    scratch.dispose();
    await fixture.dispose();
  });
  return { fixture, scratch };
}
