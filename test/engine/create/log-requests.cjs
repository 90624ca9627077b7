// Loaded with --require: prints each HTTP request of the process.
require('node:diagnostics_channel').subscribe('http.client.request.start', ({ request }) => {
  process.stdout.write(`${request.method} ${request.path}\n`);
});
