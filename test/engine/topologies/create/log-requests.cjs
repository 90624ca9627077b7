// Loaded with --require: prints each HTTP request of the process, without the version of the API.
require('node:diagnostics_channel').subscribe('http.client.request.start', ({ request }) => {
  process.stdout.write(`${request.method} ${request.path.replace(/^\/v1\.\d+/, '')}\n`);
});
